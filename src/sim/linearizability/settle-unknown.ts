/**
 * Uses the log to settle writes with an unknown outcome (as in etcd's patch_history.go). A write that is not in the log
 * did not happen. A write in the log gets the replayed reply, and has taken effect before any later write returned.
 * Without this, the search would have to keep all such writes open to the end. Lease expirations are settled likewise:
 * those that deleted keys have a position in the log, and the others have no effect.
 */
import type { ClientOperation, History, WriteOperation } from './history/history.ts';
import { leaseEnd, livesIn } from './lease-ends.ts';
import { withNumbers } from './tickets.ts';
import { lowerBoundOf } from './replay/lower-bound.ts';
import type { LeaseEnd } from './replay/slots.ts';
import type { Slot } from './replay/slot.ts';

export interface Settled {
  readonly history: History;
  /** The lease expirations that deleted keys, as synthetic revocations (see `leaseEnd` in lease-ends.ts). */
  readonly leaseEnds: History;
  /** The position in the log's order of each write and each lease expiration, by call id. */
  readonly positions: ReadonlyMap<number, number>;
}

export function settleUnknown(
  history: History,
  { slots, leaseEnds: ended }: { readonly slots: readonly Slot[]; readonly leaseEnds: readonly LeaseEnd[] },
): Settled {
  const owned = new Map<number, Slot>();
  for (const slot of slots) {
    if (slot.owner !== null) owned.set(slot.owner.callId, slot);
  }
  const returns = new ReturnsFrom(history, owned);
  const settled = history.flatMap((operation): ClientOperation[] => {
    if (operation.type !== 'write' || operation.outcome.type !== 'unknown') return [operation];
    const slot = owned.get(operation.callId);
    return slot === undefined ? [] : [settledWrite(operation, slot, returns)];
  });
  const positions = new Map([...owned].map(([callId, { position }]) => [callId, position]));
  const ends = settledEnds(history, ended, returns);
  for (const { end, position } of ends) positions.set(end.callId, position);
  return { history: settled, leaseEnds: ends.map(({ end }) => end), positions };
}

interface SettledEnd {
  readonly end: WriteOperation;
  readonly position: number;
}

function settledEnds(
  history: History,
  ended: readonly LeaseEnd[],
  returns: ReturnsFrom,
): readonly SettledEnd[] {
  const lives = livesIn(history);
  return ended.map(({ lease, deleted, revision, position }, number) => {
    const life = lives.get(lease);
    // The history must mention the lease, because the replay checker has matched the puts that attached its keys.
    if (life === undefined)
      throw new Error(`keys are attached to lease ${lease}, but no write attached them`);
    const end = leaseEnd(lease, life.sinceMs, number);
    const returnMs = returns.earliestAfter(position);
    if (returnMs === Infinity) return { end, position };
    const output = { type: 'leaseRevoke', revision, deleted } as const;
    return { end: { ...end, returnMs, outcome: { type: 'ok', output } }, position };
  });
}

/**
 * Gives a write with an unknown outcome the reply from the log, and as its return time the earliest return of a later
 * write. If no later write returned, the outcome stays unknown.
 */
function settledWrite(write: WriteOperation, slot: Slot, returns: ReturnsFrom): WriteOperation {
  const returnMs = returns.earliestAfter(slot.position);
  const operation = withNumbers(write.operation, slot.reply);
  if (returnMs === Infinity) return { ...write, operation };
  // Record the write under a separate client name: its real client gave up and may have begun other operations, and a
  // client may have only one open operation.
  const client = `${write.client} (call ${write.callId}, given up)`;
  return { ...write, operation, client, returnMs, outcome: { type: 'ok', output: slot.reply } };
}

/** Finds, for a position in the log's order, the earliest time at which a write at a later position returned. */
class ReturnsFrom {
  readonly #positions: Float64Array;
  readonly #earliest: Float64Array;

  constructor(history: History, owned: ReadonlyMap<number, Slot>) {
    const heard = history.flatMap(({ callId, returnMs, outcome }) => {
      const slot = owned.get(callId);
      return slot === undefined || outcome.type !== 'ok' ? [] : [{ position: slot.position, returnMs }];
    });
    heard.sort((a, b) => a.position - b.position);
    this.#positions = Float64Array.from(heard, ({ position }) => position);
    this.#earliest = Float64Array.from(heard, ({ returnMs }) => returnMs);
    for (let at = heard.length - 2; at >= 0; at -= 1) {
      this.#earliest[at] = Math.min(this.#earliest[at] ?? Infinity, this.#earliest[at + 1] ?? Infinity);
    }
  }

  earliestAfter(position: number): number {
    // Positions are whole numbers, so the first position after `position` is at least `position + 1`.
    return this.#earliest[lowerBoundOf(this.#positions, position + 1)] ?? Infinity;
  }
}
