import { invariant } from '../../base/assert.ts';
import type { Entry } from '../contract/entry.ts';
import type { LogIndex } from '../contract/types.ts';
import type { RaftState } from './raft-state.ts';

/**
 * Stores entries received from another node. Skips entries that the log already has, and truncates the log
 * only at the first conflict. Always truncating after the append's `prevLog` would be wrong, because a
 * delayed append would then remove entries that a newer append had added. In the example, entries are written
 * as index@term:
 *
 *   log                  received entries     result
 *   1@1 2@1 3@1 4@1      2@1 3@1              no change; 4@1 stays
 *   1@1 2@1 3@1 4@1      3@2                  3@2 replaces 3@1 and 4@1
 */
export function storeEntries(core: RaftState, entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (entry.index <= core.commitIndex) continue;
    const term = core.log.termAt(entry.index);
    if (term === entry.term) continue;
    if (term !== null) truncateFrom(core, entry.index);
    invariant(entry.term <= core.currentTerm, 'the term of an entry must not exceed the current term');
    core.log.append(entry);
  }
}

/** Removes the entries from `index` on. Nothing else truncates the log. */
export function truncateFrom(core: RaftState, index: LogIndex): void {
  invariant(index > core.commitIndex, 'a committed entry must not change (State Machine Safety)');
  invariant(core.role.kind !== 'leader', 'a leader must only append to its log (Leader Append-Only)');
  core.log.truncateFrom(index);
  core.writes.truncateFrom(index);
}
