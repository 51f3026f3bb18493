/** @module-tag long */
import { symlink, truncate } from 'node:fs/promises';
import path from 'node:path';
import { connect } from 'quorate-kv';
import { expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';

const KEYS = 2_000;
const BUDGET_BYTES = 128 * 1_024;

const keyOf = (place: number): string => `key ${String(place).padStart(4, '0')}`;
const valueOf = (place: number): string => `value ${place} `.repeat(50);

test('a node with little memory returns all values; if it loses its scratch file it exits, and a restart restores them', async () => {
  const args = ['--memory-budget-bytes', String(BUDGET_BYTES)];
  const cluster = await Cluster.start({ nodes: 1, args });
  try {
    const node = cluster.node('n1');
    // The scratch file keeps this second name after its original one is removed.
    const scratch = path.join(cluster.backend.dir, 'scratch');
    await symlink(scratch, path.join(node.dataDir, 'quorate.scratch'));
    const db = await connect(cluster.endpoints, { timeoutMs: 60_000 });
    await Promise.all(Array.from({ length: KEYS }, (_, place) => db.put(keyOf(place), valueOf(place))));
    const expectAll = async (): Promise<void> => {
      let place = 0;
      for await (const entry of db.scan({ prefix: 'key ' })) {
        expect([entry.key, entry.text()]).toEqual([keyOf(place), valueOf(place)]);
        place += 1;
      }
      expect(place).toBe(KEYS);
    };
    await expectAll();
    const { values } = await node.status();
    expect(values.memoryBytes).toBeLessThanOrEqual(BUDGET_BYTES);
    expect(values.coldBytes).toBeGreaterThan(KEYS * 500 - BUDGET_BYTES);

    await truncate(scratch);
    const unheard = db.get(keyOf(1), { timeoutMs: 1_000 }).catch(() => null);
    expect(await node.exit).toEqual({ code: 7, signal: null });
    expect(node.tail()).toMatch(
      /"code":"IO_FAILED","hint":"No durable data is lost.*"msg":"the scratch file /u,
    );
    await unheard;

    await node.start();
    await expectAll();
    await db.close();
  } finally {
    await cluster.dispose();
  }
});
