/** Logs a warning once a day for each certificate that expires within 30 days, and an error once it has expired. */
import type { Logger } from '../contract/logger.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;
const DAYS = 30;
/** The maximum number of certificates whose last warning is remembered. This bounds the memory. */
const REMEMBERED_MAX = 1_000;

export class EndingCertificates {
  readonly #log: Logger;
  readonly #toldDays = new Map<string, number>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /**
   * Logs a warning if a certificate expires soon, or an error if it has expired. `whose` is the certificate's owner,
   * for the log message. `endsAt` is the expiry time; it and `now` are in milliseconds since 1970.
   */
  look(whose: string, endsAt: number, now: number): void {
    const days = Math.ceil((endsAt - now) / DAY_MS);
    if (days > DAYS || days === this.#toldDays.get(whose)) return;
    if (this.#toldDays.size >= REMEMBERED_MAX) this.#toldDays.clear();
    this.#toldDays.set(whose, days);
    const validUntil = new Date(endsAt).toISOString();
    const renew = 'make a new one with quorate certs';
    if (days > 0) this.#log.warn({ validUntil }, `the certificate of ${whose} expires soon; ${renew}`);
    else this.#log.error({ validUntil }, `the certificate of ${whose} has expired; ${renew}`);
  }
}
