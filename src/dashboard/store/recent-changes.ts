/** Reads the latest changes below a prefix, by replaying a few revisions in a watch. */
import { type Db, QuorateError } from '../../client/exports.ts';

export interface RecentChange {
  readonly key: string;
  readonly type: 'Created' | 'Changed' | 'Deleted';
  readonly revision: number;
}

export interface RecentChanges {
  /** Newest first. */
  readonly changes: readonly RecentChange[];
  /** The first revision that was looked at. */
  readonly from: number;
  /** Whether the store still has older revisions. */
  readonly hasOlder: boolean;
}

/** A watch also carries the values, so one page looks at few revisions. */
const PAGE_REVISIONS = 100;
const MAX_CHANGES = 100;
const PROGRESS_MS = 100;

/** `until` is the last revision to look at; 0 means the current one. */
export async function readRecentChanges(
  db: Db,
  { prefix, until }: { readonly prefix: string; readonly until: number },
  signal: AbortSignal,
): Promise<RecentChanges> {
  const { revision } = await db.read(prefix || '/', { signal });
  const last = until > 0 ? Math.min(until, revision) : revision;
  const replay = async (from: number): Promise<readonly RecentChange[]> => {
    let changes: readonly RecentChange[] = [];
    for await (const batch of db.watch({ prefix }, { from, progress: PROGRESS_MS, signal })) {
      if (batch.revision > last) break;
      const added = batch.events.slice(0, MAX_CHANGES).map(({ key, entry }): RecentChange => {
        const type = entry === undefined ? 'Deleted' : entry.version === 1 ? 'Created' : 'Changed';
        return { key, type, revision: batch.revision };
      });
      changes = [...added, ...changes].slice(0, MAX_CHANGES);
      if (batch.revision === last) break;
    }
    return changes;
  };
  const from = Math.max(1, last - PAGE_REVISIONS + 1);
  try {
    return pageOf(await replay(from), from, from > 1);
  } catch (error) {
    const oldest =
      QuorateError.is(error) && error.code === 'COMPACTED' ? error.details.compactRevision : undefined;
    if (oldest === undefined) throw error;
    return pageOf(await replay(oldest), oldest, false);
  }
}

/** A full page ends at its oldest change, so that the next page continues there. */
function pageOf(changes: readonly RecentChange[], from: number, hasOlder: boolean): RecentChanges {
  const oldest = changes[MAX_CHANGES - 1];
  return oldest === undefined
    ? { changes, from, hasOlder }
    : { changes, from: oldest.revision, hasOlder: oldest.revision > 1 };
}
