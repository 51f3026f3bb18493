/**
 * Replays the committed log to compute each request's expected response and its position in the linearization
 * order.
 */
import type {
  Operation,
  OperationResponse,
  Revision,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../../src/kv/contract/request.ts';
import { beginEntry } from '../../model/clocks.ts';
import type { ModelSessionLimits } from '../../model/operation-model.ts';
import { stepRequest } from '../../model/requests.ts';
import { EMPTY_STATE, type ModelClocks, type ModelState } from '../../model/state.ts';
import type { CommittedLog } from '../history/history.ts';
import type { CompletedRead } from './reads.ts';
import { compareRead } from './reads.ts';
import type { ReplayedRequest } from './replayed-request.ts';
import type { ViolationCollector } from './violation.ts';

/** The result of replaying the log. `slots` lists the executed requests in log order. */
export interface ReplayedLog {
  readonly slots: ReplayedRequest[];
  /**
   * The lease expirations that deleted keys, each with its position in the linearization order. A revocation
   * that deleted keys is listed too, if the history of client operations does not record revocations.
   */
  readonly leaseEnds: readonly LeaseTermination[];
  /**
   * The final revision. It can exceed the revision of the last client request, because lease expiry deletes
   * keys.
   */
  readonly revision: Revision;
}

export interface ReplayLogOptions {
  readonly limits: ModelSessionLimits;
  readonly isRecorded: (operation: Operation) => boolean;
}

/** A lease that was revoked or has expired, and the number of keys that were deleted with it. */
export interface LeaseTermination {
  readonly lease: bigint;
  readonly deleted: number;
  readonly position: number;
  readonly revision: Revision;
}

/**
 * Returns the position in the linearization order of the write that created `revision`. Such writes get even
 * positions. Operations that change nothing (reads, rejected writes, no-ops) get the odd position after the
 * revision that they saw. Operations with the same position may be ordered in any way.
 *
 *   revision                           1    2    3
 *   the write that created it               4    6
 *   operations that only saw it        3    5    7
 */
export function linearizationRankOfWrite(revision: number): number {
  return 2 * revision;
}

export function positionOfRead(revision: number): number {
  return 2 * revision + 1;
}

/**
 * Replays the log, and compares each read with the state at the read's revision. Some clients do not record
 * their lease operations, and `isRecorded` returns false for those kinds. The replay executes such operations
 * but leaves them out of the returned list of requests (`slots`).
 */
export function replayLog(
  log: CommittedLog,
  reads: readonly CompletedRead[],
  findings: ViolationCollector,
  { limits, isRecorded }: ReplayLogOptions,
): ReplayedLog {
  let state = EMPTY_STATE;
  const slots: ReplayedRequest[] = [];
  const leaseEnds: LeaseTermination[] = [];
  const due = reads
    .filter(({ dataRevision }) => dataRevision !== null)
    .toSorted((a, b) => readRevision(a) - readRevision(b));
  const readStates: ModelState[] = [];
  // An outage changes the deadlines that clients see, but makes no revision.
  const clocksAt = new Map<Revision, ModelClocks[]>();
  const recordClocks = (): void => {
    const seen = clocksAt.getOrInsert(state.revision, []);
    if (seen.at(-1) !== state.clocks) seen.push(state.clocks);
  };
  /** Gives the current state to the reads up to this revision that have none yet. */
  const recordReadStates = (revision: number): void => {
    for (
      let read = due[readStates.length];
      read && readRevision(read) <= revision;
      read = due[readStates.length]
    ) {
      readStates.push(state);
    }
  };
  recordClocks();
  for (const entry of log) {
    const { index, term, requests } = entry;
    state = beginEntry(state, entry);
    recordClocks();
    for (const [ordinal, whole] of requests.entries()) {
      for (const request of splitLeaseExpiry(whole)) {
        const before = state.revision;
        recordReadStates(before);
        const done = stepRequest(state, request, { index, term, ordinal, limits });
        ({ state } = done);
        recordClocks();
        if (!done.isExecuted) continue;
        const { operation } = request;
        if (isRecorded(operation)) {
          slots.push(toReplayedRequest({ index, ordinal, operation, response: done.response }, before));
        } else {
          leaseEnds.push(...leaseEndsBy(operation, done.response));
        }
      }
    }
  }
  recordReadStates(Infinity);
  for (const [at, read] of due.entries()) {
    const clocks = clocksAt.get(read.response.revision) ?? [state.clocks];
    compareRead(readStates[at] ?? state, clocks, read, findings);
  }
  return { slots, leaseEnds, revision: state.revision };
}

/**
 * Builds the record of an executed request. `before` is the store's revision before the request, so a higher
 * revision in the response means that the request changed the store.
 */
function toReplayedRequest(
  done: Pick<ReplayedRequest, 'index' | 'ordinal' | 'operation' | 'response'>,
  before: Revision,
): ReplayedRequest {
  const { index, ordinal, operation, response } = done;
  const { revision } = response;
  const changed = revision > before;
  const position = changed ? linearizationRankOfWrite(revision) : positionOfRead(before);
  return { index, ordinal, operation, response, position, changed, owner: null };
}

/** Returns the end of a lease, if the request ended one and deleted keys with it. */
function leaseEndsBy(operation: Operation, response: OperationResponse): readonly LeaseTermination[] {
  if ((response.type !== 'leaseRevoke' && response.type !== 'leaseExpire') || response.deleted === 0) {
    return [];
  }
  const { deleted, revision } = response;
  const leases =
    operation.type === 'leaseRevoke'
      ? [operation.id]
      : response.type === 'leaseExpire'
        ? response.expired
        : [];
  return leases.map((lease) => ({ lease, deleted, revision, position: linearizationRankOfWrite(revision) }));
}

/**
 * Splits an expiry of several leases into one request for each lease. Each lease's expiry can create its own
 * revision, and reads may have seen any of these revisions.
 */
function splitLeaseExpiry(request: CommittedRequest): readonly CommittedRequest[] {
  const { operation } = request;
  if (operation.type !== 'leaseExpire') return [request];
  return operation.ids.map((id) => ({ ...request, operation: { ...operation, ids: [id] } }));
}

function readRevision({ dataRevision }: CompletedRead): number {
  return dataRevision ?? 0;
}

export function checkLogOrder(log: CommittedLog, findings: ViolationCollector): void {
  for (const [at, entry] of log.entries()) {
    const before = log[at - 1];
    if (before === undefined) continue;
    const inOrder =
      entry.index > before.index && entry.term >= before.term && entry.clusterTimeMs >= before.clusterTimeMs;
    if (inOrder) continue;
    const places = [before, entry].map(
      (position) => `(${position.index}, ${position.term}, ${position.clusterTimeMs} ms)`,
    );
    findings.add('log in order', `index, term and cluster time do not go up: ${places.join(' then ')}`);
  }
}
