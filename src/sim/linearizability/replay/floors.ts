/**
 * Checks reads of earlier revisions against the floor, which is the oldest revision that compaction has left readable.
 * A compaction creates no revision. So if a compaction ran at revision r, a read served at r may have seen the old
 * floor or the new floor. A read served at a later revision must have seen the new floor.
 */
import type { Failure, Revision } from '../../../kv/contract/operation.ts';
import { describeOperation } from '../history/describe.ts';
import { lowerBoundOf } from './lower-bound.ts';
import type { AnsweredRead } from './reads.ts';
import type { Slot } from './slot.ts';
import type { Findings } from './violation.ts';

export function checkPast(reads: readonly AnsweredRead[], slots: readonly Slot[], findings: Findings): void {
  const floors = new Floors(slots);
  for (const answered of reads) {
    const fault = faultOf(answered, floors);
    if (fault === null) continue;
    const { read } = answered;
    findings.add('read as replayed', `${fault}: ${describeOperation(read)}`, [read.callId]);
  }
}

function faultOf({ read: { query }, answer }: AnsweredRead, floors: Floors): string | null {
  const { result, revision } = answer;
  if (result.type === 'failure') {
    return isJustified(query, result.failure, revision, floors)
      ? null
      : 'the state gives no reason for this failure';
  }
  // A read may succeed if it asks for a revision that was not compacted yet. The current revision is always readable.
  if (query.type !== 'past' || query.revision >= Math.min(revision, floors.surelyAt(revision))) return null;
  return `all below revision ${floors.surelyAt(revision)} was compacted by then`;
}

/**
 * Whether a read's failure is justified. The read must have asked for a future revision, or for a revision that a
 * compaction in the log had already removed.
 */
function isJustified(
  query: AnsweredRead['read']['query'],
  failure: Failure,
  revision: Revision,
  floors: Floors,
): boolean {
  if (query.type === 'txn') {
    if (failure.code !== 'TXN_FAILED') return false;
    // A COMPACTED error reports the oldest readable revision (`floor`). Check that a compaction in the log really set
    // that value. `compareRead` has already verified the rest of the transaction's error.
    return failure.cause.code !== 'COMPACTED' || floors.wasSet(failure.cause.floor, revision);
  }
  if (query.type !== 'past') return false;
  if (failure.code === 'FUTURE_REVISION') return failure.revision === revision && query.revision > revision;
  if (failure.code !== 'COMPACTED') return false;
  return query.revision < Math.min(revision, failure.floor) && floors.wasSet(failure.floor, revision);
}

class Floors {
  readonly #setAt = new Map<Revision, Revision>();
  /**
   * Compaction i ran at revision `#revisions[i]` and made `#floors[i]` the oldest readable revision. Both lists are
   * ascending.
   */
  readonly #revisions: Float64Array;
  readonly #floors: readonly Revision[];

  constructor(slots: readonly Slot[]) {
    const set = slots.flatMap(({ reply }) => (reply.type === 'compact' ? [reply] : []));
    for (const { floor, revision } of set) this.#setAt.set(floor, revision);
    this.#revisions = Float64Array.from(set, ({ revision }) => revision);
    this.#floors = set.map(({ floor }) => floor);
  }

  /** Whether a compaction that ran at or before `revision` made exactly `floor` the oldest readable revision. */
  wasSet(floor: Revision, revision: Revision): boolean {
    return (this.#setAt.get(floor) ?? Infinity) <= revision;
  }

  /**
   * Returns the oldest readable revision at the moment when `revision` was created. Every read served at `revision` has
   * seen the compactions up to that moment.
   */
  surelyAt(revision: Revision): Revision {
    return this.#floors[lowerBoundOf(this.#revisions, revision) - 1] ?? 0;
  }
}
