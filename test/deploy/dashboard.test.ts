/**
 * What the dashboard and the alerts show while real nodes fail.
 * @module-tag long
 * @module-tag prometheus
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import { quorate } from '../process/cli/cli-process.ts';
import {
  type Cluster,
  type Database,
  type LocalNode,
  NO_SPONTANEOUS_ELECTION,
  startCluster,
} from '../support/cluster.ts';
import { run } from '../support/engine/command.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { type Dashboard, openDashboard, type PanelValues, queryOf } from './support/dashboard.ts';

const PATIENCE = { timeout: 30_000, interval: 250 };
const WRITES = 200;

test('a node is down, then quorum is lost, then all nodes are down, and then they return', async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  await using dashboard = await openDashboard(cluster);
  const [leader, first, second] = await nodesByRole(cluster);
  await expectPanels(dashboard, {
    ...statusRow('Healthy', leader.id, 3),
    'Node status': { [leader.id]: 'Leader', [first.id]: 'Follower', [second.id]: 'Follower' },
    'Failure tolerance': { tolerated: 1 },
    'Replication lag': { n1: 0, n2: 0, n3: 0 },
    'Backup age': { 'backup age': 'No backup' },
  });
  const backup = path.join(cluster.backend.dir, 'backup');
  expect(await quorate(['snapshot', 'save', backup, '--endpoints', leader.client])).toMatchObject({
    code: 0,
  });

  await first.kill9();
  await writeEntries(await cluster.connect({ only: [leader] }));
  await expectPanels(dashboard, {
    ...statusRow('Degraded', leader.id, 2),
    'Node status': { [leader.id]: 'Leader', [first.id]: 'Down', [second.id]: 'Follower' },
    'Failure tolerance': { tolerated: 0 },
    'Replication lag': { [leader.id]: 0, [first.id]: about(WRITES), [second.id]: 0 },
  });
  await expectAlerts(dashboard, [`QuorateNodeDown ${first.id}`, 'QuorateQuorumAtRisk']);

  // The lag of a node that is down comes from its last scrape, which must include the writes.
  const { appliedIndex } = await leader.status();
  await expect.poll(() => dashboard.appliedIndex(second.id), PATIENCE).toBeGreaterThanOrEqual(appliedIndex);
  await second.kill9();
  await expectPanels(dashboard, {
    ...statusRow('No leader', 'None', 0),
    'Node status': { [leader.id]: 'No leader', [first.id]: 'Down', [second.id]: 'Down' },
    'Failure tolerance': { tolerated: -1 },
  });
  await expectAlerts(dashboard, ['QuorateNoLeader', `QuorateNodeDown ${second.id}`]);
  // Even the first failure with this code must raise the rate.
  await fetch(`http://${leader.client}/v3/kv/put`, { method: 'POST', body: '{"key": "YQ=="}' });
  await expect
    .poll(
      async () => Math.max(...Object.values(await dashboard.panel('Rejected requests')).map(Number)),
      PATIENCE,
    )
    .toBeGreaterThan(0);

  await leader.kill9();
  await expectPanels(dashboard, {
    ...statusRow('Unreachable', 'None', 0),
    'Node status': { n1: 'Down', n2: 'Down', n3: 'Down' },
    'Failure tolerance': { tolerated: -1 },
    'Replication lag': { [leader.id]: 0, [first.id]: about(WRITES), [second.id]: about(0) },
    'Backup age': { 'backup age': expect.any(Number) },
  });

  await Promise.all(cluster.nodes.map((node) => node.start()));
  await expectPanels(dashboard, {
    'Cluster status': { 'cluster status': 'Healthy' },
    'Failure tolerance': { tolerated: 1 },
    'Replication lag': { n1: 0, n2: 0, n3: 0 },
  });
});

test('a partitioned follower shows its lag, even as the last survivor, and its old state is ignored', async () => {
  await using cluster = await startCluster(withFaults({ args: NO_SPONTANEOUS_ELECTION }));
  await using dashboard = await openDashboard(cluster);
  const [leader, isolated, other] = await nodesByRole(cluster);
  const db = await cluster.connect({ only: [leader], discover: false });
  await db.queue('mails').push('hello');
  await waitFor('the job on all nodes', async () => (await isolated.status()).keyCount > 0 || undefined);
  await expectPanels(dashboard, { 'Waiting jobs': queues(1) });

  await cluster.isolate(isolated);
  await db.queue('mails').purge();
  await writeEntries(db);
  const lag = (await leader.status()).commitIndex - (await isolated.status()).appliedIndex;
  expect(lag).toBeGreaterThan(WRITES);
  await expectPanels(dashboard, {
    'Replication lag': { [leader.id]: 0, [isolated.id]: about(lag), [other.id]: 0 },
    'Failure tolerance': { tolerated: 0 },
    ...statusRow('Degraded', leader.id, 2),
    'Node status': { [leader.id]: 'Leader', [isolated.id]: 'No leader', [other.id]: 'Follower' },
    'Waiting jobs': { '(unnamed queues)': 0 },
    'Oldest job': { 'oldest job': 0 },
    Keys: { keys: 1 },
  });
  await expectAlerts(dashboard, [`QuorateNodeDown ${isolated.id}`, `QuorateReplicationLag ${isolated.id}`]);

  await Promise.all([leader.kill9(), other.kill9()]);
  await expectPanels(dashboard, {
    ...statusRow('No leader', 'None', 0),
    'Replication lag': { [leader.id]: about(0), [isolated.id]: about(lag), [other.id]: about(0) },
  });
});

test('a disk that completes no write is shown as stalled', { tags: ['cc'] }, async () => {
  await using cluster = await startCluster(withFaults());
  await using dashboard = await openDashboard(cluster);
  const [leader, stalled, other] = await nodesByRole(cluster);
  await cluster.stallSync(stalled, 600_000);
  await (await cluster.connect({ only: [leader] })).put('key', 'value');
  await expectPanels(dashboard, {
    ...statusRow('Degraded', leader.id, 2),
    'Node status': { [leader.id]: 'Leader', [stalled.id]: 'Disk stalled', [other.id]: 'Follower' },
    'Failure tolerance': { tolerated: 0 },
  });
  await expectAlerts(dashboard, [`QuorateDiskSlow ${stalled.id}`]);
});

test('a queue without workers ages and raises an alert, until a worker starts', async () => {
  await using cluster = await startCluster();
  await using dashboard = await openDashboard(cluster);
  const mails = (await cluster.connect()).queue('mails', { maxAttempts: 1 });
  const pushedAt = performance.now();
  await Promise.all([0, 0, 0, 0, 3_600_000].map((delayMs) => mails.push('hello', { delayMs })));
  await (await mails.take()).fail(new Error('bounced'));
  await expectAlerts(dashboard, ['QuorateQueueStalled mails', 'QuorateQueueDeadLetters mails']);
  const age = expect.toSatisfy(
    (seconds: number) => seconds > 5 && seconds < (performance.now() - pushedAt) / 1_000,
  );
  await expectPanels(dashboard, {
    'Waiting jobs': queues(3),
    'Running jobs': queues(0),
    'Delayed jobs': queues(1),
    'Dead-letter jobs': queues(1),
    'Oldest job age': queues(age),
    'Oldest job': { 'oldest job': age },
  });

  for (let job = 0; job < 3; job += 1) await mails.take({ ttlMs: 60_000 });
  await expectPanels(dashboard, {
    'Waiting jobs': queues(0),
    'Running jobs': queues(3),
    'Oldest job age': queues(0),
  });
  await expect.poll(() => dashboard.alerts(), PATIENCE).not.toContain('QuorateQueueStalled mails');
});

// These situations take minutes or need service discovery, so promtool evaluates the queries on given series.
test.for([
  {
    situation: 'a follower receives entries too slowly, and another is only scraped earlier than the leader',
    panel: 'Replication lag',
    series: {
      'quorate_commit_index{instance="n1"}': '0+6000x10',
      'quorate_applied_index{instance="n1"}': '0+6000x10',
      'quorate_commit_index{instance="n2"}': '0+3000x10',
      'quorate_applied_index{instance="n2"}': '0+3000x10',
      'quorate_commit_index{instance="n3"}': '0 4500+6000x9',
      'quorate_applied_index{instance="n3"}': '0 4500+6000x9',
    },
    values: { '{instance="n1"}': 0, '{instance="n2"}': 24_000, '{instance="n3"}': 0 },
  },
  {
    situation: 'a pending pod has no target',
    panel: 'Node status',
    series: {
      'quorate_is_leader{instance="n1"}': '1x10',
      'quorate_member_connected{instance="n1",member="n2"}': '0x10',
    },
    values: { '{instance="n1"}': 6, '{instance="n2"}': 0 },
  },
  {
    situation: 'a node was already down when Prometheus started',
    panel: 'Nodes unavailable',
    series: {
      'up{instance="10.0.0.2:7400"}': '0x10',
      'quorate_member_connected{instance="n1",member="n2"}': '0x10',
    },
    values: { '{}': 1 },
  },
  {
    situation: 'the leader cannot reach a node that still follows it',
    panel: 'Node status',
    series: {
      'quorate_is_leader{instance="a"}': '1x10',
      'quorate_member_connected{instance="a",member="n2"}': '0x10',
      'quorate_is_leader{instance="b"}': '0x10',
      'quorate_node_info{instance="b",id="n2"}': '1x10',
      'up{instance="b"}': '1x10',
    },
    values: { '{instance="a"}': 6, '{instance="b"}': 4 },
  },
  {
    situation: 'all targets are gone',
    panel: 'Failure tolerance',
    series: { 'up{instance="n1"}': '1 stale' },
    values: { '{}': -1 },
  },
])('$panel is correct when $situation', async ({ panel, series, values }) => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-dashboard-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const inputs = Object.entries(series).map(([name, samples]) => ({
    series: name.replace('{', '{job="quorate",'),
    values: samples,
  }));
  const expected = Object.entries(values).map(([labels, value]) => ({ labels, value }));
  const check = { expr: queryOf(panel), eval_time: '10m', exp_samples: expected };
  const file = path.join(dir, 'panels.json');
  await writeFile(
    file,
    JSON.stringify({ tests: [{ interval: '1m', input_series: inputs, promql_expr_test: [check] }] }),
  );
  expect(await run('promtool', ['test', 'rules', file])).toContain('SUCCESS');
});

/** Waits until the panels, by their titles, show these values at the same time. */
async function expectPanels(
  dashboard: Dashboard,
  expected: Readonly<Record<string, PanelValues>>,
): Promise<void> {
  const read = async (): Promise<unknown> =>
    Object.fromEntries(
      await Promise.all(Object.keys(expected).map(async (title) => [title, await dashboard.panel(title)])),
    );
  await expect.poll(read, PATIENCE).toEqual(expected);
}

/** A busy machine may raise further alerts. alerts.yml checks their durations, and that no others fire. */
async function expectAlerts(dashboard: Dashboard, alerts: readonly string[]): Promise<void> {
  await expect.poll(() => dashboard.alerts(), PATIENCE).toEqual(expect.arrayContaining([...alerts]));
}

function statusRow(status: string, leader: string, available: number): Readonly<Record<string, PanelValues>> {
  return {
    'Cluster status': { 'cluster status': status },
    'Current leader': { [leader]: Number(leader !== 'None') },
    'Nodes available': { 'nodes available': available },
    'Nodes unavailable': { 'nodes unavailable': 3 - available },
  };
}

function queues(mails: number): PanelValues {
  return { mails, '(unnamed queues)': 0 };
}

/** Matches a number of entries, allowing for the few that the cluster writes itself. */
function about(entries: number): number {
  return expect.toSatisfy((value: number) => value >= entries && value <= entries + 10, `about ${entries}`);
}

/** Writes one at a time, so that each write is a log entry of its own. */
async function writeEntries(db: Database): Promise<void> {
  for (let write = 0; write < WRITES; write += 1) await db.put('key', String(write));
}

async function nodesByRole(cluster: Cluster): Promise<readonly [LocalNode, LocalNode, LocalNode]> {
  const [first, second] = await cluster.followers();
  if (first === undefined || second === undefined) expect.unreachable('there are two followers');
  return [await cluster.leader(), first, second];
}
