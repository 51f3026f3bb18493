/**
 * Calls `run`, and fails the simulation on any unhandled promise rejection, which would crash a real Node.js process.
 * The rejection handler is global, so a process can run only one simulation at a time.
 */
import type { Kernel } from '../../kernel/kernel.ts';
import { LawBroken } from '../../laws/model/law.ts';

export async function watchRejections<T>(kernel: Kernel, run: () => Promise<T>): Promise<T> {
  const stray = (reason: unknown): void => {
    const sentence = `unhandled rejection: ${reason instanceof Error ? (reason.stack ?? reason.message) : String(reason)}`;
    kernel.fail(new LawBroken('no promise rejection is unhandled', null, kernel.now(), sentence));
  };
  process.on('unhandledRejection', stray);
  try {
    return await run();
  } finally {
    process.off('unhandledRejection', stray);
  }
}
