import { expect, test } from 'vitest';

import { HEALTHY } from '../../../../src/raft/contract/message.ts';
import type { Message } from '../../../../src/raft/index.ts';
import { nodeId } from '../../../property/raft/ids.ts';
import {
  checkCommit,
  checkDurableBeforeSend,
  checkElection,
  checkLogMatching,
  checkRead,
  EMPTY_HISTORY,
} from '../../../simulator/explore/invariants.ts';
import type { NodeState } from '../../../simulator/explore/states.ts';
import { EMPTY_DISK } from '../../../simulator/explore/states.ts';

const A = nodeId('nodeA');
const B = nodeId('nodeB');
const C = nodeId('nodeC');

function node(log: readonly string[], seen: Partial<NodeState> = {}): NodeState {
  return {
    number: 0,
    id: A,
    fingerprint: '',
    term: 1,
    leads: false,
    isTransferring: false,
    openWrites: 0,
    commitIndex: 0,
    membership: { voters: [A, B, C], outgoing: [], learners: [] },
    last: { index: log.length, term: 1 },
    log,
    onDisk: log,
    origin: EMPTY_DISK,
    history: [],
    next: new Map(),
    ...seen,
  };
}

test('two leaders of one term are detected, and two leaders of two terms are valid', () => {
  const memory = checkElection(EMPTY_HISTORY, node(['1']), [1]);
  expect(() => checkElection(memory, node(['1']), [1])).toThrow('Election Safety');
  expect(checkElection(memory, node(['1']), [2]).led).toEqual([1, 2]);
});

test('a leader that lacks a committed entry is a violation, unless its term is older than the commit', () => {
  const memory = { led: [], committed: ['2'], committedIn: [2] };
  expect(() => checkElection(memory, node(['1']), [3])).toThrow('Leader Completeness');
  expect(checkElection(memory, node(['1']), [1]).led).toEqual([1]);
});

test('committing an entry that is not on a majority of disks, or a second entry at one index, is a violation', () => {
  const nodes = [node(['1', '1=2']), node(['1'], { id: B }), node([], { id: C })];
  const leader = node([], { leads: true });
  expect(() => checkCommit(EMPTY_HISTORY, node(['1', '1=2'], { commitIndex: 2 }), nodes, leader)).toThrow(
    'majority',
  );
  const memory = checkCommit(EMPTY_HISTORY, node(['1', '1=2'], { commitIndex: 1 }), nodes, leader);
  expect(memory.committed).toEqual(['1']);
  expect(() => checkCommit(memory, node(['2'], { commitIndex: 1 }), nodes, leader)).toThrow(
    'State Machine Safety',
  );
});

test('a commit needs a leader, and during joint consensus a majority of both sets of voters', () => {
  const after = node(['1'], { commitIndex: 1 });
  const nodes = [after, node(['1'], { id: B }), node([], { id: C })];
  expect(() => checkCommit(EMPTY_HISTORY, after, nodes, node(['1']))).toThrow('only a leader');
  for (const sets of [
    { voters: [A, B], outgoing: [A, C] },
    { voters: [A, C], outgoing: [A, B] },
  ]) {
    const leader = node(['1'], { leads: true, membership: { ...sets, learners: [] } });
    expect(() => checkCommit(EMPTY_HISTORY, after, nodes, leader)).toThrow('majority');
  }
});

test('a read that misses a committed entry, or sees an uncommitted one, is a violation', () => {
  expect(() => checkRead(1, 2, 2)).toThrow('Linearizability');
  expect(() => checkRead(3, 2, 2)).toThrow('its index is committed');
  expect(() => checkRead(2, 2, 2)).not.toThrow();
});

test('two logs that have the same term at an index but differ up to that index are a violation', () => {
  expect(() => checkLogMatching(['1', '1=1', '2'], ['1', '1=2', '2'])).toThrow('Log Matching');
  expect(() => checkLogMatching(['1', '1=1'], ['1', '1=2'])).toThrow('Log Matching');
  expect(() => checkLogMatching(['1', '1=1', '2'], ['1', '2', '3'])).not.toThrow();
});

test('sending a vote, a vote request or an acknowledgement before its state is on disk is a violation', () => {
  const onDisk = { ...EMPTY_DISK, hardState: { term: 1, votedFor: B } };
  const response = {
    type: 'voteResponse',
    from: A,
    to: B,
    term: 1,
    granted: true,
    clusterTime: null,
  } as const;
  const vote = {
    type: 'vote',
    from: A,
    to: B,
    term: 1,
    lastLog: { index: 0, term: 0 },
    reason: 'election',
  } as const;
  const result = { accepted: true, matchIndex: 1 } as const;
  const ack: Message = {
    type: 'appendResponse',
    health: HEALTHY,
    from: A,
    to: B,
    term: 1,
    result,
    readSeq: 0,
    sentAt: 0,
  };
  expect(() => checkDurableBeforeSend(response, onDisk)).not.toThrow();
  expect(() => checkDurableBeforeSend({ ...response, term: 2 }, onDisk)).toThrow('a vote is sent');
  expect(() => checkDurableBeforeSend(vote, onDisk)).toThrow('a candidate requests votes');
  expect(() => checkDurableBeforeSend(ack, onDisk)).toThrow('an acknowledgement');
});
