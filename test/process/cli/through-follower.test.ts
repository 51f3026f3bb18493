/**
 * The nodes advertise an address at which nothing listens, so a command reaches only the follower that it is
 * given.
 * @module-tag long
 */
import { copyFile, mkdir } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { nodeClient } from '../../../src/cli/cluster/node-client.ts';
import {
  type Cluster,
  type LocalNode,
  NO_SPONTANEOUS_ELECTION,
  startCluster,
} from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate } from './cli-process.ts';

const args = ['--advertise', '127.0.0.1:9', '--drills', '--zone', 'a', ...NO_SPONTANEOUS_ELECTION];

async function followerOf(cluster: Cluster): Promise<LocalNode> {
  await cluster.fullyRecovered();
  return (await cluster.followers())[0] ?? expect.unreachable();
}

async function run({ client }: LocalNode, line: string, input = ''): Promise<string> {
  const { code, out, err } = await quorate([...line.split(' '), '--endpoints', client, '--timeout', '30s'], {
    input,
  });
  expect(code, `${line}: ${err}`).toBe(0);
  return out.trim();
}

function transfersIn({ log }: LocalNode): readonly unknown[] {
  return log.filter((line) => line.includes('"operation":"transfer"')).map((line) => JSON.parse(line));
}

async function expectTransfer(cluster: Cluster, login: string, principal: string): Promise<void> {
  const follower = await followerOf(cluster);
  const leader = await cluster.leader();
  const before = transfersIn(follower).length;
  const onLeader = transfersIn(leader);
  const out = await run(follower, `transfer --to ${follower.id} -o json ${login}`.trim());
  expect(JSON.parse(out)).toMatchObject({ leader: follower.id, previous: leader.id });
  const record = await waitFor('the audit record', () => transfersIn(follower)[before]);
  expect(record).toMatchObject({
    audit: 'admin',
    principal,
    address: '127.0.0.1',
    target: follower.id,
    outcome: 'applied',
  });
  expect(transfersIn(leader)).toEqual(onLeader);
}

test('without TLS, a follower forwards a transfer on behalf of its caller, and only for one with permission', async () => {
  await using cluster = await startCluster({ args });
  await expectTransfer(cluster, '', 'address:127.0.0.1');
  const follower = await followerOf(cluster);
  const leader = await cluster.leader();
  for (const user of ['root', 'app']) await run(follower, `access password ${user}`, 'a-password');
  await run(follower, 'access enable');
  const as = (user: string) => nodeClient({ endpoints: follower.client, user: `${user}:a-password` });
  const options = { node: follower.client, timeoutMs: 30_000 };
  await expect(as('app').call('transfer', {}, options)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
  expect(await as('root').call('transfer', {}, options)).toMatchObject({ previous: leader.id });
  await expect
    .poll(() => transfersIn(follower).slice(-2), { timeout: 30_000 })
    .toMatchObject([
      { audit: 'rejected', principal: 'user:app' },
      { audit: 'admin', principal: 'user:root', outcome: 'applied' },
    ]);
});

test('with TLS, a follower passes on a transfer for a certificate, a token and a password', async () => {
  await using cluster = await startCluster({ args, tls: true });
  const keys = String(cluster.backend.clientKeys);
  const onlyCa = path.join(cluster.backend.dir, 'ca');
  await mkdir(onlyCa);
  await copyFile(path.join(keys, 'ca.crt'), path.join(onlyCa, 'ca.crt'));
  const node = await followerOf(cluster);
  await run(node, `access apply - --yes --tls ${keys}`, 'user client all\nuser ann all\nuser bot all');
  await run(node, `access password ann --tls ${keys}`, 'a-password');
  const token = await run(node, `access token add bot --tls ${keys}`);
  await expectTransfer(cluster, `--tls ${keys}`, 'user:client');
  await expectTransfer(cluster, `--tls ${onlyCa} --access-token ${token}`, 'user:bot');
  await expectTransfer(cluster, `--tls ${onlyCa} --user ann:a-password`, 'user:ann');
});

test('changes of members and of the placement, and a drill, reach the leader through a follower', async () => {
  await using cluster = await startCluster({ args });
  const follower = await followerOf(cluster);
  const leader = await cluster.leader();
  await run(follower, `member remove ${await run(follower, 'member add --peer 127.0.0.1:10')}`);
  await run(follower, 'placement set --voters a=3');
  const admin = nodeClient({ endpoints: follower.client });
  const drill = await admin.call('drill', { fault: 'leader-isolate' }, { node: follower.client });
  expect(drill.node).toBe(leader.id);
  await waitFor('the fault', () => leader.log.find((line) => line.includes('drill started')));
});

test('with only a follower in reach, drill refuses to begin, and member remove can remove that follower', async () => {
  await using cluster = await startCluster({ args });
  const follower = await followerOf(cluster);
  const drill = await quorate(['drill', 'leader-pause', '--endpoints', follower.client]);
  expect(drill.err).toMatch(/^error\[DRILL_REJECTED\].* is not reachable from this client/u);
  const others = cluster.nodes.flatMap(({ id }) => (id === follower.id ? [] : id));
  expect(await run(follower, `member remove ${follower.id}`)).toBe(others.join());
});

test('status, doctor and placement show relay the status of the other members', async () => {
  await using cluster = await startCluster({ args });
  const follower = await followerOf(cluster);
  const leader = await cluster.leader();
  const table = await run(follower, 'status --check -o table');
  expect(table).toContain(`${leader.id}: no direct connection; status relayed by ${follower.client}`);
  const env = { QUORATE_ENDPOINTS: follower.client };
  expect((await quorate(['doctor', '-o', 'table'], { env })).out).toContain('3 of 3 nodes responding');
  expect(await quorate(['placement', 'show'], { env })).toMatchObject({ code: 0, err: '' });

  const listed = await quorate(['status', '--check', '--endpoints', `${follower.client},127.0.0.1:9`]);
  expect(listed.code, 'a member in --endpoints must respond directly').toBe(7);
  const other = cluster.nodes.find((node) => node !== follower && node !== leader) ?? expect.unreachable();
  await other.stop();
  const degraded = await quorate(['status', '--check'], { env });
  expect(degraded).toMatchObject({ code: 7, out: expect.stringContaining(`${other.id}\tdown`) });
  expect(degraded.out).toContain(`${leader.id}\tleader`);
});
