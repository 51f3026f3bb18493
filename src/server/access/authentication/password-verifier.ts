/**
 * Limits the guesses of passwords. Results are cached, because HTTP clients send their password with every
 * request, and etcd's client for Go logs in for every stream. The cache responds even if many hashes are
 * queued. A client that gets no quick response learns that its guess is wrong, so each miss costs an attempt,
 * also if it is never hashed:
 *
 *   the user has logged in   a miss costs                              when that is used up
 *   on this connection       the connection's login                    the next rows apply
 *   from this address        an attempt of the pair of address and     even the right password is rejected
 *                            user
 *   elsewhere, or never      that too, and an attempt that all such    without a shared attempt, even the right
 *                            addresses share for the user              password waits in the queue of hashes
 *
 * Repeating the same wrong password is free, so an application with an old password does not lock out the
 * others on its machine.
 */
import { createHash, randomBytes } from 'node:crypto';

import type { Millis } from '../../../base/clock.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { addressPrincipal } from '../../../wire/names/client-address.ts';
import type { LoginClient } from '../../host/listening.ts';
import { addToCache } from './credential-cache.ts';
import { HashQueue } from './hash-queue.ts';
import { hashNewPassword, NO_PASSWORD_HASH, type PasswordKey, verifyPassword } from './passwords.ts';

/** A budget has this many attempts at once, and gets one more after each `ATTEMPT_INTERVAL_MS`. */
export const MAX_ATTEMPTS = 10;
export const ATTEMPT_INTERVAL_MS: Millis = 2_000;

export interface PasswordAttempt {
  readonly user: string;
  readonly password: string;
  /**
   * null if there is no such user, or the user has no password. The check then takes the usual time, and
   * fails.
   */
  readonly hash: string | null;
  readonly client: LoginClient;
  /** The cluster's feature level. */
  readonly level?: number | undefined;
}

interface AttemptBudget {
  /** The time at which it has all its attempts again. */
  restoredAt: Millis;
}

export class PasswordVerifier {
  readonly #now: () => Millis;
  readonly #queue: HashQueue<PasswordKey | null>;
  readonly #salt = randomBytes(16);
  /**
   * By the id of the attempt, a keyed hash, so that they hold no password. Guesses cannot displace a right
   * one.
   */
  readonly #right = new Map<string, PasswordKey>();
  readonly #wrong = new Map<string, null>();
  /** The id of each connection's last attempt, if that was right. */
  readonly #lastRight = new WeakMap<LoginClient['connection'], string>();
  /** The budgets of the pairs that have logged in. */
  readonly #knownPairs = new Map<string, AttemptBudget>();
  /**
   * All other budgets, by 16 bits of a keyed hash. None is evicted, or invented names could restore attempts.
   */
  readonly #budgets = new Map<number, AttemptBudget>();

  constructor(now: () => Millis) {
    this.#now = now;
    this.#queue = new HashQueue(now);
  }

  /** Resolves with null if the password is wrong. Rejects with OVERLOADED if it was not checked. */
  async check(attempt: PasswordAttempt): Promise<PasswordKey | null> {
    const { user, password, hash, client } = attempt;
    const id = this.#digest(JSON.stringify([user, hash, password])).toString('base64');
    if (this.#wrong.has(id)) return null;
    const repeated = this.#lastRight.get(client.connection) === id ? this.#right.get(id) : undefined;
    const pair = `${addressPrincipal(client.address)} ${user}`;
    this.#lastRight.delete(client.connection);
    const key = repeated ?? (await this.#checkWithinBudgets(id, pair, attempt));
    if (key === null) return null;
    addToCache(this.#right, id, key);
    this.#lastRight.set(client.connection, id);
    addToCache(this.#knownPairs, pair, this.#knownPairs.get(pair) ?? { ...this.#budgetOf(pair) });
    return key;
  }

  /** Returns the hash for a new password. Rejects as `hashNewPassword` does, or with OVERLOADED. */
  async hash(password: string, client: LoginClient): Promise<string> {
    const key = await this.#queue.add(null, client, () => hashNewPassword(password));
    if (key === null) throw new Error('failed to derive a key for the new password');
    return key.hash;
  }

  async #checkWithinBudgets(id: string, pair: string, attempt: PasswordAttempt): Promise<PasswordKey | null> {
    const own = this.#knownPairs.get(pair) ?? this.#budgetOf(pair);
    this.#requireAttempt(own);
    const forCache = this.#knownPairs.has(pair) ? own : this.#budgetOf(attempt.user);
    const charged = new Set([own]);
    const mayUseCache = this.#msUntilAttempt(forCache) <= 0;
    if (mayUseCache) {
      const cached = this.#right.get(id) ?? this.#queue.join(id, attempt.client);
      if (cached !== null) return await cached;
      charged.add(forCache);
    }
    this.#charge(charged, ATTEMPT_INTERVAL_MS);
    // Joining is free, so a client may join only a guess that has paid for its look into the cache.
    const key = await this.#queue.add(mayUseCache ? id : null, attempt.client, () =>
      this.#verify(id, attempt),
    );
    if (key !== null) this.#charge(charged, -ATTEMPT_INTERVAL_MS);
    return key;
  }

  async #verify(id: string, { password, hash, level }: PasswordAttempt): Promise<PasswordKey | null> {
    const key = this.#right.get(id) ?? (await verifyPassword(password, hash ?? NO_PASSWORD_HASH, level));
    if (key === null) addToCache(this.#wrong, id, null);
    else addToCache(this.#right, id, key);
    return key;
  }

  #digest(text: string): Buffer {
    return createHash('sha256').update(this.#salt).update(text).digest();
  }

  #budgetOf(name: string): AttemptBudget {
    const slot = this.#digest(name).readUInt16BE();
    return this.#budgets.getOrInsertComputed(slot, () => ({ restoredAt: 0 }));
  }

  #msUntilAttempt({ restoredAt }: AttemptBudget): Millis {
    return restoredAt - this.#now() - (MAX_ATTEMPTS - 1) * ATTEMPT_INTERVAL_MS;
  }

  #requireAttempt(budget: AttemptBudget): void {
    const retryAfterMs = this.#msUntilAttempt(budget);
    if (retryAfterMs <= 0) return;
    const message = `too many failed logins for this user from this address; try again in ${Math.ceil(retryAfterMs / 1_000)} s`;
    throw new QuorateError('OVERLOADED', message, { details: { retryAfterMs } });
  }

  #charge(budgets: Iterable<AttemptBudget>, ms: Millis): void {
    for (const budget of budgets) budget.restoredAt = Math.max(budget.restoredAt, this.#now()) + ms;
  }
}
