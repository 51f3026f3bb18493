/**
 * A watchdog process that kills the command if this process dies without cleaning up, as on SIGKILL or out of memory.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';

/** Blocks until its standard input, a pipe from this process, is closed, and then kills the target in `$0`. */
const SCRIPT = 'read -r nothing; kill -9 "$0"';

export class Watchdog implements Disposable {
  readonly #executor: ChildProcess;

  /** `target` is the process id to kill, or a negative process group id. */
  constructor(target: number) {
    const stdio = ['pipe', 'ignore', 'ignore'] as const;
    this.#executor = spawn('sh', ['-c', SCRIPT, String(target)], { stdio: [...stdio], detached: true });
    // Ignore a failure to start: on a system without `sh`, the command runs without a watchdog.
    this.#executor.on('error', () => {});
  }

  /** Stops the watchdog. Called after the command has ended. */
  [Symbol.dispose](): void {
    this.#executor.kill('SIGKILL');
  }
}
