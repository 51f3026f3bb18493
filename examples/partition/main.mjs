// Partitions the leader of a five-node cluster while clients write, and verifies their responses.
// Usage: node main.mjs [SECONDS], where SECONDS is the length of each of the three phases.
import { once } from 'node:events';
import { get } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { styleText } from 'node:util';
import { connect } from 'quorate-kv';
import { startContainerCluster, startTestCluster } from 'quorate-kv/testing';

const phaseMs = Number(process.argv[2] ?? 12) * 1_000;
if (!(phaseMs > 0)) throw new Error(`SECONDS is ${process.argv[2]}; allowed: a positive number`);
const hasColor = process.stdout.isTTY && !process.env['NO_COLOR'] && process.env['TERM'] !== 'dumb';
/** @type {typeof styleText} */
const color = (style, text) => (hasColor ? styleText(style, text, { validateStream: false }) : text);

console.log('Starting five nodes in containers.');
let caveat = '';
const cluster = await startContainerCluster({ nodes: 5 }).catch((error) => {
  if (error.code !== 'RESOURCE_UNAVAILABLE') throw error;
  console.log(`Containers are unavailable: ${error.message}.\nThe five nodes run in this process instead.`);
  caveat = ' in one process; no containers were used';
  return startTestCluster({ nodes: 5 });
});
process.removeAllListeners('warning'); // The SDK would warn of the outage that this demo causes.
const interrupted = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
console.log(`Web console: ${cluster.nodes[0]?.consoleUrl}\n`);

/** @typedef {import('quorate-kv/testing').TestNode} Node */
/** @type {{ node: Node, key: string, sentMs: number, endMs: number, outcome: string, revision: number }[]} */
const history = [];
/** @type {{ node: Node, atMs: number }[]} when each node reported that it was the leader */
const leaders = [];
const state = { startMs: performance.now(), isWriting: true, isBroken: false, isClosing: false };
const now = () => Math.round(performance.now() - state.startMs);
const say = (/** @type {string} */ text) => console.log(`${String(now()).padStart(6)} ms  ${text}`);
const names = (/** @type {readonly Node[]} */ nodes) => nodes.map(({ id }) => id).join(', ');
const clientOf = (/** @type {Node} */ node) => connect(node.url, { discover: false, timeoutMs: 30_000 });

const clients = Promise.allSettled(cluster.nodes.flatMap((node) => [write(node), observe(node)]));
const scenario = run().catch((error) => state.isClosing || check(false, `the demo stopped: ${error.stack}`));
const exitCode = await Promise.race([scenario.then(() => Number(state.isBroken)), interrupted]);
if (exitCode === 0) console.log(color('green', `All checks passed${caveat}.`));
if (exitCode === 1) console.log(color('red', `A check FAILED${caveat}.`));
state.isClosing = true;
await cluster.close();
process.exit(typeof exitCode === 'number' ? exitCode : 130);

async function run() {
  say(`${(await cluster.leader()).id} is the leader. Five clients write, each through one node.`);
  await Promise.all([sleep(phaseMs), untilAnswered(cluster.nodes, 'acknowledged')]);

  const old = await cluster.leader();
  const holder = await clientOf(old);
  const { token } = await holder.lock('report', { ttlMs: 3_000 });
  say(`Client A acquires a lock through ${old.id}, with fencing token ${token}.`);
  const majority = cluster.nodes.filter((node) => node !== old).slice(1);
  const minority = await cluster.partition(cluster.nodes.filter((node) => !majority.includes(node)));
  const splitMs = now();
  say(color('yellow', `Network partition: ${names(minority)} cannot reach ${names(majority)}.`));
  const elected = await cluster.leader();
  say(`The majority elects ${elected.id} to replace ${old.id} as the leader.`);
  await Promise.all([untilAnswered(majority, 'acknowledged'), untilAnswered(minority), sleep(phaseMs / 2)]);
  const tried = () => history.filter(({ node, sentMs }) => minority.includes(node) && sentMs > splitMs);
  say(`The majority accepts writes. Writes to the minority fail: ${tried().at(-1)?.outcome}.`);

  const db = await clientOf(elected);
  const lock = await db.lock('report', { timeoutMs: 30_000 });
  await db.put('report', 'by B', { fence: lock });
  say(`Client B acquires the lock after A's lease expires, with fencing token ${lock.token}.`);
  const late = await db.put('report', 'by A', { fence: { lock: 'report', token } }).catch((error) => error);
  check(late.code === 'FENCED', `a write with client A's stale token is rejected: ${late.code}`);
  await sleep(phaseMs / 2);
  const served = tried().filter(({ outcome }) => outcome === 'acknowledged').length;
  check(served === 0, `the minority acknowledged ${served} of ${tried().length} writes`);
  if (state.isBroken) return await checkHistory(db);

  const healMs = now();
  await cluster.heal();
  say(color('yellow', `Partition healed: all nodes agree on the leader ${(await cluster.leader()).id}.`));
  await Promise.all([sleep(phaseMs), untilAnswered(cluster.nodes, 'acknowledged')]);
  await checkHistory(holder);
  printTimeline(splitMs, healMs);
}

/** Writes new keys through one node, and records each response. @param {Node} node */
async function write(node) {
  const db = await clientOf(node);
  for (let count = 0, timeoutMs = 1_000; state.isWriting; count += 1) {
    const key = `writes/${node.id}/${count}`;
    const sentMs = now();
    const answer = await db.put(key, 'x', { timeoutMs }).then(
      ({ revision }) => ({ outcome: 'acknowledged', revision }),
      ({ code, outcome }) => ({ outcome: `${code}, ${outcome}`, revision: NaN }),
    );
    history.push({ node, key, sentMs, endMs: now(), ...answer });
    timeoutMs = answer.outcome === 'acknowledged' ? 1_000 : timeoutMs + 500; // A busy host needs longer.
    await sleep(50);
  }
}

/** @param {Node} node */
async function observe(node) {
  for (; state.isWriting; await sleep(100)) {
    // Unlike `fetch`, this never uses a proxy from the environment.
    const [response] = await once(get(`${node.consoleUrl}v1/status`, { agent: false }), 'response');
    const { role } = JSON.parse(await readText(response));
    if (role === 'leader') leaders.push({ node, atMs: now() });
  }
}

/** Waits until each node has responded to a new write. @param {readonly Node[]} nodes */
async function untilAnswered(nodes, outcome = '', sinceMs = now()) {
  const answers = () => history.filter((each) => each.sentMs > sinceMs && each.outcome.includes(outcome));
  for (; !nodes.every((node) => answers().some((each) => each.node === node)); await sleep(50)) {
    if (now() - sinceMs > 30_000) throw new Error(`${names(nodes)} did not all respond within 30000 ms`);
  }
}

/** A write with an unknown outcome may be in the store or not. @param {import('quorate-kv').Db} db */
async function checkHistory(db) {
  state.isWriting = false;
  await clients;
  const stored = new Map();
  for await (const { key, modRevision } of db.scan({ prefix: 'writes/' })) stored.set(key, modRevision);
  const done = history.filter(({ outcome }) => outcome === 'acknowledged');
  const lost = done.filter(({ key, revision }) => stored.get(key) !== revision).length;
  check(lost === 0, `${lost} of ${done.length} acknowledged writes are lost or were applied twice`);
  const rejected = history.filter(({ outcome }) => outcome.endsWith('not-applied'));
  const applied = rejected.filter(({ key }) => stored.has(key)).length;
  check(applied === 0, `${applied} of ${rejected.length} rejected writes are in the store`);
  const early = history.filter((b) =>
    done.some((a) => a.endMs < b.sentMs && a.revision >= stored.get(b.key)),
  );
  check(early.length === 0, `${early.length} writes are ordered before one that was acknowledged earlier`);
}

/** @param {boolean} holds @param {string} text */
function check(holds, text) {
  say(`${holds ? color('green', 'ok') : color('red', 'FAILED')}: ${text}`);
  if (!holds) state.isBroken = true;
}

/** @param {number} splitMs @param {number} healMs */
function printTimeline(splitMs, healMs, totalMs = history.at(-1)?.endMs ?? 0) {
  const columns = Math.min(90, Math.floor(totalMs / 250));
  const column = (/** @type {number} */ ms) => Math.min(columns - 1, Math.floor((ms / totalMs) * columns));
  console.log(`\n    ${`${' '.repeat(column(splitMs))}| partition `.padEnd(column(healMs))}| healed`);
  const leader = color('bgBlue', 'L');
  const available = color('bgGreen', '=');
  const unavailable = color('bgRed', '.');
  for (const node of cluster.nodes) {
    const row = Array(columns).fill(unavailable);
    for (const each of history) {
      if (each.node === node && each.outcome === 'acknowledged') row[column(each.endMs)] = available;
    }
    for (const each of leaders) if (each.node === node) row[column(each.atMs)] = leader;
    console.log(`${node.id}  ${row.join('')}`);
  }
  console.log(`    0 ms${`${totalMs} ms`.padStart(columns - 4)}`);
  console.log(`    ${leader} leader    ${available} writes succeed    ${unavailable} writes wait or fail\n`);
}
