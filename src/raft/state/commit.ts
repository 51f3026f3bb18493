import { invariant } from '../../base/assert.ts';
import type { LogIndex } from '../contract/types.ts';
import type { RaftState } from './raft-state.ts';

/**
 * Raises the commit index to `index`, unless it is that high already. Nothing else changes the commit index.
 */
export function commitThrough(core: RaftState, index: LogIndex): void {
  if (index <= core.commitIndex) return;
  invariant(index <= core.log.lastIndex, 'the commit index must not exceed the last index');
  invariant(
    core.role.kind !== 'leader' || core.log.termAt(index) === core.currentTerm,
    'a leader must advance the commit index only to an entry of its own term (Raft §5.4.2)',
  );
  core.commitIndex = index;
}
