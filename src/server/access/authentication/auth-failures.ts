/**
 * Counts and audits requests without an accepted credential. Logs them occasionally, and also the requests
 * that were rejected for their `Host` or `Origin`.
 */
import { addressPrincipal } from '../../../wire/names/client-address.ts';
import type { AuditRecord, AuditSink } from '../../host/audit.ts';
import type { CredentialKind } from '../../host/listening.ts';
import type { Logger } from '../../host/logger.ts';

/** Each kind of warning is logged at most once in this many checks (about one check a second). */
const POLLS_BETWEEN_WARNINGS = 30;
/**
 * The most warnings about names in one such period. Anyone who reaches a port can send any number of names.
 */
const MAX_UNKNOWN_NAMES = 5;

export class AuthFailureLog {
  readonly #log: Logger;
  readonly #audit: Pick<AuditSink, 'record'> | undefined;
  readonly #counts = new Map<CredentialKind, number>();
  #unlogged = 0;
  #last = '';
  #pollsUntilWarning = 0;
  /** The rejections for a name that were logged in the current period of 30 checks. */
  readonly #unknownNames = new Set<string>();
  #polls = 0;

  constructor(log: Logger, audit?: Pick<AuditSink, 'record'>) {
    this.#audit = audit;
    this.#log = log;
  }

  /** The number of requests that failed authentication, by the kind of credential that they had. */
  get counts(): ReadonlyMap<CredentialKind, number> {
    return this.#counts;
  }

  record(
    credential: CredentialKind,
    address: string,
    message: string,
    action: Pick<AuditRecord, 'operation' | 'target'> = { operation: 'connect' },
  ): void {
    const principal = addressPrincipal(address);
    this.#audit?.record({
      audit: 'rejected',
      principal,
      address,
      ...action,
      outcome: 'not-applied',
      code: 'UNAUTHENTICATED',
    });
    this.#counts.set(credential, (this.#counts.get(credential) ?? 0) + 1);
    this.#unlogged += 1;
    this.#last = `${address}: ${message}`;
  }

  /**
   * Logs why a `Host` or `Origin` was rejected, unless this name or too many others were logged in this
   * period.
   */
  recordUnknownName(message: string): void {
    if (this.#unknownNames.has(message) || this.#unknownNames.size >= MAX_UNKNOWN_NAMES) return;
    this.#unknownNames.add(message);
    this.#log.warn({ reason: message }, 'rejected a request for its Host or Origin header');
  }

  /**
   * Logs a summary of the failed authentications since the last summary, if there were any. Call it at
   * regular intervals; it logs at most once in 30 calls.
   */
  logSummary(): void {
    this.#polls += 1;
    if (this.#polls % POLLS_BETWEEN_WARNINGS === 0) this.#unknownNames.clear();
    if (this.#pollsUntilWarning > 0) this.#pollsUntilWarning -= 1;
    if (this.#unlogged === 0 || this.#pollsUntilWarning > 0) return;
    this.#log.warn(
      { rejected: this.#unlogged, last: this.#last },
      'requests without a valid certificate, token or password',
    );
    this.#unlogged = 0;
    this.#pollsUntilWarning = POLLS_BETWEEN_WARNINGS;
  }
}
