/**
 * Measures how long a node that has lost its data is unavailable: `node scripts/campaigns/replacements.mjs --tls`
 *
 * Uses real processes under write load. Members are added and removed. Then each of five nodes is killed, loses its
 * data, and is started with the same command. Further nodes get an older copy of their directory or flipped bits, or
 * leave and join again. Prints the seconds until each of them has a vote and has caught up. Exits with 1 if an
 * acknowledged write is lost, a client's write fails, or a node needs more than 30 s.
 *
 *   --tls          with certificates
 *   --only TEXT    scenarios whose name contains this text
 */
import { execFile } from 'node:child_process';
import { cp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';

import { connect } from 'quorate';

import { Cluster } from '../../test/support/harness/cluster.mjs';
import { figure, table } from '../../test/support/trials/figures.mjs';
import { SteadyWriter } from '../../test/support/trials/steady-writer.mjs';
import { waitFor } from '../../test/support/harness/wait-for.mjs';

/** @typedef {import('../../test/support/harness/local-node.mjs').LocalNode} LocalNode */

const MAIN = fileURLToPath(new URL('../../dist/bin/quorate.js', import.meta.url));
const BOUND_S = 30;
const WRITES_BETWEEN = 200;

const { values } = parseArgs({
  options: { tls: { type: 'boolean', default: false }, only: { type: 'string', default: '' } },
});
/** Takes a snapshot after some seconds, so that there is one to corrupt. */
const cluster = await Cluster.start({ tls: values.tls, args: ['--snapshot-log-bytes', '1048576'] });
const tls = cluster.backend.clientKeys === null ? {} : { tls: cluster.backend.clientKeys };
/** @type {[string, string, number][]} */
const rows = [];

try {
  const db = await connect(cluster.endpoints, tls);
  const writer = new SteadyWriter(db);
  const written = async () => {
    const until = writer.acknowledged.size + WRITES_BETWEEN;
    await waitFor('more writes', () => (writer.acknowledged.size >= until ? true : undefined));
  };
  for (const id of ['n4', 'n5', 'n6']) await timed('added', await cluster.backend.addNode(id), join);
  await quorate('member', 'remove', 'n1');
  await cluster.node('n1').kill9();
  const members = ['n2', 'n3', 'n4', 'n5', 'n6'].map((id) => cluster.node(id));
  const [n2, n3, n4, n5, n6] = members;
  if (!n2 || !n3 || !n4 || !n5 || !n6) throw new Error('there are five');

  /** @type {readonly [string, readonly LocalNode[], (node: LocalNode) => Promise<void>][]} */
  const scenarios = [
    ['data deleted', members, async (node) => await lose(node)],
    [
      'an older copy',
      [n4],
      async (node) => {
        await keepCopy(node);
        await node.start();
        await written();
        await node.kill9();
        await putBack(node);
      },
    ],
    [
      'a copy from before its last replacement',
      [n5],
      async (node) => {
        await keepCopy(node);
        await rm(node.dataDir, { recursive: true });
        await node.start();
        await written();
        await node.kill9();
        await putBack(node);
      },
    ],
    ['a flipped bit in the log', [n2], async (node) => await flip(node, /^log\/.*\.(?:log|ldb)$/u)],
    ['a flipped bit in each snapshot', [n3], async (node) => await flip(node, /snapshot/u)],
    ['a flipped bit in the identity', [n6], async (node) => await flip(node, /^quorate\.identity$/u)],
  ];
  for (const [name, nodes, fault] of scenarios.filter(([each]) => each.includes(values.only))) {
    for (const node of nodes) {
      await written();
      await node.kill9();
      await fault(node);
      await timed(name, node, async () => await node.start());
    }
  }
  for (const [volumes, isKept] of /** @type {const} */ ([
    ['kept', true],
    ['new', false],
  ])) {
    if (!`scaled with ${volumes} volumes`.includes(values.only)) continue;
    for (const node of [n6, n5]) {
      await quorate('member', 'remove', node.id);
      await node.kill9();
      if (!isKept) await lose(node);
    }
    await written();
    for (const node of [n5, n6]) await timed(`scaled with ${volumes} volumes`, node, join);
  }
  await writer.stop();
  const lost = await lostOf(db, writer.acknowledged);
  await db.close();
  const slowest = Math.max(...rows.map(([, , seconds]) => seconds));
  process.stdout.write(
    table([
      ['what happened', 'node', 's'],
      ...rows.map(([what, id, seconds]) => [what, id, figure(seconds)]),
    ]),
  );
  const { acknowledged, failures } = writer;
  process.stdout.write(
    `\n${acknowledged.size} writes acknowledged, ${lost} lost, ${failures.length} failed ${[...new Set(failures)].join()}\n`,
  );
  if (lost > 0 || failures.length > 0 || slowest > BOUND_S) process.exitCode = 1;
} catch (error) {
  for (const node of cluster.nodes) process.stderr.write(`${node.tail(20)}\n\n`);
  throw error;
} finally {
  await cluster.dispose();
}

/** @param {string} what @param {LocalNode} node @param {(node: LocalNode) => Promise<void>} comeBack */
async function timed(what, node, comeBack) {
  const begunAt = performance.now();
  await comeBack(node);
  const seconds = (performance.now() - begunAt) / 1_000;
  rows.push([what, node.id, seconds]);
  process.stderr.write(`${what}: ${node.id} after ${figure(seconds)} s\n`);
}

/** @param {LocalNode} node */
async function join(node) {
  node.launch();
  await quorate('member', 'add', node.id);
  await node.ready();
}

/** @param {LocalNode} node */
async function lose({ dataDir }) {
  await rm(dataDir, { recursive: true });
}

/** @param {LocalNode} node */
async function keepCopy({ dataDir }) {
  await cp(dataDir, `${dataDir}.copy`, { recursive: true });
}

/** @param {LocalNode} node */
async function putBack(node) {
  await lose(node);
  await rename(`${node.dataDir}.copy`, node.dataDir);
}

/** Flips one bit in the middle of each matching file. @param {LocalNode} node @param {RegExp} pattern */
async function flip({ id, dataDir }, pattern) {
  const found = await readdir(dataDir, { recursive: true, withFileTypes: true });
  const files = found.filter((each) => each.isFile()).map((each) => path.join(each.parentPath, each.name));
  const chosen = files.filter((file) => pattern.test(path.relative(dataDir, file)));
  if (chosen.length === 0) throw new Error(`${id} has no file like ${pattern}: ${files.join(' ')}`);
  for (const file of chosen) {
    const bytes = await readFile(file);
    const at = bytes.length >> 1;
    if (bytes.length > 0) bytes[at] = (bytes[at] ?? 0) ^ 1;
    await writeFile(file, bytes);
  }
}

/** @param {readonly string[]} words */
async function quorate(...words) {
  const keys = cluster.backend.clientKeys === null ? [] : ['--tls', cluster.backend.clientKeys];
  const all = [MAIN, ...words, '--endpoints', cluster.endpoints, ...keys];
  await promisify(execFile)(process.execPath, all);
}

/** @param {Awaited<ReturnType<typeof connect>>} db @param {ReadonlyMap<string, number>} acknowledged */
async function lostOf(db, acknowledged) {
  /** @type {Map<string, number>} */
  const found = new Map();
  for await (const { key, modRevision } of db.scan({ prefix: 'steady/' })) found.set(key, modRevision);
  return [...acknowledged].filter(([key, revision]) => found.get(key) !== revision).length;
}
