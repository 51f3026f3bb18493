/**
 * The package's exports that are the same on all platforms. `index.ts` and `index.browser.ts` add `connect`.
 */

export type { ErrorCode, ErrorDetails, Outcome, QuorateErrorInit } from '../wire/errors.ts';
export { QuorateError } from '../wire/errors.ts';
export type { JobStatus } from '../wire/keys/queue-keys.ts';
export type {
  ClientLimits,
  ReadLevel,
  TopologyMember,
  WatchFilter,
} from '../wire/messages/client-protocol.ts';
export type { Codec } from './arguments/codec.ts';
export { json } from './arguments/codec.ts';
export type { CronSpec } from './arguments/cron.ts';
export type { DeleteRange } from './arguments/delete-ranges.ts';
export type { Entry, EntryJson } from './arguments/entry.ts';
export type {
  Completable,
  JobOptions,
  Pushable,
  PushOptions,
  RetryOptions,
  ScheduledJobOptions,
} from './arguments/job-options.ts';
export type { Key } from './arguments/keys.ts';
export type { HasKeyspaceView } from './arguments/keyspace-view.ts';
export type {
  CallOptions,
  ConnectOptions,
  CounterTtlOption,
  CountOptions,
  DeleteOptions,
  FenceOptions,
  GrantOptions,
  IncrementOptions,
  KeyConditions,
  LeaseOptions,
  LockIdentifier,
  LockToken,
  PageOptions,
  PutOptions,
  ReadOptions,
  RevisionBounds,
  ScanOptions,
  TlsOptions,
  TouchOptions,
  TransactOptions,
  TtlOptions,
} from './arguments/options.ts';
export type { Range, RangeBounds } from './arguments/ranges.ts';
export type { StandardSchema } from './arguments/schema.ts';
export type { DeepReadonly, JsonDecoded } from './arguments/value-types.ts';
export type { DecodedValue, Value } from './arguments/values.ts';
export type { CampaignOptions, Election, Leadership } from './coordination/election.ts';
export type { FencedPrefixInfo, Fences, VerifyResult } from './coordination/fences.ts';
export type { LockHandle, LockOptions } from './coordination/lock-handle.ts';
export type { LockContender, LockStatus } from './coordination/lock-status.ts';
export type { RegistrationOptions } from './coordination/registration.ts';
export type { Semaphore } from './coordination/semaphore.ts';
export type { WaitOptions } from './coordination/waiter.ts';
export type { ClientStatus, Db } from './db.ts';
export type { SessionStatus } from './engine/sessions/session-manager.ts';
export type { EndpointStatus } from './engine/state/endpoint.ts';
export type { WatchStatus } from './engine/watch-tracker.ts';
export type { HistoryOptions, KeyHistory, KeyVersion } from './keyspace/history.ts';
export type { Keyspace } from './keyspace/keyspace.ts';
export type { RevertOptions, RevertResult } from './keyspace/revert.ts';
export type { Schedulable } from './keyspace/schedule-changes.ts';
export type { Transaction, TransactResult } from './keyspace/transact.ts';
export type {
  CountStep,
  DeleteStep,
  GetManyStep,
  GetStep,
  IncrementStep,
  KeyCompare,
  KeyStep,
  NestedStep,
  PushStep,
  PutStep,
  ResultsOf,
  ScanPage,
  ScanStep,
  Txn,
  TxnCompare,
  TxnOperand,
  TxnResult,
  TxnStep,
  TxnStepResult,
  TxnSuccess,
} from './keyspace/txn-types.ts';
export type { Lease } from './leases/lease.ts';
export type { GrantedLease, LeaseDetails, LeaseLimit, LeaseState, Leases } from './leases/leases.ts';
export type { SessionState, Sessions } from './leases/sessions.ts';
export type {
  ListOptions,
  ListPage,
  LockHolder,
  LockKind,
  LockKindOption,
  LockSummary,
  QueueSummary,
} from './listings.ts';
export type { Namespace } from './namespace.ts';
export type { JobBatchOptions } from './queues/changes.ts';
export type { Job, JobHolder, JobInfo, JobSchedule, JobScheduleRun } from './queues/job.ts';
export type { LastRun } from './queues/last-runs.ts';
export type { ListJobsOptions, PurgeOptions, Queue } from './queues/queue.ts';
export type { ScheduleInfo, ScheduleOptions } from './queues/schedule.ts';
export type { QueueCounts } from './queues/store.ts';
export type { JobHandler, WorkOptions } from './queues/worker.ts';
export type { TracedCall } from './requests/platform.ts';
export type { ResolvedResult, ResolvedWrite } from './requests/resolve-write.ts';
export type {
  CompactResult,
  DeleteResult,
  EntryWithMetadata,
  IncrementResult,
  PushResult,
  PutResult,
  ReadMetadata,
} from './requests/responses.ts';
export type { ServiceChange } from './requests/service-listeners.ts';
export type { CacheOptions, NearCache } from './watch/near-cache.ts';
export type { Watch } from './watch/watch.ts';
export type { WatchBatch, WatchEvent, WatchOptions } from './watch/watch-options.ts';
