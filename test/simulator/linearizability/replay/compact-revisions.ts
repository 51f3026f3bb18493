/**
 * Checks reads of earlier revisions against the compact revision, which is the oldest revision that
 * compaction has left readable. A compaction creates no revision. So if a compaction ran at revision r, a
 * read served at r may have seen the old compact revision or the new compact revision. A read served at a
 * later revision must have seen the new compact revision.
 */
import type { Failure, Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { describeOperation } from '../history/describe.ts';
import { lowerBoundOf } from './lower-bound.ts';
import type { CompletedRead } from './reads.ts';
import type { ReplayedRequest } from './replayed-request.ts';
import type { ViolationCollector } from './violation.ts';

export function checkHistoricalReads(
  reads: readonly CompletedRead[],
  slots: readonly ReplayedRequest[],
  findings: ViolationCollector,
): void {
  const compactRevisions = new CompactRevisions(slots);
  for (const answered of reads) {
    const fault = findCompactionMismatch(answered, compactRevisions);
    if (fault === null) continue;
    const { read } = answered;
    findings.add('read as replayed', `${fault}: ${describeOperation(read)}`, [read.callId]);
  }
}

function findCompactionMismatch(
  { read: { query }, response }: CompletedRead,
  compactRevisions: CompactRevisions,
): string | null {
  const { result, revision } = response;
  if (result.type === 'failure') {
    return isJustified(query, result.failure, revision, compactRevisions)
      ? null
      : 'the state gives no reason for this failure';
  }
  // A read may succeed if it asks for a revision that was not compacted yet. The current revision is always
  // readable.
  if (
    query.type !== 'historical' ||
    query.revision >= Math.min(revision, compactRevisions.minimumAt(revision))
  ) {
    return null;
  }
  return `all below revision ${compactRevisions.minimumAt(revision)} was compacted by then`;
}

/**
 * Whether a read's failure is justified. The read must have asked for a future revision, or for a revision
 * that a compaction in the log had already removed.
 */
function isJustified(
  query: CompletedRead['read']['query'],
  failure: Failure,
  revision: Revision,
  compactRevisions: CompactRevisions,
): boolean {
  if (query.type === 'txn') {
    if (failure.code !== 'TXN_FAILED') return false;
    // A COMPACTED error reports the oldest readable revision. Check that a compaction in the log really set
    // that value. `compareRead` has already verified the rest of the transaction's error.
    return (
      failure.cause.code !== 'COMPACTED' || compactRevisions.wasSet(failure.cause.compactRevision, revision)
    );
  }
  if (query.type !== 'historical') return false;
  if (failure.code === 'FUTURE_REVISION') return failure.revision === revision && query.revision > revision;
  if (failure.code !== 'COMPACTED') return false;
  return (
    query.revision < Math.min(revision, failure.compactRevision) &&
    compactRevisions.wasSet(failure.compactRevision, revision)
  );
}

class CompactRevisions {
  readonly #setAt = new Map<Revision, Revision>();
  /**
   * Compaction i ran at revision `#revisions[i]` and made `#compactRevisions[i]` the oldest readable
   * revision. Both lists are ascending.
   */
  readonly #revisions: Float64Array;
  readonly #compactRevisions: readonly Revision[];

  constructor(slots: readonly ReplayedRequest[]) {
    const set = slots.flatMap(({ response }) => (response.type === 'compact' ? [response] : []));
    for (const { compactRevision, revision } of set) this.#setAt.set(compactRevision, revision);
    this.#revisions = Float64Array.from(set, ({ revision }) => revision);
    this.#compactRevisions = set.map(({ compactRevision }) => compactRevision);
  }

  /**
   * Whether a compaction that ran at or before `revision` made exactly `compactRevision` the oldest readable
   * revision.
   */
  wasSet(compactRevision: Revision, revision: Revision): boolean {
    return (this.#setAt.get(compactRevision) ?? Infinity) <= revision;
  }

  /**
   * Returns the oldest readable revision at the moment when `revision` was created. Every read served at
   * `revision` has seen the compactions up to that moment.
   */
  minimumAt(revision: Revision): Revision {
    return this.#compactRevisions[lowerBoundOf(this.#revisions, revision) - 1] ?? 0;
  }
}
