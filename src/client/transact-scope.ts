/** Tells whether the running code was called by the function of a `transact` that has not returned yet. For Node.js only. */
import { AsyncLocalStorage } from 'node:async_hooks';

import type { TransactScope } from './requests/platform.ts';

const storage = new AsyncLocalStorage<{ isOpen: boolean }>();
let openCount = 0;

export const transactScope: TransactScope = {
  async run(body) {
    const scope = { isOpen: true };
    openCount += 1;
    try {
      return await storage.run(scope, body);
    } finally {
      scope.isOpen = false;
      openCount -= 1;
      // Before Node.js 24, an enabled storage slows down every promise of the process.
      if (openCount === 0) storage.disable();
    }
  },
  isInside: () => storage.getStore()?.isOpen === true,
  exit: (work) => (openCount === 0 ? work() : storage.run({ isOpen: false }, work)),
};
