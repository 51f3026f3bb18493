/**
 * Checks two invariants of the state machine at the end of a run, by replaying the committed log on fresh
 * instances.
 *
 * - Every change alters the digest (the hash of the state). Otherwise a replica that missed a change would
 *   seem equal to the others. For example, "compact to 5" must alter the digest, because it changes what can
 *   be read. This replay runs with a stopped clock, so that only requests change the state.
 * - A node keeps every change event from its oldest readable revision on. If that revision is 5, the events
 *   of 6, 7 and 8 are not enough, because a watch from 5 also needs the event of 5. The expected number of
 *   events comes from a second replay, which never frees old events.
 */

import type { OperationResponse, Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../../src/kv/contract/request.ts';
import type { StateLimits } from '../../../../src/kv/index.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import type { StateMachine } from '../../../../src/kv/state-machine.ts';
import type { CommittedEntry, CommittedLog } from '../../linearizability/index.ts';
import { SESSION_MODELS } from '../../model/sessions.ts';
import { InvariantViolation } from '../model/invariant.ts';

export interface ReplicaState {
  readonly node: string;
  readonly machine: Pick<StateMachine, 'appliedIndex' | 'history'>;
}

export interface ReplicaOptions {
  /** The session limits that the cluster ran with. @default the production limits */
  readonly stateLimits?: StateLimits;
  /**
   * The state machine on which the log is replayed, with a stopped clock, to check that every change alters
   * the digest. Defaults to a new state machine.
   */
  readonly still?: StateMachine;
}

/**
 * Checks that every change alters the state machine's digest, and that each replica still has the change
 * events of all readable revisions. @throws InvariantViolation
 */
export function checkReplicas(
  log: CommittedLog,
  replicas: readonly ReplicaState[],
  nowMs: number,
  { stateLimits, still = createStateMachine(stateLimits) }: ReplicaOptions = {},
): void {
  const whole = createStateMachine(stateLimits);
  const events = new EventCounts();
  const kept = new StoredResponses();
  for (const entry of log) {
    applyEmptyEntriesBefore(still, entry.index);
    applyAndCheckDigest(still, entry, kept, nowMs);
    applyEmptyEntriesBefore(whole, entry.index);
    whole.applyBatch(entry, entry);
    events.recordAppliedEntry(whole);
  }
  for (const { node, machine } of replicas) {
    if (machine.appliedIndex < whole.appliedIndex) continue;
    const { compactRevision, eventCount } = machine.history;
    const promised = events.minEventsSince(compactRevision);
    if (eventCount >= promised) continue;
    const detail = `it holds ${eventCount} events, where its history from revision ${compactRevision} on has ${promised}`;
    // Guarantees: DATA-4, READ-4
    throw new InvariantViolation('history is retained', node, nowMs, detail);
  }
}

/**
 * Applies empty entries up to `index` - 1. The state machine needs consecutive indexes, but the recorded log
 * omits entries without requests.
 */
export function applyEmptyEntriesBefore(machine: StateMachine, index: number): void {
  while (machine.appliedIndex < index - 1) machine.apply(machine.appliedIndex + 1, FROZEN_CLOCK_MS, []);
}

const FROZEN_CLOCK_MS = 0;

function applyAndCheckDigest(
  machine: StateMachine,
  { index, term, rules, requests }: CommittedEntry,
  kept: StoredResponses,
  nowMs: number,
): void {
  const { revision } = machine;
  const { compactRevision } = machine.history;
  const digest = machine.digest();
  const responses = machine.applyBatch({ index, term }, { rules, clusterTimeMs: FROZEN_CLOCK_MS, requests });
  const isKept = kept.record(requests, responses);
  const isChanged =
    isKept || machine.revision !== revision || machine.history.compactRevision !== compactRevision;
  if (!isChanged || machine.digest() !== digest) return;
  const detail = `entry ${index}@${term} changes the state, and its digest stays ${digest}`;
  throw new InvariantViolation('different states have different digests', null, nowMs, detail);
}

/**
 * Tracks which responses the client sessions store for deduplication. Storing a new response changes the
 * state machine, so it must also change the state digest.
 */
class StoredResponses {
  readonly #numbers = new Set<string>();

  /**
   * Records the requests of a log entry. Returns true if they changed what a client session stores. A session
   * stores the first response for each sequence number, or a marker that the request with that number will
   * never be applied.
   */
  record(requests: readonly CommittedRequest[], responses: readonly OperationResponse[]): boolean {
    const before = this.#numbers.size;
    for (const [ordinal, request] of requests.entries()) {
      const numbers = storedSequenceKeys(request, responses[ordinal]);
      // A duplicate gets its stored response, and cancels nothing.
      if (numbers.length === 0 || this.#numbers.has(numbers[0] ?? '')) continue;
      for (const number of numbers) this.#numbers.add(number);
    }
    return this.#numbers.size > before;
  }
}

/** Returns the request's own number first, and then those of the writes that it cancels. */
function storedSequenceKeys(
  { session, sequence, operation, order }: CommittedRequest,
  response: OperationResponse | undefined,
): string[] {
  if (response === undefined) return [];
  if (operation.type === 'resolve') {
    const isMarked = response.type === 'resolve' && response.resolution.type === 'never';
    return isMarked ? [`${operation.session}/${operation.sequence}`] : [];
  }
  const isStored = session !== 0n && !(operation.type in SESSION_MODELS) && !isRejectedBySession(response);
  const distances = isStored ? [0, ...(order?.canceled ?? [])] : [];
  return distances.map((distance) => `${session}/${sequence - distance}`);
}

export function isRejectedBySession(response: OperationResponse): boolean {
  return response.type === 'failure' && NOT_STORED.has(response.failure.code);
}

/**
 * The error codes of responses that a client session does not store. These errors reject the request's
 * session or sequence number, so its operation is never executed.
 */
const NOT_STORED: ReadonlySet<string> = new Set([
  'SESSION_EXPIRED',
  'SESSION_NOT_OWNED',
  'SEQUENCE_ACKNOWLEDGED',
  'WRITE_CANCELED',
  'TOO_MANY_UNACKNOWLEDGED',
  'OUT_OF_ORDER',
]);

/**
 * Counts the change events while the log is replayed. The counts give the minimum number of events that a
 * node must keep from any given revision on.
 */
class EventCounts {
  /** Maps a revision r to an upper bound on the number of change events in all revisions below r. */
  readonly #below = new Map<Revision, number>();
  #revision: Revision = 1;
  #total = 0;

  /**
   * Updates the counts of change events after a log entry was applied. One entry may create several
   * revisions, but the state machine reports only its total number of events. So the count before the entry's
   * first revision is exact. For each later revision this method stores an upper bound, using the fact that
   * every revision has at least one event.
   */
  recordAppliedEntry({ revision, history }: StateMachine): void {
    this.#below.set(this.#revision + 1, this.#total);
    for (let at = this.#revision + 2; at <= revision; at += 1) {
      this.#below.set(at, history.eventCount - (revision - at + 1));
    }
    this.#revision = revision;
    this.#total = history.eventCount;
  }

  /** Returns a lower bound for the number of events in revision `compactRevision` and all later revisions. */
  minEventsSince(compactRevision: Revision): number {
    return this.#total - (this.#below.get(compactRevision) ?? 0);
  }
}
