/**
 * Logs a warning once a day for each certificate that expires within 30 days, and an error once it has
 * expired.
 */

import { EXPIRY_WARNING_MS } from '../../../wire/node-defaults.ts';
import type { Logger } from '../../host/logger.ts';

const DAY_MS = 24 * 60 * 60 * 1_000;
const WARNING_DAYS = EXPIRY_WARNING_MS / DAY_MS;
/** The maximum number of certificates whose last warning is remembered. This bounds the memory. */
const MAX_CACHE_ENTRIES = 1_000;

export class ExpiryWarnings {
  readonly #log: Logger;
  readonly #warnedDays = new Map<string, number>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /**
   * Logs a warning if a certificate expires soon, or an error if it has expired. `owner` is the certificate's
   * owner, for the log message. `expiresAt` is the expiry time; it and `now` are in milliseconds since 1970.
   */
  warnIfExpiring(owner: string, expiresAt: number, now: number): void {
    const days = Math.ceil((expiresAt - now) / DAY_MS);
    if (days > WARNING_DAYS || days === this.#warnedDays.get(owner)) return;
    if (this.#warnedDays.size >= MAX_CACHE_ENTRIES) this.#warnedDays.clear();
    this.#warnedDays.set(owner, days);
    const validUntil = new Date(expiresAt).toISOString();
    const renew = 'renew it, for example with quorate certs --dir DIR --renew-all';
    if (days > 0) this.#log.warn({ validUntil }, `the certificate of ${owner} expires soon; ${renew}`);
    else this.#log.error({ validUntil }, `the certificate of ${owner} has expired; ${renew}`);
  }
}
