/**
 * Runs attacks without credentials against nodes with TLS: `node anonymous-attack-process.mjs PLAN`. The plan
 * is JSON (attack.mjs). The node rejects most of what they send, so an attack that fails begins again until
 * its time is over. Each runs in a thread of its own, because one that waits for a response cannot be stopped
 * otherwise.
 */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { parentPort, Worker, workerData } from 'node:worker_threads';

import { relayTo } from './tls-relay.mjs';

/** @typedef {import('./attack.mjs').Target} Target */

const AGAIN_MS = 10;

/**
 * @type {{ names: string[], size: 'full' | 'small', eachMs: number, nodes: Target[], leader: string,
 *   localAddress: string }}
 */
const plan = JSON.parse(process.argv[2] ?? '');
if (parentPort === null) await runAll();
else await repeat(workerData, parentPort);

async function runAll() {
  const nodes = await Promise.all(
    plan.nodes.map(async ({ id, client, peer }) => ({
      id,
      client: await relayTo(client, plan.localAddress),
      peer: await relayTo(peer, plan.localAddress),
    })),
  );
  for (const name of plan.names) {
    const argv = process.argv.slice(2);
    const worker = new Worker(new URL(import.meta.url), { argv, workerData: { name, nodes } });
    await once(worker, 'message');
    await pause(plan.eachMs);
    await worker.terminate();
  }
  process.exit(0);
}

/**
 * @param {{ name: string, nodes: Target[] }} task
 * @param {import('node:worker_threads').MessagePort} parent
 */
async function repeat({ name, nodes }, parent) {
  /** @type {{ attack: import('./attack.mjs').Attack }} */
  const { attack } = await import(new URL(`kinds/${name}.mjs`, import.meta.url).href);
  const leader = nodes.find(({ id }) => id === plan.leader);
  if (leader === undefined) throw new Error(`no node ${plan.leader}`);
  const cluster = { nodes, endpoints: `quorate://${nodes.map(({ client }) => client).join(',')}` };
  const { signal } = new AbortController();
  const size = attack[plan.size] ?? attack.full;
  // The attacks expect to be served, and so do not handle every error of a refused connection.
  process.on('uncaughtException', () => {});
  parent.postMessage('begun', []);
  for (;;) {
    await attack.run({ cluster, leader, size, localAddress: plan.localAddress, signal }).catch(() => {});
    await pause(AGAIN_MS);
  }
}
