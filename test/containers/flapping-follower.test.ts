/**
 * @module-tag docker
 * @module-tag long
 */
import { expect, onTestFinished, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { startContainerCluster } from '../../src/testing/index.ts';
import { nodeImage } from '../support/engine/provided.ts';
import { milliseconds, report } from '../support/report.ts';

const CLIENTS = 50;
const TTL_MS = 10_000;
/** Generous for a busy machine, but far below the longest delay that grace periods can cause. */
const TAKEOVER_TIMEOUT_MS = 40_000;
/** Long enough for the leader to close its link to the follower. */
const PARTITION_MS = 2_000;
const PATIENT = { timeoutMs: 30_000 };

test('while a follower is partitioned repeatedly, an isolated lock holder is replaced and fenced, and 50 live clients keep their locks', {
  timeout: 240_000,
}, async () => {
  const cluster = await startContainerCluster({ nodes: 5, image: nodeImage() });
  // These hooks run in reverse order, so the clients close before the cluster.
  onTestFinished(() => cluster.close(), 60_000);
  const fleet = await Promise.all(
    Array.from({ length: CLIENTS }, async (_, index) => {
      const db = await connect(cluster.url, PATIENT);
      onTestFinished(() => db.close());
      return { db, lock: await db.lock(`worker-${index}`, { ttlMs: TTL_MS }) };
    }),
  );
  const leader = await cluster.leader();
  const [holderNode, flapping] = cluster.nodes.filter((node) => node !== leader);
  if (holderNode === undefined || flapping === undefined) expect.unreachable('there are four followers');
  await using holder = await connect(holderNode.url, { ...PATIENT, discover: false });
  await using probe = await connect(flapping.url, { ...PATIENT, discover: false });
  await using successor = await connect(cluster.url, PATIENT);
  const staleLock = await holder.lock('report', { ttlMs: TTL_MS });

  // The holder's only node stays isolated, so the holder cannot renew its lock.
  await cluster.partition(holderNode);
  const isolatedAt = performance.now();
  const flaps = new AbortController();
  let partitionCount = 0;
  const flap = async (): Promise<void> => {
    while (!flaps.signal.aborted) {
      await cluster.partition(holderNode, flapping);
      partitionCount += 1;
      const read = probe.get('report', { timeoutMs: PARTITION_MS });
      await expect(read).rejects.toMatchObject({ code: expect.stringMatching(/^(?:NO_QUORUM|TIMEOUT)$/u) });
      await cluster.partition(holderNode);
      await probe.get('report');
    }
  };
  const takeOver = async (): Promise<void> => {
    const lock = await successor.lock('report', { signal: AbortSignal.timeout(TAKEOVER_TIMEOUT_MS) });
    report(`takeover after ${milliseconds(performance.now() - isolatedAt)} and ${partitionCount} partitions`);
    await successor.put('report', 'by the successor', { fence: lock });
  };
  await Promise.all([flap(), takeOver().finally(() => flaps.abort())]);
  expect(partitionCount).toBeGreaterThan(1);

  await cluster.heal();
  await expect(holder.put('report', 'too late', { fence: staleLock })).rejects.toMatchObject({
    code: 'FENCED',
  });
  expect((await successor.get('report'))?.text()).toBe('by the successor');
  for (const { db, lock } of fleet) {
    await db.put('heartbeat', 'still the holder', { fence: lock });
  }
});
