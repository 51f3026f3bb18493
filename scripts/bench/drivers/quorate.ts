import type { Watch } from 'quorate-kv';

import { sdkOf, THIS_CHECKOUT } from '../checkout.ts';
import type { Driver } from './contract.ts';

/** Uses the public SDK, like any other program. */
export async function open(targets: readonly string[], checkout?: string, tls?: string): Promise<Driver> {
  const { connect } = await sdkOf(checkout ?? THIS_CHECKOUT);
  const db = await connect(`quorate://${targets.join(',')}`, { tls });
  const watching: Promise<void>[] = [];
  return {
    put: (key, value, timeoutMs, ttlMs) =>
      db.put(key, value, ttlMs === undefined ? { timeoutMs } : { timeoutMs, ttlMs }),
    get: (key, options) => db.get(key, options),
    localGet: (key) => db.get(key, { level: 'local' }),
    lock: async () => (await db.lock('bench')).release(),
    async watch(prefix, hear) {
      const watch = db.watch({ prefix });
      watching.push(listen(watch, hear));
      await watch.started();
    },
    async close() {
      // Attached before the client is closed: watches then fail, and an unhandled rejection would end the
      // process.
      const over = Promise.allSettled(watching);
      await db.close();
      await over;
    },
  };
}

/** Receives events until the watch ends. */
async function listen(watch: Watch, hear: (value: Uint8Array) => void) {
  for await (const { events } of watch) {
    for (const event of events) if (event.type === 'put') hear(event.entry.value);
  }
}
