import { describe, expect, test } from 'vitest';

import {
  createClusterModel,
  createInvariants,
  Invariants,
} from '../../../simulator/invariants/all-invariants.ts';
import { InvariantViolation, type Observation } from '../../../simulator/invariants/model/invariant.ts';
import { COMMIT_CASES } from './commit-cases.ts';
import { DISK_CASES } from './disk-cases.ts';
import { ELECTION_CASES } from './election-cases.ts';
import { History, VOTERS } from './history.ts';
import { allStart } from './invariant-case.ts';
import { LOG_CASES } from './log-cases.ts';

const BUDGET = { heartbeatMs: 50, minElectionTimeoutMs: 300 };

const CASES = [...ELECTION_CASES, ...LOG_CASES, ...DISK_CASES, ...COMMIT_CASES];

describe.each(CASES)(
  '$invariant: $scenario',
  ({ invariant, given, violating, legal, message, alsoViolates = [] }) => {
    test('is detected by this invariant and no other', () => {
      const { observations } = violating(given(new History()));
      const breaches = breachesOf(observations);
      expect(breaches.get(invariant)?.message).toMatch(message);
      expect([...breaches.keys()].toSorted()).toEqual([invariant, ...alsoViolates].toSorted());
    });

    test('is not reported for the history before the violation, or for a valid variant of it', () => {
      expect([...breachesOf(given(new History()).observations).keys()]).toEqual([]);
      expect([...breachesOf(legal(given(new History())).observations).keys()]).toEqual([]);
    });
  },
);

describe('all invariants together', () => {
  test('throw at the first violation and record which invariant was violated', () => {
    const invariants = new Invariants(VOTERS, BUDGET);
    const { observations } = allStart(new History()).elects('n1', 1, 'n2').leads('n3', 1);
    expect(() => tell(invariants, observations)).toThrow('election safety is broken by n3 at 8.0 ms');
    expect(invariants.violation?.invariant).toBe('election safety');
  });
});

/** Checks every invariant separately, so that none hides another one. */
function breachesOf(observations: readonly Observation[]): ReadonlyMap<string, InvariantViolation> {
  const books = createClusterModel();
  const breaches = new Map<string, InvariantViolation>();
  const invariants = createInvariants(VOTERS, books, BUDGET);
  for (const [at, observation] of observations.entries()) {
    books.shadows.observe(observation);
    books.history.observe(observation);
    for (const invariant of invariants) {
      if (breaches.has(invariant.name) || !invariant.eventTypes.includes(observation.type)) continue;
      try {
        invariant.observe(observation, at);
      } catch (error) {
        if (!(error instanceof InvariantViolation)) throw error;
        breaches.set(invariant.name, error);
      }
    }
  }
  return breaches;
}

function tell(invariants: Invariants, observations: readonly Observation[]): void {
  for (const [at, observation] of observations.entries()) invariants.observe(observation, at);
}
