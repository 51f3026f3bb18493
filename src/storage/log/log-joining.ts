/**
 * Ensures at startup that the log continues from the newest snapshot. Only the newest snapshot is compared, because
 * only that snapshot can have come from another node. The action depends on the snapshot's last entry:
 *
 *   it is in the log                        keep both the log and the snapshot
 *   it is after the log's end               discard the log, and start an empty log after the snapshot
 *   the log has another term at its index   discard the log, and start an empty log after the snapshot
 *   it is before the last compacted entry   ignore the snapshot, which is too old
 */
import type { LogIndex, Position } from '../../raft/contract/types.ts';
import type { LogScan } from './log-scan.ts';
import { corrupt, recovering } from '../contract/refusals.ts';
import type { SnapshotManifest } from '../snapshots/interfaces.ts';
import type { SnapshotFiles } from '../snapshots/snapshot-files.ts';

/**
 * Returns the snapshot that must replace the log, or null if the log already continues from the newest snapshot. Drops
 * snapshots that are too old or damaged. Rejects with RECOVERING if the log is compacted and no snapshot covers the
 * removed entries.
 */
export async function snapshotAhead(
  log: LogScan,
  commitHint: LogIndex,
  snapshots: SnapshotFiles,
  warn: (message: string) => void,
): Promise<SnapshotManifest | null> {
  snapshots.forgetBelow(log.base.index);
  for (const manifest of snapshots.manifests) {
    const { id, last } = manifest;
    if (holds(log, last)) return null;
    if (last.index <= commitHint) throw corrupt(`snapshot ${id} does not match the committed log`);
    // Verify every chunk of the snapshot first, because the caller will delete the log and rely on the snapshot.
    if (await snapshots.isWhole(manifest)) return manifest;
    warn(`snapshot ${id} is damaged`);
    snapshots.forget(manifest);
  }
  if (log.base.index > 0) throw recovering('the snapshot that precedes the log is missing');
  return null;
}

/**
 * Whether the log contains a snapshot's last entry. If so, log and snapshot agree up to that entry, by Raft's Log
 * Matching property.
 */
function holds({ base, terms, end }: LogScan, { index, term }: Position): boolean {
  if (index === base.index) return term === base.term;
  return index <= end.index && terms.findLast((run) => run.from <= index)?.term === term;
}
