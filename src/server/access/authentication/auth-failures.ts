/** Counts and audits requests without an accepted credential, and logs them occasionally. */
import { addressPrincipal } from '../../../wire/names/principals.ts';
import type { AuditRecord, AuditSink } from '../../runtime/host/audit.ts';
import type { CredentialKind } from '../../runtime/host/listening.ts';
import type { Logger } from '../../runtime/host/logger.ts';

/** The warning about failed authentications is logged at most once in this many checks (about one check a second). */
const POLLS_BETWEEN_WARNINGS = 30;

export class AuthFailureLog {
  readonly #log: Logger;
  readonly #audit: Pick<AuditSink, 'record'> | undefined;
  readonly #counts = new Map<CredentialKind, number>();
  #unlogged = 0;
  #last = '';
  #pollsUntilWarning = 0;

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
   * Logs a summary of the failed authentications since the last summary, if there were any. Call it at regular
   * intervals; it logs at most once in 30 calls.
   */
  logSummary(): void {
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
