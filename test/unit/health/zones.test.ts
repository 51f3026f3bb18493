import { describe, expect, test } from 'vitest';

import { printStatus } from '../../../src/cli/cluster/status-table.ts';
import { Output } from '../../../src/cli/terminal/output.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import type { ClusterReport } from '../../../src/health/report.ts';
import { formatFailoverLoad } from '../../../src/health/zones.ts';
import { type Change, clusterOf, GONE } from '../cli/doctor-cases.ts';
import { fakeIo } from '../cli/fake-io.ts';

interface Situation {
  /** The nodes whose processes have ended. */
  readonly gone?: readonly string[];
  /** The nodes on the other side of a partition. */
  readonly cut?: readonly string[];
  /** @default n1 */
  readonly leader?: string | null;
  readonly placement?: Change;
  readonly all?: Change;
  readonly only?: Readonly<Record<string, Change>>;
}

/**
 * Each letter of `layout` is a node in that zone, from n1 on. A capital one is a voter, a small one a
 * replica.
 */
function sitesOf(layout: string, situation: Situation = {}): ClusterReport {
  const { gone = [], cut = [], leader = 'n1', all = {}, only = {} } = situation;
  const members = layout.split('').map((letter, index) => ({
    id: `n${index + 1}`,
    zone: letter.toLowerCase(),
    role: letter === letter.toUpperCase() ? 'voter' : 'replica',
    peer: `10.0.0.${index + 1}:7401`,
    client: `10.0.0.${index + 1}:7400`,
  }));
  const voterZones = members.flatMap(({ zone, role }) => (role === 'voter' ? zone : []));
  const voters = [...new Set(voterZones)].map((zone) => ({
    zone,
    count: voterZones.filter((each) => each === zone).length,
  }));
  const placement = { voters, leaderZones: [], replaceAfterMs: 30_000, ...situation.placement };
  const changes = members.map(({ id, zone, role }): [string, Change | string] => {
    const reaches = (other: string): boolean =>
      !gone.includes(other) && cut.includes(other) === cut.includes(id);
    const status = {
      zone,
      placement,
      role: id === leader ? 'leader' : 'follower',
      leader: leader !== null && reaches(leader) ? leader : null,
      hasVote: role === 'voter',
      stalenessMs: 200,
      utilization: 0.1,
      members: members.map((member) => ({ ...member, linked: reaches(member.id) })),
    };
    return [id, gone.includes(id) ? GONE : { ...status, ...all, ...only[id] }];
  });
  return clusterOf(
    Object.fromEntries(changes),
    members.map(({ id }) => id),
  );
}

function outcomes(report: ClusterReport): readonly string[] {
  return diagnose(report).zones.map(({ zone, state, ifLost }) => `${zone} ${state}: ${ifLost}`);
}

function causes(report: ClusterReport): readonly string[] {
  return diagnose(report).findings.map(({ cause, nodes }) => [cause, ...nodes].join(' '));
}

const CONTINUES = 'the cluster stays available; no data loss';
const STOPS = 'quorum loss; quorate recover preserves all writes';
const MAY_LOSE = 'quorum loss; quorate recover may lose recent writes';
const LOSES = `${MAY_LOSE} (up to 200 ms)`;
const ENDS = 'all nodes are lost; restore from a backup';

describe('what the loss of a zone means', () => {
  test.each([
    ['AABBC', [`a up: ${CONTINUES}`, `b up: ${CONTINUES}`, `c up: ${CONTINUES}`]],
    ['AAaBBb', [`a up: ${STOPS}`, `b up: ${STOPS}`]],
    ['AAAbbb', [`a up: ${LOSES}`, `b up: ${CONTINUES}`]],
    ['AAA', [`a up: ${ENDS}`]],
  ])('follows from the voters of a healthy cluster %s', (layout, expected) => {
    expect(outcomes(sitesOf(layout))).toEqual(expected);
    expect(causes(sitesOf(layout))).toEqual([]);
  });

  test('counts the voters that are missing already', () => {
    expect(outcomes(sitesOf('AABBC', { gone: ['n5'] }))).toEqual([
      `a up: ${LOSES}`,
      `b up: ${LOSES}`,
      `c down: ${CONTINUES}`,
    ]);
  });

  test('does not count voters together that are partitioned from each other', () => {
    const report = sitesOf('AABBC', { gone: ['n5'], cut: ['n1', 'n2'], leader: null });
    expect(outcomes(report)).toEqual([
      `a isolated: ${MAY_LOSE}`,
      `b isolated: ${MAY_LOSE}`,
      `c down: ${MAY_LOSE}`,
    ]);
  });

  test('is told by the replicas alone when all voters are lost', () => {
    const report = sitesOf('AAAbbb', { gone: ['n1', 'n2', 'n3'], leader: null });
    expect(outcomes(report)).toEqual([`a down: ${MAY_LOSE}`, `b up: ${ENDS}`]);
    expect(causes(report).slice(0, 2)).toEqual(['no-quorum n1 n2 n3', 'zone-down n1 n2 n3']);
    expect(diagnose(report).findings[0]?.what).toContain('quorate recover --dry-run');
  });

  test('is not mentioned in a cluster without zones', async () => {
    expect(diagnose(clusterOf()).zones).toEqual([]);
    expect(await statusText(clusterOf())).not.toMatch(/zone|lag|replica/iu);
  });
});

test('the load of all nodes is spread over those that a lost zone leaves', () => {
  const report = sitesOf('AABBC', { all: { utilization: 0.5 } });
  expect(diagnose(report).zones.map(formatFailoverLoad)).toEqual([
    'overload risk (84% busy)',
    'overload risk (84% busy)',
    'ok (63% busy)',
  ]);
  expect(causes(report)).toEqual(['capacity-low']);
});

describe('findings', () => {
  test('a zone that is partitioned is one finding, and not one for each link', () => {
    const report = sitesOf('AABBC', { cut: ['n3', 'n4'] });
    expect(causes(report)).toEqual(['quorum-at-risk n3 n4', 'zone-isolated n3 n4']);
  });

  test('a zone is not partitioned because the only node elsewhere has lost its data', () => {
    const report = sitesOf('Abb', { cut: ['n1'], leader: null, only: { n1: { phase: 'repairing' } } });
    expect(diagnose(report).zones.map(({ state }) => state)).toEqual(['up', 'up']);
  });

  test('of two sides, the one with the leader is not the one that is partitioned', () => {
    expect(causes(sitesOf('AAAbbb', { cut: ['n4', 'n5', 'n6'] }))).toEqual(['zone-isolated n4 n5 n6']);
  });

  test('a replica that is gone fails the check', () => {
    const { failedChecks, failureTolerance } = diagnose(sitesOf('AAAb', { gone: ['n4'] }));
    expect(failedChecks).toMatchObject([{ cause: 'node-down', command: null }]);
    expect(failureTolerance).toBe(1);
  });

  test.each([
    [{ stalenessMs: 5_000 }, 'replica-stale n4'],
    [{ stalenessMs: null, isCatchingUp: true }, 'replica-stale n4'],
    [{ certificateValidMs: 1_000 }, 'certificate-expiring n4'],
    [{ lowDiskMembers: ['n4'] }, 'disk-low n4'],
    [{ settings: { heartbeatMs: '70' } }, 'config-mismatch n4'],
  ])('a replica with %j is reported as %s', (change, expected) => {
    expect(causes(sitesOf('AAAb', { only: { n4: change } }))).toEqual([expected]);
  });

  test('a placement with two voters is told to get a third vote, and not a third node', () => {
    expect(diagnose(sitesOf('AAb')).findings).toMatchObject([
      { cause: 'two-nodes', command: 'quorate placement' },
    ]);
  });

  test('voters that differ from the placement are reported', () => {
    const placement = { voters: [{ zone: 'b', count: 3 }] };
    expect(causes(sitesOf('AAAbbb', { placement }))).toEqual(['placement-pending']);
  });

  test('a leader outside of the preferred zone is reported only while that zone has a working voter', () => {
    const placement = { leaderZones: ['b', 'a'] };
    expect(causes(sitesOf('AABBC', { placement }))).toEqual(['leader-misplaced']);
    expect(causes(sitesOf('AABBC', { placement, gone: ['n3', 'n4'] }))).not.toContain('leader-misplaced');
  });
});

async function statusText(report: ClusterReport): Promise<string> {
  const io = fakeIo();
  await printStatus(
    new Output(io.stdout, { format: 'table', color: false, lines: true }),
    report,
    diagnose(report),
  );
  return io.captured.out();
}

test('status shows the zone of each node, the lag of replicas, and a row for each zone', async () => {
  const text = await statusText(sitesOf('AAAbb', { gone: ['n5'] }));
  expect(text).toMatch(/^n4 +b +replica +200 ms /mu);
  expect(text).toMatch(/^n5 +b +down /mu);
  expect(text).toMatch(/^b +up +0 +1 of 2 +ok \(14% busy\) +the cluster stays available/mu);
});
