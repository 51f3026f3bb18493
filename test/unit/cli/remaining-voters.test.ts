import { expect, test } from 'vitest';

import { unhealthyReasonWithout } from '../../../src/health/remaining-voters.ts';
import { type Change, clusterOf, GONE, IDS, withoutLinksTo, withRoles } from './doctor-cases.ts';

type Case = Readonly<Record<string, Change | string>>;

const FOUR = [...IDS, 'n4'];
const FIVE = [...FOUR, 'n5'];

function reason(without: string, changes: Case = {}, ids = IDS): string | null {
  return unhealthyReasonWithout(clusterOf(changes, ids), without.split(','));
}

function withFourth(role: string): Change {
  return withRoles({ n1: 'voter', n2: 'voter', n3: 'voter', n4: role });
}

test('the remaining voters must be a majority', () => {
  expect(reason('n1')).toBeNull();
  expect(reason('n2,n2')).toBeNull();
  expect(reason('n1,n4', {}, FIVE)).toBeNull();
  expect(reason('n1,n2')).toBe('only 1 of the voters n1, n2, n3 would remain, which is not a majority');
  expect(reason('n1,n4', {}, FOUR)).toContain('not a majority');
  expect(reason('n1', {}, ['n1'])).toContain('not a majority');
});

test.each<[string, Change | string]>([
  ['is down', GONE],
  ['is empty', { phase: 'starting', clusterId: null, leader: null, hasVote: false }],
  ['is rejoining', { hasVote: false }],
  ['lags', { appliedIndex: 1 }],
  ['fetches a snapshot', { isCatchingUp: true }],
  ['has a corrupt file', { integrity: { corrupt: ['the log'] } }],
  ['has a stalled disk', { phase: 'stalled' }],
  ['is stopping', { phase: 'stopping' }],
  ['has an expired certificate', { certificateValidMs: 0 }],
  ['cannot restart', { startProblems: [{ code: 'IO', message: 'no data directory', hint: null }] }],
])('a voter that %s must be among the excluded nodes', (_name, n3) => {
  expect(reason('n3', { n3 })).toBeNull();
  expect(reason('n2', { n3 })).toContain('n3');
  expect(reason('n2', { n3 }, FIVE)).toContain('n3');
});

test.each(['learner', 'replica'])('a %s neither counts for the majority nor has to run', (role) => {
  const n1 = withFourth(role);
  expect(reason('n2,n3', { n1 }, FOUR)).toContain('not a majority');
  expect(reason('n2,n4', { n1 }, FOUR)).toBeNull();
  expect(reason('n2', { n1, n4: GONE }, FOUR)).toBeNull();
});

test.each<[string, Change]>([
  ['joins', { ...withFourth('learner'), latestVoters: FOUR }],
  ['is promoted', { ...withFourth('replica'), latestVoters: FOUR }],
  ['leaves', { ...withFourth('leaving'), latestVoters: IDS }],
])('while a voter %s, both configurations need a majority', (_name, n1) => {
  expect(reason('n4', { n1 }, FOUR)).toBeNull();
  expect(reason('n2,n4', { n1 }, FOUR)).toContain('only 2 of the voters n1, n2, n3, n4');
  expect(reason('n2', { n1, n4: GONE }, FOUR)).toContain('n4');
});

test('the remaining voters must be connected to each other', () => {
  const changes = { n2: withoutLinksTo('n3'), n3: withoutLinksTo('n2') };
  expect(reason('n1', changes)).toBe('n2 is not connected to n3');
  expect(reason('n3', changes)).toBeNull();
});

test.each<[string, Case]>([
  ['no leader', { n2: { term: 5, leader: null } }],
  ['writes are stalled', { n1: { commitWaitMs: 5_000 } }],
  ['cluster', { n3: { clusterId: 'other' } }],
])('a problem of the whole cluster fails the check: %s', (text, changes) => {
  expect(reason('n3', changes)).toContain(text);
});

test('a name that the leader does not list is rejected', () => {
  expect(() => reason('n1,n4', { n2: withFourth('voter') })).toThrow('n4 is not a member');
});
