import { sdkOf, THIS_CHECKOUT } from '../checkout.mjs';

/**
 * Uses the public SDK, like any other program.
 * @param {readonly string[]} targets @param {{ readonly user?: string, readonly password?: string }} [login]
 * @returns {Promise<import('../load.mjs').Driver>}
 */
export async function open(targets, checkout = THIS_CHECKOUT, login = {}) {
  const { connect } = await sdkOf(checkout);
  const db = await connect(`quorate://${targets.join(',')}`, login);
  /** @type {Promise<void>[]} */
  const watching = [];
  return {
    put: (key, value, timeoutMs, ttlMs) =>
      db.put(key, value, ttlMs === undefined ? { timeoutMs } : { timeoutMs, ttlMs }),
    get: (key) => db.get(key),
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

/**
 * Receives events until the watch ends.
 * @param {import('quorate').Watch} watch
 * @param {(value: Uint8Array) => void}
 * hear
 */
async function listen(watch, hear) {
  for await (const { events } of watch) {
    for (const event of events) if (event.type === 'put') hear(event.entry.value);
  }
}
