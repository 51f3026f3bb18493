import { expect, test } from 'vitest';

import { notReadyReason } from '../../../../src/server/status/readiness.ts';

const READY = {
  phase: 'serving',
  waitingFor: '',
  leader: 'n1',
  leaderContactMsAgo: 5,
  isCatchingUp: false,
  stalenessMs: null,
  hasVote: true,
  isReplica: false,
  appliedIndex: 7,
  commitIndex: 7,
  digest: '51ab',
} as const;

test.each([
  { what: 'with all commits applied is ready', status: {}, reason: null },
  { what: 'with unapplied commits is not ready', status: { commitIndex: 9 }, reason: '2 entries behind' },
  {
    what: 'with blocked writes is not ready',
    status: { commitIndex: 9, digest: '' },
    reason: '2 entries blocked by a bulk operation',
  },
  {
    what: 'without a committed vote is not ready',
    status: { hasVote: false },
    reason: 'not a voter: the node is still joining, or is being removed',
  },
  { what: 'that is a replica is ready', status: { hasVote: false, isReplica: true }, reason: null },
  { what: 'whose deletion blocks nothing is ready', status: { digest: '' }, reason: null },
])('a node $what', ({ status, reason }) => {
  expect(notReadyReason({ ...READY, ...status }, null)).toBe(reason);
});

test('a node is not ready if its last message from the leader is older than the given limit', () => {
  const status = { ...READY, leaderContactMsAgo: 300 };
  expect([notReadyReason(status, 300), notReadyReason(status, 299)]).toEqual([
    null,
    'last leader contact was 300 ms ago',
  ]);
});

test('a node that hears the leader is not ready if its state is older than the given limit', () => {
  const status = { ...READY, stalenessMs: 900 };
  expect([notReadyReason(status, 900), notReadyReason(status, 899)]).toEqual([null, 'stale by up to 900 ms']);
});
