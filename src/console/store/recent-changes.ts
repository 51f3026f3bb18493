/** Reads the latest changes below a prefix, by replaying revisions in a watch. */

import { hiddenRangesOf, visibleSubranges } from '../../client/arguments/internal-keys.ts';
import { rangeBoundBytes } from '../../client/arguments/keys.ts';
import { type Db, QuorateError } from '../../client/exports.ts';
import { DEFAULT_TIMEOUT_MS } from '../../wire/defaults.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import type { KeyRange } from '../../wire/messages/client-protocol.ts';

export interface RecentChange {
  readonly key: string;
  readonly type: 'Created' | 'Modified' | 'Deleted';
  readonly revision: number;
}

/** Where a page begins. One revision may have more changes than fit on a page. */
export interface ChangePosition {
  /** The last revision to look at; 0 means the current one. */
  readonly until: number;
  /** How many changes of that revision the earlier pages have listed. */
  readonly skip: number;
}

export interface RecentChangesQuery extends ChangePosition {
  readonly prefix: string;
  /** Whether a wide prefix covers the keys of locks and queues. */
  readonly includeInternal: boolean;
}

export interface RecentChanges {
  /** Newest first. */
  readonly changes: readonly RecentChange[];
  /** The first revision that was looked at. */
  readonly from: number;
  /** The start of the next page; null if the store has nothing older. */
  readonly next: ChangePosition | null;
}

/** A watch also carries the values, so one replay reads at most this many writes. */
const REPLAYED_WRITES = 100;
/** Each replay covers this many times the revisions of the one before, so that eight cover two million. */
const GROWTH = 4;
const MAX_REPLAYS = 24;
/** A page with this many changes looks no further back. */
const ENOUGH_CHANGES = 20;
const MAX_CHANGES = 100;
const PROGRESS_MS = 100;

/**
 * Most revisions may belong to other keys, so this goes back in growing steps, and takes a smaller one where a
 * step has too many writes.
 */
export async function readRecentChanges(
  db: Db,
  { prefix, until, skip, includeInternal }: RecentChangesQuery,
  signal: AbortSignal,
): Promise<RecentChanges> {
  const { revision } = await db.getWithMetadata(prefix || '/', { signal });
  const range = prefixRange(rangeBoundBytes(prefix));
  // A single watch would receive the writes of a busy queue, and only then drop them.
  const parts = visibleSubranges(range, includeInternal ? [] : hiddenRangesOf(range));
  // One more change than the page holds shows where the next page begins.
  const limit = skip + MAX_CHANGES + 1;
  let changes: readonly RecentChange[] = [];
  let last = until > 0 ? Math.min(until, revision) : revision;
  let oldest = 1;
  let step = REPLAYED_WRITES;
  let growth = GROWTH;
  for (
    let count = 0;
    count < MAX_REPLAYS && last >= oldest && changes.length < skip + ENOUGH_CHANGES;
    count += 1
  ) {
    const from = Math.max(oldest, last - step + 1);
    try {
      const found = await Promise.all(parts.map((part) => replay(db, { part, from, last, limit }, signal)));
      if (!found.every((each) => each !== null)) {
        // Halving from here on finds the end of those writes.
        step = last - from + 1;
        growth = 1 / 2;
      } else {
        changes = changes.concat(found.flat().toSorted((a, b) => b.revision - a.revision));
        last = from - 1;
      }
      step = Math.max(REPLAYED_WRITES, Math.ceil(step * growth));
    } catch (error) {
      const compacted =
        QuorateError.is(error) && error.code === 'COMPACTED' ? error.details.compactRevision : undefined;
      if (compacted === undefined) throw error;
      oldest = compacted;
    }
  }
  const page = changes.slice(skip, skip + MAX_CHANGES);
  const following = changes[skip + MAX_CHANGES];
  if (following === undefined) {
    return { changes: page, from: last + 1, next: last >= oldest ? { until: last, skip: 0 } : null };
  }
  const listed = skip + MAX_CHANGES - changes.findIndex((each) => each.revision === following.revision);
  return {
    changes: page,
    from: following.revision + (listed === 0 ? 1 : 0),
    next: { until: following.revision, skip: listed },
  };
}

interface Replay {
  readonly part: KeyRange;
  readonly from: number;
  readonly last: number;
  /** The number of changes to return at most. */
  readonly limit: number;
}

/** Returns the newest changes of these revisions; null if they have more than `REPLAYED_WRITES` writes. */
async function replay(
  db: Db,
  { part, from, last, limit }: Replay,
  signal: AbortSignal,
): Promise<readonly RecentChange[] | null> {
  let changes: readonly RecentChange[] = [];
  const writes = new Set<number>();
  for await (const { revision, events } of db.watch(
    { start: part.start, end: part.end ?? part.start, includeInternal: true },
    { from, progress: PROGRESS_MS, timeoutMs: DEFAULT_TIMEOUT_MS, signal },
  )) {
    if (revision > last) break;
    if (events.length > 0 && writes.add(revision).size > REPLAYED_WRITES) return null;
    const added = events.slice(0, limit).map(({ key, entry }): RecentChange => {
      const type = entry === undefined ? 'Deleted' : entry.version === 1 ? 'Created' : 'Modified';
      return { key, type, revision };
    });
    changes = [...added, ...changes].slice(0, limit);
    if (revision === last) break;
  }
  return changes;
}
