/** @module-tag long */
import { expect, test } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { RunningCommand } from './cli-process.ts';

/** A renewal may be two seconds late before the lease ends. */
const TTL_MS = 3_000;
const LONG_TTL_MS = 60_000;
/** Three renewals per TTL, for three times the TTL. */
const RENEWALS = 9;

const lines = (ttlMs: number, count: number): RegExp => new RegExp(`^(?:${ttlMs}\\n){${count},}`);

interface Kept extends AsyncDisposable {
  readonly id: bigint;
  readonly command: RunningCommand;
}

/**
 * Grants a lease with the key `held`. It is renewed only by the command after that has printed its first
 * line.
 */
async function keptAlive(cluster: Cluster, ttlMs: number, ...flags: readonly string[]): Promise<Kept> {
  const program = await cluster.connect();
  const { id } = await program.leases.grant({ ttlMs });
  await program.put('held', 'yes', { lease: id });
  const args = ['lease', 'keep-alive', String(id), '--endpoints', cluster.endpoints, ...flags];
  const command = new RunningCommand(args);
  const begun = command.waitForStdout(/\n/);
  while (typeof (await Promise.race([begun, program.leases.renew(id)])) === 'number');
  await program.close();
  return { id, command, [Symbol.asyncDispose]: () => command[Symbol.asyncDispose]() };
}

test('keep-alive keeps a lease for many times its TTL until Ctrl-C, which is not a failure', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await using kept = await keptAlive(cluster, TTL_MS);
  await kept.command.waitForStdout(lines(TTL_MS, RENEWALS));
  expect((await db.get('held'))?.lease).toBe(kept.id);
  kept.command.signal('SIGINT');
  expect(await kept.command.ended).toMatchObject({ code: 0, signal: null, err: '' });
});

test('keep-alive exits with 0 after SIGTERM, and does not revoke the lease', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await using kept = await keptAlive(cluster, LONG_TTL_MS, '-o', 'json');
  kept.command.signal('SIGTERM');
  const { out, ...end } = await kept.command.ended;
  expect(end).toEqual({ code: 0, signal: null, err: '' });
  expect(JSON.parse(out)).toEqual({ lease: String(kept.id), ttlMs: LONG_TTL_MS });
  expect(await db.leases.get(kept.id)).toMatchObject({ keyCount: 1 });
});

test('keep-alive exits with LEASE_NOT_FOUND and 3 if the lease is revoked', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const db = await cluster.connect();
  await using kept = await keptAlive(cluster, TTL_MS);
  expect(await db.leases.revoke(kept.id)).toBe(1);
  expect(await kept.command.ended).toMatchObject({
    code: 3,
    err: expect.stringMatching(/^error\[LEASE_NOT_FOUND\]: /),
  });
});

test('keep-alive waits while there is no quorum, and continues with the next leader', async () => {
  await using cluster = await startCluster({ nodes: 3 });
  await using kept = await keptAlive(cluster, TTL_MS, '--timeout', '60s');
  const [follower] = await cluster.followers();
  if (follower === undefined) throw new Error('two follow');
  const leader = await cluster.leader();
  await Promise.all([cluster.kill9(leader), cluster.kill9(follower)]);
  const heard = kept.command.out.split('\n').length;
  await cluster.startAll();
  await kept.command.waitForStdout(lines(TTL_MS, heard + 2));
  const db = await cluster.connect();
  expect((await db.get('held'))?.lease).toBe(kept.id);
  kept.command.signal('SIGINT');
  expect(await kept.command.ended).toMatchObject({ code: 0, err: '' });
});
