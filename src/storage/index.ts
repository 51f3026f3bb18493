export { assertFeatureLevel } from './contract/errors.ts';
export type {
  DirectoryHandle,
  Disk,
  EngineBatch,
  EngineRecord,
  FileEngine,
  KeyValueEngine,
  LogCheck,
  LogCheckCursor,
  LogDirectoryStatus,
  LogStore,
  OpenEngineOptions,
} from './contract/interfaces.ts';
export { FILE_READ_AHEAD_COUNT, readAhead } from './contract/read-ahead.ts';
export { takeUpToBytes } from './contract/take-up-to-bytes.ts';
export { DataDirectory, openDataDirectory } from './data-directory.ts';
export { ACCESS_FILE, type AccessRecord, decodeAccessRecord, logIdOf } from './directory/access-file.ts';
export { isDataLoss } from './directory/data-loss.ts';
export type { ForkPoint, IdentityRecord, SurvivorRecord } from './directory/identity.ts';
export type { RetainedDirectory } from './directory/lost-directories.ts';
export type { PeerWriteCounts } from './directory/peer-write-counts.ts';
export { isOutOfDescriptors } from './disk/descriptor-retry.ts';
export { LOCAL_DISK, readAccessFile } from './disk/local-disk.ts';
export { type NodeRun, recordNodeStart } from './disk/runs-file.ts';
export { ScratchFile } from './disk/scratch-file.ts';
export { checkWebAssembly } from './level-files/check-webassembly.ts';
export { openLog } from './log/log-opening.ts';
export {
  type IncomingSnapshot,
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotManifest,
  type SnapshotMetadata,
  type SnapshotStore,
  type SnapshotWriter,
} from './snapshots/interfaces.ts';
export {
  chunkRange,
  decodeManifest,
  encodeManifest,
  haveSameLastIndex,
  isValidChunk,
  snapshotLastIndex,
} from './snapshots/manifest.ts';
