/**
 * etcd's usual alerts, on the metrics of real nodes.
 * @module-tag long
 * @module-tag prometheus
 */
import path from 'node:path';
import { expect, test } from 'vitest';

import { keys, put } from '../etcd/support/requests.ts';
import { type Cluster, NO_SPONTANEOUS_ELECTION, startCluster } from '../support/cluster.ts';
import { EtcdConnection } from '../support/etcd/connection.ts';
import { PUT, RANGE, WATCH } from '../support/etcd/methods.ts';
import { link } from '../support/faults/faultable-cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { testOverTrials } from '../support/trials/trials.ts';
import { firingAlerts, readMetrics } from './support/repeated-minute.ts';

const RULES = path.join(import.meta.dirname, 'etcd-alerts.yml');
/** A busy machine raises these too. */
const SLOWNESS = [
  'etcdGRPCRequestsSlow',
  'etcdHighCommitDurations',
  'etcdHighFsyncDurations',
  'etcdMemberCommunicationSlow',
];

const withoutSlowness = (alerts: readonly string[]): readonly string[] =>
  alerts.filter((name) => !SLOWNESS.includes(name));

testOverTrials(
  'no alert fires on a healthy cluster, whatever mistakes its clients make',
  {},
  async (bound) => {
    await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
    const { id, client: address } = await cluster.leader();
    using client = new EtcdConnection(address);
    const work = async (): Promise<void> => {
      for (let round = 0; round < 200; round += 1) {
        const watch = client.open(WATCH);
        watch.send({ create_request: keys('a') });
        await client.call(PUT, put('a', 'value'));
        await expect(client.call(PUT, put('', 'value'))).rejects.toThrow('key is not provided');
        await expect(client.call(RANGE, { ...keys('a'), revision: 1e6 })).rejects.toThrow('future revision');
        watch.cancel();
      }
      await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body: '{"key": "YQ=="}' });
    };
    const alerts = await firingAlerts(cluster, RULES, work);
    expect(withoutSlowness(alerts)).toEqual([]);
    bound(() => expect(alerts).toEqual([]));

    const metrics = await readMetrics(cluster);
    const sum = (name: string, ...labels: readonly string[]): number =>
      [...metrics]
        .filter(([key]) => key.startsWith(`${name}{`) && labels.every((label) => key.includes(`"${label}"`)))
        .reduce((total, [, value]) => total + value, 0);
    expect({
      begun: sum('grpc_server_started_total', id, 'Put', 'etcdserverpb.KV', 'unary'),
      puts: sum('grpc_server_handled_total', 'Put', 'OK'),
      invalid: sum('grpc_server_handled_total', 'Put', 'InvalidArgument'),
      future: sum('grpc_server_handled_total', 'Range', 'OutOfRange'),
      json: sum('grpc_server_handled_total', 'Range', 'OK'),
      watches: sum('grpc_server_handled_total', 'etcdserverpb.Watch', 'bidi_stream', 'Canceled'),
      withLeader: sum('etcd_server_has_leader'),
      size: sum('etcd_mvcc_db_total_size_in_use_in_bytes', id),
    }).toEqual({
      begun: 400,
      puts: 200,
      invalid: 200,
      future: 200,
      json: 1,
      watches: 200,
      withLeader: 3,
      size: sum('etcd_mvcc_db_total_size_in_bytes', id),
    });
    for (const traffic of ['client_grpc_received', 'client_grpc_sent', 'peer_received', 'peer_sent']) {
      expect(sum(`etcd_network_${traffic}_bytes_total`, id), traffic).toBeGreaterThan(1_000);
    }
  },
);

test('alerts fire while the leader keeps changing, a member is down, and quorum is lost', async () => {
  await using cluster = await startCluster();
  const transfer = async (): Promise<void> => {
    const { client } = await cluster.leader();
    await fetch(`http://${client}/v1/transfer`, { method: 'POST', headers: { 'quorate-request': '1' } });
    await cluster.fullyRecovered();
  };
  expect(withoutSlowness(await firingAlerts(cluster, RULES, transfer))).toEqual([
    'etcdHighNumberOfLeaderChanges',
  ]);

  // Kubernetes removes the target of a deleted pod, so only the other members can report it.
  const [first, second] = await cluster.followers();
  if (first === undefined || second === undefined) expect.unreachable('there are followers');
  await first.kill9();
  const dropped = (): Promise<void> => untilGrown(cluster, 'etcd_network_peer_sent_failures_total');
  expect(withoutSlowness(await firingAlerts(cluster, RULES, dropped))).toEqual(['etcdMembersDown']);

  const last = await cluster.leader();
  await second.kill9();
  await waitFor('no leader', async () => ((await last.status()).leader === null ? true : undefined));
  using client = new EtcdConnection(last.client);
  const fail = async (): Promise<void> => {
    const puts = Array.from({ length: 400 }, () =>
      client.call(PUT, put('a', '1'), { 'grpc-timeout': '300m' }),
    );
    await Promise.allSettled(puts);
    await dropped();
  };
  expect(withoutSlowness(await firingAlerts(cluster, RULES, fail))).toEqual([
    'etcdHighNumberOfFailedGRPCRequests',
    'etcdHighNumberOfFailedProposals',
    'etcdMembersDown',
    'etcdNoLeader',
  ]);
});

test('alerts fire while the disks and the network are slow', { tags: ['cc'] }, async () => {
  await using cluster = await startCluster(withFaults({ args: NO_SPONTANEOUS_ELECTION }));
  const leader = await cluster.leader();
  using client = new EtcdConnection(leader.client);
  for (const node of cluster.nodes) await cluster.stallSync(node, 600);
  for (const follower of await cluster.followers()) await cluster.delay(link(leader, follower), 200);
  expect(await firingAlerts(cluster, RULES, async () => await client.call(PUT, put('a', '1')))).toEqual(
    SLOWNESS,
  );
});

test('alerts fire and /health reports the alarm when the disk is full', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const node = await cluster.leader();
  const fill = async (): Promise<void> => {
    await (await cluster.connect()).put('a', 'value');
    const { freeBytes } = await node.status();
    await node.stop();
    await node.startWith(['--disk-reserve-bytes', String(2 * Number(freeBytes))]);
    await waitFor('the alarm', async () => {
      const health = await (await fetch(`http://${node.client}/health`)).text();
      return health.includes('ALARM NOSPACE') ? true : undefined;
    });
  };
  expect(withoutSlowness(await firingAlerts(cluster, RULES, fill))).toEqual([
    'etcdDatabaseQuotaLowSpace',
    'etcdExcessiveDatabaseGrowth',
  ]);
});

async function untilGrown(cluster: Cluster, name: string): Promise<void> {
  const before = await readMetrics(cluster);
  await waitFor(`${name} grows`, async () => {
    const now = [...(await readMetrics(cluster))];
    return now.some(([key, value]) => key.startsWith(name) && value > (before.get(key) ?? 0))
      ? true
      : undefined;
  });
}
