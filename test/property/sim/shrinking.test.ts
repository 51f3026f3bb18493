/**
 * Complete nodes that must release the disk space of deleted data without further writes.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import type { SimulatedNode } from '../../simulator/node/simulated-node.ts';
import { ALL, compact, remove } from '../../unit/kv/store.ts';
import { LinkedCluster } from './connectivity/linked-cluster.ts';

const MINUTE_MS = 60_000;
const VALUE_BYTES = 64 * 1_024;
const TIMING = { heartbeatMs: 500, minElectionTimeoutMs: 2_000, maxElectionTimeoutMs: 4_000 };

function diskBytes({ disk }: SimulatedNode): number {
  const { files, records } = disk.snapshot();
  const log = records.range(Uint8Array.of(0), Uint8Array.of(0xff), Infinity, false);
  return [...files.values(), ...log.map(({ value }) => value)].reduce((sum, { length }) => sum + length, 0);
}

function manifests({ disk }: SimulatedNode): string[] {
  return [...disk.snapshot().files.keys()].filter((name) => name.endsWith('.manifest'));
}

test.each([
  { when: 'without a restart', snapshotLogBytes: 2 ** 18, restartAfterMs: null },
  { when: 'after an immediate restart', snapshotLogBytes: 2 ** 18, restartAfterMs: 0 },
  { when: 'after a restart between the two snapshots', snapshotLogBytes: 2 ** 18, restartAfterMs: MINUTE_MS },
  { when: 'that was only in the log', snapshotLogBytes: 2 ** 30, restartAfterMs: 0 },
])('idle nodes release the space of compacted data $when', async ({ snapshotLogBytes, restartAfterMs }) => {
  const cluster = new LinkedCluster(1, 3, { isIdle: true, timing: TIMING, realSizes: { snapshotLogBytes } });
  const { nodes } = cluster;
  await cluster.put(
    Array.from({ length: 48 }, (_, at) => ({ key: `k${at}`, value: new Uint8Array(VALUE_BYTES) })),
  );
  await cluster.run(MINUTE_MS);
  cluster.send(remove(ALL));
  cluster.send(compact((cluster.leaders[0]?.running?.runtime?.machine.revision ?? 0) + 2));
  await cluster.run(2_000);
  if (restartAfterMs !== null) {
    await cluster.run(restartAfterMs);
    for (const node of nodes) node.crash('kill');
    await cluster.run(1_000);
    for (const node of nodes) node.start();
  }
  expect(Math.min(...nodes.map(diskBytes))).toBeGreaterThan(VALUE_BYTES);

  await cluster.run(5 * MINUTE_MS);
  expect(Math.max(...nodes.map(diskBytes))).toBeLessThan(VALUE_BYTES);
  const settled = nodes.map(manifests);
  expect(settled.map(({ length }) => length)).toEqual([2, 2, 2]);

  for (const node of nodes) node.crash('kill');
  await cluster.run(1_000);
  for (const node of nodes) node.start();
  await cluster.run(4 * MINUTE_MS);
  expect(nodes.map(manifests)).toEqual(settled);
  await cluster.put([{ key: 'after', value: new Uint8Array(1) }]);
});
