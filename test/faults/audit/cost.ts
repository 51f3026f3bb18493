/**
 * Measures how much watches slow down writes. The same load runs alternately with and without them on one
 * cluster.
 */

import type { Cluster, Database } from '../../support/cluster.ts';
import { median } from '../../support/trials/figures.ts';
import { WatcherPool } from './watcher-pool.ts';

export interface Cost {
  readonly watches: string;
  readonly writesPerSecond: number;
  /** Relative to the rate without watches. */
  readonly share: number;
}

const ROUNDS = 3;
const ROUND_MS = 3_000;
const LANES = 64;
const VALUE = 'x'.repeat(100);
const KEYS = 1_000;

/** The number of watches on the leader, each of one key. `isWritten`: the load writes these keys. */
const KINDS = [
  { watches: 'no watch', count: 0, isWritten: false },
  { watches: '1 watch of another key', count: 1, isWritten: false },
  { watches: '1,000 watches of other keys', count: KEYS, isWritten: false },
  { watches: '1,000 watches of the keys that are written', count: KEYS, isWritten: true },
];

export async function costOfWatches(cluster: Cluster): Promise<readonly Cost[]> {
  const db = await cluster.connect();
  const leader = await cluster.leader();
  const rates = KINDS.map((): number[] => []);
  await writesPerSecond(db, false);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [kind, { count, isWritten }] of KINDS.entries()) {
      const { revision } = await leader.status();
      const plan = { connections: 1, watchesEach: count, from: revision + 1 };
      using crowd = count === 0 ? null : await WatcherPool.start(leader.client, plan);
      rates[kind]?.push(await writesPerSecond(db, isWritten));
      const ended = (await crowd?.takeReport())?.ended ?? [];
      if (ended.length > 0) throw new Error(`watches failed during the measurement: ${ended[0]}`);
    }
  }
  const without = median(rates[0] ?? []);
  return KINDS.map(({ watches }, kind) => {
    const rate = median(rates[kind] ?? []);
    return { watches, writesPerSecond: rate, share: rate / without };
  });
}

async function writesPerSecond(db: Database, toCrowd: boolean): Promise<number> {
  const until = performance.now() + ROUND_MS;
  let count = 0;
  const lane = async (): Promise<void> => {
    while (performance.now() < until) {
      count += 1;
      const place = count % KEYS;
      await db.put(toCrowd ? WatcherPool.key(0, place) : `load/${place}`, VALUE);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return count / (ROUND_MS / 1_000);
}
