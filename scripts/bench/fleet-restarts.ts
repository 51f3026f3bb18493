/**
 * Restarts a TLS cluster under a fleet of SDK clients: first one node after another, then all nodes after a
 * SIGKILL.
 *
 *   npm run --silent build && node scripts/bench/fleet-restarts.ts
 *     [--clients 2000] [--processes 2] [--pause-seconds 30] [--checkout ../before]
 *
 * `--pause-seconds` is the wait after each node of the rolling restart. Exits with 1 if the rolling restart
 * deleted a registration, or if a change did not reach every client.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Db } from 'quorate-kv';

import { Cluster } from '../../test/support/harness/cluster.ts';
import { figure } from '../../test/support/trials/figures.ts';
import { commandLineOf, THIS_CHECKOUT } from './checkout.ts';
import { EXPIRY_MS, Fleet, TTL_MS } from './fleet/fleet.ts';
import { epochMs } from './generator.ts';

const CHANGE_TIMEOUT_MS = 120_000;
const EXPIRING_KEY = 'expiring';

const { values: flags } = parseArgs({
  options: {
    clients: { type: 'string', default: '2000' },
    processes: { type: 'string', default: '2' },
    'pause-seconds': { type: 'string', default: '0' },
    checkout: { type: 'string', default: THIS_CHECKOUT },
  },
});
const checkout = path.resolve(flags.checkout);

const cluster = await Cluster.start({ tls: true, main: commandLineOf(checkout) });
try {
  const targets = cluster.nodes.map(({ client }) => client);
  const tls = cluster.backend.clientKeys ?? undefined;
  await Fleet.run(
    {
      clients: Number(flags.clients),
      client: 'sdk',
      sdkProcesses: Number(flags.processes),
      targets,
      tls,
      checkout,
    },
    async (fleet) => {
      await sleep(TTL_MS);
      process.stdout.write(
        `${fleet.size} clients started: ${fleet.deleted} deleted, ${fleet.losses} possible losses\n`,
      );
      const rolling = await measure(fleet, 'rolling restart', () => restartInTurn(fleet));
      await fleet.settle();
      const full = await measure(fleet, 'SIGKILL and restart of all nodes', restartAll);
      process.exitCode = rolling.deleted + rolling.missed + full.missed === 0 ? 0 : 1;
    },
  );
} finally {
  await cluster.dispose();
}

async function restartInTurn(fleet: Fleet) {
  for (const node of cluster.nodes) {
    await cluster.stop(node);
    await cluster.restart(node);
    await sleep(Number(flags['pause-seconds']) * 1_000);
    process.stderr.write(
      `  restarted ${node.id}; so far ${fleet.deleted} deleted, ${fleet.losses} possible losses\n`,
    );
  }
}

async function untilKeyExpires(db: Db) {
  while ((await db.get(EXPIRING_KEY, { timeoutMs: CHANGE_TIMEOUT_MS })) !== undefined) await sleep(200);
}

async function restartAll() {
  await Promise.all(cluster.nodes.map((node) => cluster.kill9(node)));
  await cluster.startAll();
}

/** All times count from the first signal. */
async function measure(fleet: Fleet, name: string, restart: () => Promise<void>) {
  const before = { deleted: fleet.deleted, losses: fleet.losses };
  const db = await cluster.connect();
  await db.put(EXPIRING_KEY, '', { ttlMs: TTL_MS, timeoutMs: CHANGE_TIMEOUT_MS });
  const since = epochMs();
  const keyExpiry = untilKeyExpires(db).then(() => epochMs() - since);
  await restart();
  const readyMs = epochMs() - since;
  const { writtenMs, reachedMs, missed } = await fleet.change(since, readyMs + CHANGE_TIMEOUT_MS);
  await sleep(EXPIRY_MS);
  const deleted = fleet.deleted - before.deleted;
  const statuses = await Promise.all(cluster.nodes.map((node) => node.status(CHANGE_TIMEOUT_MS)));
  const delays = statuses.flatMap(({ incidents }) => incidents.filter(({ kind }) => kind === 'lease-grace'));
  const overdueMs = Math.max(0, ...delays.map(({ longestMs }) => longestMs ?? 0));
  process.stdout.write(`${name}:
  nodes ready after ${figure(readyMs)} ms, change written after ${figure(writtenMs)} ms
  received by ${fleet.size - missed} of ${fleet.size} clients after ${figure(reachedMs)} ms
  ${deleted} registrations deleted, ${fleet.losses - before.losses} possible losses, ${fleet.observer.status.registered} registered now
  leases were up to ${figure(overdueMs)} ms overdue; a key with the same TTL was seen to expire after ${figure(await keyExpiry)} ms
`);
  return { deleted, missed };
}
