import { Deferred } from '../../server/contract/deferred.ts';
import { EXIT } from './exit-codes.ts';

const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

const unread = new AbortController();

/** Aborts when standard output has lost its reader, as in `scan | head`, so that commands can stop producing output. */
export const nobodyReads: AbortSignal = unread.signal;

export function stopPrinting(): void {
  unread.abort();
}

export interface StoppingOptions {
  /** Synchronous cleanup that runs if the process exits before the graceful stop is complete, as on a second Ctrl-C. */
  readonly atOnce?: () => void;
  /** Whether SIGHUP counts as a request to stop. */
  readonly heedsHangup?: () => boolean;
}

/**
 * Turns SIGTERM, SIGINT, SIGHUP and a closed standard output into a request to stop gracefully. A second SIGTERM or
 * SIGINT ends the process at once. A second SIGHUP does not, because closing a terminal may send two.
 */
export class Stopping implements Disposable {
  /** Resolves with the first signal, or with SIGPIPE if nothing reads the output any more. */
  get asked(): Promise<NodeJS.Signals> {
    return this.#asked.promise;
  }

  readonly #asked = new Deferred<NodeJS.Signals>();
  readonly #atOnce: () => void;
  readonly #listener: (signal: NodeJS.Signals) => void;
  readonly #unread = (): void => this.#asked.resolve('SIGPIPE');

  constructor({ atOnce = () => {}, heedsHangup = () => true }: StoppingOptions = {}) {
    let isAsked = false;
    this.#atOnce = atOnce;
    this.#listener = (signal) => {
      if (signal === 'SIGHUP' && !heedsHangup()) return;
      if (isAsked && signal !== 'SIGHUP') process.exit(EXIT.interrupted);
      isAsked = true;
      this.#asked.resolve(signal);
    };
    for (const signal of SIGNALS) process.on(signal, this.#listener);
    process.on('exit', this.#atOnce);
    nobodyReads.addEventListener('abort', this.#unread);
    if (nobodyReads.aborted) this.#unread();
  }

  [Symbol.dispose](): void {
    for (const signal of SIGNALS) process.off(signal, this.#listener);
    process.off('exit', this.#atOnce);
    nobodyReads.removeEventListener('abort', this.#unread);
  }
}
