/** @module-tag long */
import { expect, test } from 'vitest';

import { waitFor } from '../../scripts/support/wait-for.mjs';
import { parseEndpoint } from '../../src/wire/names/endpoints.ts';
import { connect } from '../../src/client/index.ts';
import { type LocalNode, planCluster } from '../support/cluster.ts';
import { Lane } from '../support/faults/lane.ts';
import { LinkProxy } from '../support/faults/link-proxy.ts';
import { report } from '../support/report.ts';

const READS = 200;

/** Makes clients reach the node with a round trip of 80 ms. */
async function farAway({ id, client }: LocalNode): Promise<LinkProxy> {
  const [forth, back] = [new Lane('client', id), new Lane(id, 'client')];
  for (const lane of [forth, back]) lane.become({ kind: 'delay', ms: 40, jitterMs: 0 });
  return await LinkProxy.listen(parseEndpoint(client), forth, back);
}

async function readsAnsweredBy({ client }: LocalNode): Promise<number> {
  const metrics = await (await fetch(`http://${client}/metrics`)).text();
  return Number(/^quorate_request_seconds_count\{kind="read"\} (\d+)/mu.exec(metrics)?.[1] ?? 0);
}

test('a client that is given a far node reads and watches at the near one, also after that has restarted', async () => {
  await using cluster = await planCluster();
  const [near, far, other] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  const [toFar, toOther] = [await farAway(far), await farAway(other)];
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
    for (let round = 0; round < READS / 10; round += 1)
      await Promise.all(Array.from({ length: 10 }, () => db.get('count', { level: 'local' })));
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
