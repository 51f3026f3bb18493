/** The assertions that guard Raft's safety rules in production, where the whole state is not checked. */
import { expect, test } from 'vitest';

import { storePulledEntries } from '../../../src/raft/elections/catch-up.ts';
import { onVote } from '../../../src/raft/elections/election.ts';
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  castVote,
} from '../../../src/raft/elections/role-transitions.ts';
import { type Entry, Raft } from '../../../src/raft/index.ts';
import { createRaftState } from '../../../src/raft/raft.ts';
import { commitThrough } from '../../../src/raft/state/commit.ts';
import { Progress } from '../../../src/raft/state/progress.ts';
import type { RaftState } from '../../../src/raft/state/raft-state.ts';
import { storeEntries, truncateFrom } from '../../../src/raft/state/store-entries.ts';
import { Disk } from '../../property/raft/disk.ts';
import { nodeId } from '../../property/raft/ids.ts';
import { fixtureOptions } from './fixture-node.ts';

const OPTIONS = { ...fixtureOptions('A'), checkInvariants: 'none' } as const;
const emptyDisk = () =>
  new Disk({ voters: ['A', 'B', 'C'].map(nodeId), outgoing: [], learners: [] }).recover();
const entry = (index: number, term: number): Entry => ({ kind: 'noop', index, term, termId: 0 });

/** Returns a follower in term 2 with the log 1@1 2@2 3@2, of which the first entry is committed. */
function follower(): RaftState {
  const core = createRaftState(OPTIONS, emptyDisk(), 0, 0);
  becomeFollower(core, 2, null, 0);
  storeEntries(core, [entry(1, 1), entry(2, 2), entry(3, 2)]);
  commitThrough(core, 1);
  return core;
}

/** Returns that follower as the leader of term 3. */
function leader(): RaftState {
  const core = follower();
  const candidacy = becomeCandidate(core, 'election', 0);
  core.writes.acknowledge(core.writes.recordIssuedWrite({ term: 3, votedFor: core.id }, 3, 0));
  becomeLeader(core, candidacy, 0);
  return core;
}

test('the term never decreases, in memory or on disk', () => {
  expect(() => becomeFollower(follower(), 1, null, 0)).toThrow('the term must not decrease');
  expect(() => leader().writes.recordIssuedWrite({ term: 2, votedFor: null }, 3, 0)).toThrow(
    'the term must not decrease',
  );
});

test('a vote never changes within its term, in memory or on disk', () => {
  expect(() => castVote(leader(), nodeId('B'))).toThrow('the vote must not change');
  for (const votedFor of [null, nodeId('B')]) {
    expect(() => leader().writes.recordIssuedWrite({ term: 3, votedFor }, 3, 0)).toThrow(
      'the vote must not change',
    );
  }
});

test('the commit index never decreases or passes the end of the log', () => {
  const core = follower();
  commitThrough(core, 0);
  expect(core.commitIndex).toBe(1);
  expect(() => commitThrough(core, 4)).toThrow('must not exceed the last index');
});

test('a leader never commits by an entry of an earlier term, and never truncates its log', () => {
  expect(() => commitThrough(leader(), 3)).toThrow('only to an entry of its own term');
  expect(() => storeEntries(leader(), [entry(3, 3)])).toThrow('Leader Append-Only');
});

test('a committed entry is never truncated, and no entry has a later term than its node', () => {
  expect(() => truncateFrom(follower(), 1)).toThrow('State Machine Safety');
  expect(() => storeEntries(follower(), [entry(4, 3)])).toThrow('must not exceed the current term');
});

test('entries that were pulled from a voter never make the log less up to date', () => {
  expect(() => storePulledEntries(follower(), [entry(2, 1)], 0)).toThrow('the log must not regress');
});

test('a vote request never reaches its handler before its term is adopted', () => {
  const core = follower();
  const head = { from: nodeId('B'), to: core.id, term: 3 };
  expect(() =>
    onVote(core, { type: 'vote', ...head, lastLog: core.log.last, reason: 'election' }, 0),
  ).toThrow('of the current term');
});

test('an entry stays in memory until it is handed to storage', () => {
  const { log } = follower();
  expect(() => log.evictCachedEntries(1, 0)).toThrow('must not be evicted');
  log.takeUnwritten();
  log.evictCachedEntries(1, 0);
  expect(log.tailFirst).toBe(2);
});

test('a peer with an unanswered probe is sent heartbeats, but no further entries', () => {
  const peer = new Progress(nodeId('B'), 4, OPTIONS, 0);
  peer.recordSent(4, 10);
  peer.recordSent(3, 0);
  expect(() => peer.recordSent(4, 10)).toThrow('must fit in the window');
});

test('the state machine cannot report an entry as applied that it never received', () => {
  const raft = Raft.restore(OPTIONS, emptyDisk(), 0);
  expect(() => raft.step({ type: 'applied', through: 1 }, 0)).toThrow('must have been passed');
});

test('a node does not start from inconsistent durable state', () => {
  expect(() => Raft.restore(OPTIONS, { ...emptyDisk(), commitHint: 1 }, 0)).toThrow('must not exceed');
  expect(() => Raft.restore(OPTIONS, emptyDisk(), 0, 1)).toThrow('the log must reach');
});
