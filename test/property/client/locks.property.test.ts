import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { connect, type Db, type LockHandle, QuorateError } from '../../../src/client/index.ts';
import { runs } from '../../support/runs.ts';
import { leftoverKeysAndLeases, waitForContenders } from '../../support/wait-queues.ts';
import { StoreNode } from '../../unit/client/store-node.ts';

const WAIT_QUEUE = '~lock/jobs#';
const MAX_PLACES = 6;

/** `place` is the position in the queue. The first contender has the lock. */
const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ type: fc.constant('comes' as const) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('leaves' as const), place: fc.nat(MAX_PLACES) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('dies' as const), place: fc.nat(MAX_PLACES) }) },
);
type Step = typeof step extends fc.Arbitrary<infer Each> ? Each : never;

interface Contender {
  readonly sequentialKey: string;
  readonly stop: AbortController;
  readonly lock: Promise<LockHandle | QuorateError>;
}

/** Contenders for one lock, in the order in which they came. */
class WaitQueue {
  readonly #db: Db;
  readonly #store: StoreNode;
  readonly #contenders: Contender[] = [];
  readonly tokens: number[] = [];

  constructor(db: Db, store: StoreNode) {
    this.#db = db;
    this.#store = store;
  }

  async happens(each: Step): Promise<void> {
    if (each.type === 'comes') await this.#come();
    else await this.#go(each.place, each.type);
    await this.#firstHasIt();
  }

  async #come(): Promise<void> {
    if (this.#contenders.length === MAX_PLACES) return;
    const stop = new AbortController();
    const lock = this.#db.lock('jobs', { signal: stop.signal }).catch((error: unknown) => {
      if (QuorateError.is(error)) return error;
      throw error;
    });
    const sequentialKeys = await waitForContenders(this.#db, WAIT_QUEUE, this.#contenders.length + 1);
    this.#contenders.push({ sequentialKey: sequentialKeys.at(-1) ?? '', stop, lock });
  }

  async #go(place: number, how: 'leaves' | 'dies'): Promise<void> {
    const [gone] = this.#contenders.splice(place, 1);
    if (gone === undefined) return;
    if (how === 'dies') {
      // The contender's program has ended and its lease has expired, so it does not return.
      const lease = (await this.#db.get(gone.sequentialKey))?.lease ?? 0n;
      gone.stop.abort();
      this.#store.apply({ type: 'leaseRevoke', id: lease });
    }
    gone.stop.abort();
    const lock = await gone.lock;
    if (!QuorateError.is(lock)) await lock.release();
  }

  async #firstHasIt(): Promise<void> {
    const [first] = this.#contenders;
    const lock = await first?.lock;
    if (lock === undefined) return;
    if (QuorateError.is(lock)) throw lock;
    expect(await this.#db.verify(lock)).toEqual({ holds: true, current: lock.token });
    if (this.tokens.at(-1) !== lock.token) this.tokens.push(lock.token);
  }

  async leaveAll(): Promise<void> {
    while (this.#contenders.length > 0) await this.happens({ type: 'leaves', place: 0 });
  }
}

test('while clients request a lock, give up and die, the first in the queue holds it, and no keys remain at the end', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 25 }), async (steps) => {
      await using store = await StoreNode.start();
      await using db = await connect(store.node.url);
      const waitQueue = new WaitQueue(db, store);
      for (const each of steps) await waitQueue.happens(each);
      await waitQueue.leaveAll();
      expect(waitQueue.tokens).toEqual([...new Set(waitQueue.tokens)].toSorted((a, b) => a - b));
      expect(await leftoverKeysAndLeases(db)).toEqual([]);
    }),
    { numRuns: runs(30) },
  );
});
