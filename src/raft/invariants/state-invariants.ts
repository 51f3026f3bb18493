import { invariant } from '../../base/assert.ts';
import { membersOf } from '../members/quorum.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';

/** Checks the cheap invariants of the current state. */
export function checkCheapStateInvariants(core: RaftState): void {
  const { log, writes } = core;
  invariant(log.baseIndex <= core.lastApplied, 'the last compacted index must not exceed the applied index');
  invariant(core.lastApplied <= core.applying, 'an applied entry must have been passed to the state machine');
  invariant(core.applying <= core.commitIndex, 'an entry passed to the state machine must be committed');
  invariant(core.commitIndex <= log.lastIndex, 'the commit index must not exceed the last index');
  invariant(
    core.applying <= writes.durable.index,
    'an entry passed to the state machine must be durable on this node',
  );
  invariant(writes.durable.index <= log.lastIndex, 'the durable index must not exceed the last index');
  invariant(writes.durable.term <= core.currentTerm, 'the durable term must not exceed the current term');
  invariant(log.lastTerm <= core.currentTerm, 'the term of the last entry must not exceed the current term');
  invariant(
    (core.role.kind === 'leader') === (core.leader === core.id),
    'leader ID must equal the local ID if and only if the role is leader',
  );
  if (core.role.kind === 'leader') checkLeaderInvariants(core, core.role);
  if (core.role.kind === 'candidate') {
    invariant(core.votedFor === core.id, 'a candidate must have voted for itself');
  }
}

function checkLeaderInvariants(core: RaftState, leader: Leader): void {
  const { durable } = core.writes;
  invariant(durable.term === core.currentTerm, 'a leader must have persisted its term');
  invariant(durable.votedFor === core.id, 'a leader must have persisted its own vote');
  invariant(leader.noopIndex <= core.log.lastIndex, 'a leader must have appended its no-op entry');
}

/** Checks the expensive invariants of the current state. */
export function checkExpensiveStateInvariants(core: RaftState): void {
  checkEntryCacheInvariants(core);
  if (core.role.kind === 'leader') checkPeerProgressInvariants(core, core.role);
  if (core.role.kind === 'follower') {
    invariant(
      core.role.accepted <= core.log.lastIndex,
      'follower accepted index must not exceed its last index',
    );
    invariant(
      core.role.acked <= core.role.accepted,
      'a follower must not acknowledge entries beyond its accepted index',
    );
  }
}

function checkEntryCacheInvariants(core: RaftState): void {
  const { log } = core;
  invariant(log.tailFirst <= log.lastIndex + 1, 'the entry cache must not start beyond the end of the log');
  if (log.tailFirst > log.lastIndex) return;
  const tail = log.slice(log.tailFirst, log.lastIndex, Number.POSITIVE_INFINITY);
  invariant(tail.length === log.lastIndex - log.tailFirst + 1, 'the entry cache must be contiguous');
  let index = log.tailFirst;
  for (const entry of tail) {
    invariant(entry.index === index, 'each cached entry must be stored at its own index');
    invariant(entry.term === log.termAt(index), 'cached entry term must match the log term at its index');
    index += 1;
  }
}

function checkPeerProgressInvariants(core: RaftState, leader: Leader): void {
  const others = membersOf(core.log.membership).filter((id) => id !== core.id);
  invariant(
    others.every((id) => leader.peers.has(id)),
    'a leader must track the progress of every member',
  );
  const isSettled = core.commitIndex >= Math.max(core.log.membershipIndex, leader.noopIndex);
  invariant(
    !isSettled || others.length === leader.peers.size,
    'a leader must not track the progress of removed members',
  );
  for (const peer of leader.peers.values()) {
    invariant(peer.matchIndex < peer.nextIndex, 'peer next index must exceed its match index');
    invariant(
      peer.nextIndex <= core.log.lastIndex + 1,
      'peer next index must not exceed the last index plus one',
    );
    invariant(peer.matchIndex <= core.log.lastIndex, 'peer match index must not exceed the last index');
    // A peer cannot have confirmed a ReadIndex round (`peer.readSeq`) that this leader has not started.
    // Comparing with `peer.readSeqSent` would be too strict, because that field restarts at 0 if the peer is
    // removed and added again.
    invariant(
      peer.readSeq <= leader.reads.latest,
      'a peer must not confirm a read barrier that this leader has not sent',
    );
  }
}
