import { expect, test } from 'vitest';

import type { MemberId, Membership } from '../../../src/raft/index.ts';
import {
  highestQuorumValue,
  isQuorum as isQuorumInCore,
  tallyVotes,
} from '../../../src/raft/members/quorum.ts';
import { nodeId } from '../../property/raft/ids.ts';

/** Returns every membership of up to five names in either half, with every possible overlap. */
function* memberships(): Generator<Membership> {
  const names = ['A', 'B', 'C', 'D', 'E'].map(nodeId);
  for (let size = 1; size <= 5; size += 1) {
    yield { voters: names.slice(0, size), outgoing: [], learners: names.slice(size) };
    for (let from = 0; from < 5; from += 1) {
      for (let to = from + 1; to <= 5; to += 2) {
        yield { voters: names.slice(0, size), outgoing: names.slice(from, to), learners: [] };
      }
    }
  }
}

/** A simple definition of a quorum: more than half of each part that is not empty. */
function isQuorum({ voters, outgoing }: Membership, holds: (id: MemberId) => boolean): boolean {
  return [voters, outgoing].every((half) => half.length === 0 || half.filter(holds).length * 2 > half.length);
}

function* assignments(values: readonly number[]): Generator<ReadonlyMap<MemberId, number>> {
  const names = ['A', 'B', 'C', 'D', 'E'].map(nodeId);
  for (let code = 0; code < values.length ** names.length; code += 1) {
    let rest = code;
    yield new Map(
      names.map((name) => {
        const value = values[rest % values.length] ?? 0;
        rest = Math.floor(rest / values.length);
        return [name, value];
      }),
    );
  }
}

test('highestQuorumValue returns the highest value that a quorum has reached, for simple and joint memberships', () => {
  const values = [0, 3, 7, 8];
  for (const membership of memberships()) {
    for (const progress of assignments(values)) {
      const reached = (value: number) => (id: MemberId) => (progress.get(id) ?? 0) >= value;
      const naive = values.findLast((value) => isQuorum(membership, reached(value)));
      const actual = highestQuorumValue(membership, (id) => progress.get(id) ?? 0);
      if (actual !== naive) {
        expect({ membership, progress, actual }).toEqual({ membership, progress, actual: naive });
      }
    }
  }
});

test('an election is won when a quorum has granted its votes, and lost when that is no longer possible', () => {
  const unknown = 0;
  const no = 1;
  const yes = 2;
  for (const membership of memberships()) {
    for (const responses of assignments([unknown, no, yes])) {
      const votes = new Map(
        [...responses]
          .filter(([, response]) => response !== unknown)
          .map(([id, response]) => [id, response === yes]),
      );
      const won = isQuorum(membership, (id) => votes.get(id) === true);
      const counted = isQuorumInCore(membership, (id) => votes.get(id) === true);
      if (counted !== won) expect({ membership, votes, won: counted }).toEqual({ membership, votes, won });
      const possible = isQuorum(membership, (id) => votes.get(id) !== false);
      const naive = won ? 'won' : possible ? 'pending' : 'lost';
      const actual = tallyVotes(membership, votes);
      if (actual !== naive) {
        expect({ membership, votes, actual }).toEqual({ membership, votes, actual: naive });
      }
    }
  }
});
