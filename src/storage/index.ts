export { DataDirectory, openDataDirectory } from './data-directory.ts';
export { takeUpToBytes } from './contract/take-up-to-bytes.ts';
export type { ForkPoint, IdentityRecord, SurvivorRecord } from './directory/identity.ts';
export type {
  LogCheckCursor,
  Disk,
  EngineBatch,
  EngineRecord,
  FileEngine,
  KeyValueEngine,
  LogCheck,
  LogDirectoryStatus,
  LogStore,
  OpenEngineOptions,
  DirectoryHandle,
} from './contract/interfaces.ts';
export { ACCESS_FILE, type AccessRecord, decodeAccessRecord, logIdOf } from './directory/access-file.ts';
export { LOCAL_DISK, readAccessFile } from './disk/local-disk.ts';
export { openLog } from './log/log-opening.ts';
export {
  type IncomingSnapshot,
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotMetadata,
  type SnapshotManifest,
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
export { assertFeatureLevel } from './contract/errors.ts';
export type { RetainedDirectory } from './directory/lost-directories.ts';
export { isDataLoss } from './directory/data-loss.ts';
export { isOutOfDescriptors } from './disk/descriptor-retry.ts';
export { recordNodeStart, type NodeRun } from './disk/runs-file.ts';
export { ScratchFile } from './disk/scratch-file.ts';
export type { PeerWriteCounts } from './directory/peer-write-counts.ts';
export { FILE_READ_AHEAD_COUNT, readAhead } from './contract/read-ahead.ts';
