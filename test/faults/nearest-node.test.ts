/** @module-tag long */
import { expect, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { parseEndpoint } from '../../src/wire/names/endpoints.ts';
import { type LocalNode, planCluster } from '../support/cluster.ts';
import { Lane } from '../support/faults/lane.ts';
import { LinkProxy } from '../support/faults/link-proxy.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { report } from '../support/report.ts';
import { testOverTrials } from '../support/trials/trials.ts';
import { startZones } from '../support/zones.ts';

const READS = 200;

/** Makes clients reach the node with a round trip of 80 ms. */
async function farAway({ id, client }: LocalNode): Promise<LinkProxy> {
  const forth = new Lane('client', id);
  const back = new Lane(id, 'client');
  for (const lane of [forth, back]) lane.setCondition({ kind: 'delay', ms: 40, jitterMs: 0 });
  return await LinkProxy.listen(parseEndpoint(client), forth, back);
}

async function readsAnsweredBy({ addresses }: LocalNode): Promise<number> {
  const metrics = await (await fetch(`http://${addresses.client}/metrics`)).text();
  return Number(/^quorate_request_duration_seconds_count\{kind="read"\} (\d+)/mu.exec(metrics)?.[1] ?? 0);
}

test('a client that is given a far node reads and watches at the near one, also after that has restarted', async () => {
  await using cluster = await planCluster();
  const near = cluster.node('n1');
  const far = cluster.node('n2');
  const other = cluster.node('n3');
  const toFar = await farAway(far);
  const toOther = await farAway(other);
  try {
    await Promise.all([
      near.start(),
      far.startWith(['--advertise', toFar.address]),
      other.startWith(['--advertise', toOther.address]),
    ]);
    await using db = await connect(`quorate://${toFar.address}`, { timeoutMs: 30_000 });
    const { revision } = await db.put('count', '0');
    const watch = db.watch('count', { from: revision + 1 });
    await watch.started();

    /** Writes until the watch is at one of the nodes, so that it moves between events. */
    const writeUntilAt = async (...nodes: readonly LocalNode[]): Promise<void> => {
      const begunAt = performance.now();
      await waitFor('the watch has moved', async () => {
        await db.increment('count');
        return nodes.find(({ id }) => id === watch.status().node);
      });
      report(`the watch is at ${watch.status().node} after ${Math.round(performance.now() - begunAt)} ms`);
    };
    await writeUntilAt(near);
    await near.kill9();
    await writeUntilAt(far, other);
    await near.start();
    await writeUntilAt(near);

    const before = await readsAnsweredBy(near);
    for (let round = 0; round < READS / 10; round += 1) {
      await Promise.all(Array.from({ length: 10 }, () => db.get('count', { level: 'local' })));
    }
    expect((await readsAnsweredBy(near)) - before).toBeGreaterThanOrEqual(READS);

    const last = await db.increment('count');
    const seen: number[] = [];
    for await (const batch of watch) {
      seen.push(Number(batch.events[0]?.entry?.text()));
      if (batch.revision === last.revision) break;
    }
    expect(seen).toEqual(Array.from({ length: Number(last.value) }, (_, index) => index + 1));
  } finally {
    await Promise.all([toFar.close(), toOther.close()]);
  }
});

testOverTrials(
  'a client finds the replicas of its zone, and keeps its local reads and watches there during switchovers',
  { timeout: 200_000 },
  async (bound) => {
    await using sites = await startZones('aabb', { clientZone: 'b' });
    await sites.place('--voters', 'a=2');
    const far = sites.nodesIn('a');
    const near = sites.nodesIn('b');
    const db = await sites.cluster.connect({ only: far, timeoutMs: 30_000 });
    const watch = db.watch('key');
    await watch.started();
    const isWatchNear = (): boolean => near.some(({ id }) => id === watch.status().node);
    await waitFor('the watch is at a replica', () => isWatchNear() || undefined);

    const farReads = async (): Promise<number> =>
      (await Promise.all(far.map(readsAnsweredBy))).reduce((sum, count) => sum + count);
    const farBefore = await farReads();
    const counts = { reads: 0, withFarWatch: 0 };
    for (const zone of ['b', 'a', 'b', 'a']) {
      const state = { isDone: false };
      const placed = sites.place('--voters', `${zone}=2`).finally(() => void (state.isDone = true));
      while (!state.isDone) {
        await db.get('key', { level: 'local' });
        counts.reads += 1;
        if (!isWatchNear()) counts.withFarWatch += 1;
      }
      await placed;
    }
    const farCount = (await farReads()) - farBefore;
    report(`${farCount} of ${counts.reads} local reads went to the far zone`);
    bound(() => expect(farCount).toBeLessThanOrEqual(counts.reads / 100));
    bound(() => expect(counts.withFarWatch).toBe(0));
    watch.close();
  },
);
