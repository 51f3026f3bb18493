/**
 * Rows 45 to 48: operators' mistakes when starting nodes. They need processes: a second process on a directory, a copy
 * of it, or other arguments.
 */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { Cluster } from '../harness/cluster.mjs';
import { Processes } from '../harness/processes.mjs';
import { waitFor } from '../harness/wait-for.mjs';
import type { FaultNode } from '../faults/faultable-cluster.ts';
import type { Scenario } from './scenario.ts';
import type { Stage } from './stage.ts';

const REJECTED_WITHIN_MS = 5_000;

export const directoryTwice: Scenario = {
  row: 45,
  name: 'a second process on the data directory of a node that runs',
  promise: 'it ends with DATA_LOCKED, and the first one continues',
  nodes: 3,
  needs: ['kill9'],
  minOperations: 30,
  async play(stage) {
    const cluster = processesOf(stage);
    const { leader } = await stage.roles();
    const sinceMs = stage.now;
    const second = await cluster.backend.launchBeside(leader, { data: cluster.node(leader.id).dataDir });
    const { code } = await second.exit;
    stage.measureMs('it ended after', stage.now - sinceMs, { atMost: REJECTED_WITHIN_MS });
    stage.prove('it said DATA_LOCKED', () => second.log.some((line) => line.includes('DATA_LOCKED')));
    if (code === 0) stage.complain('it ended as if all were well');
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
    await stage.pass(300);
  },
};

export const nodeTwice: Scenario = {
  row: 46,
  name: 'the same node on two machines: a copy of its directory, started beside it',
  promise: 'the others report it, and no acknowledged write is lost',
  nodes: 3,
  needs: ['stop', 'restart'],
  minOperations: 30,
  async play(stage) {
    const cluster = processesOf(stage);
    // The node with the smallest id connects to the others, so both it and its copy will do that.
    const [original, ...others] = cluster.nodes;
    if (original === undefined) throw new Error('there are nodes');
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-copy-'));
    try {
      await cluster.stop(original);
      await cp(cluster.node(original.id).dataDir, dir, { recursive: true });
      await cluster.restart(original);
      const copy = await cluster.backend.launchBeside(original, { data: dir });
      await untilSaid(cluster, others, 'WRONG_NODE');
      stage.prove('a copy ran', () => copy.log.length > 1);
      if (copy.alive) await copy.kill9();
      await stage.servedAfter(stage.now);
    } finally {
      await rm(dir, { recursive: true });
    }
  },
};

export const wrongCluster: Scenario = {
  row: 47,
  name: 'a node started with the name of another cluster',
  promise: 'rejected with WRONG_CLUSTER before any Raft message; the others continue',
  nodes: 3,
  needs: ['wipe', 'kill9'],
  minOperations: 30,
  async play(stage) {
    const cluster = processesOf(stage);
    const { followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    await cluster.stop(follower);
    const sinceMs = stage.now;
    const extra = await cluster.backend.launchBeside(follower, { cluster: 'another', inPlace: true });
    await untilSaid(cluster, [follower], 'WRONG_CLUSTER', extra.log);
    stage.prove('it was rejected', () => extra.log.some((line) => line.includes('WRONG_CLUSTER')));
    stage.measure('leader changes', stage.trace.termsLedAfter(sinceMs), { atMost: 0 });
    if (extra.alive) await extra.kill9();
    await cluster.restart(follower);
    await stage.pass(300);
  },
};

export const settingMismatches: Scenario = {
  row: 48,
  name: 'a node restarted with another election timeout',
  promise: 'it serves, and every node reports the different setting',
  nodes: 3,
  needs: ['stop', 'restart'],
  minOperations: 30,
  async play(stage) {
    const cluster = processesOf(stage);
    const { followers } = await stage.roles();
    const [follower] = stage.some(followers, 1);
    await cluster.stop(follower);
    await cluster.node(follower.id).startWith(['--max-election-timeout-ms', '700']);
    for (const node of cluster.nodes) {
      await waitFor(`${node.id} names the setting`, async () => {
        const { settingMismatches: named } = await cluster.status(node);
        return named.some((each) => each.includes('maxElectionTimeoutMs')) ? true : undefined;
      });
    }
    stage.prove(`${follower.id} was restarted`, (_, { nodes }) =>
      nodes.some(({ id, starts }) => id === follower.id && starts > 1),
    );
    await stage.allServedAfter(stage.now);
    await cluster.stop(follower);
    await cluster.restart(follower);
  },
};

export function processesOf({ cluster }: Stage): Cluster {
  if (cluster instanceof Cluster && cluster.backend instanceof Processes) return cluster;
  throw new Error('this scenario needs a cluster of processes');
}

async function untilSaid(
  cluster: Cluster,
  nodes: readonly FaultNode[],
  code: string,
  also: readonly string[] = [],
): Promise<void> {
  await waitFor(`somebody says ${code}`, async () => {
    const said = await Promise.all(nodes.map((node) => cluster.said(node)));
    return [...said, also].flat().some((line) => line.includes(code)) ? true : undefined;
  });
}
