import { invariant } from '../contract/assert.ts';
import type { Core } from '../state/core.ts';
import type { Role } from '../contract/io.ts';
import { quorumMin } from '../members/quorum.ts';
import { checkStateThoroughly } from './state-laws.ts';
import type { LogIndex, MemberId, Term } from '../contract/types.ts';

/**
 * A copy of parts of the state, taken before a step so that `checkTransition` can compare it with the state after the
 * step. Each node reuses one such object for all steps.
 */
export interface Before {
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

export function newBefore(core: Core): Before {
  return remember(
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

export function remember(before: Before, core: Core): Before {
  before.term = core.term;
  before.votedFor = core.votedFor;
  before.leader = core.leader;
  before.role = core.role.kind;
  before.committed = core.committed;
  before.committedTerm = core.log.termAt(core.committed);
  before.base = core.log.baseIndex;
  before.handedOut = core.handedOut;
  before.applied = core.applied;
  before.lastIndex = core.log.lastIndex;
  before.lastTerm = core.log.lastTerm;
  return before;
}

/**
 * Checks the invariants of one step: for example, the term and the commit index never decrease, and committed entries
 * never change. Runs in production too.
 */
export function checkTransition(before: Before, core: Core): void {
  invariant(core.term >= before.term, 'terms never fall');
  invariant(core.committed >= before.committed, 'commit never goes back');
  invariant(core.log.baseIndex >= before.base, 'the compacted index never goes back');
  invariant(core.handedOut >= before.handedOut, 'nothing is handed out twice');
  invariant(core.applied >= before.applied, 'applied never goes back');
  invariant(
    core.log.termAt(before.committed) === before.committedTerm,
    'a committed entry never changes (State Machine Safety)',
  );
  invariant(
    core.leader !== null || core.log.isAtLeast({ index: before.lastIndex, term: before.lastTerm }),
    'without a leader a log only becomes more up to date (Raft §5.4.1)',
  );
  if (core.term === before.term) checkSameTerm(before, core);
}

/** Checks the expensive invariants after a step. Used only in tests and the simulator. */
export function checkThoroughly(before: Before, core: Core): void {
  checkStateThoroughly(core);
  checkCommit(before, core);
}

function checkCommit(before: Before, { role, committed, log, id, writes }: Core): void {
  if (role.kind !== 'leader' || committed === before.committed) return;
  const held = quorumMin(log.membership, (each) =>
    each === id ? writes.durable.index : (role.peers.get(each)?.matchEver ?? 0),
  );
  invariant(committed <= held, 'entries that a leader commits are durable on a quorum');
}

function checkSameTerm(before: Before, core: Core): void {
  invariant(
    before.votedFor === null || core.votedFor === before.votedFor,
    'the vote is set at most once per term',
  );
  invariant(
    core.leader === null || before.leader === null || core.leader === before.leader,
    'a term has one leader (Election Safety)',
  );
  if (before.role !== 'leader') return;
  invariant(
    core.log.termAt(before.lastIndex) === before.lastTerm,
    'a leader only appends to its log (Leader Append-Only)',
  );
  invariant(
    core.committed === before.committed || core.log.termAt(core.committed) === core.term,
    'a leader commits by counting only entries of its own term (Raft §5.4.2)',
  );
}
