/**
 * Runs attacks without credentials against nodes with TLS:
 *
 *   node test/faults/attacks/anonymous-attack-process.ts PLAN
 *
 * PLAN is a `Plan` as JSON. The node rejects most of what the attacks send, so an attack that fails begins
 * again until its time is over. Each runs in a thread of its own, because an attack that waits for a response
 * cannot be stopped otherwise. The threads inherit `--import`, and so can load TypeScript.
 */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads';

import type { Attack, SizeName, Target } from './attack.ts';
import { relayTo } from './tls-relay.ts';

interface Plan {
  readonly names: readonly string[];
  readonly size: SizeName;
  /** How long each attack runs. */
  readonly eachMs: number;
  readonly nodes: readonly Target[];
  /** The id of the leader. */
  readonly leader: string;
  readonly localAddress: string;
}

interface WorkerData {
  readonly name: string;
  /** The nodes, with the addresses of their relays. */
  readonly nodes: readonly Target[];
}

const AGAIN_MS = 10;

const plan: Plan = JSON.parse(process.argv[2] ?? '');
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

async function repeat({ name, nodes }: WorkerData, parent: MessagePort) {
  const { attack }: { attack: Attack } = await import(new URL(`kinds/${name}.ts`, import.meta.url).href);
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
