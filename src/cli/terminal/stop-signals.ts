import { errorWithHint } from '../../wire/errors.ts';
import { EXIT } from './exit-codes.ts';
import { STOP_SIGNALS } from './hangup.ts';
import { isRunByNpm, unwatchNpmParent } from './npm-parent.ts';

/** A signal that follows the first one within this time is npm's copy of it. */
const REPEATED_WITHIN_MS = isRunByNpm ? 500 : 0;

const stdoutClosedController = new AbortController();

/**
 * Aborts when standard output has lost its reader, as in `scan | head`, so that commands can stop producing
 * output.
 */
export const stdoutClosed: AbortSignal = stdoutClosedController.signal;

export function markStdoutClosed(): void {
  stdoutClosedController.abort();
}

/** Throws IO_FAILED if standard output has lost its reader, for a command that is useless unless it finishes. */
export function throwIfStdoutClosed(): void {
  if (!stdoutClosed.aborted) return;
  const hint = 'check the command that reads it';
  throw errorWithHint('IO_FAILED', 'stopped because standard output was closed', hint, {
    outcome: 'not-applied',
  });
}

let hasHungUp = false;

/**
 * Throws ABORTED if the terminal has closed. A command that runs until it is stopped succeeds only if someone
 * has asked it to stop.
 */
export function throwIfHungUp(): void {
  if (!hasHungUp) return;
  throw errorWithHint('ABORTED', 'stopped by SIGHUP', 'to outlive the terminal, run the command with nohup');
}

export interface StopSignalsOptions {
  /**
   * Synchronous cleanup that runs if the process exits before the graceful stop is complete, as on a second
   * Ctrl-C.
   */
  readonly onForcedExit?: () => void;
}

/**
 * Turns `STOP_SIGNALS` and a closed standard output into a request to stop gracefully. A second
 * SIGTERM or SIGINT terminates the process immediately. A second SIGHUP does not, because closing a terminal
 * may send two.
 */
export class StopSignals implements Disposable {
  /** Resolves with the first signal, or with SIGPIPE if nothing reads the output any more. */
  get received(): Promise<NodeJS.Signals> {
    return this.#received.promise;
  }

  readonly #received = Promise.withResolvers<NodeJS.Signals>();
  readonly #onForcedExit: () => void;
  readonly #listener: (signal: NodeJS.Signals) => void;
  readonly #onStdoutClosed = (): void => this.#received.resolve('SIGPIPE');

  constructor({ onForcedExit = () => {} }: StopSignalsOptions = {}) {
    let receivedAtMs: number | null = null;
    this.#onForcedExit = onForcedExit;
    this.#listener = (signal) => {
      // The same signal may end the parent, which must not count as a second signal.
      unwatchNpmParent();
      hasHungUp ||= signal === 'SIGHUP';
      const isSecond = receivedAtMs !== null && performance.now() - receivedAtMs >= REPEATED_WITHIN_MS;
      if (isSecond && signal !== 'SIGHUP') process.exit(EXIT.interrupted);
      receivedAtMs ??= performance.now();
      this.#received.resolve(signal);
    };
    for (const signal of STOP_SIGNALS) process.on(signal, this.#listener);
    process.on('exit', this.#onForcedExit);
    stdoutClosed.addEventListener('abort', this.#onStdoutClosed);
    if (stdoutClosed.aborted) this.#onStdoutClosed();
  }

  [Symbol.dispose](): void {
    for (const signal of STOP_SIGNALS) process.off(signal, this.#listener);
    process.off('exit', this.#onForcedExit);
    stdoutClosed.removeEventListener('abort', this.#onStdoutClosed);
  }
}
