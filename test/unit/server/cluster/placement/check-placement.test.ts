import { expect, test } from 'vitest';

import {
  checkPlacement,
  checkRemoval,
  parsePlacement,
} from '../../../../../src/server/cluster/placement/check-placement.ts';

const placementOf = (voters: string) => parsePlacement({ voters, leader: null, replaceAfterMs: null });

/** n1 leads. */
const MEMBERS = [
  { id: 'n1', zone: 'a', isVoter: true, isConnected: true },
  { id: 'n2', zone: 'a', isVoter: true, isConnected: true },
  { id: 'n3', zone: 'c', isVoter: true, isConnected: false },
  { id: 'n4', zone: 'b', isVoter: false, isConnected: true },
  { id: 'n5', zone: 'b', isVoter: false, isConnected: false },
  { id: 'n6', zone: null, isVoter: false, isConnected: true },
];

test('the zones of the voters are sorted, and those of the leader keep their order', () => {
  expect(parsePlacement({ voters: 'b=2, a=1', leader: 'b,a', replaceAfterMs: 120_000 })).toEqual({
    voters: [
      { zone: 'a', count: 1 },
      { zone: 'b', count: 2 },
    ],
    leaderZones: ['b', 'a'],
    replaceAfterMs: 120_000,
  });
});

test.each([
  [{ voters: '' }, 'is not in ZONE=NUMBER format'],
  [{ voters: 'a=1,' }, 'is not in ZONE=NUMBER format'],
  [{ voters: 'a=-1' }, 'is not in ZONE=NUMBER format'],
  [{ voters: 'a b=1' }, 'is not in ZONE=NUMBER format'],
  [{ voters: 'a=1,b=0' }, 'omit zones'],
  [{ voters: 'a=16' }, '1 to 15 voters'],
  [{ voters: 'a=1,a=2' }, 'twice'],
  [{ leader: 'a,a' }, 'twice'],
  [{ leader: 'b' }, 'has no voters'],
  [{ leader: '' }, 'has no voters'],
])('the placement %j is rejected', (text, message) => {
  expect(() => parsePlacement({ voters: 'a=1', leader: null, replaceAfterMs: null, ...text })).toThrow(
    expect.objectContaining({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) }),
  );
});

test('a voter that is down may stay one, if the others are a majority', () => {
  expect(checkPlacement(placementOf('a=1,b=1,c=1'), MEMBERS, 'n1')).toEqual(['n1', 'n3', 'n4']);
});

test.each([
  ['x=1', 'INVALID_ARGUMENT', 'zone "x" has no members (a: n1, n2; c: n3; b: n4, n5; no zone: n6)'],
  ['a=3', 'INVALID_ARGUMENT', 'zone "a" has too few members for 3 voters'],
  ['b=2', 'UNAVAILABLE', 'zone "b" has too few available members: the leader is not connected to n5'],
  ['a=1,c=1', 'UNAVAILABLE', 'the new voters would have no quorum: the leader is not connected to n3'],
])('the voters %s are rejected with %s', (voters, code, message) => {
  expect(() => checkPlacement(placementOf(voters), MEMBERS, 'n1')).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(message) }),
  );
});

test('a member can be removed only if its zone keeps enough members', () => {
  const placement = placementOf('a=2,b=1');
  expect(() => checkRemoval('n2', placement, MEMBERS)).toThrow(
    'too few members for the placement policy a=2',
  );
  for (const name of ['n3', 'n4', 'n6', 'invited']) {
    expect(() => checkRemoval(name, placement, MEMBERS)).not.toThrow();
  }
});
