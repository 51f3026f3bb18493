/** @module-tag long */
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';

test('a loop over the changes of a cache can read it when closing the client deletes a cached key', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  // The deletion races with the end of the watch.
  for (let round = 0; round < 30; round += 1) {
    const db = await cluster.connect();
    const cache = await db.cache({ prefix: `${round}/` });
    const lease = await db.lease({ ttlMs: 10_000 });
    await cache.waitFor((await db.put(`${round}/a`, '', { lease })).revision);
    const read = async (): Promise<void> => {
      for await (const _ of cache.changes()) expect(cache.size).toBe(0);
    };
    await Promise.all([read(), db.close()]);
  }
});
