/**
 * Sends many requests at once, as a program does that uses the cluster like a local directory.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { startCluster } from '../support/cluster.ts';
import { MIB, peakResidentBytes } from '../support/process-memory.ts';
import { testOverTrials } from '../support/trials/trials.ts';

const LARGE = new Uint8Array(MIB).fill(7);
const READS = 600;
const DELETIONS = 60;
const PROGRAMS = 12;
const WRITES_EACH = 20;
/** A node uses about 85 MiB before. Holding all responses would take another `READS` MiB. */
const MAX_PEAK_MIB = 350;

testOverTrials(
  'hundreds of large concurrent reads all succeed, without much memory and without a leader change',
  { tags: ['linux'] },
  async (bound) => {
    await using cluster = await startCluster();
    const db = await cluster.connect({ timeoutMs: 60_000 });
    await db.put('large', LARGE);
    const leader = await cluster.leader();
    const { term } = await leader.status();
    const entries = await Promise.all(Array.from({ length: READS }, () => db.get('large')));
    expect(entries.every((entry) => entry?.value.length === MIB)).toBe(true);
    const after = await leader.status();
    bound(() => expect(after.term).toBe(term));
    expect((await peakResidentBytes(leader.pid)) / MIB).toBeLessThan(MAX_PEAK_MIB);
  },
);

test('many large values are deleted concurrently, and each response contains the deleted value', async () => {
  await using cluster = await startCluster();
  const db = await cluster.connect({ timeoutMs: 20_000 });
  const keys = Array.from({ length: DELETIONS }, (_, place) => `large ${place}`);
  for (const key of keys) await db.put(key, LARGE);
  const deletions = await Promise.all(keys.map((key) => db.delete(key, { returnPrevious: true })));
  expect(deletions.map(({ previous }) => previous[0]?.value.length)).toEqual(keys.map(() => MIB));
});

test('a dozen clients write 20 MB each concurrently: all writes succeed, and no link between nodes is closed', async () => {
  await using cluster = await startCluster();
  const programs = await Promise.all(
    Array.from({ length: PROGRAMS }, () => cluster.connect({ timeoutMs: 60_000 })),
  );
  const writes = programs.flatMap((db, program) =>
    Array.from({ length: WRITES_EACH }, (_, place) => db.put(`${program}/${place}`, LARGE)),
  );
  expect((await Promise.all(writes)).length).toBe(PROGRAMS * WRITES_EACH);
  expect(cluster.nodes.filter((node) => node.tail().includes('"reason":"overflow"'))).toEqual([]);
});

test('unawaited writes of one client take effect in their order, through any node and with any amount of data', async () => {
  await using cluster = await startCluster();
  for (const node of cluster.nodes) {
    const db = await connect(`quorate://${node.client}`, { discover: false, timeoutMs: 60_000 });
    for (const value of ['little', LARGE]) {
      const keys = Array.from({ length: WRITES_EACH }, (_, place) => `${node.id}/${place}`);
      await Promise.all(
        keys.flatMap((key) => [db.put(key, value), db.delete(key), db.put(`${key}/kept`, '')]),
      );
      expect(await db.count({ prefix: `${node.id}/` })).toBe(WRITES_EACH);
    }
    await db.close();
  }
});
