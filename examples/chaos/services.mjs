// Three small services. Each has a version with a typical bug, and a corrected one.
import { QuorateError } from 'quorate-kv';

/** @typedef {import('quorate-kv').Db} Db */
/** @typedef {() => Promise<unknown>} SlowCall a call of another system, which a test can replace */

// These are short, so that a fault of a second or two outlasts them.
const TTL_MS = 1_000;
const TIMEOUT_MS = 1_000;

/**
 * Prints an invoice with the next number of a shop, and returns that number.
 * @typedef {(db: Db, shop: string, print: SlowCall) => Promise<number>} IssueInvoice
 * @type {{ buggy: IssueInvoice, corrected: IssueInvoice }}
 */
export const invoices = {
  // The lock may be lost by the time of the write.
  buggy: (db, shop, print) => withNextNumber(db, shop, print, (key, value) => db.put(key, value)),
  corrected: (db, shop, print) =>
    withNextNumber(db, shop, print, (key, value, lock) => db.put(key, value, { fence: lock })),
};

/**
 * Adds 1 to an account.
 * @typedef {(db: Db, account: string, paymentId: string) => Promise<unknown>} Deposit
 * @type {{ buggy: Deposit, corrected: Deposit }}
 */
export const payments = {
  // A write that has timed out may have been applied.
  buggy: (db, account) => retry(() => db.increment(account, 1, { timeoutMs: TIMEOUT_MS })),
  corrected: (db, account, paymentId) =>
    retry(() =>
      db.txn(
        {
          when: [{ key: `payments/${paymentId}`, version: 0 }],
          do: [{ increment: account }, { put: `payments/${paymentId}`, value: '' }],
        },
        { timeoutMs: TIMEOUT_MS },
      ),
    ),
};

/**
 * Handles a job: gives a customer a bonus point, and sends a notification.
 * @typedef {(db: Db, job: import('quorate-kv').Job<string>, notify: SlowCall) => Promise<void>} GiveBonus
 * @type {{ buggy: GiveBonus, corrected: GiveBonus }}
 */
export const bonuses = {
  async buggy(db, job, notify) {
    await db.increment(`points/${job.value}`); // the job runs again if its worker fails after this line
    await notify();
  },
  async corrected(db, job, notify) {
    await notify();
    await db.transact((tx) => {
      tx.increment(`points/${job.value}`);
      tx.complete(job);
    });
  },
};

/**
 * @param {Db} db
 * @param {string} shop
 * @param {SlowCall} print
 * @param {(key: string, value: string, lock: import('quorate-kv').LockHandle) => Promise<unknown>} store
 */
function withNextNumber(db, shop, print, store) {
  const key = `last-invoice/${shop}`;
  return db.withLock(
    `invoices/${shop}`,
    async (lock) => {
      const number = Number((await db.get(key))?.text() ?? 0) + 1;
      await print();
      await store(key, String(number), lock);
      return number;
    },
    { ttlMs: TTL_MS },
  );
}

/** @param {() => Promise<unknown>} write */
async function retry(write) {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write();
    } catch (error) {
      const isTransient = QuorateError.is(error) && (error.retryable || error.outcome === 'unknown');
      if (attempt === 60 || !isTransient) throw error;
    }
  }
}
