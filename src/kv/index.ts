export type * from './contract/operation-and-query-types.ts';
export type { Principal } from './contract/principal.ts';
export type { CommittedRequest } from './contract/request.ts';
export type { NewClusterIdentity, StateRow } from './contract/state-row.ts';
export type { StateLimits } from './cost/limits.ts';
export { STATE_DIGEST_FORMAT } from './digest/state-hash.ts';
export { autoCompactionRevision } from './history/compaction.ts';
export { StateRestorer } from './restore.ts';
export type { MemoryOptions } from './rows/memory-options.ts';
export { ALL_IN_MEMORY } from './rows/memory-options.ts';
export type { StateCapture } from './state/capture.ts';
export {
  type ExpiredCounts,
  isPlausibleTimeOfDay,
  MAX_FIRST_REVISION,
  revisionFromTimestamp,
} from './state/new-cluster.ts';
export { createStateMachine, type StateMachine } from './state-machine.ts';
