/** Counts requests without an accepted certificate or token for the metrics, and logs them occasionally. */
import type { Logger } from '../host/logger.ts';

export type Credential = 'none' | 'certificate' | 'token';

/** The warning about failed authentications is logged at most once in this many checks (about one check a second). */
const POLLS_BETWEEN_WARNINGS = 30;

export class AuthFailureLog {
  readonly #log: Logger;
  readonly #counts = new Map<Credential, number>();
  #unlogged = 0;
  #last = '';
  #pollsUntilWarning = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The number of requests that failed authentication, by the kind of credential that they had. */
  get counts(): ReadonlyMap<Credential, number> {
    return this.#counts;
  }

  record(credential: Credential, address: string, message: string): void {
    this.#counts.set(credential, (this.#counts.get(credential) ?? 0) + 1);
    this.#unlogged += 1;
    this.#last = `${address}: ${message}`;
  }

  /**
   * Logs a summary of the failed authentications since the last summary, if there were any. Call it at regular
   * intervals; it logs at most once in 30 calls.
   */
  logSummary(): void {
    if (this.#pollsUntilWarning > 0) this.#pollsUntilWarning -= 1;
    if (this.#unlogged === 0 || this.#pollsUntilWarning > 0) return;
    this.#log.warn(
      { rejected: this.#unlogged, last: this.#last },
      'requests without a valid certificate or token',
    );
    this.#unlogged = 0;
    this.#pollsUntilWarning = POLLS_BETWEEN_WARNINGS;
  }
}
