import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const REAPER = fileURLToPath(new URL('reaper.ts', import.meta.url));

/**
 * Cleans up processes and directories when `close` is called, and also when this process ends in any way. A
 * separate process does the work (reaper.ts).
 */
export class Leftovers {
  /** It has its own process group, so that Ctrl-C cannot kill it before it has installed its handlers. */
  readonly #reaper = spawn(process.execPath, [REAPER], {
    stdio: ['pipe', 'ignore', 'inherit'],
    detached: true,
  });

  constructor() {
    // A write fails if the reaper has already finished.
    this.#reaper.stdin.on('error', () => {});
  }

  /** `pid` is undefined if the process could not be started. */
  addProcess(pid: number | undefined): void {
    if (pid !== undefined) this.#reaper.stdin.write(`started ${pid}\n`);
  }

  /** Must be called before the system can reuse the process id. */
  removeProcess(pid: number | undefined): void {
    if (pid !== undefined) this.#reaper.stdin.write(`exited ${pid}\n`);
  }

  /** Also unmounts all disks in the directory. */
  addDirectory(path: string): void {
    this.#reaper.stdin.write(`directory ${path}\n`);
  }

  /** Resolves when all processes and directories are gone. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#reaper.exitCode !== null || this.#reaper.signalCode !== null) return resolve();
      this.#reaper.once('exit', () => resolve());
      this.#reaper.stdin.end();
    });
  }
}
