import { describe, expect, test } from 'vitest';

import {
  ANY_NODE,
  ImpairedAvailability,
} from '../../../simulator/invariants/service/impaired-availability.ts';
import {
  checkAbandonedLease,
  checkRegisteredKey,
  DiskHangs,
} from '../../../simulator/invariants/service/impaired-leases.ts';

const ELECTION_TIMEOUT_MS = 600;
const LED = { term: 3, hasLeader: true };

/** Begins a period at time 0, in which n1 has a fast disk and leads, and n2 has a slow one. */
function periodWith(slowWriteMs: number): ImpairedAvailability {
  const majority = new Map(Object.entries({ n1: 3, n2: slowWriteMs }));
  return new ImpairedAvailability(majority, LED, ELECTION_TIMEOUT_MS, 0);
}

describe('a majority with slow disks', () => {
  test('must serve within 16 of its slowest writes and 16 election timeouts', () => {
    const period = periodWith(2_500);
    period.service.onServed('n1', 1_000);
    period.service.onServed(ANY_NODE, 1_000);
    period.check(LED, 49_599);
    expect(() => period.check(LED, 49_600)).toThrow(/a majority with slow disks serves is broken by n2/);
  });

  test('is probed through any node, and through each node that is too fast to count as stalled', () => {
    expect(periodWith(2_999).service.nodesToProbe(1_000)).toEqual(['n1', 'n2', ANY_NODE]);
    expect(periodWith(3_000).service.nodesToProbe(1_000)).toEqual(['n1', ANY_NODE]);
  });

  test('may elect two leaders, but not a third', () => {
    const period = periodWith(2_500);
    for (const term of [3, 4, 4, 5]) period.check({ term, hasLeader: true }, 1_000);
    expect(() => period.check({ term: 6, hasLeader: true }, 2_000)).toThrow(/few elections .* 3 new leaders/);
  });

  test('may begin eight terms, but not a ninth', () => {
    const period = periodWith(2_500);
    period.check({ term: 11, hasLeader: false }, 1_000);
    expect(() => period.check({ term: 12, hasLeader: false }, 2_000)).toThrow(/few elections .* 9 new terms/);
  });
});

describe('on slow disks', () => {
  test('a registered key must not be deleted, even if it is written again', () => {
    checkRegisteredKey(7, 7, 0);
    expect(() => checkRegisteredKey(7, null, 0)).toThrow(/a renewed lease survives slow disks/);
    expect(() => checkRegisteredKey(7, 90, 0)).toThrow(/a renewed lease survives slow disks/);
  });

  test('cluster time may count a third of the TTL and two election timeouts of a hang, but no more', () => {
    const hangs = new DiskHangs(3, ELECTION_TIMEOUT_MS);
    hangs.setStuck(['n1'], 1_000);
    hangs.setStuck(['n1', 'n2'], 5_000);
    hangs.setStuck(['n1', 'n2', 'n3'], 6_000);
    expect(hangs.setStuck(['n1', 'n2'], 12_000), 'n3 is not needed for the hang').toBe(0);
    expect([hangs.setStuck(['n2'], 19_000), hangs.setStuck([], 19_500)]).toEqual([14_000, 0]);
    hangs.check(10_533, 20_000);
    expect(() => hangs.check(10_534, 20_000)).toThrow(/cluster time pauses while disks hang/);
  });

  test('a disk that recovers while another one is stuck may complete a write, so a new hang begins', () => {
    const hangs = new DiskHangs(3, ELECTION_TIMEOUT_MS);
    hangs.setStuck(['n1', 'n2'], 0);
    hangs.setStuck(['n1', 'n2', 'n3'], 1_000);
    expect([hangs.setStuck(['n2', 'n3'], 20_000), hangs.setStuck([], 30_000)]).toEqual([20_000, 10_000]);
  });

  test('disks that stall out of step are no hang, although a majority is stuck at every moment', () => {
    const nodes = ['n1', 'n2', 'n3'];
    const hangs = new DiskHangs(nodes.length, ELECTION_TIMEOUT_MS);
    for (let second = 0; second < 60; second += 1) {
      hangs.setStuck(nodes.toSpliced(second % nodes.length, 1), second * 1_000);
    }
    hangs.setStuck([], 60_000);
    expect(() => hangs.check(60_000, 60_000)).not.toThrow();
  });

  test.for([
    { writeMs: 3, boundMs: 3_012 },
    { writeMs: 600, boundMs: 5_400 },
    { writeMs: 2_400, boundMs: 21_600 },
  ])('an abandoned lease must expire within $boundMs ms of one leader with writes of $writeMs ms', (row) => {
    const lease = { id: 1n, grantedAtMs: 0 };
    const leader = { sinceMs: 10_000, writeMs: row.writeMs, maxElectionTimeoutMs: ELECTION_TIMEOUT_MS };
    checkAbandonedLease(lease, leader, 10_000 + row.boundMs);
    expect(() => checkAbandonedLease(lease, leader, 10_001 + row.boundMs)).toThrow(
      /an abandoned lease expires/,
    );
  });
});
