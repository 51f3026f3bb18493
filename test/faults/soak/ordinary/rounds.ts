/**
 * The faults of the long run, one at a time. A restart would hide a leak, so n1 is killed only by the last
 * one.
 */
import { setTimeout as sleep } from 'node:timers/promises';

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { LocalNode } from '../../../support/harness/local-node.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { type FaultKind, faultOf, traceIn } from '../faults.ts';
import { drawInjection, type Injection, shuffled } from '../plan.ts';
import { type Deployment, WAIT_TIMEOUT_MS } from './deployment.ts';
import type { Results } from './results.ts';

const KINDS = [
  'kill -9',
  'a graceful stop',
  'a crash right before a sync',
  'a pause',
  'a slow disk',
  'one node isolated',
  'a partition without a majority',
  'loss on all links',
  'a flapping link',
  'connections reset',
  'responses lost',
  'paused workers',
] as const satisfies readonly (FaultKind | 'paused workers')[];
/** About half of the faults outlast the default lease of 10 s. */
const HOLD_MS = { min: 2_000, max: 20_000 };
const WORKER_PAUSE_MS = 13_000;
const MIN_REST_MS = 5_000;

export async function runRounds(deployment: Deployment, results: Results): Promise<void> {
  const { seed, durationMs, faultEveryMs } = results.options;
  const { nodes } = deployment.cluster;
  const random = new RandomSource(seed).stream('ordinary use');
  const due: (typeof KINDS)[number][] = [];
  await allProgress(results);
  for (
    let atMs = faultEveryMs;
    atMs < durationMs;
    atMs = Math.max(atMs + faultEveryMs, results.nowMs + MIN_REST_MS)
  ) {
    await sleep(Math.max(0, atMs - results.nowMs));
    if (due.length === 0) due.push(...shuffled(random, KINDS.length).flatMap((at) => KINDS[at] ?? []));
    const kind = due.pop() ?? KINDS[0];
    const holdMs = Math.min(random.between(HOLD_MS.min, HOLD_MS.max), faultEveryMs / 2);
    await results.attempt(kind, async () => {
      if (kind === 'paused workers') return await pauseWorkers(deployment, results);
      const strike = drawInjection(random, kind, nodes.length);
      await play(deployment, results, { ...strike, holdMs, order: await targetsOf(deployment, strike) });
    });
  }
  await sleep(Math.max(0, durationMs - results.nowMs));
  await play(deployment, results, {
    kind: 'kill -9',
    amount: nodes.length,
    order: nodes,
    holdMs: HOLD_MS.min,
  });
  await allProgress(results);
}

async function targetsOf(
  { cluster }: Deployment,
  { kind, amount, order, leaderFirst }: Injection,
): Promise<readonly LocalNode[]> {
  const first = leaderFirst ? await cluster.leader().catch(() => []) : [];
  const nodes = [...new Set([first, ...order.map((at) => cluster.nodes[at] ?? [])].flat())];
  return (faultOf(kind).ends?.(amount) ?? 0) > 0 ? nodes.filter(({ id }) => id !== 'n1') : nodes;
}

interface Round extends Pick<Injection, 'kind' | 'amount'> {
  readonly order: readonly LocalNode[];
  readonly holdMs: number;
}

async function play(
  { cluster }: Deployment,
  results: Results,
  { kind, amount, order, holdMs }: Round,
): Promise<void> {
  const { make, trace, ends } = faultOf(kind);
  const atMs = results.nowMs;
  const before = await cluster.proof();
  const mayEnd = order.slice(0, ends?.(amount) ?? 0).filter(({ alive }) => alive);
  results.note(`${kind} (${amount}) at ${order.map(({ id }) => id).join(' ')}, for ${holdMs} ms`);
  await results.attempt(kind, () => make({ cluster, order, amount }));
  await sleep(holdMs);
  results.faults.push({ atMs, isShown: traceIn(await cluster.proof(), trace) > traceIn(before, trace) });
  await cluster.heal();
  // A node that was told to crash at a sync may not have reached it, or may be ending right now.
  for (const node of mayEnd) if (node.alive) await node.kill9();
  for (const node of cluster.nodes.filter(({ alive }) => !alive)) {
    if (!mayEnd.includes(node) || (node.proof.exitCode ?? 0) !== 0) {
      results.violation(node.id, `exited with ${JSON.stringify(await node.exit)}`);
    }
    node.launch();
  }
  await allServe(cluster.nodes);
}

/** Pauses each worker in turn, so that it loses its jobs, and the leadership moves. */
async function pauseWorkers({ programs }: Deployment, results: Results): Promise<void> {
  results.faults.push({ atMs: results.nowMs, isShown: true });
  for (const worker of programs.filter(({ id }) => id.startsWith('worker'))) {
    results.note(`a pause of ${worker.id}, for ${WORKER_PAUSE_MS} ms`);
    worker.pause();
    await sleep(WORKER_PAUSE_MS);
    worker.resume();
  }
}

async function allServe(nodes: readonly LocalNode[]): Promise<void> {
  for (const node of nodes) {
    const serves = async () => {
      await sleep(250);
      const { phase, leader, isCatchingUp } = await node.status();
      return (phase === 'serving' && leader !== null && !isCatchingUp) || undefined;
    };
    await waitFor(`${node.id} serving`, serves, WAIT_TIMEOUT_MS);
  }
}

async function allProgress(results: Results): Promise<void> {
  const sinceMs = results.nowMs;
  await waitFor(
    'progress of all programs',
    () => results.idleSince(sinceMs).length === 0 || undefined,
    WAIT_TIMEOUT_MS,
  );
}
