/**
 * Calls `run` and turns any unhandled promise rejection, which would end a real Node.js process, into a broken law. The
 * handler is global, so only one simulation can run at a time in a process.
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
