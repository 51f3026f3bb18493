/**
 * Measures the latency of writes while a node catches up with a large snapshot, and checks that the transfer survives
 * crashes. `node scripts/campaigns/catch-up.mjs --mib 1024`
 *
 * Uses three real processes. One is down until only a snapshot can bring it up to date, and restarts while clients
 * write. Then this is repeated, and during the transfer first the node itself is killed and then the leader. The
 * transfer must resume, and finally all nodes must have the same state with every acknowledged write.
 *
 *   --mib N              size of the store, in values of 4 KiB; default 128
 *   --only waits|deaths  only latency, or only crashes; with a gibibyte each takes five minutes
 *
 * Exits with 1 if a write was lost or the transfer started from the beginning.
 */
import { randomBytes } from 'node:crypto';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { connect } from 'quorate';

import { Cluster, endpointsOf } from '../../test/support/harness/cluster.mjs';
import { figure, percentile, table } from '../../test/support/trials/figures.mjs';
import { SteadyWriter } from '../../test/support/trials/steady-writer.mjs';
import { waitFor } from '../../test/support/harness/wait-for.mjs';

/** @typedef {import('../../test/support/harness/local-node.mjs').LocalNode} LocalNode */
/** @typedef {Awaited<ReturnType<typeof connect>>} Database */

const MIB = 1024 * 1024;
const VALUE_BYTES = 4 * 1024;
const LOADERS = 64;
const BEFORE_MS = 10_000;
const WAIT_TIMEOUT_MS = 20 * 60_000;

const { values } = parseArgs({
  options: { mib: { type: 'string', default: '128' }, only: { type: 'string' } },
});
const { only } = values;
const mib = Number(values.mib);
if (!Number.isInteger(mib) || mib < 8) throw new Error('--mib is a whole number from 8 on');
if (only !== undefined && only !== 'waits' && only !== 'deaths') throw new Error('--only is waits or deaths');
const keys = (mib * MIB) / VALUE_BYTES;

const args = ['--snapshot-log-bytes', String((mib * MIB) / 8), '--history-retention-revisions', '1000'];
const cluster = await Cluster.start({ name: 'catch-up', args });
try {
  const db = await connect(cluster.endpoints, { timeoutMs: 60_000 });
  try {
    if (only !== 'deaths') await withWaits(db);
    if (only !== 'waits') process.exitCode = await withDeaths(db);
  } finally {
    await db.close();
  }
} finally {
  await cluster.dispose();
}

/** @param {Database} db */
async function withWaits(db) {
  const away = await leaveBehind(db);
  const writer = new SteadyWriter(db);
  print('clients write');
  await new Promise((resolve) => setTimeout(resolve, BEFORE_MS));
  const before = writer.takeLatenciesMs();
  const backMs = await comesBack(away, async () => {});
  const during = writer.takeLatenciesMs();
  await writer.stop();
  print(`back after ${figure(backMs / 1_000)} s\n`);
  print(
    table([
      ['a write, in ms', 'p50', 'p99', 'max', 'writes'],
      latencyRow('before', before),
      latencyRow('during', during),
    ]),
  );
  const ratio = percentile(during, 0.99) / percentile(before, 0.99);
  print(`\np99 during / before: ${figure(ratio)}\n`);
}

/** @param {string} title @param {readonly number[]} latenciesMs */
function latencyRow(title, latenciesMs) {
  const figures = [0.5, 0.99, 1].map((fraction) => figure(percentile(latenciesMs, fraction)));
  return [title, ...figures, String(latenciesMs.length)];
}

/** @param {Database} db @returns {Promise<number>} the exit code */
async function withDeaths(db) {
  const away = await leaveBehind(db);
  const writer = new SteadyWriter(db);
  const fetches = fetchesOf(away).length;
  const backMs = await comesBack(away, async () => {
    await received(away, 0.3, fetches);
    await away.kill9();
    print(`${away.id} was killed during the transfer`);
    away.launch();
    await received(away, 0.6, fetches + 1);
    const leader = await cluster.leader();
    await leader.kill9();
    print(`${leader.id}, the leader, was killed shortly afterwards`);
    leader.launch();
  });
  await writer.stop();
  for (const { id, bytes, there } of fetchesOf(away).slice(fetches)) {
    print(`${away.id} fetched ${id}: ${figure(bytes / MIB)} MiB, of which ${figure(there / MIB)} were there`);
  }
  const lost = await lostWrites(away, writer);
  const whole = await waitFor('the cluster whole again', () => cluster.fullyRecovered(), WAIT_TIMEOUT_MS);
  const digests = new Set(whole.map(({ digest }) => digest));
  const acknowledged = writer.acknowledged.size;
  print(`back after ${figure(backMs / 1_000)} s; ${writer.failures.length} writes failed`);
  print(`${lost} of ${acknowledged} acknowledged writes lost; ${digests.size} states on three nodes`);
  const wentOn = fetchesOf(away)
    .slice(fetches + 1)
    .every(({ there }) => there > 0);
  return lost === 0 && digests.size === 1 && wentOn ? 0 : 1;
}

/** Stops a follower until the other nodes have trimmed the entries that it needs. @param {Database} db */
async function leaveBehind(db) {
  const leader = await cluster.leader();
  const away = cluster.nodes.find((node) => node !== leader);
  if (away === undefined) throw new Error('there are followers');
  const { commitIndex } = await away.status();
  await away.kill9();
  for (let round = 1; ; round += 1) {
    print(`${away.id} is down; ${mib} MiB are written${round === 1 ? '' : ' once more'}`);
    await load(db);
    const others = cluster.nodes.filter((node) => node !== away);
    const bases = await Promise.all(others.map(async (node) => (await node.status()).logBaseIndex));
    if (Math.min(...bases) > commitIndex) return away;
  }
}

/** @param {Database} db */
async function load(db) {
  let next = 0;
  const loader = async () => {
    while (next < keys) {
      next += 1;
      await db.put(`load/${next}`, randomBytes(VALUE_BYTES));
    }
  };
  await Promise.all(Array.from({ length: LOADERS }, loader));
}

/**
 * Returns the milliseconds until the node has applied what the leader had committed. @param {LocalNode} node @param {()
 * => Promise<void>} meanwhile
 */
async function comesBack(node, meanwhile) {
  const begunAt = performance.now();
  const { commitIndex } = await (await cluster.leader()).status();
  node.launch();
  await meanwhile();
  await waitFor(
    `${node.id} caught up`,
    async () => ((await node.status()).appliedIndex >= commitIndex ? true : undefined),
    WAIT_TIMEOUT_MS,
  );
  return performance.now() - begunAt;
}

/** The node's log lines about the start of a transfer. @param {LocalNode} node */
function fetchesOf(node) {
  return node.log.filter((line) => line.includes('"fetching a snapshot"')).map(fetchOf);
}

/** @param {string} line */
function fetchOf(line) {
  /** @type {{ id: string, bytes: number, there: number }} */
  const fetch = JSON.parse(line);
  return fetch;
}

/**
 * Waits until this share of the current snapshot is on the node's disk.
 * @param {LocalNode} node @param {number} share @param {number} before what it has fetched is not that
 */
async function received(node, share, before) {
  await waitFor(
    `${node.id} in the middle of a snapshot`,
    async () => {
      const fetched = fetchesOf(node).slice(before).at(-1);
      if (fetched === undefined) return undefined;
      const { size } = await stat(path.join(node.dataDir, 'snapshots', fetched.id));
      return size >= share * fetched.bytes ? true : undefined;
    },
    WAIT_TIMEOUT_MS,
  );
}

/** Reads from the node that was down. @param {LocalNode} node @param {SteadyWriter} writer */
async function lostWrites(node, { acknowledged }) {
  const db = await connect(endpointsOf([node]), { discover: false });
  try {
    const found = new Map();
    for await (const entry of db.scan({ prefix: 'steady/' })) found.set(entry.key, entry.modRevision);
    return [...acknowledged].filter(([key, revision]) => found.get(key) !== revision).length;
  } finally {
    await db.close();
  }
}

/** @param {string} line */
function print(line) {
  process.stdout.write(`${line}\n`);
}
