/**
 * Measures what many clients and watches cost the leader: its memory, and the latency of puts. Also measures
 * how long writes fail after a leader was killed while the other nodes have as many clients.
 * It takes about two minutes, and needs Linux and 20,000 open files (`ulimit -n`).
 *
 *   npm run build && node scripts/bench/many-clients.ts
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect, type Db } from 'quorate-kv';

import { Cluster } from '../../test/support/harness/cluster.ts';
import { figure, percentile, spread, table } from '../../test/support/trials/figures.ts';

/** From the audit of watches. It uses raw sockets, which need little processor time. */
const CROWD = fileURLToPath(new URL('../../test/faults/audit/watcher-pool-process.ts', import.meta.url));
/** A node accepts 10,000 connections, and this script uses one. */
const CROWDS = [
  { connections: 1, watchesEach: 1 },
  { connections: 9_900, watchesEach: 1 },
  { connections: 100, watchesEach: 1_000 },
];
/** Time for the garbage of the handshakes to be collected. */
const REST_MS = 5_000;
const PUTS_MS = 4_000;
const PEER_STATUS_MS = 60_000;
const FAILOVERS = 5;

const rows = [
  ['connections', 'watches', 'until all are open, s', 'resident memory, MiB', 'put, p50 ms', 'p99 ms'],
];
for (const crowd of CROWDS) rows.push(await measure(crowd));
process.stdout.write(`${table(rows)}\n`);
const failoversMs: number[] = [];
for (let trial = 0; trial < FAILOVERS; trial += 1) failoversMs.push(await failover(9_900));
process.stdout.write(
  `9,900 clients at each follower, leader killed: next put after ${spread(failoversMs)} ms\n`,
);

/** Each measurement has its own cluster. */
async function measure({ connections, watchesEach }: { connections: number; watchesEach: number }) {
  const cluster = await Cluster.start({ name: 'crowd', args: ['--log-level', 'warn'] });
  try {
    const leader = await cluster.leader();
    const db = await connect(`quorate://${leader.client}`);
    const begunAt = performance.now();
    const crowd = await gather(leader.client, connections, watchesEach);
    const seconds = (performance.now() - begunAt) / 1_000;
    await pause(REST_MS);
    const memory = residentMib(leader.pid);
    const latenciesMs = await puts(db);
    crowd.kill('SIGKILL');
    await db.close();
    return [
      connections.toLocaleString('en-US'),
      (connections * watchesEach).toLocaleString('en-US'),
      ...[seconds, memory, percentile(latenciesMs, 0.5), percentile(latenciesMs, 0.99)].map(figure),
    ];
  } finally {
    await cluster.dispose();
  }
}

/** Starts the connections in another process, and resolves when all are open. */
async function gather(address: string, connections: number, watchesEach: number) {
  const program = spawn(process.execPath, [CROWD, address, `${connections}`, `${watchesEach}`, '2'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(createInterface({ input: program.stdout }), 'line', {
    signal: AbortSignal.timeout(PEER_STATUS_MS),
  });
  return program;
}

/** Returns the milliseconds from the kill to the next acknowledged put. */
async function failover(connections: number) {
  const cluster = await Cluster.start({ name: 'crowd', args: ['--log-level', 'warn'] });
  try {
    const leader = await cluster.leader();
    const others = cluster.nodes.filter(({ id }) => id !== leader.id);
    const crowds = await Promise.all(others.map(({ client }) => gather(client, connections, 1)));
    const db = await connect(`quorate://${others.map(({ client }) => client).join(',')}`);
    await db.put('a', 'before');
    await pause(REST_MS);
    const killedAt = performance.now();
    await leader.kill9();
    await db.put('a', 'after');
    const failoverMs = performance.now() - killedAt;
    for (const crowd of crowds) crowd.kill('SIGKILL');
    await db.close();
    return failoverMs;
  } finally {
    await cluster.dispose();
  }
}

/** Sequential puts to a key without watches. */
async function puts(db: Db) {
  const latenciesMs: number[] = [];
  for (const until = performance.now() + PUTS_MS; performance.now() < until;) {
    const begunAt = performance.now();
    await db.put('unwatched key', 'x'.repeat(256));
    latenciesMs.push(performance.now() - begunAt);
  }
  return latenciesMs;
}

function residentMib(pid: number) {
  return Number(/VmRSS:\s+(\d+)/u.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024;
}
