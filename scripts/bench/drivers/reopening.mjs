/** The connection ended before the response arrived. */
export class ConnectionClosed extends Error {
  constructor() {
    super('the connection was closed');
  }
}

const PAUSE_MS = 10;

/**
 * A driver that connects to the next server when its connection ends, as the usual clients of these systems do.
 * @param {import('../load.mjs').OpenDriver} openOne @returns {import('../load.mjs').OpenDriver}
 */
export function reopening(openOne) {
  return async (targets) => {
    let attempts = 0;
    let isClosed = false;
    const openNext = async () => {
      for (;;) {
        const target = targets[attempts++ % targets.length] ?? '';
        try {
          return await openOne([target]);
        } catch (error) {
          if (isClosed) throw error;
          await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
        }
      }
    };
    let current = openNext();
    const call = async (
      /** @type {(driver: import('../load.mjs').Driver) => Promise<unknown> | undefined} */ request,
    ) => {
      const mine = current;
      try {
        return await request(await mine);
      } catch (error) {
        if (error instanceof ConnectionClosed && current === mine && !isClosed) current = openNext();
        throw error;
      }
    };
    await current;
    return {
      put: (key, value, timeoutMs) => call((driver) => driver.put(key, value, timeoutMs)),
      get: (key) => call((driver) => driver.get?.(key)),
      localGet: (key) => call((driver) => driver.localGet?.(key)),
      async close() {
        isClosed = true;
        await (await current).close();
      },
    };
  };
}
