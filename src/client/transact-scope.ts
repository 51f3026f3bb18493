/**
 * Tells whether the running code was called by the function of a `transact` that has not returned yet. For
 * Node.js only.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

import type { TransactScope } from './requests/platform.ts';

/**
 * One run of a function. Timers and promises that it has created keep this object after the run has finished.
 */
interface Run {
  readonly client: object;
  isOpen: boolean;
}

/** Holds all enclosing runs, because a function may start a transaction on another client. */
const storage = new AsyncLocalStorage<readonly Run[]>();
let openCount = 0;

export const transactScope: TransactScope = {
  async run(client, body) {
    const run = { client, isOpen: true };
    const enclosing = storage.getStore()?.filter(({ isOpen }) => isOpen) ?? [];
    openCount += 1;
    try {
      return await storage.run([...enclosing, run], body);
    } finally {
      run.isOpen = false;
      openCount -= 1;
      // Before Node.js 24, an enabled storage slows down every promise of the process. `disable` is
      // experimental, so a later Node.js may lack it.
      if (openCount === 0) storage.disable?.();
    }
  },
  isInside: (client) => storage.getStore()?.some((run) => run.isOpen && run.client === client) === true,
  exit: (work) => (openCount === 0 ? work() : storage.run([], work)),
};
