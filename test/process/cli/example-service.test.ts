/** @module-tag long */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';

import { type Cluster, type Database, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { ROOT } from '../../tidy/repository.ts';
import { RunningCommand } from './cli-process.ts';

const ORDER = '{"cents":1000}';

beforeAll(async () => {
  await promisify(execFile)('npx', ['tsc', '-p', 'examples/service/tsconfig.build.json'], { cwd: ROOT });
}, 120_000);

test('the example service invoices each order once, through a leader crash and a long outage', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  const db = await cluster.connect();
  await using service = new RunningCommand(
    [cluster.endpoints],
    { PORT: '0' },
    path.join(ROOT, 'examples/service/dist/main.js'),
  );
  const url = `http://127.0.0.1:${(await service.waitForStdout(/"port":(\d+)\}/u))[1]}`;

  await followsConfiguration(url, db, service);
  expect([await put(url, 'bad', '{"cents":-1}'), await put(url, 'bad', '{')]).toEqual([400, 400]);
  const jobs = db.queue('shop/invoices');
  const poison = await jobs.push('{"orderId":"none","traceContext":{}}', { backoffMs: 10 });
  const dead = { status: 'dead', attempts: 3, error: 'order none does not exist' };
  await expect.poll(() => jobs.get(poison.id), { timeout: 30_000 }).toMatchObject(dead);

  const leader = await cluster.leader();
  const placed = Array.from({ length: 20 }, (_, at) => place(url, `crash-${at}`));
  await Promise.race(placed);
  await cluster.kill9(leader);
  await Promise.all([...placed, place(url, 'after-crash')]);
  await waitForBody(`${url}/invoices/after-crash`, 200, { totalCents: 1_200 });

  await survivesOutage(url, db, cluster);
  const drained = { waiting: 0, delayed: 0, running: 0, dead: 1 };
  await expect.poll(() => jobs.counts(), { timeout: 30_000 }).toEqual(drained);
  expect(await db.count({ prefix: 'shop/invoices/' })).toBe(24);
  expect((await db.get('shop/revenue'))?.text()).toBe(String(22 * 1_200 + 2 * 1_100));

  await finishesRequestOnShutdown(url, service);
  expect(service.out).toContain("name: 'quorate queue.job'");
  expect(service.out).toMatch(/links: \[\s+\{\s+context/u);
  expect(service.out).not.toContain('leaseRenew');
}, 180_000);

async function followsConfiguration(url: string, db: Database, service: RunningCommand): Promise<void> {
  await waitForBody(`${url}/health`, 503, { available: true, config: null });
  expect([await put(url, 'first'), await put(url, 'first')]).toEqual([201, 409]);
  await db.put('shop/config', '{"taxPercent":20}');
  await waitForBody(`${url}/invoices/first`, 200, { totalCents: 1_200 });
  await db.put('shop/config', '{"taxPercent":"high"}');
  await service.waitForStderr(/taxPercent/u);
  await waitForBody(`${url}/health`, 200, { available: true, config: { taxPercent: 20 } });
}

async function survivesOutage(url: string, db: Database, cluster: Cluster): Promise<void> {
  await expect.poll(() => db.count({ prefix: 'shop/invoices/' }), { timeout: 30_000 }).toBe(22);
  // Without a configuration, this job is still pending when the outage begins.
  await db.delete('shop/config');
  await waitForBody(`${url}/health`, 503, { available: true, config: null });
  await place(url, 'before-outage');
  await Promise.all(cluster.alive.map((node) => cluster.kill9(node)));
  // The request times out after 5 s, which is longer than the worker's lease.
  expect(await put(url, 'outage')).toBe(503);
  await waitForBody(`${url}/health`, 503, { available: false, config: null });
  await Promise.all(cluster.nodes.map((node) => cluster.restart(node)));
  await waitFor('a write', () => db.put('shop/config', '{"taxPercent":10}'));
  await waitForBody(`${url}/health`, 200, { available: true, config: { taxPercent: 10 } });
  await place(url, 'outage');
}

async function finishesRequestOnShutdown(url: string, service: RunningCommand): Promise<void> {
  const headers = { 'content-length': ORDER.length, expect: '100-continue' };
  const pending = request(`${url}/orders/last`, { method: 'PUT', headers });
  await once(pending, 'continue');
  service.signal('SIGTERM');
  await service.waitForStdout(/shutting down/u);
  expect(await once(pending.end(ORDER), 'response')).toMatchObject([{ statusCode: 201 }]);
  expect((await service.ended).code).toBe(0);
}

async function put(url: string, id: string, body = ORDER): Promise<number> {
  const response = await fetch(`${url}/orders/${id}`, { method: 'PUT', body });
  await response.text();
  return response.status;
}

/** Retries like a client of the service, until the order exists. */
async function place(url: string, id: string): Promise<void> {
  await waitFor(`order ${id}`, async () => [201, 409].includes(await put(url, id)) || undefined);
}

async function waitForBody(url: string, status: number, body: object): Promise<void> {
  await waitFor(url, async () => {
    const response = await fetch(url);
    expect([response.status, await response.json()]).toEqual([status, body]);
    return true;
  });
}
