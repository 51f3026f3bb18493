/** Replays the committed log to compute each request's expected reply and its position in the linearization order. */
import type { Operation, Reply, Revision } from '../../../kv/contract/operation.ts';
import type { Request } from '../../../kv/contract/request.ts';
import { stepRequest } from '../../model/requests.ts';
import type { SessionLimits } from '../../model/row.ts';
import { atTime, EMPTY } from '../../model/state.ts';
import type { CommittedLog } from '../history/history.ts';
import { compareRead } from './reads.ts';
import type { AnsweredRead } from './reads.ts';
import type { Slot } from './slot.ts';
import type { Findings } from './violation.ts';

/** The result of replaying the log. `slots` lists the executed requests in log order. */
export interface Replayed {
  readonly slots: Slot[];
  /**
   * The lease expirations that deleted keys, each with its position in the linearization order. A revocation that
   * deleted keys is listed too, if the history of client operations does not record revocations.
   */
  readonly leaseEnds: readonly LeaseEnd[];
  /** The final revision. It can exceed the revision of the last client request, because lease expiry deletes keys. */
  readonly revision: Revision;
}

export interface ReplayOptions {
  readonly limits: SessionLimits;
  readonly isRecorded: (operation: Operation) => boolean;
}

/** A lease that was revoked or has expired, and the number of keys that were deleted with it. */
export interface LeaseEnd {
  readonly lease: bigint;
  readonly deleted: number;
  readonly position: number;
  readonly revision: Revision;
}

/**
 * Returns the position in the linearization order of the write that created `revision`. Such writes get even positions.
 * Operations that change nothing (reads, rejected writes, no-ops) get the odd position after the revision that they
 * saw. Operations with the same position may be ordered in any way.
 *
 *   revision                           1    2    3
 *   the write that created it               4    6
 *   operations that only saw it        3    5    7
 */
export function positionOfChange(revision: number): number {
  return 2 * revision;
}

export function positionSeenAt(revision: number): number {
  return 2 * revision + 1;
}

/**
 * Replays the log, and compares each read with the state at the read's revision. Some clients do not record their lease
 * operations, and `isRecorded` returns false for those kinds. The replay executes such operations but leaves them out
 * of the returned list of requests (`slots`).
 */
export function replayLog(
  log: CommittedLog,
  reads: readonly AnsweredRead[],
  findings: Findings,
  { limits, isRecorded }: ReplayOptions,
): Replayed {
  let state = EMPTY;
  const slots: Slot[] = [];
  const leaseEnds: LeaseEnd[] = [];
  const due = reads.filter(({ shown }) => shown !== null).toSorted((a, b) => shownBy(a) - shownBy(b));
  let compared = 0;
  const compareUpTo = (revision: number): void => {
    for (let read = due[compared]; read !== undefined && shownBy(read) <= revision; read = due[compared]) {
      compareRead(state, read, findings);
      compared += 1;
    }
  };
  for (const { index, term, clusterTimeMs, requests } of log) {
    state = atTime(state, clusterTimeMs);
    for (const [ordinal, whole] of requests.entries()) {
      for (const request of oneByOne(whole)) {
        const before = state.revision;
        // Check the reads that were served at the current revision, before the next request changes the state.
        compareUpTo(before);
        const done = stepRequest(state, request, { index, term, ordinal, limits });
        ({ state } = done);
        if (!done.isExecuted) continue;
        const { operation } = request;
        if (isRecorded(operation))
          slots.push(slotOf({ index, ordinal, operation, reply: done.reply }, before));
        else leaseEnds.push(...leaseEndsBy(operation, done.reply));
      }
    }
  }
  compareUpTo(Infinity);
  return { slots, leaseEnds, revision: state.revision };
}

/**
 * Builds the record of an executed request. `before` is the store's revision before the request, so a higher revision
 * in the reply means that the request changed the store.
 */
function slotOf(done: Pick<Slot, 'index' | 'ordinal' | 'operation' | 'reply'>, before: Revision): Slot {
  const { index, ordinal, operation, reply } = done;
  const { revision } = reply;
  const changed = revision > before;
  const position = changed ? positionOfChange(revision) : positionSeenAt(before);
  return { index, ordinal, operation, reply, position, changed, owner: null };
}

/** Returns the end of a lease, if the request ended one and deleted keys with it. */
function leaseEndsBy(operation: Operation, reply: Reply): readonly LeaseEnd[] {
  if ((reply.type !== 'leaseRevoke' && reply.type !== 'leaseExpire') || reply.deleted === 0) return [];
  const { deleted, revision } = reply;
  const leases =
    operation.type === 'leaseRevoke' ? [operation.id] : reply.type === 'leaseExpire' ? reply.expired : [];
  return leases.map((lease) => ({ lease, deleted, revision, position: positionOfChange(revision) }));
}

/**
 * Splits an expiry of several leases into one request for each lease. Each lease's expiry can create its own
 * revision, and reads may have seen any of these revisions.
 */
function oneByOne(request: Request): readonly Request[] {
  const { operation } = request;
  if (operation.type !== 'leaseExpire') return [request];
  return operation.ids.map((id) => ({ ...request, operation: { ...operation, ids: [id] } }));
}

function shownBy({ shown }: AnsweredRead): number {
  return shown ?? 0;
}

export function checkLogOrder(log: CommittedLog, findings: Findings): void {
  for (const [at, entry] of log.entries()) {
    const before = log[at - 1];
    if (before === undefined) continue;
    const inOrder =
      entry.index > before.index && entry.term >= before.term && entry.clusterTimeMs >= before.clusterTimeMs;
    if (inOrder) continue;
    const places = [before, entry].map(
      (place) => `(${place.index}, ${place.term}, ${place.clusterTimeMs} ms)`,
    );
    findings.add('log in order', `index, term and cluster time do not go up: ${places.join(' then ')}`);
  }
}
