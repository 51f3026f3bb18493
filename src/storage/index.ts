export { DataDirectory, type DataDirectoryOptions, openDataDirectory } from './data-directory.ts';
export { firstBytes } from './contract/first-bytes.ts';
export type { Forked, Identity } from './directory/identity.ts';
export type {
  CheckPlace,
  Disk,
  EngineBatch,
  EngineRecord,
  FileEngine,
  KeyValueEngine,
  LogCheck,
  LogFolder,
  LogStore,
  OpenEngineOptions,
  Place,
} from './contract/interfaces.ts';
export { LOCAL_DISK } from './disk/local-disk.ts';
export { type OpenLogOptions, openLog } from './log/log-opening.ts';
export {
  type IncomingSnapshot,
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotFacts,
  type SnapshotManifest,
  type SnapshotStore,
  type SnapshotWriter,
} from './snapshots/interfaces.ts';
export {
  chunkRange,
  decodeManifest,
  encodeManifest,
  isOfSameEntry,
  isSoundChunk,
  lastIndexIn,
} from './snapshots/manifest.ts';
export { assertLevel } from './contract/refusals.ts';
export { isLoss } from './directory/replacement.ts';
export { isOutOfDescriptors } from './disk/free-descriptor.ts';
export { ScratchFile } from './disk/scratch-file.ts';
export type { RememberedWrites } from './directory/remembered-writes.ts';
export type { Schedule } from './log/watermark.ts';
