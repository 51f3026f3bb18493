export { MalformedHistory } from './history/validate.ts';
export { checkBlackBox } from './black-box.ts';
export type { BlackBoxOptions, Refutation, BlackBoxVerdict } from './black-box.ts';
export { NOT_RECORDED } from './history/history.ts';
export type {
  RecordedReadResponse,
  ClientOperation,
  CommittedEntry,
  CommittedLog,
  History,
  Interval,
  RecordedOutcome,
  RecordedReadOperation,
  RecordedWriteOperation,
} from './history/history.ts';
export type { Model, TimedCall } from './models/model.ts';
export { counterModel } from './models/counter.ts';
export { registerModel } from './models/register.ts';
export { NotModeled } from './history/not-modeled.ts';
export { searchLinearization } from './search.ts';
export type { SearchBudget, SearchOptions, SearchResult } from './search.ts';
export { checkLinearizability } from './check-linearizability.ts';
export type { LinearizabilityResult } from './check-linearizability.ts';
export type { ReplayViolation, ReplayInvariant } from './replay/violation.ts';
export { checkReplay } from './replay/check-replay.ts';
export type { ReplayVerdict } from './replay/check-replay.ts';
