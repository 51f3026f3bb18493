/**
 * Keeps a login token valid on every node for `ttlMs` after its last use. Many of etcd's clients log in only
 * once.
 *
 * A token has its first expiry in it. A node that sees a use later than `ttlMs` before the expiry writes a
 * new one to the log (kv/access/login-table.ts). Each expiry includes `renewEveryMs` more, so the uses in
 * that time need no write.
 */
import { MAX_LOGINS } from '../../../kv/access/login-table.ts';
import { MAX_RENEWED_LOGINS } from '../../../ops/access.ts';
import type { OperationOf } from '../../../ops/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { VerifiedLogin } from '../../host/listening.ts';

const RENEWALS_PER_TTL = 12;

export interface LoginLifetimesDeps {
  readonly ttlMs: number;
  /** Returns the expiry in the replicated state; null if this node knows of no renewal. */
  readonly expiryOf: (id: bigint) => number | null;
  /** Whether the node has a leader and has caught up with it. */
  readonly isReady: () => boolean;
  readonly write: (operation: OperationOf<'loginRenew'>) => Promise<unknown>;
}

export class LoginLifetimes {
  readonly renewEveryMs: number;
  readonly #parts: LoginLifetimesDeps;
  /**
   * The uses that no stored expiry covers yet. They keep a token valid on this node, also without a majority.
   */
  readonly #unstored = new Map<bigint, { readonly login: VerifiedLogin; readonly expiresAtMs: number }>();
  #isRenewing = false;

  constructor(parts: LoginLifetimesDeps) {
    this.#parts = parts;
    this.renewEveryMs = Math.ceil(parts.ttlMs / RENEWALS_PER_TTL);
  }

  /** Returns the expiry of a token that is made or renewed now. */
  expiryFrom(nowMs: number): number {
    return Math.ceil(nowMs) + this.#parts.ttlMs + this.renewEveryMs;
  }

  /** Returns `unknown` if the token may have a renewal that this node has not applied. */
  stateOf(login: VerifiedLogin, nowMs: number): 'valid' | 'expired' | 'unknown' {
    if (nowMs < this.#storedExpiryOf(login) || nowMs < (this.#unstored.get(login.id)?.expiresAtMs ?? 0)) {
      return 'valid';
    }
    return this.#parts.isReady() ? 'expired' : 'unknown';
  }

  recordUse(login: VerifiedLogin, nowMs: number): void {
    const expiresAtMs = nowMs + this.#parts.ttlMs;
    if (expiresAtMs <= this.#storedExpiryOf(login)) return;
    if (this.#unstored.size < MAX_LOGINS || this.#unstored.has(login.id)) {
      this.#unstored.set(login.id, { login, expiresAtMs });
    }
  }

  /** Writes the renewals that are due, one write at a time. If a write fails, the next call repeats it. */
  async renew(nowMs: number): Promise<void> {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    const expiresAtMs = this.expiryFrom(nowMs);
    const ttlMs = this.#parts.ttlMs + this.renewEveryMs;
    try {
      for (const [userId, due] of this.#dueByUser(nowMs)) {
        for (let start = 0; start < due.length; start += MAX_RENEWED_LOGINS) {
          const ids = due.slice(start, start + MAX_RENEWED_LOGINS);
          await this.#parts.write({ type: 'loginRenew', userId, ids, expiresAtMs, ttlMs });
          // This includes the tokens for which the table had no room. Their next use asks again.
          for (const id of ids) this.#unstored.delete(id);
        }
      }
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
    } finally {
      this.#isRenewing = false;
    }
  }

  /** Also forgets the uses that are too old, or that the renewal of another node covers. */
  #dueByUser(nowMs: number): ReadonlyMap<bigint, readonly bigint[]> {
    const due = new Map<bigint, bigint[]>();
    for (const { login, expiresAtMs } of this.#unstored.values()) {
      if (expiresAtMs <= Math.max(nowMs, this.#storedExpiryOf(login))) this.#unstored.delete(login.id);
      else due.getOrInsert(login.userId, []).push(login.id);
    }
    return due;
  }

  #storedExpiryOf({ id, expiresAtMs }: VerifiedLogin): number {
    return Math.max(expiresAtMs, this.#parts.expiryOf(id) ?? 0);
  }
}
