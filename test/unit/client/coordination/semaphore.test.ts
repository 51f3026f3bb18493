import { expect, test } from 'vitest';

import { connect, type Db, type LockHandle } from '../../../../src/client/index.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../../support/wait-queues.ts';
import { StoreNode } from '../store-node.ts';

async function withStore(use: (db: Db) => Promise<void>): Promise<void> {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await use(db);
}

async function releaseAll(...held: readonly LockHandle[]): Promise<void> {
  for (const each of held) await each.release();
}

test('a semaphore admits a fixed number of clients, and the others in their order', async () => {
  await withStore(async (db) => {
    const semaphore = db.semaphore('exports', 2);
    const first = await semaphore.acquire();
    const second = await semaphore.acquire();
    const third = semaphore.acquire();
    await waitForContenders(db, '~semaphore/exports#next/', 1);
    const fourth = semaphore.acquire();
    await waitForContenders(db, '~semaphore/exports#next/', 2);
    // Releases another permit than the first one, because all permits are equal.
    await second.release();
    const next = await third;
    expect(await waitForContenders(db, '~semaphore/exports#next/', 1)).toHaveLength(1);
    await db.put('state', 'x', { fence: next });
    await expect(db.put('state', 'y', { fence: second })).rejects.toMatchObject({ code: 'FENCED' });
    await first.release();
    const last = await fourth;
    expect([first, second, next, last].map(({ token }) => token)).toEqual(
      [first, second, next, last].map(({ token }) => token).toSorted((a, b) => a - b),
    );
    await releaseAll(next, last);
    expect(await leftoverKeysAndLeases(db)).toEqual([]);
  });
});

test.each([0, 1.5, -1])('%s is not a valid number of permits', async (count) => {
  await withStore(async (db) => {
    expect(() => db.semaphore('a', count)).toThrow('permits must be an integer');
  });
});
