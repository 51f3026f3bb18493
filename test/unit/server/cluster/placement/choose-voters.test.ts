import { expect, test } from 'vitest';

import { parsePlacement } from '../../../../../src/server/cluster/placement/check-placement.ts';
import {
  type MemberCondition,
  nextMembership,
} from '../../../../../src/server/cluster/placement/choose-voters.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';

const HEALTHY: MemberCondition = { isConnected: true, isCaughtUp: true, isAbsent: false, isFit: true };
const DOWN: MemberCondition = { isConnected: false, isCaughtUp: false, isAbsent: false, isFit: false };
const CONDITIONS: Readonly<Record<string, MemberCondition>> = {
  down: DOWN,
  absent: { ...DOWN, isAbsent: true },
  behind: { ...HEALTHY, isCaughtUp: false },
  unfit: { ...HEALTHY, isFit: false },
};

/**
 * Members are written `voters | learners`. The first letter of a name is its zone, and the first voter leads.
 * Returns the next members, or null.
 */
function next(counts: string, members: string): string | null {
  const [voters = [], learners = []] = members.split('|').map((list) =>
    list
      .split(' ')
      .filter(Boolean)
      .map((word) => ({
        id: asMemberId(word.replace(/:.*/u, '')),
        condition: CONDITIONS[word.replace(/.*:/u, '')],
      })),
  );
  const all = [...voters, ...learners];
  const step = nextMembership(
    {
      voters: voters.map(({ id }) => id).toSorted(),
      outgoing: [],
      learners: learners.map(({ id }) => id),
      roster: all.map(({ id }) => ({ id, address: 'host:1', zone: id.charAt(0) })),
      placement: parsePlacement({ voters: counts, leader: null, replaceAfterMs: null }),
    },
    voters[0]?.id ?? asMemberId(''),
    (member) => all.find(({ id }) => id === member)?.condition ?? HEALTHY,
  );
  return step === null ? null : `${step.membership.voters.join(' ')} | ${step.membership.learners.join(' ')}`;
}

test.each([
  ['a replica stays one while the voters are healthy', 'a=3', 'a2 a3 a4 | a1', null],
  ['a voter that is not absent yet keeps its vote', 'a=3', 'a1 a2 a3:down | a4', null],
  ['a spare takes the vote of an absent voter', 'a=3', 'a1 a2 a3:absent | a4', 'a1 a2 a4 | a3'],
  ['a spare that is behind or unfit gets no vote', 'a=3', 'a1 a2 a3:absent | a4:behind a5:unfit', null],
  ['a spare of another zone gets no vote', 'a=2,b=1', 'a1 a2 b1:absent | a3 c1', null],
  [
    'a zone without a spare does not hold back another',
    'a=3,b=2',
    'a1 a2 a3:absent b1 b2:absent | a4',
    'a1 a2 a4 b1 b2 | a3',
  ],
  [
    'a spare takes over although a voter has moved to an unlisted zone',
    'a=2,b=2,c=1',
    'a1 a2:absent b1 b2 d1 | a3',
    'a1 a3 b1 b2 d1 | a2',
  ],
  [
    'a spare takes over although a voter has moved into its zone',
    'a=1,b=1,c=1',
    'b1 a1:absent a2 | a3',
    'a2 a3 b1 | a1',
  ],
  [
    'a spare takes over while a switchover waits',
    'b=3',
    'a1 a2 a3:absent | a4 b1 b2 b3:behind',
    'a1 a2 a4 | a3 b1 b2 b3',
  ],
  ['a zone that cannot be filled moves no vote by itself', 'a=1,b=1,c=1', 'a1 b1 d1:absent | a2 b2', null],
  ['the leader and connected voters keep their votes', 'a=2', 'a4 a1:down a2 a3 |', 'a2 a4 | a1 a3'],
  ['a switchover changes all voters at once', 'b=3', 'a1 a2 a3 | b1 b2 b3', 'b1 b2 b3 | a1 a2 a3'],
  ['a switchover waits for all its replicas', 'b=3', 'a1 a2 a3 | b1 b2 b3:behind', null],
  ['the new voters must have a connected majority', 'a=1,b=1', 'a1 a2 b1:down |', null],
  ['a node with a new directory gets its vote back', 'a=3', 'a1 a2 a3#1:down | a3#2 a4', 'a1 a2 a3#2 | a4'],
  [
    'a lost directory does not become a replica',
    'a=3',
    'a1 a2 a3#1:absent | a3#2:behind a4',
    'a1 a2 a4 | a3#2',
  ],
])('%s', (_title, counts, members, expected) => {
  expect(next(counts, members)).toBe(expected);
});
