import { EXIT } from './exit-codes.ts';
import { isRunByNpm, unwatchNpmParent } from './npm-parent.ts';

const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;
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

export interface StopSignalsOptions {
  /**
   * Synchronous cleanup that runs if the process exits before the graceful stop is complete, as on a second
   * Ctrl-C.
   */
  readonly onForcedExit?: () => void;
  /** Whether SIGHUP counts as a request to stop. */
  readonly stopsOnSighup?: () => boolean;
}

/**
 * Turns SIGTERM, SIGINT, SIGHUP and a closed standard output into a request to stop gracefully. A second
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

  constructor({ onForcedExit = () => {}, stopsOnSighup = () => true }: StopSignalsOptions = {}) {
    let receivedAtMs: number | null = null;
    this.#onForcedExit = onForcedExit;
    this.#listener = (signal) => {
      // The same signal may end the parent, and a node under `nohup` must outlive it.
      unwatchNpmParent();
      if (signal === 'SIGHUP' && !stopsOnSighup()) return;
      const isSecond = receivedAtMs !== null && performance.now() - receivedAtMs >= REPEATED_WITHIN_MS;
      if (isSecond && signal !== 'SIGHUP') process.exit(EXIT.interrupted);
      receivedAtMs ??= performance.now();
      this.#received.resolve(signal);
    };
    for (const signal of SIGNALS) process.on(signal, this.#listener);
    process.on('exit', this.#onForcedExit);
    stdoutClosed.addEventListener('abort', this.#onStdoutClosed);
    if (stdoutClosed.aborted) this.#onStdoutClosed();
  }

  [Symbol.dispose](): void {
    for (const signal of SIGNALS) process.off(signal, this.#listener);
    process.off('exit', this.#onForcedExit);
    stdoutClosed.removeEventListener('abort', this.#onStdoutClosed);
  }
}
