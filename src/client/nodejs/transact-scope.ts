/**
 * Tells whether the running code was called by the function of a `transact` that has not returned yet. For
 * Node.js only.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

import { invalidArgumentError } from '../../wire/errors.ts';
import type { TransactScope } from '../requests/platform.ts';

/**
 * One run of a function. Timers and promises that it has created keep this object after the run has finished.
 */
interface Run {
  readonly client: object;
  isOpen: boolean;
}

/** Holds all enclosing runs, because a function may start a transaction on another client. */
const storage = new AsyncLocalStorage<readonly Run[]>();

export const transactScope: TransactScope = {
  async run(client, body) {
    const run = { client, isOpen: true };
    const enclosing = storage.getStore()?.filter(({ isOpen }) => isOpen) ?? [];
    try {
      return await storage.run([...enclosing, run], body);
    } finally {
      run.isOpen = false;
    }
  },
  checkOutside(client, method, replacement) {
    if (storage.getStore()?.some((run) => run.isOpen && run.client === client) !== true) return;
    const advice = replacement === '' ? '' : `; use ${replacement}`;
    throw invalidArgumentError(
      `${method} inside transact would bypass the transaction${advice}`,
      'to keep the call separate from the transaction, await it inside db.outsideTransaction(async () => …)',
    );
  },
  exit: (work) => (storage.getStore() === undefined ? work() : storage.run([], work)),
};
