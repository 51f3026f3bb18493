/**
 * Makes sure that the log continues where a snapshot ends. The newest snapshot decides, because only the newest may
 * have come from another node.
 *
 *   log                base ├──────────────┤ end
 *   newest snapshot              ▲                   in the log: both stay as they are
 *                                ▲       ▲           beyond its end, or with another term: the log is reset
 *                      ▲                             below its base: of no use
 */
import type { LogIndex, Position } from '../../raft/contract/types.ts';
import type { LogScan } from './log-scan.ts';
import { corrupt, recovering } from '../contract/refusals.ts';
import type { SnapshotManifest } from '../snapshots/interfaces.ts';
import type { SnapshotFiles } from '../snapshots/snapshot-files.ts';

/**
 * Returns the snapshot after which the log must be restarted; null if the log already continues the newest snapshot.
 * Drops snapshots that are too old or damaged. Rejects with RECOVERING if the log is compacted and no snapshot covers
 * the removed entries.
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
    // Verify every chunk of the snapshot first, because the log will be deleted in its favour.
    if (await snapshots.isWhole(manifest)) return manifest;
    warn(`snapshot ${id} is damaged`);
    snapshots.forget(manifest);
  }
  if (log.base.index > 0) throw recovering('the snapshot that precedes the log is missing');
  return null;
}

/** Whether the log contains this position. If so, log and snapshot are equal up to it (Log Matching). */
function holds({ base, terms, end }: LogScan, { index, term }: Position): boolean {
  if (index === base.index) return term === base.term;
  return index <= end.index && terms.findLast((run) => run.from <= index)?.term === term;
}
