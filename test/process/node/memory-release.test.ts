/** @module-tag long */
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { anonymousBytes } from '../../support/process-memory.ts';

const DATA_BYTES = 400 * 1_024 * 1_024;
/** Small values share a block, and large ones have their own. Each kind is half of the data. */
const VALUE_SIZES = [8 * 1_024, 128 * 1_024];
const WRITERS = 16;

test('after a large delete and a compaction, an idle node returns the memory to the operating system', {
  timeout: 420_000,
}, async () => {
  await using cluster = await Cluster.plan({ nodes: 1 });
  await cluster.startAll();
  const pid = cluster.nodes[0]?.pid ?? 0;
  await using db = await connect(cluster.endpoints);
  const emptyBytes = await anonymousBytes(pid);
  for (const size of VALUE_SIZES) {
    const value = Buffer.alloc(size, 1);
    const write = async (writer: number): Promise<void> => {
      for (let key = writer; key < DATA_BYTES / VALUE_SIZES.length / size; key += WRITERS) {
        await db.put(`old/${size}/${key}`, value, { timeoutMs: 60_000 });
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  }
  expect(await anonymousBytes(pid)).toBeGreaterThan(DATA_BYTES);

  await db.delete({ prefix: 'old/' });
  const { revision } = await db.put('new', 'value');
  await db.compact(revision);

  await expect
    .poll(() => anonymousBytes(pid), { interval: 1_000, timeout: 300_000 })
    .toBeLessThan(emptyBytes + DATA_BYTES / 2);
});
