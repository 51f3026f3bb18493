import { expect, test } from 'vitest';

import type { LogOutline } from '../../../../src/raft/contract/types.ts';
import { findForkPoint, mustStopAfterFork } from '../../../../src/server/cluster/divergence/fork-point.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';

/** `runs` are written as `FROM@TERM` or `FROM@TERM#ID`. The id is the term unless it is given. */
function log(runs: string, lastIndex: number, committed: number, more: Partial<LogOutline> = {}): LogOutline {
  const terms = runs.split(' ').map((run) => {
    const [from = 0, term = 0, id = term] = run.split(/[@#]/u).map(Number);
    return { from, term, id };
  });
  const term = terms.at(-1)?.term ?? 0;
  return {
    term,
    terms,
    lastIndex,
    commitIndex: committed,
    voters: [],
    votersIndex: 0,
    hasLeader: false,
    ...more,
  };
}

test.each<readonly [string, LogOutline, LogOutline, number | null]>([
  ['one is a prefix of the other', log('1@1', 4, 4), log('1@1 5@2', 9, 9), null],
  ['a deposed leader has uncommitted entries', log('1@1', 9, 4), log('1@1 5@2', 9, 9), null],
  [
    'an entry of an earlier term was committed later (Raft, figure 8)',
    log('1@1 2@2', 2, 2, { term: 4 }),
    log('1@1 2@3', 3, 1),
    null,
  ],
  ['the outlines have no index in common', log('1@1', 4, 4), log('50@7', 60, 60), null],
  ['the id of a term is unknown', log('3@1#0', 9, 9), log('1@1#7', 9, 9), null],
  ['both have committed other entries', log('1@1 8@5', 9, 9), log('1@1 5@2', 5, 5), 5],
  ['a new leader lacks committed entries', log('1@1', 9, 9), log('1@1 5@2', 5, 4), 5],
  ['a term has two leaders', log('1@1 5@2#71', 9, 4), log('1@1 5@2#93', 5, 4), 5],
  ['a term has two leaders, after other entries', log('1@1 7@2#71', 9, 4), log('1@1 5@2#93', 9, 4), 5],
  ['one outline begins after the other', log('1@1 5@2', 30, 30), log('20@3', 40, 40), 20],
])('two nodes agree on whether and where the history has forked if %s', (_name, one, other, index) => {
  expect(findForkPoint(one, other)).toBe(index);
  expect(findForkPoint(other, one)).toBe(index);
});

/** One side of a fork at index 5. `voters` has one letter for each voter. */
const side = (id: number, hasLeader: boolean, voters = 'ABC', votersIndex = 0): LogOutline =>
  log(`1@1 5@2#${id}`, 20, 20, { hasLeader, voters: voters.split('').map(asMemberId), votersIndex });

test.each<readonly [string, LogOutline, LogOutline]>([
  ['has no leader', side(9, false), side(7, true)],
  ['has no leader, although a later membership has the same voters', side(9, false, 'ABC', 8), side(7, true)],
  ['has no leader, and knows other voters from before the fork', side(9, false, 'ABCD', 4), side(7, true)],
  [
    'leads the former voters, although the other has no leader yet',
    side(9, true, 'A'),
    side(7, false, 'ABC', 8),
  ],
  ['has removed a voter, and has no majority without the other side', side(9, false, 'AB', 8), side(7, true)],
  ['has added a voter, and has no majority without the other side', side(9, false, 'ABCD', 8), side(7, true)],
  ['leads alone, although the other has no majority without it', side(9, true, 'A'), side(7, false, 'AB', 8)],
  [
    'has no leader, although its disk was replaced after the fork',
    { ...side(9, false, 'ABC', 8), voters: ['A#2', 'B#1', 'C#1'].map(asMemberId) },
    { ...side(7, true), voters: ['A#1', 'B#1', 'C#1'].map(asMemberId) },
  ],
  ['leads the voters from before a removal', side(9, true), side(7, true, 'A', 8)],
  ['has changed its voters too, and later, but has fewer', side(9, true, 'AD', 19), side(7, true, 'ABC', 8)],
])('the node stops that %s', (_name, loser, winner) => {
  for (const isLasting of [false, true]) {
    expect(mustStopAfterFork(loser, winner, 5, isLasting)).toBe(true);
    expect(mustStopAfterFork(winner, loser, 5, isLasting)).toBe(false);
  }
});

const stops = (hasLeader: boolean, isLasting: boolean): readonly boolean[] => [
  mustStopAfterFork(side(7, hasLeader), side(9, hasLeader), 5, isLasting),
  mustStopAfterFork(side(9, hasLeader), side(7, hasLeader), 5, isLasting),
];

test('with the same voters, neither side stops without a leader, and one does if both keep theirs', () => {
  expect(stops(false, true)).toEqual([false, false]);
  expect(stops(true, false)).toEqual([false, false]);
  expect(stops(true, true)).toEqual([true, false]);
});
