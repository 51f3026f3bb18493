import type { Db } from '../../src/client/index.ts';

/** Waits until there are exactly `count` keys with this prefix, and returns them in order. */
export async function waitForContenders(db: Db, prefix: string, count: number): Promise<readonly string[]> {
  const keys = new Set<string>();
  for await (const { events, ...batch } of db.watch({ prefix }, { from: 'snapshot' })) {
    for (const { type, key } of events) {
      if (type === 'put') keys.add(key);
      else keys.delete(key);
    }
    if (keys.size === count && (batch.type !== 'snapshot' || batch.isLast)) break;
  }
  return [...keys].toSorted();
}

/** Everything that locks and elections have left in the store: keys and leases. */
export async function leftoverKeysAndLeases(db: Db): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const { key } of db.scan({ prefix: '~' })) found.push(key);
  for await (const { id } of db.leases.list()) found.push(`lease ${id}`);
  return found;
}
