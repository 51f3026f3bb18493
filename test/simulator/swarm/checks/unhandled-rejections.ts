/**
 * Calls `run`, and fails the simulation on any unhandled promise rejection, which would crash a real Node.js
 * process. The rejection handler is global, so a process can run only one simulation at a time.
 */

import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { Kernel } from '../../kernel/kernel.ts';

export async function failOnUnhandledRejection<T>(kernel: Kernel, run: () => Promise<T>): Promise<T> {
  const stray = (reason: unknown): void => {
    const detail = `unhandled rejection: ${Error.isError(reason) ? (reason.stack ?? reason.message) : String(reason)}`;
    kernel.fail(new InvariantViolation('no promise rejection is unhandled', null, kernel.now(), detail));
  };
  process.on('unhandledRejection', stray);
  try {
    return await run();
  } finally {
    process.off('unhandledRejection', stray);
  }
}
