// Cuts the leader of five nodes off while clients write, and checks what the clients were told.
// Usage: node main.mjs [SECONDS], where SECONDS is the length of each of the three phases.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'quorate';
import { startContainerCluster, startTestCluster } from 'quorate/testing';

const phaseMs = Number(process.argv[2] ?? 12) * 1_000;
if (!(phaseMs > 0)) throw new Error(`SECONDS is ${process.argv[2]}; allowed: a positive number`);

console.log('Starting five nodes in containers. The first run also builds their image.');
const cluster = await startContainerCluster({ nodes: 5 }).catch((error) => {
  if (error.code !== 'RESOURCE_UNAVAILABLE') throw error;
  console.log(`No containers, because ${error.message}.\nThe five nodes run in this process instead.`);
  return startTestCluster({ nodes: 5 });
});
const interrupted = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
console.log(`Watch them in the console: ${cluster.nodes[0]?.consoleUrl}\n`);

/** @typedef {import('quorate/testing').TestNode} Node */
/** @type {{ node: Node, key: string, sentMs: number, endMs: number, outcome: string, revision: number }[]} */
const history = [];
/** @type {{ node: Node, atMs: number }[]} when each node said that it was the leader */
const leaders = [];
const state = { startMs: performance.now(), isWriting: true, isBroken: false, isClosing: false };
const now = () => Math.round(performance.now() - state.startMs);
const say = (/** @type {string} */ text) => console.log(`${String(now()).padStart(6)} ms  ${text}`);
const names = (/** @type {readonly Node[]} */ nodes) => nodes.map(({ id }) => id).join(', ');
const clientOf = (/** @type {Node} */ node) => connect(node.url, { discover: false, timeoutMs: 30_000 });

const clients = Promise.allSettled(cluster.nodes.flatMap((node) => [write(node), observe(node)]));
const story = tell().catch((error) => state.isClosing || check(false, `the story ended early: ${error}`));
const exitCode = await Promise.race([
  story.then(() => (state.isBroken ? 1 : 0)),
  interrupted.then(() => 130),
]);
if (exitCode !== 130) console.log(`Verdict: ${state.isBroken ? 'a check FAILED' : 'every guarantee held'}.`);
state.isClosing = true;
await cluster.close();
process.exit(exitCode);

async function tell() {
  say(`${(await cluster.leader()).id} leads. Five clients write, each through one node.`);
  await Promise.all([sleep(phaseMs), untilAnswered(cluster.nodes, 'acknowledged')]);

  const old = await cluster.leader();
  const holder = await clientOf(old);
  const { token, lost } = await holder.lock('report', { ttlMs: 3_000 });
  say(`Ann, a client of ${old.id}, takes a lock and gets the token ${token}.`);
  const majority = cluster.nodes.filter((node) => node !== old).slice(1);
  const minority = await cluster.partition(cluster.nodes.filter((node) => !majority.includes(node)));
  const cutMs = now();
  say(`CUT: ${names(minority)} (with the leader) cannot reach ${names(majority)}.`);
  const elected = await cluster.leader();
  say(`The majority has elected ${elected.id}.`);
  await Promise.all([untilAnswered(majority, 'acknowledged'), untilAnswered(minority), sleep(phaseMs / 2)]);
  const tried = () => history.filter(({ node, sentMs }) => minority.includes(node) && sentMs > cutMs);
  say(`The majority serves. The clients of the minority are told: ${tried().at(-1)?.outcome}.`);

  const db = await clientOf(elected);
  const lock = await db.lock('report', { timeoutMs: 30_000 });
  await db.put('report', 'by Bob', { fence: lock });
  const ann = lost.aborted ? 'could not renew' : 'still holds';
  say(`Ann ${ann} the lock. Bob takes it with the token ${lock.token}, and writes a report.`);
  const late = await db.put('report', 'by Ann', { fence: { lock: 'report', token } }).catch((error) => error);
  check(late.code === 'FENCED', `a late write with Ann's token is rejected: ${late.code}`);
  await sleep(phaseMs / 2);
  const served = tried().filter(({ outcome }) => outcome === 'acknowledged').length;
  check(served === 0, `the minority acknowledged ${served} of ${tried().length} writes`);
  if (state.isBroken) return await checkHistory(db);

  const healMs = now();
  await cluster.heal();
  say(`HEALED: all five nodes follow ${(await cluster.leader()).id}.`);
  await Promise.all([sleep(phaseMs), untilAnswered(cluster.nodes, 'acknowledged')]);
  await checkHistory(holder);
  printTimeline(cutMs, healMs);
}

/** Writes new keys through one node, and records each response. @param {Node} node */
async function write(node) {
  const db = await clientOf(node);
  for (let count = 0; state.isWriting; count += 1) {
    const [key, sentMs] = [`writes/${node.id}/${count}`, now()];
    const answer = await db.put(key, 'x', { timeoutMs: 1_000 }).then(
      ({ revision }) => ({ outcome: 'acknowledged', revision }),
      ({ code, outcome }) => ({ outcome: `${code}, ${outcome}`, revision: NaN }),
    );
    history.push({ node, key, sentMs, endMs: now(), ...answer });
    await sleep(50);
  }
}

/** @param {Node} node */
async function observe(node) {
  for (; state.isWriting; await sleep(100)) {
    const { role } = JSON.parse(await (await fetch(`${node.consoleUrl}v1/status`)).text());
    if (role === 'leader') leaders.push({ node, atMs: now() });
  }
}

/** Waits until each node has responded to a new write. @param {readonly Node[]} nodes */
async function untilAnswered(nodes, outcome = '', sinceMs = now()) {
  const answers = () => history.filter((each) => each.sentMs > sinceMs && each.outcome.includes(outcome));
  for (; !nodes.every((node) => answers().some((each) => each.node === node)); await sleep(50))
    if (now() - sinceMs > 30_000) throw new Error(`${names(nodes)} did not all respond within 30000 ms`);
}

/** A write with an unknown outcome may be in the store or not. @param {import('quorate').Db} db */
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
  say(`${holds ? 'ok' : 'FAILED'}: ${text}`);
  if (!holds) state.isBroken = true;
}

/** @param {number} cutMs @param {number} healMs */
function printTimeline(cutMs, healMs, totalMs = history.at(-1)?.endMs ?? 0) {
  const columns = Math.min(90, Math.floor(totalMs / 250));
  const column = (/** @type {number} */ ms) => Math.min(columns - 1, Math.floor((ms / totalMs) * columns));
  console.log(`\n    ${`${' '.repeat(column(cutMs))}| cut`.padEnd(column(healMs))}| heal`);
  for (const node of cluster.nodes) {
    const row = Array(columns).fill('.');
    for (const each of history)
      if (each.node === node && each.outcome === 'acknowledged') row[column(each.endMs)] = '=';
    for (const each of leaders) if (each.node === node) row[column(each.atMs)] = 'L';
    console.log(`${node.id}  ${row.join('')}`);
  }
  console.log(`    0 ms${`${totalMs} ms`.padStart(columns - 4)}`);
  console.log('    L says that it leads    = its client is served    . its client waits or is rejected\n');
}
