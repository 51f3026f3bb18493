import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Db } from 'quorate-kv';

import type { Attack } from '../attack.ts';

interface Size {
  readonly keys: number;
  readonly untilTakenAgain: boolean;
}

const KEY_BYTES = 4_000;
const CONNECT_MS = 30_000;
/**
 * The SDK retries a write that is rejected with NO_SPACE for this long, so the full nodes stay under
 * pressure.
 */
const WRITE_MS = 10_000;
const KEYS_AT_ONCE = 100;
const WRITERS = 4;
/** History is kept for a minute, including that of deleted keys. */
const RECOVERY_MS = 150_000;
const PAUSE_MS = 500;

export const attack: Attack<Size> = {
  title: 'keys that fill the memory of every node',
  full: { keys: 2_000_000, untilTakenAgain: true },
  small: { keys: 60_000, untilTakenAgain: false },
  heapMiB: 64,
  fillsStore: true,
  async run({ cluster, size, signal }) {
    const db = await connect(cluster.endpoints, { timeoutMs: CONNECT_MS });
    const padding = 'x'.repeat(KEY_BYTES);
    let next = 0;
    const full = new AbortController();
    const write = async () => {
      while (next < size.keys && !full.signal.aborted && !signal.aborted) {
        const keys = Array.from(
          { length: KEYS_AT_ONCE },
          (_, at) => `${next + at}`.padStart(10, '0') + padding,
        );
        next += KEYS_AT_ONCE;
        const puts = keys.map((key) => ({ put: key, value: '' }));
        await db.txn({ do: puts }, { timeoutMs: WRITE_MS }).catch((error) => {
          if (error.code === 'NO_SPACE') full.abort();
        });
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
    if (signal.aborted) return;
    if (!full.signal.aborted) throw new Error(`${next} keys were accepted, and none was rejected`);
    if (size.untilTakenAgain) await takenAgain(db);
    await db.close();
  },
};

/** Deletes the keys and waits until the node accepts writes again. */
async function takenAgain(db: Db) {
  await db.delete({ prefix: '0' });
  const until = performance.now() + RECOVERY_MS;
  while (!(await takes(db))) {
    if (performance.now() > until) throw new Error('no key is accepted after all were deleted');
    await pause(PAUSE_MS);
  }
}

async function takes(db: Db) {
  return await db.put('after', '').then(
    () => true,
    () => false,
  );
}
