/**
 * Rows 45 to 48: operators' mistakes when starting nodes. They need processes: a second process on a
 * directory, a copy of it, or other arguments.
 */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import type { FaultNode } from '../../support/faults/faultable-cluster.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { Processes } from '../../support/harness/processes.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import type { Scenario } from './scenario.ts';
import type { ScenarioContext } from './scenario-context.ts';

const REJECTED_WITHIN_MS = 5_000;

export const directoryTwice: Scenario = {
  row: 45,
  name: "a second process starts on a running node's data directory",
  guarantee: 'the second process exits with DATA_LOCKED; no leader change',
  nodes: 3,
  needs: ['kill9'],
  minOperations: 30,
  async run(context) {
    const cluster = processesOf(context);
    const { leader } = await context.roles();
    const sinceMs = context.now;
    const second = await cluster.backend.launchBeside(leader, { data: cluster.node(leader.id).dataDir });
    const { code } = await second.exit;
    context.measureMs('time until the second process exits', context.now - sinceMs, {
      atMost: REJECTED_WITHIN_MS,
    });
    context.prove('the second process logged DATA_LOCKED', () =>
      second.log.some((line) => line.includes('DATA_LOCKED')),
    );
    if (code === 0) context.addViolation('the second process exited with code 0');
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
    await context.sleep(300);
  },
};

export const nodeTwice: Scenario = {
  row: 46,
  name: 'a clone of a running node starts from a copy of its data directory',
  guarantee: 'the clone exits with MEMBER_RUNNING; the original keeps running',
  nodes: 3,
  needs: ['stop', 'restart'],
  minOperations: 30,
  async run(context) {
    const cluster = processesOf(context);
    // The node with the smallest id connects to the others, so both it and its copy will do that.
    const [original] = cluster.nodes;
    if (original === undefined) throw new Error('the cluster has no nodes');
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-copy-'));
    try {
      await cluster.stop(original);
      await cp(cluster.node(original.id).dataDir, dir, { recursive: true });
      await cluster.restart(original);
      const copy = await cluster.backend.launchBeside(original, { data: dir });
      await waitFor('the clone exits', () => (copy.alive ? undefined : true));
      context.prove('the clone logged MEMBER_RUNNING', () =>
        copy.log.some((line) => line.includes('MEMBER_RUNNING')),
      );
      if (!original.alive) context.addViolation('the original exited');
      await context.timeToService(context.now);
    } finally {
      await rm(dir, { recursive: true });
    }
  },
};

export const wrongCluster: Scenario = {
  row: 47,
  name: 'a follower restarts with the wrong cluster name',
  guarantee: 'its peers reject it with WRONG_CLUSTER; no leader change',
  nodes: 3,
  needs: ['wipe', 'kill9'],
  minOperations: 30,
  async run(context) {
    const cluster = processesOf(context);
    const { followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    await cluster.stop(follower);
    const sinceMs = context.now;
    const extra = await cluster.backend.launchBeside(follower, { cluster: 'another', inPlace: true });
    await waitForLogLine(cluster, [follower], 'WRONG_CLUSTER', extra.log);
    context.prove('the node logged WRONG_CLUSTER', () =>
      extra.log.some((line) => line.includes('WRONG_CLUSTER')),
    );
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
    if (extra.alive) await extra.kill9();
    await cluster.restart(follower);
    await context.sleep(300);
  },
};

export const settingMismatches: Scenario = {
  row: 48,
  name: 'a follower restarts with a different election timeout',
  guarantee: 'the follower serves requests, and the status of every node lists the mismatched setting',
  nodes: 3,
  needs: ['stop', 'restart'],
  minOperations: 30,
  async run(context) {
    const cluster = processesOf(context);
    const { followers } = await context.roles();
    const [follower] = context.take(followers, 1);
    await cluster.stop(follower);
    await cluster.node(follower.id).startWith(['--max-election-timeout-ms', '700']);
    for (const node of cluster.nodes) {
      await waitFor(`${node.id} reports the mismatched setting`, async () => {
        const { settingMismatches: named } = await cluster.status(node);
        return named.some((each) => each.includes('maxElectionTimeoutMs')) ? true : undefined;
      });
    }
    context.prove(`${follower.id} was restarted`, (_, { nodes }) =>
      nodes.some(({ id, starts }) => id === follower.id && starts > 1),
    );
    await context.timeToServiceOnAll(context.now);
    await cluster.stop(follower);
    await cluster.restart(follower);
  },
};

export function processesOf({ cluster }: ScenarioContext): Cluster {
  if (cluster instanceof Cluster && cluster.backend instanceof Processes) return cluster;
  throw new Error('this scenario needs a cluster of processes');
}

async function waitForLogLine(
  cluster: Cluster,
  nodes: readonly FaultNode[],
  code: string,
  also: readonly string[] = [],
): Promise<void> {
  await waitFor(`a node logs ${code}`, async () => {
    const logs = await Promise.all(nodes.map((node) => cluster.logLines(node)));
    return [...logs, also].flat().some((line) => line.includes(code)) ? true : undefined;
  });
}
