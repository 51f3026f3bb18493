/** Bits flip on the disks of running nodes. Only the nodes' own periodic check reads the affected data. */
import { describe, expect, test } from 'vitest';

import type { ScrubSchedule } from '../../../src/server/host/node-host.ts';
import type { Corruption } from '../../simulator/disk/corruption.ts';
import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { runs } from '../../support/runs.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

/** Checks a small disk completely within a moment, and repeatedly. */
const SCRUB_PACE: ScrubSchedule = {
  bytesPerSecond: 8 * 1024 * 1024,
  initialDelayMs: 100,
  intervalMs: 200,
  retryIntervalMs: 200,
};
const WORKING_MS = 5_000;
const FOUND_WITHIN_MS = 5_000;
const REPLACED_WITHIN_MS = 20_000;

async function until(cluster: LinkedCluster, withinMs: number, done: () => boolean): Promise<void> {
  const endMs = cluster.nowMs + withinMs;
  while (!done()) {
    if (cluster.nowMs > endMs) throw new Error(`it did not come about\n${cluster.recentTrace}`);
    await cluster.run(1);
  }
}

function corrupt({ running }: SimulatedNode): readonly string[] {
  return running?.status().integrity.corrupt ?? [];
}

const CORRUPTIONS: readonly {
  readonly what: string;
  readonly corruption: Corruption;
  readonly said: RegExp;
}[] = [
  {
    what: 'newest block of the log',
    corruption: { kind: 'bit flip', of: 'newest block' },
    said: /^the log at index \d+$/,
  },
  { what: 'snapshot', corruption: { kind: 'bit flip', of: 'snapshot' }, said: /^snapshot \d+-[0-9a-f]{8}$/ },
];

describe.each([1, 2].slice(0, runs(2)))('seed %i', (seed) => {
  test.each(CORRUPTIONS)(
    'a flipped bit in the $what is detected and repaired while the node continues',
    async ({ corruption, said }) => {
      const cluster = new LinkedCluster(seed, 3, { scrubPace: SCRUB_PACE });
      await cluster.run(WORKING_MS);
      const [node] = cluster.nodes;
      if (node === undefined) throw new Error('there are three');
      const { term } = node;
      // Begin after a snapshot and a whole check, or the next snapshot could delete the file before it is read.
      const snapshotIndex = node.running?.status().snapshotIndex;
      await until(cluster, REPLACED_WITHIN_MS, () => node.running?.status().snapshotIndex !== snapshotIndex);
      await until(cluster, FOUND_WITHIN_MS, () => node.running?.status().integrity.scrubbedMsAgo === 0);
      expect(corrupt(node), cluster.recentTrace).toEqual([]);
      expect(node.disk.corruption(corruption)).toBe(true);
      await until(cluster, FOUND_WITHIN_MS, () => corrupt(node).length > 0);
      expect(corrupt(node)[0]).toMatch(said);
      await until(cluster, REPLACED_WITHIN_MS, () => corrupt(node).length === 0);
      // The node was never down, and a restart finds a correct disk.
      expect(node.term).toBe(term);
      node.crash('kill');
      node.start();
      await until(cluster, REPLACED_WITHIN_MS, () => node.running?.status().phase === 'serving');
      expect(cluster.recentTrace).not.toContain('REPAIRING');
    },
  );

  test('a node keeps serving while its disk is unreadable, and replaces its snapshots', {
    tags: ['long'],
  }, async () => {
    const cluster = new LinkedCluster(seed, 3, { scrubPace: SCRUB_PACE });
    await cluster.run(WORKING_MS);
    const node = cluster.nodes[0] ?? expect.unreachable();
    const { running } = node;
    node.disk.setFaults({ readErrorPercent: 100 });
    await until(cluster, FOUND_WITHIN_MS, () => corrupt(node).some((what) => what.startsWith('snapshot')));
    node.disk.setFaults({ readErrorPercent: 0 });
    await until(cluster, REPLACED_WITHIN_MS, () => corrupt(node).length === 0);
    expect(node.running === running, cluster.recentTrace).toBe(true);
    node.crash('power cut');
    node.start();
    await until(cluster, REPLACED_WITHIN_MS, () => node.running?.status().phase === 'serving');
  });

  test('data that is truncated, compacted or written during the check is not reported as corrupt', {
    tags: ['long'],
  }, async () => {
    const cluster = new LinkedCluster(seed, 3, { scrubPace: SCRUB_PACE });
    for (let elections = 0; elections < 8; elections += 1) {
      await cluster.run(WORKING_MS / 4);
      const [leader] = cluster.leaders;
      leader?.crash(elections % 2 === 0 ? 'kill' : 'power cut');
      await cluster.run(WORKING_MS / 4);
      leader?.start();
      expect(cluster.nodes.flatMap(corrupt), cluster.recentTrace).toEqual([]);
    }
    await cluster.run(WORKING_MS);
    expect(cluster.nodes.every(({ running }) => (running?.status().integrity.scrubbedBytes ?? 0) > 0)).toBe(
      true,
    );
  });
});
