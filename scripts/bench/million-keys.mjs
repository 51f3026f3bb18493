/**
 * Measures what a million keys cost one real node: memory, disk, restart time and reads. Runs with the default memory
 * for values and with little.
 *
 *   npm run --silent build && node scripts/bench/million-keys.mjs --keys 1000000 --budgets 1024,64
 *
 * With twice as much data as memory, for a limit of 1 GiB:
 *
 *   node scripts/bench/million-keys.mjs --keys 131072 --value-bytes 16384 --budgets 64 --limit 1024
 */
import { randomBytes } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { connect } from 'quorate';

import { Cluster } from '../harness/cluster.mjs';
import { figure, percentile, table } from '../support/figures.mjs';
import { waitFor } from '../support/wait-for.mjs';
import { MemoryLimit } from './memory-limit.mjs';

/** @typedef {import('../harness/local-node.mjs').LocalNode} LocalNode @typedef {Awaited<ReturnType<typeof connect>>} Db */

const MIB = 1_024 * 1_024;
/** Far below the limit of a request. */
const TXN_BYTES = 512 * 1_024;
const LANES = 32;
const GETS = 50_000;
const MAX_RESTART_MS = 300_000;

const { values: flags } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    /** In MiB. */
    budgets: { type: 'string', default: '1024,64' },
    'value-bytes': { type: 'string', default: '256' },
    /** The node's memory in MiB, including the system's cache of its files. Needs root and Linux. */
    limit: { type: 'string' },
  },
});
const keyCount = Number(flags.keys);
const valueBytes = Number(flags['value-bytes']);
const putsInTxn = Math.min(100, Math.floor(TXN_BYTES / valueBytes));

/** @type {string[][]} */
const columns = [
  [
    'memory for values',
    'loaded in',
    'resident memory',
    'values in memory',
    'values in the scratch file',
    'data directory',
    'gets a second, 32 at once',
    'get, median and 99 %',
    'a scan of all keys',
    'restart, until it serves',
    'resident memory after it',
    'get after it, median and 99 %',
  ],
];
for (const budget of flags.budgets.split(',')) columns.push(await measured(Number(budget)));
process.stdout.write(
  `${table((columns[0] ?? []).map((_, row) => columns.map((column) => column[row] ?? '')))}\n`,
);

/** @param {number} budgetMib */
async function measured(budgetMib) {
  const args = ['--log-level', 'warn', '--memory-budget-bytes', String(budgetMib * MIB)];
  const cluster = await Cluster.start({ name: 'bench', nodes: 1, args });
  /** @type {MemoryLimit | null} */
  let limit = null;
  try {
    if (flags.limit !== undefined) limit = await MemoryLimit.of(Number(flags.limit));
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('a cluster has a node');
    await limit?.holds(node.pid);
    let db = await connect(cluster.endpoints);
    const loadedMs = await timed(() => load(db));
    const { memoryBytes, coldBytes } = await valuesOf(node);
    const loaded = [
      `${figure(loadedMs / 1_000)} s`,
      await residentMib(node),
      `${figure(memoryBytes / MIB)} MiB`,
      `${figure(coldBytes / MIB)} MiB`,
      `${figure((await folderBytes(node.dataDir)) / MIB)} MiB`,
    ];
    const { perSecond, latency } = await gets(db);
    const scannedMs = await timed(() => scan(db));
    await db.close();
    await node.stop();
    const restartMs = await timed(() => restart(node, limit));
    const resident = await residentMib(node);
    db = await connect(cluster.endpoints);
    const after = await gets(db);
    await db.close();
    const scanned = `${figure(scannedMs / 1_000)} s`;
    const restarted = `${figure(restartMs / 1_000)} s`;
    return [
      `${budgetMib} MiB`,
      ...loaded,
      figure(perSecond),
      latency,
      scanned,
      restarted,
      resident,
      after.latency,
    ];
  } finally {
    await cluster.dispose();
    await limit?.lift();
  }
}

/** @param {() => Promise<void>} work */
async function timed(work) {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

/** @param {Db} db */
async function load(db) {
  let next = 0;
  const lane = async () => {
    while (next < keyCount) {
      const from = next;
      next += putsInTxn;
      const values = randomBytes(putsInTxn * valueBytes);
      const puts = Array.from({ length: putsInTxn }, (_, i) => {
        const value = values.subarray(i * valueBytes, (i + 1) * valueBytes);
        return { put: keyOf(from + i), value };
      });
      await db.txn({ do: puts });
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
}

/** Reads random keys. @param {Db} db */
async function gets(db) {
  /** @type {number[]} */
  const latenciesMs = [];
  const lane = async () => {
    while (latenciesMs.length < GETS) {
      const start = performance.now();
      const entry = await db.get(keyOf(Math.floor(Math.random() * keyCount)));
      if (entry?.value.length !== valueBytes) throw new Error('a key has lost its value');
      latenciesMs.push(performance.now() - start);
    }
  };
  const tookMs = await timed(async () => void (await Promise.all(Array.from({ length: LANES }, lane))));
  const [median, worst] = [percentile(latenciesMs, 0.5), percentile(latenciesMs, 0.99)];
  return {
    perSecond: (latenciesMs.length / tookMs) * 1_000,
    latency: `${figure(median)} and ${figure(worst)} ms`,
  };
}

/** @param {Db} db */
async function scan(db) {
  let count = 0;
  for await (const entry of db.scan({ prefix: '' })) count += entry.value.length === valueBytes ? 1 : 0;
  if (count !== keyCount) throw new Error(`${count} of ${keyCount} records are there`);
}

/** @param {LocalNode} node @param {MemoryLimit | null} limit */
async function restart(node, limit) {
  node.launch();
  await limit?.holds(node.pid);
  await waitFor(
    'all keys again',
    async () => {
      const { keyCount: count, role } = await node.status();
      return count === keyCount && role === 'leader' ? true : undefined;
    },
    MAX_RESTART_MS,
  );
}

/** @param {number} number */
function keyOf(number) {
  return String(number).padStart(16, '0');
}

/** @param {LocalNode} node */
async function valuesOf(node) {
  const { values } = await node.status();
  return values;
}

/** The resident memory of the process, including garbage that is not collected yet. @param {LocalNode} node */
async function residentMib(node) {
  const status = await readFile(`/proc/${node.pid}/status`, 'utf8');
  return `${figure(Number(/VmRSS:\s+(\d+)/u.exec(status)?.[1]) / 1_024)} MiB`;
}

/** The size on the disk. The scratch file has no name and is not counted. @param {string} folder */
async function folderBytes(folder) {
  const names = await readdir(folder, { recursive: true });
  const sizes = await Promise.all(
    names.map(async (name) => (await stat(path.join(folder, name)).catch(() => null))?.blocks ?? 0),
  );
  return sizes.reduce((sum, blocks) => sum + blocks * 512, 0);
}
