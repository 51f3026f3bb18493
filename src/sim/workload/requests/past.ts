/** Draws reads of earlier revisions and compactions, including ones that the cluster must refuse. */
import type { CompactOperation, PastQuery, Revision } from '../../../kv/contract/operation.ts';
import type { RandomStream } from '../../kernel/random.ts';
import { drawGet, drawScan } from './keys.ts';
import type { Seen } from './memory.ts';

/** The most revisions that a read of the past goes back; each read draws one of these. Some reach below the floor. */
const PAST_REVISIONS = [5, 20, 20, 120] as const;
const FUTURE_REVISIONS = 3;

export function drawPast(draws: RandomStream, seen: Seen): PastQuery {
  const read = draws.chance(50) ? drawGet(draws) : drawScan(draws);
  return { type: 'past', revision: drawRevision(draws, seen), read };
}

function drawRevision(draws: RandomStream, { revision, floor }: Seen): Revision {
  // Sometimes test the boundary: read at the compaction floor, or one revision above or below it.
  if (floor > 0 && draws.chance(20)) return Math.max(1, floor + draws.between(-1, 1));
  return Math.max(1, revision - draws.between(-FUTURE_REVISIONS, draws.pick(PAST_REVISIONS)));
}

export function drawCompact(draws: RandomStream, { revision, floor }: Seen): CompactOperation {
  const kind = draws.below(100);
  // Sometimes draw a compaction that is likely to be refused: to a future revision, or to the floor or below.
  if (kind < 15) return { type: 'compact', revision: revision + draws.between(1, 300) };
  if (kind < 25) return { type: 'compact', revision: Math.max(1, floor - draws.below(3)) };
  return { type: 'compact', revision: Math.max(1, revision - draws.below(60)) };
}
