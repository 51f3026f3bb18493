/**
 * Causes real trouble in a cluster, and checks with Prometheus that each alert of cluster/prometheus fires and ends.
 * Alerts wait for minutes, and look at hours; here all of that is seconds. Needs Debian's package prometheus.
 *
 *   npm run build && node scripts/campaigns/alerts.mjs [ALERT…]
 */
import { cp, mkdir, mkdtemp, open, readFile, rm, statfs, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { connect, QuorateError } from 'quorate';

import { Cluster } from '../../test/support/harness/cluster.mjs';
import { run } from '../../test/support/engine/command.mjs';
import { findProgram } from '../../test/support/engine/system-packages.mjs';
import { freeAddresses } from '../../test/support/harness/free-ports.mjs';
import { Leftovers } from '../../test/support/harness/leftovers.mjs';
import { buildMachineFaults } from '../../test/support/faults/machine-faults.mjs';
import { waitFor } from '../../test/support/harness/wait-for.mjs';

/** @typedef {import('../../test/support/harness/local-node.mjs').LocalNode} LocalNode */

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const RULES = await readFile(path.join(ROOT, 'cluster/prometheus/quorate.rules.yml'), 'utf8');
const QUORATE = path.join(ROOT, 'dist/bin/quorate.js');
const PATIENCE_MS = 120_000;
/** Some ten thousand long keys fill this heap. */
const SMALL_HEAP = '--max-old-space-size=192';

/** Places in the page that controls the machine below the nodes (test/support/faults/machine-faults.c). */
const CLOCK_AHEAD_NS = 0;
const SYNC_STALL_MS = 12;

const leftovers = new Leftovers();
const machine = await mkdtemp(path.join(tmpdir(), 'quorate-alerts-'));
leftovers.folder(machine);
const page = path.join(machine, 'page');
await writeFile(page, Buffer.alloc(4_096));
const faults = buildMachineFaults(machine);
if ('why' in faults) throw new Error(faults.why);
const variables = { LD_PRELOAD: faults.library, QUORATE_TEST_MACHINE: page, NODE_OPTIONS: SMALL_HEAP };
const cluster = await Cluster.start({
  name: 'alerts',
  tls: true,
  args: ['--drills', '--zone', 'a'],
  env: variables,
});
const tls = String(cluster.backend.clientKeys);
const [address = ''] = await freeAddresses(1);
try {
  const caused = new Set(troubles().flatMap(({ alerts }) => alerts));
  for (const [, name = ''] of RULES.matchAll(/- alert: (\w+)/gu))
    if (!caused.has(name)) throw new Error(`no trouble causes ${name}; add one to this script`);
  await startPrometheus();
  const wanted = process.argv.slice(2);
  for (const { alerts, cause, end } of troubles()) {
    if (wanted.length > 0 && !alerts.some((name) => wanted.includes(name))) continue;
    await cause();
    await waitFor(`${alerts.join(' and ')} firing`, () => areFiring(alerts, true), PATIENCE_MS);
    await end();
    await waitFor(`the end of ${alerts.join(' and ')}`, () => areFiring(alerts, false), PATIENCE_MS);
    process.stdout.write(`fired and ended: ${alerts.join(', ')}\n`);
  }
} finally {
  await leftovers.close();
  await cluster.dispose();
}

/**
 * @typedef {{ alerts: readonly string[], cause: () => Promise<unknown>, end: () => Promise<unknown> }} Trouble
 * @returns {readonly Trouble[]}
 */
function troubles() {
  const [one, two, three] = cluster.nodes;
  if (one === undefined || two === undefined || three === undefined)
    throw new Error('the cluster does not have three nodes');
  const copy = path.join(cluster.backend.folder, 'older-copy');
  /** @param {number} shareOfFree */
  const reserve = async (shareOfFree) => {
    const { bavail, bsize } = await statfs(cluster.backend.folder);
    return ['--disk-reserve-bytes', String(Math.round(bavail * bsize * shareOfFree))];
  };
  return [
    {
      alerts: ['QuorateBackupOverdue'],
      cause: nothing,
      end: () => quorate('snapshot', 'save', path.join(cluster.backend.folder, 'backup')),
    },
    { alerts: ['QuorateDrillOverdue'], cause: nothing, end: () => quorate('drill', 'leader-pause') },
    {
      alerts: ['QuorateNodeDown', 'QuorateQuorumAtRisk'],
      cause: () => three.kill9(),
      end: () => three.start(),
    },
    {
      alerts: ['QuorateNoLeader', 'QuorateNodeBehind'],
      cause: () => Promise.all([two.kill9(), three.kill9()]),
      end: () => Promise.all([two.start(), three.start()]),
    },
    {
      alerts: ['QuorateStateOld'],
      cause: async () => {
        await quorate('placement', 'set', '--voters', 'a=3');
        await Promise.all([two.kill9(), three.kill9()]);
      },
      end: async () => {
        await Promise.all([two.start(), three.start()]);
        await quorate('placement', 'clear');
      },
    },
    {
      alerts: ['QuorateNodeRepaired'],
      cause: async () => {
        await three.stop();
        await cp(three.dataDir, copy, { recursive: true });
        await three.start();
        for (const value of ['1', '2', '3']) await quorate('put', 'newer', value);
        await three.stop();
        await rm(three.dataDir, { recursive: true });
        await cp(copy, three.dataDir, { recursive: true });
        await three.start();
      },
      end: nothing,
    },
    {
      alerts: ['QuorateLeaderChangesOften'],
      cause: async () => {
        for (let change = 0; change < 8; change += 1) await quorate('transfer');
      },
      end: nothing,
    },
    {
      alerts: ['QuorateDiskFilling'],
      cause: async () => {
        await one.stop();
        await one.start([...one.args, ...(await reserve(0.7))]);
      },
      end: restart(one),
    },
    {
      alerts: ['QuorateWritesRejected'],
      cause: async () => {
        for (const node of [one, two]) {
          await node.stop();
          await node.start([...node.args, ...(await reserve(2))]);
        }
      },
      end: async () => {
        for (const node of [one, two]) await restart(node)();
      },
    },
    {
      alerts: ['QuorateClockOff'],
      cause: () => setMachine(CLOCK_AHEAD_NS, 60_000_000_000),
      end: () => setMachine(CLOCK_AHEAD_NS, 0),
    },
    {
      alerts: ['QuorateDiskSlow'],
      cause: async () => {
        await setMachine(SYNC_STALL_MS, 400);
        for (const value of ['1', '2', '3', '4', '5']) await quorate('put', 'slow', value);
      },
      end: () => setMachine(SYNC_STALL_MS, 0),
    },
    {
      alerts: ['QuorateCertificateEnds', 'QuorateCertificateEndsSoon'],
      cause: () => renewCertificates(5),
      end: () => renewCertificates(100),
    },
    {
      alerts: ['QuorateVersionsDiffer'],
      cause: async () => {
        one.use(await otherVersion());
        await restart(one)();
      },
      end: async () => {
        one.use();
        await restart(one)();
      },
    },
    starvedProcess(three),
    manyReads(),
    copiedNode(one),
    {
      alerts: ['QuorateMemoryFilling'],
      cause: fillMemory,
      end: async () => {
        await quorate('delete', '--prefix', 'long/');
        await quorate('compact');
      },
    },
  ];
}

/** The process runs only four times a second, as on an overloaded machine. @param {LocalNode} node @returns {Trouble} */
function starvedProcess(node) {
  const over = new AbortController();
  let starving = Promise.resolve();
  const starve = async () => {
    while (!over.signal.aborted) {
      node.pause();
      await pause(250);
      node.resume();
      await pause(10);
    }
  };
  return {
    alerts: ['QuorateEventLoopSlow'],
    cause: async () => {
      starving = starve();
    },
    end: async () => {
      over.abort();
      await starving;
    },
  };
}

/** Clients keep all nodes busy with reads. @returns {Trouble} */
function manyReads() {
  const over = new AbortController();
  /** @type {Promise<unknown>} */
  let reading = Promise.resolve();
  const read = async (/** @type {LocalNode} */ node) => {
    const db = await cluster.connect({ only: [node], discover: false, timeoutMs: 30_000 });
    // A comparison of a range costs the node much, and the client little.
    const when = Array.from({ length: 100 }, () => ({ prefix: 'many/', version: 1 }));
    while (!over.signal.aborted) await Promise.all([1, 2, 3].map(() => db.txn({ when, do: [] })));
  };
  return {
    alerts: ['QuorateCapacityLow'],
    cause: async () => {
      const db = await cluster.connect({ timeoutMs: 30_000 });
      await Promise.all(Array.from({ length: 1_000 }, (_, at) => db.put(`many/${at}`, '')));
      reading = Promise.all(cluster.nodes.map(read));
    },
    end: async () => {
      over.abort();
      await reading;
    },
  };
}

/**
 * A copy of the node's machine runs beside the original. Both must connect to the others, which the node with the smallest id
 * does. @param {LocalNode} original @returns {Trouble}
 */
function copiedNode(original) {
  /** @type {LocalNode | undefined} */
  let copy;
  return {
    alerts: ['QuorateStatesDiffer'],
    cause: async () => {
      const data = path.join(cluster.backend.folder, 'copied-machine');
      await original.stop();
      await cp(original.dataDir, data, { recursive: true });
      await original.start();
      copy = await cluster.backend.launchBeside(original, { data });
    },
    end: async () => await copy?.kill9(),
  };
}

/** Writes keys until the cluster refuses more. */
async function fillMemory() {
  const db = await connect(cluster.endpoints, { tls, timeoutMs: 30_000 });
  try {
    for (let batch = 0; ; batch += 1) {
      const keys = Array.from({ length: 100 }, (_, at) => `long/${batch}/${at}/`.padEnd(4_000, 'k'));
      await db.txn({ do: keys.map((key) => ({ put: key, value: '' })) });
    }
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'NO_SPACE') throw error;
  } finally {
    await db.close();
  }
}

/** Copies the built package, gives it another version number, and returns its command line. */
async function otherVersion() {
  const folder = path.join(cluster.backend.folder, 'other-version');
  await cp(path.join(ROOT, 'dist'), path.join(folder, 'dist'), { recursive: true });
  await symlink(path.join(ROOT, 'node_modules'), path.join(folder, 'node_modules'));
  await writeFile(path.join(folder, 'package.json'), JSON.stringify({ type: 'module', version: '99.0.0' }));
  return path.join(folder, 'dist/bin/quorate.js');
}

/** For alerts that fire at first, or end by themselves. */
async function nothing() {}

/** @param {LocalNode} node */
function restart(node) {
  return async () => {
    await node.stop();
    await node.start();
  };
}

/** Changes a number of 8 bytes at the start of the page, or one of 4 bytes after it. @param {number} place @param {number} value */
async function setMachine(place, value) {
  const bytes = Buffer.alloc(place === CLOCK_AHEAD_NS ? 8 : 4);
  if (place === CLOCK_AHEAD_NS) bytes.writeBigInt64LE(BigInt(value));
  else bytes.writeInt32LE(value);
  const file = await open(page, 'r+');
  await file.write(bytes, 0, bytes.length, place);
  await file.close();
}

/** @param {number} days */
async function renewCertificates(days) {
  const folder = path.dirname(tls);
  const args = ['certs', '--dir', folder, '--peers', cluster.backend.peers, '--days', String(days)];
  await run(process.execPath, [QUORATE, ...args]);
}

/** @param {readonly string[]} args */
async function quorate(...args) {
  const env = { QUORATE_ENDPOINTS: cluster.endpoints, QUORATE_TLS: tls, QUORATE_TIMEOUT: '30s' };
  return await run(process.execPath, [QUORATE, ...args], { env });
}

async function startPrometheus() {
  const folder = path.join(cluster.backend.folder, 'prometheus');
  await mkdir(folder);
  const rules = RULES.replaceAll(/^ +for: .*\n/gmu, '').replaceAll(/\[(?:1h|\d+m)\]/gu, '[20s]');
  await writeFile(path.join(folder, 'rules.yml'), rules);
  const settings = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.yml'],
    scrape_configs: [
      {
        job_name: 'quorate',
        scheme: 'https',
        tls_config: { ca_file: `${tls}/ca.crt`, cert_file: `${tls}/tls.crt`, key_file: `${tls}/tls.key` },
        static_configs: [{ targets: cluster.nodes.map(({ client }) => client) }],
      },
    ],
  };
  // JSON is YAML.
  await writeFile(path.join(folder, 'prometheus.yml'), JSON.stringify(settings));
  const places = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${folder}/series`];
  const program = findProgram('prometheus') ?? 'prometheus';
  leftovers.born(spawn(program, [...places, `--web.listen-address=${address}`], { stdio: 'ignore' }).pid);
}

/** @param {readonly string[]} names @param {boolean} wanted @returns {Promise<true | undefined>} */
async function areFiring(names, wanted) {
  const { data } = JSON.parse(await (await fetch(`http://${address}/api/v1/alerts`)).text());
  /** @type {readonly { state: string, labels: { alertname: string } }[]} */
  const alerts = data.alerts;
  const firing = new Set(
    alerts.filter(({ state }) => state === 'firing').map(({ labels }) => labels.alertname),
  );
  return names.every((name) => firing.has(name) === wanted) ? true : undefined;
}
