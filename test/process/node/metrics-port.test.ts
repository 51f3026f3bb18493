/** Tests the plain metrics port of a node whose client port requires a certificate. */
import { once } from 'node:events';
import { get } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { CLIENT_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { planCluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from '../cli/cli-process.ts';

const UPGRADE = { connection: 'upgrade', upgrade: 'websocket', 'sec-websocket-protocol': CLIENT_SUBPROTOCOL };

test('the metrics port serves only metrics and health checks, ignores credentials, and limits its connections', {
  tags: ['linux'],
}, async () => {
  await using cluster = await planCluster({ nodes: 1, tls: true });
  const [node] = cluster.nodes;
  const tls = cluster.backend.clientKeys;
  if (node === undefined || tls === null) expect.unreachable('there is a node with TLS');
  const [address = ''] = await freeAddresses(1);
  const url = new URL(`http://${address}/metrics`);
  await node.start([...node.args, '--metrics', address, '--require-client-certificate']);
  await using client = await connect(`quorates://${node.client}`, { tls });
  await client.queue('payroll').push('job');
  const token = await quorate(['access', 'token', 'add', 'client', '--endpoints', node.client, '--tls', tls]);
  const admin = { authorization: `Bearer ${token.out.trim()}`, [ADMIN_REQUEST_HEADER]: '1' };
  const statusOf = (path: string, headers = {}): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      get(new URL(path, url), { headers }, (response) => resolve(response.resume().statusCode)).on(
        'error',
        reject,
      );
    });

  for (const headers of [{}, admin, { authorization: 'Bearer invalid' }]) {
    const metrics = await (await fetch(url, { headers })).text();
    expect(metrics).toContain('quorate_queue_jobs{queue="",status="waiting"} 1');
    expect(metrics).not.toContain('payroll');
  }
  for (const path of ['/livez', '/startupz', '/readyz', '/readyz/non_learner', '/health', '/leader']) {
    expect(await statusOf(path), path).toBe(200);
  }
  for (const path of ['/', '/v1/status?node=n1', '/v1/kv/a', '/v1/snapshot', '/v3/kv/range']) {
    expect(await statusOf(path, admin), path).toBe(404);
  }
  expect(await statusOf('/readyz?maxLagMs=soon')).toBe(400);
  expect((await fetch(url, { method: 'POST' })).status).toBe(405);
  expect(await statusOf('/', { ...admin, ...UPGRADE })).toBe(400);
  expect(await statusOf('/metrics', { host: 'etcd.default.svc' })).toBe(200);
  expect(await statusOf('/metrics', { host: 'rebound.example', origin: 'http://rebound.example' })).toBe(403);

  const flood = Array.from({ length: 100 }, () =>
    connectTcp({ host: url.hostname, port: Number(url.port), localAddress: '127.0.0.9' }).on(
      'error',
      () => {},
    ),
  );
  await Promise.all(flood.map((socket) => once(socket, 'connect')));
  await waitFor(
    '32 connections remain',
    () => flood.filter((socket) => !socket.destroyed).length === 32 || undefined,
  );
  expect(await statusOf('/livez')).toBe(200);
  await client.put('a', 'b');
  for (const socket of flood) socket.destroy();
});

test('the metrics port hides queue names even if anonymous clients of the client port may read them', async () => {
  await using cluster = await planCluster({ nodes: 1, tls: false });
  const node = cluster.node('n1');
  const [address = ''] = await freeAddresses(1);
  await node.start([...node.args, '--metrics', address]);
  await (await cluster.connect()).queue('payroll').push('job');
  expect(await (await fetch(`http://${node.client}/metrics`)).text()).toContain('payroll');
  expect(await (await fetch(`http://${address}/metrics`)).text()).not.toContain('payroll');
});
