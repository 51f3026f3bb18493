import { invariant } from '../../base/assert.ts';
import type { Role } from '../contract/io.ts';
import type { LogIndex, MemberId, Term } from '../contract/types.ts';
import { highestQuorumValue } from '../members/quorum.ts';
import type { RaftState } from '../state/raft-state.ts';

/**
 * A copy of parts of the state, taken before a step so that it can be compared with the state after the step.
 */
export interface PreviousState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
  readonly leader: MemberId | null;
  readonly role: Role;
  readonly commitIndex: LogIndex;
  readonly committedTerm: Term | null;
  readonly base: LogIndex;
  readonly applying: LogIndex;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export function captureState(core: RaftState): PreviousState {
  return {
    term: core.currentTerm,
    votedFor: core.votedFor,
    leader: core.leader,
    role: core.role.kind,
    commitIndex: core.commitIndex,
    committedTerm: core.log.termAt(core.commitIndex),
    base: core.log.baseIndex,
    applying: core.applying,
    applied: core.lastApplied,
    lastIndex: core.log.lastIndex,
    lastTerm: core.log.lastTerm,
  };
}

/**
 * Checks the invariants of one step: for example, the term and the commit index never decrease, and committed
 * entries never change.
 */
export function checkTransition(before: PreviousState, core: RaftState): void {
  invariant(core.currentTerm >= before.term, 'the term must not decrease');
  invariant(core.commitIndex >= before.commitIndex, 'the commit index must not decrease');
  invariant(core.log.baseIndex >= before.base, 'the last compacted index must not decrease');
  invariant(core.applying >= before.applying, 'an entry must not be passed to the state machine twice');
  invariant(core.lastApplied >= before.applied, 'the applied index must not decrease');
  invariant(
    core.log.termAt(before.commitIndex) === before.committedTerm,
    'a committed entry must not change (State Machine Safety)',
  );
  invariant(
    core.leader !== null || core.log.isAtLeastAsNewAs({ index: before.lastIndex, term: before.lastTerm }),
    'the log must not regress while there is no leader (Raft §5.4.1)',
  );
  if (core.currentTerm === before.term) checkInvariantsWithinTerm(before, core);
}

/** Checks that a leader has committed only entries that are durable on a quorum. */
export function checkCommitIsOnQuorum(
  before: PreviousState,
  { role, commitIndex, log, id, writes }: RaftState,
): void {
  if (role.kind !== 'leader' || commitIndex === before.commitIndex) return;
  const quorumIndex = highestQuorumValue(log.membership, (each) =>
    each === id ? writes.durable.index : (role.peers.get(each)?.maxMatchIndex ?? 0),
  );
  invariant(commitIndex <= quorumIndex, 'entries that a leader commits must be durable on a quorum');
}

function checkInvariantsWithinTerm(before: PreviousState, core: RaftState): void {
  invariant(
    before.votedFor === null || core.votedFor === before.votedFor,
    'the vote must not change within a term',
  );
  invariant(
    core.leader === null || before.leader === null || core.leader === before.leader,
    'a term must have at most one leader (Election Safety)',
  );
  if (before.role !== 'leader') return;
  invariant(
    core.log.termAt(before.lastIndex) === before.lastTerm,
    'a leader must only append to its log (Leader Append-Only)',
  );
  invariant(
    core.commitIndex === before.commitIndex || core.log.termAt(core.commitIndex) === core.currentTerm,
    'a leader must advance the commit index only to an entry of its own term (Raft §5.4.2)',
  );
}
