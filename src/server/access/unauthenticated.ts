/** Counts requests without an accepted certificate or token for the metrics, and logs them occasionally. */
import type { Logger } from '../contract/logger.ts';

export type Credential = 'none' | 'certificate' | 'token';

/** The warning about failed authentications is logged at most once in this many checks (about one check a second). */
const QUIET_LOOKS = 30;

export class Unauthenticated {
  readonly #log: Logger;
  readonly #counts = new Map<Credential, number>();
  #untold = 0;
  #last = '';
  #quietLooks = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The number of requests that failed authentication, by the kind of credential that they had. */
  get counts(): ReadonlyMap<Credential, number> {
    return this.#counts;
  }

  take(shown: Credential, address: string, message: string): void {
    this.#counts.set(shown, (this.#counts.get(shown) ?? 0) + 1);
    this.#untold += 1;
    this.#last = `${address}: ${message}`;
  }

  /**
   * Logs a summary of the failed authentications since the last summary, if there were any. Call it at regular
   * intervals; it logs at most once in 30 calls.
   */
  look(): void {
    if (this.#quietLooks > 0) this.#quietLooks -= 1;
    if (this.#untold === 0 || this.#quietLooks > 0) return;
    this.#log.warn(
      { refused: this.#untold, last: this.#last },
      'requests without a valid certificate or token',
    );
    this.#untold = 0;
    this.#quietLooks = QUIET_LOOKS;
  }
}
