import { expect, test } from 'vitest';

import type { MemberStatus, NodeStatus } from '../../../src/admin/status.ts';
import { ClusterTracker } from '../../../src/console/data/cluster-tracker.ts';
import { summarizeHealth } from '../../../src/console/data/health-summary.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { buildClusterReport } from '../../../src/health/report.ts';
import { clusterOf, reportOf } from './reports.ts';

const AT_RISK = 'if one more node fails';
const DEAD_LEADER: Partial<NodeStatus> = { leader: null, term: 4 };

test.each<[string, ClusterTracker, string, string, readonly string[]]>([
  [
    'all is well',
    clusterOf(reportOf('n1'), reportOf('n2'), reportOf('n3')),
    'good',
    'Healthy: tolerates one failure',
    [],
  ],
  [
    'a follower is dead',
    clusterOf(reportOf('n1', {}, ['n3']), reportOf('n2', {}, ['n3']), null),
    'warn',
    'Degraded: 2 of 3 nodes available',
    [AT_RISK, 'n3 is not reachable'],
  ],
  [
    'the leader has just died',
    clusterOf(null, reportOf('n2', DEAD_LEADER, ['n1']), reportOf('n3', {}, ['n1'])),
    'bad',
    'Unavailable: leader election in progress',
    ['there is no leader', 'n1 is not reachable'],
  ],
  [
    'the next one leads',
    clusterOf(
      null,
      reportOf('n2', { leader: 'n2', term: 5 }, ['n1']),
      reportOf('n3', { leader: 'n2', term: 5 }, ['n1']),
    ),
    'warn',
    'Degraded: 2 of 3 nodes available',
    [AT_RISK, 'n1 is not reachable'],
  ],
  [
    'a majority is dead',
    clusterOf(null, reportOf('n2', DEAD_LEADER, ['n1', 'n3']), null),
    'bad',
    'No quorum: 1 of 3 nodes available, 2 required',
    ['no quorum', 'n1, n3 are not reachable'],
  ],
  [
    'everybody is silent',
    clusterOf(null, null, null),
    'bad',
    'No nodes are reachable',
    ['no quorum', 'n1, n2, n3 are not reachable'],
  ],
  [
    'a node recovers',
    clusterOf(
      reportOf('n1'),
      reportOf('n2'),
      reportOf('n3', { phase: 'repairing', waitingFor: 'what it has lost' }),
    ),
    'warn',
    'Degraded: 2 of 3 nodes available',
    [AT_RISK, 'n3 is repairing: what it has lost'],
  ],
  [
    'a node hears no leader',
    clusterOf(reportOf('n1'), reportOf('n2'), reportOf('n3', { leader: null })),
    'warn',
    'Degraded: 2 of 3 nodes available',
    [AT_RISK, 'n3 has no leader'],
  ],
  [
    'two followers have lost their link',
    clusterOf(reportOf('n1'), reportOf('n2', {}, ['n3']), reportOf('n3')),
    'warn',
    'Available: tolerates one more failure',
    ['the connection from n3 to n2 is half-open'],
  ],
  [
    'the disks are full',
    clusterOf(
      reportOf('n1', { rejectsGrowth: true, lowDiskMembers: ['n1'], freeBytes: 5 * 2 ** 20 }),
      reportOf('n2'),
      reportOf('n3'),
    ),
    'bad',
    'Writes rejected: low disk space (reads available)',
    ['low disk space on n1 (5 MiB left,'],
  ],
  [
    'a certificate expires soon, and another one has ended',
    clusterOf(
      reportOf('n1', { certificateValidMs: 2 * 86_400_000 }),
      reportOf('n2', { certificateValidMs: 0 }),
      reportOf('n3', { certificateValidMs: 30 * 86_400_000 }),
    ),
    'bad',
    'Available: tolerates one more failure',
    ['the certificate of n2 has expired', 'the certificate of n1 expires in 2 d'],
  ],
  ['nobody has answered yet', new ClusterTracker(), 'warn', 'Loading cluster status…', []],
])('%s', (_, cluster, tone, headline, findings) => {
  const verdict = summarizeHealth(cluster);
  expect([verdict.tone, verdict.headline]).toEqual([tone, expect.stringContaining(headline)]);
  expect(verdict.findings.map(({ what }) => what)).toEqual(
    findings.map((each) => expect.stringContaining(each)),
  );
});

test('a node that the browser cannot reach counts as running if others are connected with it', () => {
  const cluster = clusterOf(reportOf('n1'), reportOf('n2'), reportOf('n3'));
  cluster.recordFailure('n3', 'unreachable');
  // A single occurrence is not reported.
  expect(summarizeHealth(cluster).findings).toEqual([]);
  cluster.recordFailure('n3', 'unreachable');
  const { tone, findings } = summarizeHealth(cluster);
  expect(tone).toBe('good');
  expect(findings).toMatchObject([
    { cause: 'node-unreachable', nodes: ['n3'], what: expect.stringContaining('connected to n1, n2') },
  ]);
});

test('a page asks for an access token at first, and again after its token has been revoked', () => {
  const cluster = new ClusterTracker();
  cluster.recordFailure(null, 'locked');
  expect(cluster.needsToken).toBe(true);
  cluster.recordHomeStatus(reportOf('n1'), 1_000);
  expect(cluster.needsToken).toBe(false);
  cluster.recordFailure('n1', 'locked');
  expect(cluster.needsToken).toBe(true);
  for (const id of ['n2', 'n3']) cluster.recordFailure(id, 'locked');
  expect(summarizeHealth(cluster)).toMatchObject({
    headline: expect.stringContaining('requires the "observe" permission'),
    findings: [],
  });
});

test('a page whose first request fails says so instead of waiting forever', () => {
  const cluster = new ClusterTracker();
  cluster.recordFailure(null, 'rejecting');
  expect(summarizeHealth(cluster)).toMatchObject({
    tone: 'bad',
    headline: 'This node rejected the status request',
  });
  cluster.recordHomeStatus(reportOf('n1'), 1_000);
  // Its report about the other nodes is used until they answer themselves.
  expect(summarizeHealth(cluster)).toMatchObject({ tone: 'good', findings: [] });
});

function membersWith(parts: Readonly<Record<string, MemberStatus['role']>>): MemberStatus[] {
  return Object.entries(parts).map(([id, role]) => ({
    id,
    role,
    isStalled: false,
    peer: `${id}.example:7401`,
    client: `${id}.example:7400`,
    zone: null,
    linked: role === 'voter',
  }));
}

test('an unresponsive learner does not reduce the reported fault tolerance, and a removed node is no longer listed', () => {
  const initialMembers = { n1: 'voter', n2: 'voter', n3: 'voter' } as const;
  const cluster = clusterOf(
    reportOf('n1', { members: membersWith({ ...initialMembers, n4: 'learner' }) }),
    reportOf('n2'),
    reportOf('n3'),
  );
  cluster.recordFailure('n4', 'unreachable');
  const joining = summarizeHealth(cluster);
  expect(joining).toMatchObject({
    tone: 'good',
    failureTolerance: 1,
    headline: 'Healthy: tolerates one failure',
  });
  expect(joining.findings).toMatchObject([
    {
      cause: 'node-joining',
      what: expect.stringContaining('n4 is a new member and not a voter yet: it is not responding'),
    },
  ]);

  const members = membersWith({ n1: 'voter', n2: 'voter', n4: 'voter' });
  for (const id of ['n1', 'n2', 'n4']) {
    cluster.recordStatus(id, reportOf(id, { members, appliedIndex: 20 }), 3_000);
  }
  cluster.recordFailure('n3', 'unreachable');
  expect(cluster.members.map(({ id }) => id)).toEqual(['n1', 'n2', 'n4']);
  expect([...cluster.addresses.keys()]).not.toContain('n3');
});

test('a page that is opened after a node has failed does not show that node as running', () => {
  const cluster = new ClusterTracker();
  cluster.recordHomeStatus(reportOf('n1', {}, ['n3']), 0);
  cluster.recordStatus('n2', reportOf('n2', {}, ['n3']), 0);
  const { failureTolerance, findings } = summarizeHealth(cluster);
  expect(failureTolerance).toBe(0);
  expect(findings).toMatchObject([{ cause: 'quorum-at-risk' }, { cause: 'node-down', nodes: ['n3'] }]);
});

test('the leader of the newest term is shown, although an isolated former leader still claims to lead', () => {
  const others = { leader: 'n2', term: 5 };
  const cluster = clusterOf(
    reportOf('n1', {}, ['n2', 'n3']),
    reportOf('n2', others, ['n1']),
    reportOf('n3', others, ['n1']),
  );
  expect(summarizeHealth(cluster)).toMatchObject({ leader: 'n2', term: 5, tone: 'warn' });
});

const led = (id: string, leaderUptimeMs: number) => reportOf(id, { leader: 'n2', leaderUptimeMs });

test('a node that has learned of the leader late does not shorten its time as leader', () => {
  const cluster = clusterOf(led('n1', 8_000), led('n2', 20_000), led('n3', 19_990));
  expect(summarizeHealth(cluster).leaderUptimeMs).toBe(20_000);
});

test('the address of a node is remembered when no other node is connected with it any more', () => {
  const cluster = clusterOf(reportOf('n1', {}, ['n2']), null, reportOf('n3', {}, ['n2']));
  expect(Object.fromEntries(cluster.addresses)).toEqual({ n2: 'n2.example:7400', n3: 'n3.example:7400' });
});

test('a node of another cluster at the address of a member is named, and its status is not used', () => {
  const own = { clusterId: 'new' };
  const cluster = new ClusterTracker();
  cluster.recordHomeStatus(reportOf('n1', own, ['n3']), 0);
  cluster.recordStatus('n2', reportOf('n2', own, ['n3']), 0);
  cluster.recordStatus('n3', reportOf('n3', { clusterId: 'old', term: 99, leader: null }), 0);
  const verdict = summarizeHealth(cluster);
  expect(verdict).toMatchObject({
    leader: 'n1',
    findings: [
      {
        cause: 'split-brain',
        nodes: ['n3'],
        what: expect.stringContaining('belongs to another cluster, old'),
      },
      { cause: 'quorum-at-risk' },
    ],
  });
});

test('the page has the findings of the commands, for the same statuses', () => {
  const changes = { version: '2.0.0', wallClock: { nowMs: 60_000, adjustedByMs: 0 } };
  const rest = { version: '1.0.0', wallClock: { nowMs: 0, adjustedByMs: 0 } };
  const requestTime = { fromMs: 0, untilMs: 2 };
  const statuses = [reportOf('n1', rest), reportOf('n2', rest), reportOf('n3', changes)];
  const cluster = clusterOf();
  for (const status of statuses) cluster.recordStatus(status.id, status, 1_000, requestTime);
  const nodes = statuses.map((status) => ({ id: status.id, client: '', status, error: null, requestTime }));
  const { findings } = summarizeHealth(cluster);
  expect(findings).toEqual(diagnose(buildClusterReport(nodes)).findings);
  expect(findings.map(({ cause }) => cause)).toEqual(['clock-skew', 'version-skew']);
});

test('the page switches to a recovered cluster, and does not return to the replaced cluster of its own node', () => {
  const old = reportOf('n1');
  const members = old.members.slice(2);
  const recoveredCluster = reportOf('n3', {
    clusterId: 'new',
    originalClusters: [old.clusterId ?? ''],
    leader: 'n3',
    members,
  });
  const cluster = clusterOf(old, reportOf('n2'), recoveredCluster);
  cluster.recordHomeStatus(old, 2_000);
  expect(cluster.report.nodes.map(({ status }) => status)).toEqual([recoveredCluster]);
});

test('a transfer shows no warning, although the nodes report it one after the other', () => {
  const cluster = clusterOf(reportOf('n1'), reportOf('n2'), reportOf('n3'));
  for (const [id, leader, now] of [
    ['n1', null, 2_000],
    ['n2', 'n2', 2_010],
    ['n3', 'n2', 2_020],
    ['n1', 'n2', 3_000],
  ] as const) {
    cluster.recordStatus(id, reportOf(id, { term: 5, leader }), now);
    expect(summarizeHealth(cluster)).toMatchObject({ tone: 'good', findings: [] });
  }
  expect(summarizeHealth(cluster).leader).toBe('n2');
});

test.each([
  [false, 3_000, 'good'],
  [true, 4_000, 'warn'],
])(
  "a transfer is shown after the new leader's first commit or two seconds (still waiting: %s)",
  (isWaiting, laterMs, tone) => {
    const cluster = clusterOf(reportOf('n1'), reportOf('n2'), reportOf('n3'));
    const pollAll = (isCatchingUp: boolean, now: number): void => {
      cluster.recordStatus('n2', reportOf('n2', { term: 5, leader: 'n2' }), now);
      for (const id of ['n1', 'n3']) {
        cluster.recordStatus(id, reportOf(id, { term: 5, leader: 'n2', isCatchingUp }), now);
      }
    };
    pollAll(true, 2_000);
    expect(summarizeHealth(cluster).findings.map(({ what }) => what)).toEqual([]);
    pollAll(isWaiting, laterMs);
    expect(summarizeHealth(cluster)).toMatchObject({ tone, leader: 'n2' });
  },
);

test('a transfer that leaves the cluster without a leader is shown after two seconds', () => {
  const cluster = clusterOf(reportOf('n1'), reportOf('n2'), reportOf('n3'));
  for (const now of [2_000, 3_000, 4_000]) {
    cluster.recordStatus('n1', reportOf('n1', { term: 5, leader: null }), now);
  }
  expect(summarizeHealth(cluster)).toMatchObject({ tone: 'bad', leader: null });
});
