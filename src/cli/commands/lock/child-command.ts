/** The command that runs while a lock is held, from its start until all of its processes have exited. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';

import { exponentialBackoffMs } from '../../../base/backoff.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { messageOf } from '../../../base/thrown.ts';
import { sleep } from '../../../base/wait.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { createProcessGroup, type ProcessGroup } from './process-group.ts';
import { Watchdog } from './watchdog.ts';

/**
 * Grace period before the command's processes get SIGKILL. It starts when the lock is revoked. It also starts
 * when the command exits after a stop signal but leaves child processes running.
 */
const KILL_AFTER_MS = 5_000;
/**
 * The interval for polling whether all processes have exited. It starts at `first` and doubles up to `last`.
 */
const POLL_MS = { first: 5, last: 500 } as const;

/**
 * Starts the command, which is killed after `killInMs` unless `setKillDeadline` moves that time. Rejects with
 * INVALID_ARGUMENT
 * if it cannot be started.
 */
export async function startCommand(
  [file = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  { hasTerminal, killInMs }: { readonly hasTerminal: boolean; readonly killInMs: number },
): Promise<ChildCommand> {
  const group = createProcessGroup(hasTerminal);
  const { detached } = group;
  const startedAtMs = performance.now();
  const watchdog = new Watchdog(group.mark);
  watchdog.setKillDeadline(killInMs - (performance.now() - startedAtMs));
  try {
    const child = spawn(file, args, { stdio: 'inherit', env: { ...env, ...group.env }, detached });
    if (child.pid !== undefined) watchdog.setKillTarget(group.killTargetPid(child.pid));
    const command = new ChildCommand(child, group, watchdog);
    await once(child, 'spawn');
    return command;
  } catch (cause) {
    watchdog[Symbol.dispose]();
    // A shell command may have a password among its arguments and variables.
    const shown = file.replace(/([\s=]).*/su, '$1…');
    const message = `failed to run the command: ${messageOf(cause).replace(file, () => shown)}`;
    const details = shown === file ? {} : { hint: "for a shell command use sh -c '…'" };
    throw new QuorateError('INVALID_ARGUMENT', message, { cause, details });
  }
}

export class ChildCommand implements Disposable {
  readonly #child: ChildProcess;
  readonly #group: ProcessGroup;
  readonly #exited: Promise<void>;
  readonly #watchdog: Watchdog;
  #isStopRequested = false;
  #killing: NodeJS.Timeout | undefined;
  /**
   * Kills the command and its child processes. This also runs when this process exits, so that they cannot
   * keep running after the lock is released.
   */
  readonly #killNow = (): void => this.#group.signal(this.#child, 'SIGKILL');

  constructor(child: ChildProcess, group: ProcessGroup, watchdog: Watchdog) {
    this.#watchdog = watchdog;
    this.#child = child;
    this.#group = group;
    this.#exited = new Promise((resolve) => {
      child.once('exit', () => resolve());
    });
    // Sending a signal fails if the command runs as another user (sudo). Ignore that, and keep waiting for
    // its exit.
    child.on('error', () => {});
    process.on('exit', this.#killNow);
  }

  /** Sends a signal to the command only, not to the processes that it started. */
  signalChildOnly(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  signalAll(signal: NodeJS.Signals): void {
    this.#group.signal(this.#child, signal);
  }

  /**
   * Records that the user has sent the command a stop signal. The command itself has unlimited time to exit.
   * Child processes that are still running `KILL_AFTER_MS` after its exit are killed.
   */
  noteStopRequest(): void {
    this.#isStopRequested = true;
    if (this.#hasExited) this.#killAfterGracePeriod();
  }

  /** Sends SIGTERM to all processes, and SIGKILL after `KILL_AFTER_MS`. Called when the lock is revoked. */
  terminateThenKill(): void {
    this.signalAll('SIGTERM');
    this.#killAfterGracePeriod();
  }

  /**
   * Makes the watchdog kill all processes after this time, even if this process is paused. Replaces the time
   * before.
   */
  setKillDeadline(delayMs: number): void {
    this.#watchdog.setKillDeadline(delayMs);
  }

  /** Resolves with the command's exit code when all of its processes have exited. */
  async waitForExit(): Promise<number> {
    await this.#exited;
    if (this.#isStopRequested) this.#killAfterGracePeriod();
    for (let polls = 0; this.#group.isAlive(this.#child); polls += 1) {
      await sleep(systemClock, exponentialBackoffMs(POLL_MS.first, polls, POLL_MS.last));
    }
    const { exitCode, signalCode } = this.#child;
    return exitCode ?? 128 + (signalCode === null ? 0 : constants.signals[signalCode]);
  }

  get #hasExited(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  #killAfterGracePeriod(): void {
    this.#killing ??= setTimeout(this.#killNow, KILL_AFTER_MS);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#killing);
    this.#watchdog[Symbol.dispose]();
    process.off('exit', this.#killNow);
  }
}
