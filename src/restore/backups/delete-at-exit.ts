/** Deletes unfinished files if the process exits early, for example after a second Ctrl-C. */
import { rmSync } from 'node:fs';

export function deleteAtExit(target: string): Disposable {
  const remove = (): void => {
    try {
      rmSync(target, { recursive: true, force: true });
    } catch {
      // The process is exiting, so the error cannot be reported.
    }
  };
  process.on('exit', remove);
  return { [Symbol.dispose]: () => void process.off('exit', remove) };
}
