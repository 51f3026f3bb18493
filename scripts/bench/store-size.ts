/**
 * Measures a large store on real nodes: loading, reads, a restart, a backup, its restore, and a node that
 * catches up. Needs Linux and a build. Each row is printed when it is known.
 *
 *   node scripts/bench/store-size.ts [options]
 *
 *   --keys 5000000                                   # 9 GiB of memory, 12 of disk
 *   --keys 524288 --value-bytes 16384 --nodes 1      # 8 GiB of values; 65 GiB of disk
 *   --keys 131072 --value-bytes 16384 --nodes 1 --limit 1024 --steps gets,scan,restart
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';

import { Cluster } from '../../test/support/harness/cluster.ts';
import { type LocalNode, MAIN } from '../../test/support/harness/local-node.ts';
import { MemoryLimit } from '../../test/support/harness/memory-limit.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';
import { figure, percentile } from '../../test/support/trials/figures.ts';
import { keyOf, putsPerTxn } from './keys.ts';
import { cpuBetween, diskMib, peakRssMib, readCpu, resetPeakRss } from './processes.ts';

const MIB = 1_024 * 1_024;
const LOADERS = 8;
const READERS = 32;
const GETS = 20_000;
const LOOK_EVERY_MS = 250;
const WAIT_TIMEOUT_MS = 30 * 60_000;
const LOOP_PROBE = new URL('../../test/faults/attacks/loop-probe.mjs', import.meta.url).href;
const STEPS = { gets, scan, restart, backup, 'catch-up': catchUp };
const COLUMNS = [
  'step',
  'time, s',
  'processor time, s',
  'other programs, % of the processors',
  'load average',
  'longest turn, ms of processor time',
  'peak memory, MiB',
  'elections',
  'result',
];

const { values: flags } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    'value-bytes': { type: 'string', default: '256' },
    /** With one node, a second one joins to measure catching up. With more, a follower loses its data. */
    nodes: { type: 'string', default: '3' },
    steps: { type: 'string', default: Object.keys(STEPS).join() },
    /** The memory of all nodes in MiB, including the system's cache of their files. Needs root. */
    limit: { type: 'string' },
  },
});
const keyCount = positive('keys');
const valueBytes = positive('value-bytes');
const nodeCount = positive('nodes');
const steps = flags.steps.split(',').map((name) => {
  const step = Object.entries(STEPS).find(([known]) => known === name)?.[1];
  if (step === undefined) {
    throw new Error(`there is no step ${name}; choose from ${Object.keys(STEPS).join()}`);
  }
  return step;
});

const limit = flags.limit === undefined ? null : await MemoryLimit.of(positive('limit'));
const turns = await mkdtemp(path.join(tmpdir(), 'quorate-turns-'));
const env = { NODE_OPTIONS: `--import ${LOOP_PROBE}`, QUORATE_LOOP_PROBE: turns };
const cluster = await Cluster.start({ name: 'size', nodes: nodeCount, env, cgroup: limit?.dir });
const db = await cluster.connect({ timeoutMs: 60_000 });
/** The command of this step while it runs, so that it is measured with the nodes. */
let commandPid: number | undefined;
try {
  print(COLUMNS);
  print(COLUMNS.map(() => '---'));
  await load();
  for (const step of steps) await step();
} catch (error) {
  process.stderr.write(`${cluster.tails()}\n`);
  throw error;
} finally {
  await cluster.dispose();
  await limit?.remove();
  await rm(turns, { recursive: true });
}

async function load() {
  const putsInTxn = putsPerTxn(valueBytes);
  let next = 0;
  const loader = async () => {
    while (next < keyCount) {
      const from = next;
      const count = Math.min(putsInTxn, keyCount - next);
      next += count;
      const values = randomBytes(count * valueBytes);
      const valueAt = (i: number) => values.subarray(i * valueBytes, (i + 1) * valueBytes);
      await db.txn({
        do: Array.from({ length: count }, (_, i) => ({ put: keyOf(from + i), value: valueAt(i) })),
      });
    }
  };
  await measure('load', async () => {
    await Promise.all(Array.from({ length: LOADERS }, loader));
    const leader = await cluster.leader();
    const { values } = await leader.status();
    const sizes = [values.coldBytes / MIB, await diskMib(leader.dataDir)].map(figure);
    return `scratch file ${sizes[0]} MiB, data directory ${sizes[1]} MiB`;
  });
}

/** Reads random keys. */
async function gets() {
  const latenciesMs: number[] = [];
  const reader = async () => {
    while (latenciesMs.length < GETS) {
      const begunAt = performance.now();
      const entry = await db.get(keyOf(Math.floor(Math.random() * keyCount)));
      if (entry?.value.length !== valueBytes) throw new Error('a key has lost its value');
      latenciesMs.push(performance.now() - begunAt);
    }
  };
  await measure(`${figure(GETS)} gets`, async () => {
    await Promise.all(Array.from({ length: READERS }, reader));
    return `median ${figure(percentile(latenciesMs, 0.5))} ms, 99 % ${figure(percentile(latenciesMs, 0.99))} ms`;
  });
}

async function scan() {
  await measure('scan', async () => {
    let count = 0;
    for await (const { value } of db.scan({ prefix: 'key-' })) count += value.length === valueBytes ? 1 : 0;
    if (count !== keyCount) throw new Error(`${count} of ${keyCount} records are there`);
    return '';
  });
}

/** Kills a follower, or the only node, and starts it again. */
async function restart() {
  const [node = await cluster.leader()] = await cluster.followers();
  const { commitIndex } = await (await cluster.leader()).status();
  await node.kill9();
  await measure('restart', async () => {
    await startUntilApplied(node, commitIndex);
    return '';
  });
}

async function backup() {
  const file = path.join(cluster.backend.dir, 'backup');
  const output = path.join(cluster.backend.dir, 'restored');
  await measure('backup', async () => {
    await quorate('snapshot', 'save', file, '--endpoints', cluster.endpoints);
    return `${figure((await stat(file)).size / MIB)} MiB`;
  });
  await measure('restore', async () => {
    await quorate('snapshot', 'restore', file, '--dir', output, '--peers', 'n1=127.0.0.1:7401');
    return '';
  });
  for (const each of [file, output]) await rm(each, { recursive: true });
}

/** Measures an empty node until it has the state of the leader. No client writes meanwhile. */
async function catchUp() {
  const [follower] = await cluster.followers();
  const leader = await cluster.leader();
  if (follower === undefined) await quorate('member', 'add', 'n2', '--endpoints', cluster.endpoints);
  else await cluster.wipe(follower);
  const node = follower ?? (await cluster.backend.addNode('n2'));
  const { commitIndex } = await leader.status();
  await measure('catch-up', async () => {
    await startUntilApplied(node, commitIndex);
    return '';
  });
  const statuses = await waitFor('equal logs', async () => await cluster.fullyRecovered(), WAIT_TIMEOUT_MS);
  if (new Set(statuses.map(({ digest }) => digest)).size > 1) {
    throw new Error('the nodes have different states');
  }
}

async function startUntilApplied(node: LocalNode, index: number) {
  node.launch();
  const isDone = async () => {
    const { appliedIndex, leader } = await node.status();
    return appliedIndex >= index && leader !== null;
  };
  await waitFor(
    `${node.id} serves`,
    async () => !node.alive || (await isDone()) || undefined,
    WAIT_TIMEOUT_MS,
  );
  if (!node.alive) throw new Error(`${node.id} exited`);
}

/**
 * Runs a step and prints its row. Processor time and memory are those of the node or command that used most.
 * `work` returns the text of the column "result".
 */
async function measure(name: string, work: () => Promise<string>) {
  const termBefore = db.status().term;
  const before = readCpu(nodePids(), process.pid);
  const cpuBeforeMs = new Map(nodePids().map((pid, at) => [pid, before.servers[at] ?? 0]));
  resetPeakRss(nodePids());
  const used = new Map<number, { cpuMs: number; rssMib: number }>();
  const look = () => {
    for (const pid of commandPid === undefined ? nodePids() : [...nodePids(), commandPid]) {
      const cpuMs = (readCpu([pid], process.pid).servers[0] ?? 0) - (cpuBeforeMs.get(pid) ?? 0);
      // A process that is ending has no memory any more.
      used.set(pid, { cpuMs, rssMib: peakRssMib([pid])[0] || (used.get(pid)?.rssMib ?? 0) });
    }
  };
  const begunAt = Date.now();
  const looking = setInterval(look, LOOK_EVERY_MS);
  const result = await work().finally(() => clearInterval(looking));
  const tookMs = Date.now() - begunAt;
  look();
  const all = [...used.values()];
  const after = { ...readCpu([], process.pid), servers: all.map(({ cpuMs }) => cpuMs) };
  const { othersPercent } = cpuBetween({ ...before, servers: all.map(() => 0) }, after);
  // The probe reports a turn when the next one begins.
  await sleep(LOOK_EVERY_MS);
  const figures = [
    tookMs / 1_000,
    Math.max(...after.servers) / 1_000,
    othersPercent,
    loadavg()[0] ?? Number.NaN,
    await longestTurnMs(begunAt),
    Math.max(...all.map(({ rssMib }) => rssMib)),
  ];
  print([name, ...figures.map(figure), String(db.status().term - termBefore), result]);
}

function nodePids() {
  return cluster.alive.map(({ pid }) => pid);
}

/** Returns the longest turn of any node's event loop since this time; 0 if all were short. */
async function longestTurnMs(sinceMs: number) {
  const texts = await Promise.all(
    (await readdir(turns)).map((pid) => readFile(path.join(turns, pid), 'utf8')),
  );
  const lines = texts.flatMap((text) => text.split('\n')).map((line) => line.split(' ').map(Number));
  return lines.reduce((most, [at = 0, ms = 0]) => (at >= sinceMs ? Math.max(most, ms) : most), 0);
}

async function quorate(...args: readonly string[]) {
  const running = promisify(execFile)(process.execPath, [MAIN, ...args]);
  commandPid = running.child.pid;
  running.child.once('exit', () => (commandPid = undefined));
  await running;
}

function positive(flag: 'keys' | 'value-bytes' | 'nodes' | 'limit') {
  const number = Number(flags[flag]);
  if (!Number.isSafeInteger(number) || number < 1) {
    throw new Error(`--${flag} must be a whole number above 0`);
  }
  return number;
}

function print(cells: readonly string[]) {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
