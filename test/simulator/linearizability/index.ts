export type { BlackBoxOptions, BlackBoxVerdict, Refutation } from './black-box.ts';
export { checkBlackBox } from './black-box.ts';
export type { LinearizabilityResult } from './check-linearizability.ts';
export { checkLinearizability } from './check-linearizability.ts';
export type {
  ClientOperation,
  CommittedEntry,
  CommittedLog,
  History,
  Interval,
  RecordedOutcome,
  RecordedReadOperation,
  RecordedReadResponse,
  RecordedWriteOperation,
} from './history/history.ts';
export { NOT_RECORDED } from './history/history.ts';
export { NotModeled } from './history/not-modeled.ts';
export { MalformedHistory } from './history/validate.ts';
export { counterModel } from './models/counter.ts';
export type { Model, TimedCall } from './models/model.ts';
export { registerModel } from './models/register.ts';
export type { ReplayVerdict } from './replay/check-replay.ts';
export { checkReplay } from './replay/check-replay.ts';
export type { ReplayInvariant, ReplayViolation } from './replay/violation.ts';
export type { SearchBudget, SearchOptions, SearchResult } from './search.ts';
export { searchLinearization } from './search.ts';
