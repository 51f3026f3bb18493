/**
 * Generates reads of earlier revisions, and compactions. Some of these requests are invalid and must be
 * rejected.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type {
  CompactOperation,
  HistoricalQuery,
  Revision,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { KnownState } from './client-observed-state.ts';
import { generateGet, generateScan } from './keys.ts';

/**
 * Limits on how many revisions a historical read goes back; each read picks one limit at random. The large
 * limit makes some reads ask for a revision that is already compacted.
 */
const REVISIONS_BACK = [5, 20, 20, 120] as const;
const FUTURE_REVISIONS = 3;

export function generateHistoricalRead(draws: RandomStream, known: KnownState): HistoricalQuery {
  const read = draws.chance(50) ? generateGet(draws) : generateScan(draws);
  return { type: 'historical', revision: randomRevision(draws, known), read };
}

function randomRevision(draws: RandomStream, { revision, compactRevision }: KnownState): Revision {
  // Sometimes test the compaction boundary: read at the oldest readable revision, or one above or below it.
  if (compactRevision > 0 && draws.chance(20)) return Math.max(1, compactRevision + draws.between(-1, 1));
  return Math.max(1, revision - draws.between(-FUTURE_REVISIONS, draws.pick(REVISIONS_BACK)));
}

export function generateCompact(
  draws: RandomStream,
  { revision, compactRevision }: KnownState,
): CompactOperation {
  const kind = draws.below(100);
  // Sometimes draw a compaction that will probably be rejected: to a future revision, or to one already
  // compacted.
  if (kind < 15) return { type: 'compact', revision: revision + draws.between(1, 300) };
  if (kind < 25) return { type: 'compact', revision: Math.max(1, compactRevision - draws.below(3)) };
  return { type: 'compact', revision: Math.max(1, revision - draws.below(60)) };
}
