import { expect, test } from 'vitest';

import { JOB_STATUSES } from '../../../src/ops/queue-records.ts';
import { METRICS } from '../../../src/server/status/metric-definitions.ts';
import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

/** Returns the values of all lines by their names and labels. */
async function scrape(client: string): Promise<ReadonlyMap<string, number>> {
  const response = await fetch(`http://${client}/metrics`);
  expect(response.headers.get('content-type')).toContain('version=0.0.4');
  const lines = (await response.text()).trimEnd().split('\n');
  return new Map(
    lines
      .filter((line) => !line.startsWith('#'))
      .map((line) => {
        const [, name = '', value] = /^(\S+) (\S+)$/u.exec(line) ?? [];
        expect(value, line).toMatch(/^[\d.e+-]+$/u);
        return [name, Number(value)];
      }),
  );
}

test('a node reports its work to Prometheus', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await db.put('a', '1');
  await expect(db.put('a', '2', { ifAbsent: true })).rejects.toMatchObject({ code: 'CONFLICT' });
  await db.get('a');
  await expect(db.get('a', { atRevision: 99 })).rejects.toMatchObject({ code: 'FUTURE_REVISION' });
  const [node] = cluster.nodes;
  const metrics = await scrape(node?.client ?? '');
  const families = new Set([...metrics.keys()].map((name) => name.replace(/(?:_count)?(?:\{.*)?$/u, '')));
  // Without TLS there are no certificates, and clients are not authenticated. Only a placement has state
  // ages. A single node has no peers, and neither a client of etcd nor an archive has called it.
  const absent = METRICS.filter(({ name }) => !families.has(name)).map(({ name }) => name);
  expect(absent.toSorted()).toEqual([
    'etcd_network_peer_received_bytes_total',
    'etcd_network_peer_round_trip_time_seconds',
    'etcd_network_peer_sent_bytes_total',
    'etcd_network_peer_sent_failures_total',
    'grpc_server_handling_seconds',
    ...(process.platform === 'linux' ? [] : ['process_open_fds']),
    'quorate_certificate_expiry_seconds',
    'quorate_log_archived_index',
    'quorate_member_wipe_age_seconds',
    'quorate_staleness_seconds',
    'quorate_unauthenticated_total',
  ]);
  expect(metrics.get('quorate_is_leader')).toBe(1);
  expect(metrics.get('quorate_keys')).toBe(1);
  expect(metrics.get('quorate_rejections_total{code="CONFLICT"}')).toBe(1);
  expect(metrics.get('quorate_rejections_total{code="NO_QUORUM"}')).toBe(0);
  expect(metrics.get('quorate_rejections_total{code="FUTURE_REVISION"}')).toBe(1);
  expect(metrics.get('quorate_request_duration_seconds_count{kind="read"}')).toBeGreaterThanOrEqual(1);
  expect(metrics.get('quorate_request_duration_seconds_count{kind="write"}')).toBeGreaterThanOrEqual(2);
  expect(metrics.get('quorate_log_write_duration_seconds_count')).toBeGreaterThanOrEqual(2);

  const page = await fetch(`http://${node?.client}/v1/log?after=2`, { headers: { 'quorate-request': '1' } });
  await page.arrayBuffer();
  expect((await scrape(node?.client ?? '')).get('quorate_log_archived_index')).toBe(2);
});

test('each node reports the jobs of a queue, and their age grows while nothing is written', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster();
  const mails = (await cluster.connect()).queue('mails', { maxAttempts: 1 });
  const pushedAt = performance.now();
  await Promise.all([0, 0, 0, 0, 60_000].map((delayMs) => mails.push('hello', { delayMs })));
  await (await mails.take()).fail(new Error('bounced'));
  await mails.take({ ttlMs: 60_000 });
  for (const { client } of cluster.nodes) {
    const jobs = async (): Promise<unknown> => {
      const metrics = await scrape(client);
      return JOB_STATUSES.map((status) =>
        metrics.get(`quorate_queue_jobs{queue="mails",status="${status}"}`),
      );
    };
    await expect.poll(jobs, { timeout: 10_000 }).toEqual([2, 1, 1, 1]);
    const seconds = await waitFor('an age of a second', async () => {
      const age = (await scrape(client)).get('quorate_queue_oldest_job_age_seconds{queue="mails"}') ?? 0;
      return age > 1 ? age : undefined;
    });
    expect(seconds).toBeLessThan((performance.now() - pushedAt) / 1_000 + 0.1);
  }
});
