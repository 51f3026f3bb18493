import { invariant } from '../contract/assert.ts';
import type { RaftState } from '../state/raft-state.ts';
import type { Role } from '../contract/io.ts';
import { quorumValue } from '../members/quorum.ts';
import { checkExpensiveStateInvariants } from './state-invariants.ts';
import type { LogIndex, MemberId, Term } from '../contract/types.ts';

/**
 * A copy of parts of the state, taken before a step so that `checkTransition` can compare it with the state after the
 * step. Each node reuses one such object for all steps.
 */
export interface PreviousState {
  term: Term;
  votedFor: MemberId | null;
  leader: MemberId | null;
  role: Role;
  committed: LogIndex;
  committedTerm: Term | null;
  base: LogIndex;
  handedOut: LogIndex;
  applied: LogIndex;
  lastIndex: LogIndex;
  lastTerm: Term;
}

export function newPreviousState(core: RaftState): PreviousState {
  return captureState(
    {
      term: 0,
      votedFor: null,
      leader: null,
      role: 'follower',
      committed: 0,
      committedTerm: 0,
      base: 0,
      handedOut: 0,
      applied: 0,
      lastIndex: 0,
      lastTerm: 0,
    },
    core,
  );
}

export function captureState(before: PreviousState, core: RaftState): PreviousState {
  before.term = core.term;
  before.votedFor = core.votedFor;
  before.leader = core.leader;
  before.role = core.role.kind;
  before.committed = core.committed;
  before.committedTerm = core.log.termAt(core.committed);
  before.base = core.log.baseIndex;
  before.handedOut = core.applying;
  before.applied = core.applied;
  before.lastIndex = core.log.lastIndex;
  before.lastTerm = core.log.lastTerm;
  return before;
}

/**
 * Checks the invariants of one step: for example, the term and the commit index never decrease, and committed entries
 * never change. Runs in production too.
 */
export function checkTransition(before: PreviousState, core: RaftState): void {
  invariant(core.term >= before.term, 'the term must not decrease');
  invariant(core.committed >= before.committed, 'the commit index must not decrease');
  invariant(core.log.baseIndex >= before.base, 'the last compacted index must not decrease');
  invariant(core.applying >= before.handedOut, 'an entry must not be passed to the state machine twice');
  invariant(core.applied >= before.applied, 'the applied index must not decrease');
  invariant(
    core.log.termAt(before.committed) === before.committedTerm,
    'a committed entry must not change (State Machine Safety)',
  );
  invariant(
    core.leader !== null || core.log.isAtLeast({ index: before.lastIndex, term: before.lastTerm }),
    'without a leader, the log must not become less up to date (Raft §5.4.1)',
  );
  if (core.term === before.term) checkSameTerm(before, core);
}

/** Checks the expensive invariants after a step. Used only in tests and the simulator. */
export function checkExpensiveInvariants(before: PreviousState, core: RaftState): void {
  checkExpensiveStateInvariants(core);
  checkCommit(before, core);
}

function checkCommit(before: PreviousState, { role, committed, log, id, writes }: RaftState): void {
  if (role.kind !== 'leader' || committed === before.committed) return;
  const quorumIndex = quorumValue(log.membership, (each) =>
    each === id ? writes.durable.index : (role.peers.get(each)?.maxMatch ?? 0),
  );
  invariant(committed <= quorumIndex, 'entries that a leader commits must be durable on a quorum');
}

function checkSameTerm(before: PreviousState, core: RaftState): void {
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
    core.committed === before.committed || core.log.termAt(core.committed) === core.term,
    'a leader must advance the commit index only to an entry of its own term (Raft §5.4.2)',
  );
}
