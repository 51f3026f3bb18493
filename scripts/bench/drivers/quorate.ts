import type { Watch } from 'quorate-kv';

import { sdkOf, THIS_CHECKOUT } from '../checkout.ts';
import type { OpenDriver } from '../load.ts';

/** Uses the public SDK, like any other program. */
export async function open(
  targets: Parameters<OpenDriver>[0],
  checkout: Parameters<OpenDriver>[1],
  tls: Parameters<OpenDriver>[2],
): ReturnType<OpenDriver> {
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
