import { assert, describe, expect, test } from 'vitest';

import { type ExplorationBounds, explore, SCENARIOS } from '../../../simulator/explore/index.ts';

const NOTHING_ELSE: ExplorationBounds = {
  nodes: 3,
  maxTerm: 2,
  proposals: 0,
  campaigns: 2,
  heartbeats: 0,
  crashes: 0,
  repeats: 0,
  catchUps: 0,
  reconfigurations: 0,
  reads: 0,
  transfers: 0,
};

/** The tests take a second on an idle machine, and many times that on a busy one. */
const LONG = { timeout: 60_000 };

describe('no order of events violates an invariant of Raft', LONG, () => {
  test('with two nodes and three elections, in all possible states', () => {
    const report = explore({ ...NOTHING_ELSE, nodes: 2, maxTerm: 3, campaigns: 3 }, { states: 1_000_000 });
    expect(report.finding).toBeNull();
    expect(report.complete).toBe(true);
    expect(report.committing).toBeGreaterThan(1_000);
  });

  test('with three nodes and two elections, which may run concurrently, in up to 60,000 states', () => {
    const report = explore(NOTHING_ELSE, { states: 60_000 });
    expect(report.finding).toBeNull();
    expect(report.depth).toBeGreaterThan(15);
    expect(report.committing).toBeGreaterThan(10_000);
  });

  test('with a crash at any moment, and any prefix of the pending writes on disk', () => {
    const report = explore({ ...NOTHING_ELSE, crashes: 1, proposals: 1 }, { states: 60_000 });
    expect(report.finding).toBeNull();
    expect(report.committing).toBeGreaterThan(1_000);
  });

  test('with messages that arrive twice, while a leader sends entries and a heartbeat', () => {
    const bounds = { ...NOTHING_ELSE, maxTerm: 1, campaigns: 1, repeats: 2, heartbeats: 1, proposals: 2 };
    const report = explore(bounds, { states: 60_000 });
    expect(report.finding).toBeNull();
    expect(report.committing).toBeGreaterThan(1_000);
  });

  test('with a rejection of entries that arrives again after the follower has received the missing entries', () => {
    const report = explore(
      { ...NOTHING_ELSE, nodes: 2, maxTerm: 3, campaigns: 3, repeats: 1 },
      { states: 40_000 },
    );
    expect(report.finding).toBeNull();
    expect(report.committing).toBeGreaterThan(10_000);
  });

  test('with nodes that copy the log of a peer after that peer has rejected them its vote', () => {
    const report = explore({ ...NOTHING_ELSE, maxTerm: 3, catchUps: 1 }, { states: 60_000 });
    expect(report.finding).toBeNull();
    expect(report.committing).toBeGreaterThan(1_000);
  });

  test('with a vote request of a leadership transfer that arrives after the transfer has timed out', () => {
    const scenario = SCENARIOS.find(({ name }) => name === 'transfer-timeout');
    assert(scenario !== undefined);
    const report = explore(scenario, { states: 3_000 });
    expect(report.finding).toBeNull();
    expect(report.coverage.transferVoteAfterTimeout).toBeGreaterThan(0);
    expect(report.coverage.transferVoteLacksCommitted).toBeGreaterThan(0);
  });
});

test('the same limits give the same report', LONG, () => {
  const reports = [1, 2].map(() => explore({ ...NOTHING_ELSE, crashes: 1 }, { states: 5_000 }));
  expect(reports[0]?.states).toBeGreaterThanOrEqual(5_000);
  expect(reports[0]).toEqual(reports[1]);
});

test('states that differ only in node names count as one, so only one of three first elections is explored', () => {
  const report = explore({ ...NOTHING_ELSE, maxTerm: 1, campaigns: 1 }, { states: 2 });
  expect(report).toMatchObject({ states: 2, transitions: 3 });
});

test('a setup step that has no effect is an error', () => {
  const bounds: ExplorationBounds = { ...NOTHING_ELSE, setup: [['reconfigure', 'A', 'AB']] };
  expect(() => explore(bounds, { states: 1 })).toThrow('setup step "reconfigure A AB" has no effect');
});

test('coverage counts only what happens after the setup', () => {
  const bounds: ExplorationBounds = {
    ...NOTHING_ELSE,
    campaigns: 0,
    reads: 1,
    setup: [
      ['campaign', 'A'],
      ['settle', 'ABC'],
    ],
  };
  expect(Object.keys(explore(bounds, { states: 100 }).coverage)).toEqual(['readConfirmed']);
  expect(explore({ ...bounds, partition: ['BC'] }, { states: 100 }).coverage).toEqual({});
});
