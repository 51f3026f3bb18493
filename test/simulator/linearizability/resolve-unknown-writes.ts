/**
 * Uses the log to resolve writes with an unknown outcome before the linearizability search (as in etcd's
 * patch_history.go). Otherwise the search would have to try each such write at every later point of the
 * history.
 *
 * A write that is not in the log is dropped. A write that is in the log gets the response that replaying the
 * log computed. It must take effect before any write that follows it in the log returns. Lease expirations
 * that deleted keys get the same time limit, and other lease expirations are dropped.
 */
import type { OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientOperation, History, RecordedWriteOperation } from './history/history.ts';
import { collectLeaseUsage, syntheticLeaseRevoke } from './lease-ends.ts';
import { lowerBoundOf } from './replay/lower-bound.ts';
import type { LeaseTermination } from './replay/replay-log.ts';
import type { ReplayedRequest } from './replay/replayed-request.ts';

export interface ResolvedHistory {
  readonly history: History;
  /**
   * The lease expirations that deleted keys, each as a made-up `leaseRevoke` operation (see lease-ends.ts).
   */
  readonly leaseEnds: History;
  /** The responses that the log shows for the writes whose outcome stays unknown, by call id. */
  readonly replayed: ReadonlyMap<number, OperationResponse>;
  /** The position in the log's order of each write and each lease expiration, by call id. */
  readonly positions: ReadonlyMap<number, number>;
}

export function resolveUnknownWrites(
  history: History,
  {
    slots,
    leaseEnds: ended,
  }: { readonly slots: readonly ReplayedRequest[]; readonly leaseEnds: readonly LeaseTermination[] },
): ResolvedHistory {
  const owned = new Map<number, ReplayedRequest>();
  for (const slot of slots) {
    if (slot.owner !== null) owned.set(slot.owner.callId, slot);
  }
  const returns = new EarliestReturns(history, owned);
  const settled = history.flatMap((operation): ClientOperation[] => {
    if (operation.type !== 'write' || operation.outcome.type !== 'unknown') return [operation];
    const slot = owned.get(operation.callId);
    return slot === undefined ? [] : [resolveWrite(operation, slot, returns)];
  });
  const positions = new Map([...owned].map(([callId, { position }]) => [callId, position]));
  const replayed = new Map<number, OperationResponse>();
  for (const { callId, outcome } of settled) {
    const slot = owned.get(callId);
    if (outcome.type === 'unknown' && slot !== undefined) replayed.set(callId, slot.response);
  }
  const ends = resolveLeaseEnds(history, ended, returns);
  for (const { end, position } of ends) positions.set(end.callId, position);
  return { history: settled, leaseEnds: ends.map(({ end }) => end), replayed, positions };
}

interface ResolvedLeaseEnd {
  readonly end: RecordedWriteOperation;
  readonly position: number;
}

function resolveLeaseEnds(
  history: History,
  ended: readonly LeaseTermination[],
  returns: EarliestReturns,
): readonly ResolvedLeaseEnd[] {
  const lives = collectLeaseUsage(history);
  return ended.map(({ lease, deleted, revision, position }, number) => {
    const life = lives.get(lease);
    // This error should be unreachable. The lease had keys, and the replay checker has already found the puts
    // of those keys in the history, so the history mentions the lease.
    if (life === undefined) {
      throw new Error(`keys are attached to lease ${lease}, but no write attached them`);
    }
    const end = syntheticLeaseRevoke(lease, life.sinceMs, number);
    const returnMs = returns.earliestAfter(position);
    if (returnMs === Infinity) return { end, position };
    const output = { type: 'leaseRevoke', revision, deleted } as const;
    return { end: { ...end, returnMs, outcome: { type: 'ok', output } }, position };
  });
}

/**
 * Completes a write that has an unknown outcome but is in the log. The write gets its replayed response. Its
 * return time becomes the earliest return time of the writes that follow it in the log. If none of those
 * writes returned, the outcome stays unknown.
 */
function resolveWrite(
  write: RecordedWriteOperation,
  slot: ReplayedRequest,
  returns: EarliestReturns,
): RecordedWriteOperation {
  const returnMs = returns.earliestAfter(slot.position);
  if (returnMs === Infinity) return write;
  // Record the write under a separate client name: its real client gave up and may have begun other
  // operations, and a client may have only one open operation.
  const client = `${write.client} (call ${write.callId}, given up)`;
  return { ...write, client, returnMs, outcome: { type: 'ok', output: slot.response } };
}

/** Given a position in log order, finds the earliest return time of the writes at later positions. */
class EarliestReturns {
  readonly #positions: Float64Array;
  readonly #earliest: Float64Array;

  constructor(history: History, owned: ReadonlyMap<number, ReplayedRequest>) {
    const completed = history.flatMap(({ callId, returnMs, outcome }) => {
      const slot = owned.get(callId);
      return slot === undefined || outcome.type !== 'ok' ? [] : [{ position: slot.position, returnMs }];
    });
    completed.sort((a, b) => a.position - b.position);
    this.#positions = Float64Array.from(completed, ({ position }) => position);
    this.#earliest = Float64Array.from(completed, ({ returnMs }) => returnMs);
    for (let at = completed.length - 2; at >= 0; at -= 1) {
      this.#earliest[at] = Math.min(this.#earliest[at] ?? Infinity, this.#earliest[at + 1] ?? Infinity);
    }
  }

  earliestAfter(position: number): number {
    // Positions are whole numbers, so the first position after `position` is at least `position + 1`.
    return this.#earliest[lowerBoundOf(this.#positions, position + 1)] ?? Infinity;
  }
}
