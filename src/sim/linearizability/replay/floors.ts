/**
 * Checks reads of earlier revisions against the compaction floor. A compaction creates no revision, so a read served at
 * the compaction's revision may have seen the old floor or the new one. A read served at a later revision must have
 * seen the new floor.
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
  // A successful read is valid at or above the floor, and also at the current revision, even if that is below the
  // floor.
  if (query.type !== 'past' || query.revision >= Math.min(revision, floors.surelyAt(revision))) return null;
  return `all below revision ${floors.surelyAt(revision)} was compacted by then`;
}

/**
 * Whether a read was rightly refused: it must ask for a future revision, or for a revision below a compaction floor
 * that the log had set by then.
 */
function isJustified(
  query: AnsweredRead['read']['query'],
  failure: Failure,
  revision: Revision,
  floors: Floors,
): boolean {
  if (query.type === 'txn') {
    if (failure.code !== 'TXN_FAILED') return false;
    // The replay has verified which step failed and why, but it trusted the floor in the answer. Check that floor here.
    return failure.cause.code !== 'COMPACTED' || floors.wasSet(failure.cause.floor, revision);
  }
  if (query.type !== 'past') return false;
  if (failure.code === 'FUTURE_REVISION') return failure.revision === revision && query.revision > revision;
  if (failure.code !== 'COMPACTED') return false;
  return query.revision < Math.min(revision, failure.floor) && floors.wasSet(failure.floor, revision);
}

class Floors {
  readonly #setAt = new Map<Revision, Revision>();
  /** The revision at which each compaction ran; `#floors` has the floor that it set. Both lists are ascending. */
  readonly #revisions: Float64Array;
  readonly #floors: readonly Revision[];

  constructor(slots: readonly Slot[]) {
    const set = slots.flatMap(({ reply }) => (reply.type === 'compact' ? [reply] : []));
    for (const { floor, revision } of set) this.#setAt.set(floor, revision);
    this.#revisions = Float64Array.from(set, ({ revision }) => revision);
    this.#floors = set.map(({ floor }) => floor);
  }

  /** Whether a compaction at or before `revision` has set exactly this floor. */
  wasSet(floor: Revision, revision: Revision): boolean {
    return (this.#setAt.get(floor) ?? Infinity) <= revision;
  }

  /** Returns the floor that was set before `revision` was created, which every read at that revision must respect. */
  surelyAt(revision: Revision): Revision {
    return this.#floors[lowerBoundOf(this.#revisions, revision) - 1] ?? 0;
  }
}
