import { describe, expect, test } from 'vitest';

import { pollUntilFindingsStable, printDiagnosis } from '../../../src/cli/commands/doctor/doctor.ts';
import { drillRejectionReason } from '../../../src/cli/commands/drill/run-drill.ts';
import { Output } from '../../../src/cli/terminal/output.ts';
import { diagnose, unhealthyReason } from '../../../src/health/diagnose.ts';
import {
  FINDING_CAUSES,
  type Finding,
  type FindingCause,
  needsAction,
  sortBySeverity,
} from '../../../src/health/finding-causes.ts';
import { unhealthyReasonWithout } from '../../../src/health/remaining-voters.ts';
import type { ClusterReport } from '../../../src/health/report.ts';
import { NO_RESPONSE } from '../../../src/health/report.ts';
import {
  type Change,
  clusterOf,
  GONE,
  HOUR_MS,
  IDS,
  memberOf,
  tablesWith,
  withoutLinksTo,
  withRoles,
} from './doctor-cases.ts';
import { fakeIo } from './fake-io.ts';

const MIB = 1_024 ** 2;
const DAY_MS = 24 * HOUR_MS;

type Case = Readonly<Record<string, Change | string>>;

function all(change: Change): Case {
  return Object.fromEntries(IDS.map((id) => [id, change]));
}

function recent(syncMs: number, lateMs: number, count = 100): Change {
  const times = (medianMs: number) => ({ count, medianMs, slowestMs: 4 * medianMs });
  return { recent: { syncs: times(syncMs), timerDelays: times(lateMs) } };
}

function trusting(ca: string): Change {
  return { settings: { 'ca.crt': ca } };
}

function onHosts(...hosts: readonly string[]): Case {
  const members = IDS.map((id, place) => ({
    id,
    role: 'voter',
    peer: `${hosts[place]}:74${place}1`,
    client: `${hosts[place]}:74${place}0`,
    linked: true,
  }));
  return all({ members });
}

function examine(report: ClusterReport): readonly Finding[] {
  return diagnose(report).findings;
}

/** What there is to say, in order. */
function causesIn(changes: Case, ids = IDS): readonly string[] {
  return examine(clusterOf(changes, ids)).map(({ cause, nodes }) => [cause, ...nodes].join(' '));
}

function merged(one: Case, other: Change): Case {
  return Object.fromEntries(Object.entries(one).map(([id, change]) => [id, { ...Object(change), ...other }]));
}

function on(day: string): Change {
  return { wallClock: { nowMs: Date.parse(day), adjustedByMs: 0 } };
}

function usedBy(principal: string, count: number): Change {
  return { count, max: 10_000, largest: { principal, count } };
}

function lastFencedWrite(msAgo: number): Change {
  return { prefix: 'jobs/', principal: 'address:10.0.0.7', msAgo };
}

function rejects(code: string): Change {
  return { rejectedPeers: [{ peer: 'n3', code, message: 'the reason' }] };
}

function counted(kind: string, count: number, peer: string | null = null, longestMs = 900): Change {
  return { incidents: [{ kind, peer, count, longestMs, lastMsAgo: 5_000 }] };
}

/** The commands that change nothing and need no editing, however a node is run. */
const SAFE_COMMAND =
  /^(?:quorate (?:report|\w+ list(?: --principal \S+)?|recover --dry-run|[a-z ]+ --help|snapshot save "\S+ \S+")|nc -vz \S+ \d+|df -h|free -m|date -u|(?:dmesg|vmstat|iostat|top) [^A-Z#]+?)(?: {3}# run on .+)?$/u;

const STALLED = {
  members: IDS.map((id) => ({ id, client: '', peer: `${id}:7401`, isStalled: id === 'n2' })),
};
const LONE = { ...withRoles({ n3: 'voter' }), role: 'leader', leader: 'n3', term: 2 };
const HERE = ['127.0.0.1', '127.0.0.1', '127.0.0.1'];
const LOST = withoutLinksTo('n3');
const ALONE = { ...withoutLinksTo('n2', 'n3'), role: 'follower', leader: null };
const EMPTY = { phase: 'starting', awaitsInit: true, clusterId: null, role: 'follower', leader: null };
const SHORT = { lowDiskMembers: ['n2'] };
const FILLED = {
  lowMemoryMembers: ['n2'],
  heap: { liveBytes: 200 * MIB, limitBytes: 256 * MIB, limitedBy: 'memory' },
};

describe('the doctor reports each problem, and nothing for a similar healthy cluster', () => {
  test.each<[string, Case, readonly string[], Case]>([
    ['no quorum', { n1: ALONE, n2: GONE, n3: GONE }, ['no-quorum n2 n3', 'node-down n2 n3'], {}],
    ['empty nodes', all(EMPTY), ['not-bootstrapped n1 n2 n3'], {}],
    [
      'empty nodes beside a member',
      { ...all(EMPTY), n3: { ...withoutLinksTo('n1', 'n2'), leader: null } },
      ['no-quorum n1 n2', 'node-repairing n1 n2'],
      {},
    ],
    ['nobody leads', all({ role: 'follower', leader: null }), ['no-leader'], { n2: { role: 'candidate' } }],
    ['a node that ended', { n1: LOST, n2: LOST, n3: GONE }, ['quorum-at-risk n3', 'node-down n3'], {}],
    [
      'a node that hangs',
      { n1: LOST, n2: LOST, n3: NO_RESPONSE },
      ['quorum-at-risk n3', 'node-unresponsive n3'],
      {},
    ],
    ['a node out of our reach', { n3: GONE }, ['node-unreachable n3'], {}],
    [
      'voters out of our reach, beside a learner',
      {
        n1: GONE,
        n2: GONE,
        n3: { ...withRoles({ n1: 'voter', n2: 'voter', n3: 'learner' }), hasVote: false },
      },
      ['two-nodes', 'node-joining n3', 'node-unreachable n1', 'node-unreachable n2'],
      {},
    ],
    [
      'a node that recovers',
      { n2: { phase: 'repairing', waitingFor: 'its state differs from that of n1, n3' } },
      ['quorum-at-risk n2', 'node-repairing n2'],
      {},
    ],
    [
      'an old copy that leads alone, under the name of a member',
      { ...all({ membersIndex: 8 }), n3: { ...LONE, membersIndex: 0 } },
      ['split-brain n1 n2 n3'],
      all({ membersIndex: 8 }),
    ],
    ['a node that stops', { n2: { phase: 'stopping' } }, ['node-not-serving n2'], {}],
    ['a node without a leader', { n3: { leader: null } }, ['quorum-at-risk n3', 'node-isolated n3'], {}],
    [
      'a node of the old cluster that only the handshake shows',
      { n1: { ...LOST, ...rejects('WRONG_CLUSTER') }, n2: LOST, n3: GONE },
      ['split-brain n3', 'quorum-at-risk n3'],
      // n3 has been started on its restored directory.
      { n1: rejects('WRONG_CLUSTER') },
    ],
    [
      'a node with a setting that the others reject',
      { n1: { ...LOST, ...rejects('CONFIG_INVALID') }, n2: LOST, n3: GONE },
      ['quorum-at-risk n3', 'node-isolated n3'],
      {},
    ],
    [
      'empty nodes with different peers',
      { ...all(EMPTY), n3: { ...EMPTY, ...withRoles({ n2: 'voter', n3: 'voter' }) } },
      ['peer-mismatch n3', 'not-bootstrapped n1 n2 n3'],
      {},
    ],
    [
      'empty nodes that reject the peers of a node out of our reach',
      { n1: EMPTY, n2: { ...EMPTY, ...LOST, ...rejects('WRONG_CLUSTER') }, n3: GONE },
      ['peer-mismatch', 'not-bootstrapped n1 n2'],
      {},
    ],
    [
      'a node that stores no more entries',
      { n1: STALLED, n2: { appliedIndex: 69_995 } },
      ['quorum-at-risk n2', 'replication-lag n2'],
      { n2: { appliedIndex: 69_995 } },
    ],
    [
      'full disks out of our reach',
      { n1: { lowDiskMembers: ['n2', 'n3'], rejectsGrowth: true }, n2: GONE, n3: GONE },
      ['disk-full n2 n3', 'node-unreachable n2 n3'],
      {},
    ],
    [
      'a setting that differs out of our reach',
      { n1: { settingMismatches: ['maxKeyBytes is 1024 on n1 and 4096 on n3'] }, n3: GONE },
      ['config-mismatch', 'node-unreachable n3'],
      {},
    ],
    [
      'a node that does not come up',
      { n2: { phase: 'starting', waitingFor: '64 MiB of free disk space' } },
      ['quorum-at-risk n2', 'node-starting n2'],
      {},
    ],
    [
      'a node far behind',
      { n2: { appliedIndex: 60_000 } },
      ['replication-lag n2'],
      { n2: { appliedIndex: 60_001 } },
    ],
    [
      'a node that has not got its vote back',
      { n2: { hasVote: false } },
      ['quorum-at-risk n2', 'node-repairing n2'],
      {},
    ],
    [
      'a node that fetches a snapshot',
      { n2: { isCatchingUp: true } },
      ['quorum-at-risk n2', 'replication-lag n2'],
      {},
    ],
    [
      'two states',
      { n1: { integrity: { undecided: 'n2 differs at 7', corrupt: [] } } },
      ['state-diverged'],
      {},
    ],
    ['a stalled disk', { n2: { phase: 'stalled' } }, ['quorum-at-risk n2', 'disk-stalled n2'], {}],
    [
      'a fork of the history',
      {
        n1: { forks: [{ stopped: 'n3', message: 'forked at index 7' }] },
        n2: { forks: [{ stopped: null, message: 'forked at index 7' }] },
      },
      ['history-forked n3'],
      {},
    ],
    [
      'two processes as one node',
      { n1: { duplicateIds: ['n3'] }, n2: { duplicateIds: ['n3'] } },
      ['node-duplicate n3'],
      {},
    ],
    ['crashes', { n2: counted('crash', 2) }, ['node-restarts n2'], { n2: counted('crash', 1) }],
    [
      'restarts that a peer has seen',
      { n2: counted('restart', 4, 'n3') },
      ['node-restarts n3'],
      { n2: counted('restart', 3, 'n3') },
    ],
    [
      'elections',
      { n2: counted('failover', 3, 'n1') },
      ['elections-frequent'],
      { n2: counted('failover', 2, 'n1') },
    ],
    [
      'transfers',
      { n2: counted('leader-change', 6) },
      ['transfers-frequent'],
      { n2: counted('leader-change', 5) },
    ],
    ['slow commits', { n2: counted('slow-commit', 5) }, ['commits-slow'], { n2: counted('slow-commit', 4) }],
    [
      'leases that a grace period kept alive',
      { n2: counted('lease-grace', 3, null, 3_000) },
      ['expiry-delayed'],
      { n2: counted('lease-grace', 9, null, 2_900) },
    ],
    [
      'pauses of cluster time',
      { n2: counted('cluster-time-pause', 2, null, 2_000) },
      ['expiry-delayed'],
      { n2: counted('cluster-time-pause', 2, null, 1_000) },
    ],
    ['pauses', { n2: counted('pause', 3) }, ['node-pauses n2'], { n2: counted('pause', 2) }],
    ['very slow syncs', { n2: counted('slow-sync', 3) }, ['disk-pauses n2'], { n2: counted('slow-sync', 2) }],
    [
      'a link that flaps',
      { n2: counted('reconnect', 3, 'n3') },
      ['link-flapping n2 n3'],
      { n2: counted('reconnect', 2, 'n3') },
    ],
    [
      'slow round trips',
      { n2: counted('slow-round-trip', 5, 'n3') },
      ['link-slow n2 n3'],
      { n2: counted('slow-round-trip', 4, 'n3') },
    ],
    [
      'late heartbeats',
      { n2: counted('late-heartbeats', 20, 'n1') },
      ['link-slow n1 n2'],
      { n2: counted('late-heartbeats', 19, 'n1') },
    ],
    ['overload', { n2: counted('overload', 5) }, ['clients-rejected n2'], { n2: counted('overload', 4) }],
    ['a full port', { n2: counted('port-full', 1) }, ['clients-rejected n2'], {}],
    ['a repair', { n2: counted('repair', 1) }, ['node-repaired n2'], {}],
    [
      'a wipe that two peers saw',
      { n1: counted('wipe', 1, 'n3'), n2: counted('wipe', 1, 'n3') },
      ['node-wiped n3'],
      { n2: counted('wipe', 1, 'removed') },
    ],
    [
      'pauses that break connections',
      { n1: counted('reconnect', 3, 'n2'), n2: counted('pause', 3) },
      ['node-pauses n2'],
      {},
    ],
    [
      'the same wrong file on all nodes',
      all({ startProblems: [{ code: 'CONFIG_INVALID', message: 'a file', hint: null }] }),
      ['start-blocked n1 n2 n3'],
      all({ startProblems: [] }),
    ],
    [
      'a token that ends',
      all({ expiringCredentials: [{ kind: 'token', user: 'app', address: 'a', validMs: 5 }] }),
      ['token-expiring'],
      {},
    ],
    [
      'memory that fills up',
      { n2: { heap: { liveBytes: 61, limitBytes: 100, limitedBy: 'memory' } } },
      ['memory-high n2'],
      { n2: { heap: { liveBytes: 60, limitBytes: 100, limitedBy: 'memory' } } },
    ],
    ['no capacity to spare', all({ utilization: 0.6 }), ['capacity-low'], all({ utilization: 0.5 })],
    ['no drill', all({ drillMsAgo: 91 * DAY_MS }), ['drill-overdue'], all({ drillMsAgo: 89 * DAY_MS })],
    ['a missing link', { n2: withoutLinksTo('n3'), n3: withoutLinksTo('n2') }, ['link-missing n2 n3'], {}],
    ['a link one way', { n3: withoutLinksTo('n2') }, ['link-one-way n2 n3'], { n3: withoutLinksTo() }],
    ['a slow disk', { n2: recent(75, 0) }, ['disk-slow n2'], { n2: recent(74, 0) }],
    ['slow disks', all(recent(150, 0)), ['disk-slow n1 n2 n3'], all(recent(149, 0))],
    [
      'a disk slower than others',
      { n1: recent(30, 0), n2: recent(30, 0), n3: recent(90, 0) },
      ['disk-slow n3'],
      all(recent(90, 0)),
    ],
    ['a degraded disk', { n2: { isDiskDegraded: true } }, ['disk-slow n2'], {}],
    ['a slow disk, by chance', { n2: recent(500, 0, 10) }, ['disk-slow n2'], { n2: recent(500, 0, 9) }],
    ['a slow loop', { n2: recent(370, 100) }, ['event-loop-lag n2'], { n2: recent(370, 99) }],
    [
      'a disk too short to start on',
      { n2: { phase: 'starting', uptimeMs: 0, freeBytes: 10 * MIB } },
      ['quorum-at-risk n2', 'disk-low n2', 'node-not-serving n2'],
      {},
    ],
    ['a short disk', { n2: { ...SHORT, freeBytes: 100 * MIB } }, ['disk-low n2'], {}],
    [
      'certificates that end soon',
      all({ certificateValidMs: 30 * DAY_MS - 1 }),
      ['certificate-expiring n1 n2 n3'],
      all({ certificateValidMs: 30 * DAY_MS }),
    ],
    [
      'a certificate that has ended',
      { n2: { certificateValidMs: 0 } },
      ['certificate-expired n2'],
      all({ certificateValidMs: null }),
    ],
    [
      'a node that is rejected for its certificate',
      { n1: LOST, n2: LOST, n3: 'the server certificate has expired (CERT_HAS_EXPIRED)' },
      ['certificate-expired n3', 'quorum-at-risk n3'],
      {},
    ],
    ['full disks', { n1: { ...SHORT, rejectsGrowth: true }, n2: SHORT }, ['disk-full n2'], {}],
    ['little memory', { n2: FILLED }, ['memory-pressure n2'], {}],
    ['full memory', { n1: { ...FILLED, rejectsGrowth: true }, n2: FILLED }, ['memory-full n2'], {}],
    [
      'a disk that fills up',
      { n2: { freeBytes: 511 * MIB } },
      ['disk-filling n2'],
      { n2: { freeBytes: 512 * MIB } },
    ],
    [
      'a disk that reaches its reserve within a day',
      { n2: { projectedFreeBytes: 255 * MIB } },
      ['disk-filling n2'],
      { n2: { projectedFreeBytes: 256 * MIB } },
    ],
    [
      'a disk that nobody watches',
      { n2: { freeBytes: 0 } },
      ['disk-filling n2'],
      { n2: { freeBytes: null } },
    ],
    [
      'corruption on a disk',
      { n3: { integrity: { undecided: null, corrupt: ['the log at 5'] } } },
      ['disk-corrupt n3'],
      {},
    ],
    [
      'a principal with all that it may have',
      all({ tables: tablesWith({ sessions: usedBy('user:ci', 5_000) }) }),
      ['quota-reached'],
      all({ tables: tablesWith({ sessions: usedBy('user:ci', 4_999) }) }),
    ],
    [
      'a table that many principals fill',
      all({ tables: tablesWith({ leases: { ...usedBy('user:ci', 3), count: 9_001 } }) }),
      ['quota-reached'],
      all({ tables: tablesWith({ leases: { ...usedBy('user:ci', 3), count: 9_000 } }) }),
    ],
    [
      'writes that a fence keeps out',
      all({ tables: tablesWith({ lastFencedWrite: lastFencedWrite(59_999) }) }),
      ['writes-fenced'],
      all({ tables: tablesWith({ lastFencedWrite: lastFencedWrite(60_000) }) }),
    ],
    [
      'a clock ahead',
      { n2: { wallClock: { nowMs: 1_005_015, adjustedByMs: 5_010 } } },
      ['clock-skew n2'],
      { n2: { wallClock: { nowMs: 1_005_014, adjustedByMs: 5_009 } } },
    ],
    [
      'a clock behind',
      { n3: { wallClock: { nowMs: 0, adjustedByMs: 0 } } },
      ['clock-skew n3'],
      { n3: { wallClock: null } },
    ],
    [
      'a setting that differs',
      { n3: { settings: { heartbeatMs: '60' } } },
      ['config-mismatch n3'],
      // The report of an older version, which does not contain the other setting.
      { n3: { settings: { heartbeatMs: '50' } } },
    ],
    [
      'CA files that differ',
      { n1: trusting('a'), n2: trusting('a'), n3: trusting('b') },
      ['config-mismatch n3'],
      all(trusting('a')),
    ],
    [
      'a rolling upgrade of a development build',
      { ...all({ version: '0.3.0', level: '0.3' }), n3: { version: '0.4.0', level: '0.4' } },
      ['node-isolated n1 n2', 'version-skew n1 n2'],
      all({ version: '0.4.0', level: '0.4' }),
    ],
    ['an unfinished upgrade', { n3: { version: '1.10.0' } }, ['version-skew n1 n2'], {}],
    [
      'a Node.js that is too old for the upgrade',
      { n1: { nodejs: '24.15.0' }, n2: { nodejs: '26.14.0' }, n3: { nodejs: '26.13.1' } },
      ['nodejs-outdated n1', 'nodejs-outdated n3'],
      { n1: { nodejs: '26.14.0' }, n2: { nodejs: '100.0.0' } },
    ],
    [
      'a Node.js without security fixes',
      merged({ n1: { nodejs: '26.14.0' }, n2: { nodejs: '30.0.0' }, n3: {} }, on('2029-05-01')),
      ['nodejs-outdated n1'],
      merged({ n1: { nodejs: '26.14.0' }, n2: { nodejs: '30.0.0' }, n3: {} }, on('2029-04-30')),
    ],
    [
      'a hook into Node.js that does not work',
      { n2: { brokenHooks: ['stopping the HTTP parser'] } },
      ['nodejs-unsupported n2'],
      {},
    ],
    ['one machine for all', onHosts('a', 'a', 'a'), ['single-host n1 n2 n3'], onHosts('a', 'b', 'c')],
    ['one machine for most', onHosts('a', 'b', 'a'), ['single-host n1 n3'], onHosts('a', 'b', 'c')],
    [
      'this machine for all',
      onHosts(...HERE),
      ['loopback-only'],
      merged(onHosts(...HERE), { cluster: 'demo' }),
    ],
    ['an open port', { n2: { insecure: true } }, ['insecure-access n2'], {}],
    [
      'a leader that cannot commit',
      { n1: { commitWaitMs: 2_000 } },
      ['writes-stalled'],
      { n1: { commitWaitMs: 400 } },
    ],
    [
      'a backup job that has missed three runs',
      all({ backupMsAgo: DAY_MS, backupIntervalMs: DAY_MS / 4 }),
      ['backup-stopped'],
      all({ backupMsAgo: 13 * DAY_MS, backupIntervalMs: 7 * DAY_MS }),
    ],
    ['a backup job with a full disk', { n2: { backupFailure: 'IO_FAILED' } }, ['backup-failing'], {}],
    [
      'a log archive that has stopped since the last backup',
      all({ archiveMsAgo: 90_000, backupMsAgo: 100_000 }),
      ['backup-failing'],
      all({ archiveMsAgo: 90_000, backupMsAgo: 1_000 }),
    ],
    [
      'no backup',
      all({ backupMsAgo: null, uptimeMs: 8 * DAY_MS }),
      ['backup-overdue'],
      {
        ...all({ backupMsAgo: null, uptimeMs: 8 * DAY_MS }),
        n2: { backupMsAgo: DAY_MS, uptimeMs: 8 * DAY_MS },
      },
    ],
  ])('%s', (_, ill, causes, well) => {
    expect(causesIn(ill)).toEqual(causes);
    expect(causesIn(well)).toEqual([]);
    for (const { command } of examine(clusterOf(ill))) {
      if (command !== null) expect(command).toMatch(SAFE_COMMAND);
    }
  });

  test('a cluster of two nodes gets a warning, because the loss of one disk causes quorum loss', () => {
    expect(causesIn({}, ['n1', 'n2'])).toEqual(['two-nodes']);
    expect(needsAction({ cause: 'two-nodes' })).toBe(true);
    expect(causesIn({}, ['n1'])).toEqual(['single-node']);
    expect(causesIn({})).toEqual([]);
  });
});

/** The member list of the leader. The other nodes do not know the latest change yet. */
function leader(parts: Readonly<Record<string, string>>): Case {
  return { n1: withRoles(parts) };
}

describe('the doctor reports no failure for learners, leaving nodes and removed nodes', () => {
  const ids = [...IDS, 'n4'];
  const voters = { n1: 'voter', n2: 'voter', n3: 'voter' };
  test.each<[string, Case, readonly string[]]>([
    [
      'a learner that fetches the data',
      {
        ...leader({ ...voters, n4: 'learner' }),
        n4: { phase: 'starting', isCatchingUp: true, appliedIndex: 0 },
      },
      ['node-joining n4'],
    ],
    ['a learner that is silent', { ...leader({ ...voters, n4: 'learner' }), n4: GONE }, ['node-joining n4']],
    ['a dead node that leaves', { ...leader({ ...voters, n4: 'leaving' }), n4: GONE }, ['node-leaving n4']],
    ['a dead node that has left', { ...leader(voters), n4: GONE }, []],
    ['a node that has left, and has not ended', { ...leader(voters), n4: { leader: null } }, []],
    [
      'a node that is no member, and has stopped because of a fork',
      {
        ...leader(voters),
        n4: { phase: 'forked', forks: [{ stopped: 'n4', message: 'forked at index 7' }] },
      },
      ['history-forked n4'],
    ],
    [
      'two of four, with two learners',
      leader({ n1: 'voter', n2: 'voter', n3: 'learner', n4: 'learner' }),
      ['two-nodes', 'node-joining n3 n4'],
    ],
  ])('%s', (_, changes, causes) => {
    expect(causesIn(changes, ids)).toEqual(causes);
  });
});

test('a partition of five nodes is one finding, beside what it means for the quorum', () => {
  const ids = [...IDS, 'n4', 'n5'];
  const side = (own: readonly string[]): Change => ({
    members: ids.map((id) => ({ id, client: '', peer: `${id}:7401`, linked: own.includes(id) })),
  });
  const minority = { ...side(['n4', 'n5']), leader: null };
  expect(causesIn({ ...all(side(IDS)), n4: minority, n5: minority }, ids)).toEqual([
    'quorum-at-risk n4 n5',
    'network-partition n4 n5',
  ]);
  // The smaller id dials, so only that direction shows a firewall.
  const [, split] = examine(clusterOf({ ...all(side(IDS)), n4: minority, n5: minority }, ids));
  expect(split?.command).toBe('nc -vz n4 7401   # run on n1');
});

test('no finding about the past fails status --check', () => {
  expect(
    Object.values(FINDING_CAUSES).filter(({ about, check }) => about === 'past' && check !== undefined),
  ).toEqual([]);
});

test('no overdue backup is reported while a node that may have made one is down', () => {
  const old = { backupMsAgo: null, uptimeMs: 8 * DAY_MS };
  expect(causesIn({ n1: old, n2: old, n3: GONE })).not.toContain('backup-overdue');
});

test('an old Node.js is only a note, so it does not change the exit code', () => {
  expect(needsAction({ cause: 'nodejs-outdated' })).toBe(false);
});

test('missing information from an older node causes no finding', () => {
  const format8 = { latestVoters: undefined, heap: { liveBytes: 1, limitBytes: 100 } };
  expect(causesIn(all(format8))).toEqual([]);
});

function remedyFor(principal: string): string | undefined {
  const tables = tablesWith({ sessions: usedBy(principal, 5_000) });
  return examine(clusterOf(all({ tables })))[0]?.what.split('To release all of them ')[1];
}

test('the suggested command that closes the sessions of a principal quotes the name of the principal for the shell', () => {
  expect(remedyFor('user:ci')).toBe('as this principal, run quorate session close --principal user:ci');
  expect(remedyFor("user:$(x)'")).toBe(
    String.raw`as this principal, run quorate session close --principal 'user:$(x)'\'''`,
  );
});

async function diagnosed(...looks: readonly ClusterReport[]) {
  const pauses: number[] = [];
  let next = 0;
  const look = (): Promise<ClusterReport> => {
    const report = looks[next] ?? expect.unreachable('it has seen enough');
    next += 1;
    return Promise.resolve(report);
  };
  const pause = (ms: number): Promise<void> => {
    pauses.push(ms);
    return Promise.resolve();
  };
  const { findings } = await pollUntilFindingsStable(look, pause);
  return { causes: findings.map(({ cause }) => cause), pauses, looks: next };
}

/** The report of n2 that was started this long ago, and to which n3 has no link. */
function young(uptimeMs: number): ClusterReport {
  return clusterOf({ n2: { uptimeMs }, n3: withoutLinksTo('n2') });
}

describe('the doctor', () => {
  const well = clusterOf();
  const cut = clusterOf({ n3: withoutLinksTo('n2') });

  test('checks only once if everything is healthy', async () => {
    expect(await diagnosed(well)).toEqual({ causes: [], pauses: [], looks: 1 });
  });

  test('reports only problems that two successive checks have found', async () => {
    expect(await diagnosed(cut, well)).toEqual({ causes: [], pauses: [1_000], looks: 2 });
    expect(await diagnosed(cut, cut)).toMatchObject({ causes: ['link-one-way'], looks: 2 });
    const behind = clusterOf({ n2: { appliedIndex: 60_000 } });
    expect(await diagnosed(cut, behind, well)).toMatchObject({ causes: [], looks: 3 });
    expect(await diagnosed(cut, behind, behind)).toMatchObject({ causes: ['replication-lag'], looks: 3 });
  });

  test('does not call a cluster healthy whose problem changes from check to check', async () => {
    const leaderless = clusterOf(all({ role: 'follower', leader: null }));
    const looks = Array.from({ length: 12 }, (_, index) => (index % 2 === 0 ? cut : leaderless));
    expect(await diagnosed(...looks)).toMatchObject({ causes: ['no-leader'], looks: 12 });
  });

  test('keeps checking before it reports a problem while the nodes have only just started', async () => {
    expect(await diagnosed(young(100), young(1_100), well)).toMatchObject({ causes: [], looks: 3 });
    expect(await diagnosed(young(8_900), young(9_900), young(10_900))).toMatchObject({
      causes: ['link-one-way'],
      looks: 3,
    });
  });
});

async function printed(format: 'table' | 'json' | 'raw', changes: Case): Promise<string> {
  const io = fakeIo();
  const report = clusterOf(changes);
  const out = new Output(io.stdout, { format, color: false, lines: true });
  await printDiagnosis(out, { report, ...diagnose(report) });
  return io.captured.out();
}

describe('the output of the doctor', () => {
  test('has two lines per problem as a table, and one line as raw text or JSON', async () => {
    const changes = { n2: recent(120, 0) };
    const what = 'slow disk on n2: median fsync latency 120 ms, maximum 480 ms';
    const command = 'iostat -x 1 5   # run on n2';
    expect(await printed('table', changes)).toBe(
      `3 of 3 nodes responding, leader n1: 1 problem.\nwarning   ${what}\n          ${command}\n`,
    );
    expect(await printed('raw', changes)).toBe(`warning\tdisk-slow\tn2\t${what}\t${command}\n`);
    expect(JSON.parse(await printed('json', changes))).toEqual({
      level: 'warning',
      cause: 'disk-slow',
      nodes: ['n2'],
      what,
      command,
    });
  });

  test('says of a leader that only the other nodes reach that it leads', async () => {
    expect(await printed('table', { n1: GONE })).toBe(
      '2 of 3 nodes responding, leader n1 (unreachable from this host): no problems.\n' +
        'note      n1 is not reachable from this client at 10.0.0.1:7400 (ECONNREFUSED), but was the leader and connected to n2, n3 within the last few seconds\n' +
        '          nc -vz 10.0.0.1 7400\n',
    );
  });

  test('for a healthy cluster is one summary line as a table, and empty as JSON', async () => {
    expect(await printed('table', {})).toBe('3 of 3 nodes responding, leader n1: no problems.\n');
    expect(await printed('json', {})).toBe('');
  });
});

test('findings are sorted in the order of the CAUSES table, with the alarms first', () => {
  const causes = Object.keys(FINDING_CAUSES).filter((each): each is FindingCause => each in FINDING_CAUSES);
  const findings = causes.map((cause) => ({ cause, nodes: [], what: '', command: '' }));
  expect(sortBySeverity(findings.toReversed())).toEqual(findings);
  expect(findings.map(needsAction).lastIndexOf(true)).toBeLessThan(findings.map(needsAction).indexOf(false));
});

test.each([
  ['one node', { n2: FILLED }],
  ['all nodes', all({ ...FILLED, lowMemoryMembers: IDS, rejectsGrowth: true })],
])('memory pressure on %s permits a restart, but no drill', (_, changes) => {
  const report = clusterOf(changes);
  expect(unhealthyReason(report)).toBeNull();
  expect(unhealthyReasonWithout(report, ['n3'])).toBeNull();
  expect(drillRejectionReason(report)).toContain('memory pressure');
});

test.each([
  ['memory', /1\.5 GiB of 2 GiB heap in use\)\. Add memory, or delete keys/u],
  ['v8', /Restart with NODE_OPTIONS=--max-old-space-size=65536/u],
])('the advice for a full heap that is limited by %s raises that limit', (limitedBy, advice) => {
  const heap = { liveBytes: 1_540 * MIB, limitBytes: 2_048 * MIB, limitedBy };
  const [finding] = examine(clusterOf(all({ heap, lowMemoryMembers: IDS, rejectsGrowth: true })));
  expect(finding?.what).toMatch(advice);
});

test('a node that does not know the new members is reported once, and not as packet loss', () => {
  const n3 = { members: [memberOf('n3')], membersIndex: 0 };
  const current = { ...withoutLinksTo('n3'), membersIndex: 40 };
  const findings = examine(clusterOf({ n1: current, n2: current, n3 }));
  expect(findings.filter(({ cause }) => cause.startsWith('link-')).map(({ what }) => what)).toEqual([
    expect.stringMatching(/^n3 has missed a membership change.*--peers/u),
  ]);
});

test('a leader that only its followers hear is reported as unresponsive, and fails the checks', () => {
  const direct = clusterOf({ n1: NO_RESPONSE });
  const nodes = direct.nodes.map((node) => ({ ...node, hasRelayFailed: node.id === 'n1' }));
  const report = { ...direct, nodes };
  expect(examine(report).map(({ cause }) => cause)).toEqual(['quorum-at-risk', 'node-unresponsive']);
  expect(unhealthyReason(report)).toContain('MTU');
  expect(unhealthyReasonWithout(report, ['n3'])).toContain('MTU');
});
