/**
 * Limits the work and the guesses of password checks. Results are cached, because HTTP clients send their password with
 * every request, and etcd's client for Go logs in for every stream.
 *
 * A wrong password counts against the pair of address and user. While a pair has no attempts left, even the right
 * password is refused; otherwise the cache would confirm guesses without a limit. Repeating the same wrong password is
 * free, so a program with an old password does not lock out the others on its machine.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { Millis } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { derivePasswordKey, NO_PASSWORD_HASH, type PasswordKey, verifyPassword } from './passwords.ts';

/** A pair has this many attempts at once, and gets one more after each `ATTEMPT_EVERY_MS`. */
export const MAX_ATTEMPTS = 10;
export const ATTEMPT_EVERY_MS: Millis = 2_000;
/** The limits of the hashes that wait. Addresses take turns, so each delays the logins of others by one hash. */
const MAX_WAITING_ADDRESSES = 256;
const MAX_WAITING_PER_ADDRESS = 32;
const MAX_REMEMBERED = 10_000;

export interface PasswordAttempt {
  readonly user: string;
  readonly password: string;
  /** null if there is no such user, or the user has no password. The check then takes the usual time, and fails. */
  readonly hash: string | null;
  /** The client's address, or for IPv6 its network. */
  readonly network: string;
}

interface CachedCheck {
  readonly key: Promise<PasswordKey | null>;
  isWrong: boolean;
}

export class PasswordChecks {
  readonly #now: () => Millis;
  /** By a keyed hash of the attempt, so that the memory of this process holds no password. */
  readonly #checks = new Map<string, CachedCheck>();
  readonly #cacheSalt = randomBytes(16);
  /** For each pair, the time at which it has all its attempts again. */
  readonly #restoredAt = new Map<string, Millis>();
  /** The hashes of each address. The first one of the first address is running. */
  readonly #waiting = new Map<string, (() => Promise<void>)[]>();

  constructor(now: () => Millis) {
    this.#now = now;
  }

  /** Resolves with null if the password is wrong. Rejects with OVERLOADED after too many attempts. */
  async check({ user, password, hash, network }: PasswordAttempt): Promise<PasswordKey | null> {
    const id = createHash('sha256')
      .update(this.#cacheSalt)
      .update(JSON.stringify([user, hash, password]))
      .digest('base64');
    const known = this.#checks.get(id);
    if (known?.isWrong === true) return null;
    const pair = `${network} ${user}`;
    this.#requireAttempt(pair);
    // A refusal that depended on the cache would confirm guesses, too.
    this.#requireRoom(network);
    if (known !== undefined) return await known.key;
    this.#charge(pair, ATTEMPT_EVERY_MS);
    const check = {
      key: this.#enqueue(network, () => verifyPassword(password, hash ?? NO_PASSWORD_HASH)),
      isWrong: false,
    };
    remember(this.#checks, id, check);
    const key = await check.key.catch((error: unknown) => {
      this.#checks.delete(id);
      throw error;
    });
    check.isWrong = key === null;
    if (key !== null) this.#charge(pair, -ATTEMPT_EVERY_MS);
    return key;
  }

  /** Returns the hash for a new password. Rejects with OVERLOADED if too many hashes wait. */
  async hash(password: string, network: string): Promise<string> {
    this.#requireRoom(network);
    return (await this.#enqueue(network, () => derivePasswordKey(password))).hash;
  }

  #requireAttempt(pair: string): void {
    const retryAfterMs =
      (this.#restoredAt.get(pair) ?? 0) - this.#now() - (MAX_ATTEMPTS - 1) * ATTEMPT_EVERY_MS;
    if (retryAfterMs <= 0) return;
    const message = `too many wrong passwords for this user from this address; try again in ${Math.ceil(retryAfterMs / 1_000)} s`;
    throw new QuorateError('OVERLOADED', message, { details: { retryAfterMs } });
  }

  #charge(pair: string, ms: Millis): void {
    remember(this.#restoredAt, pair, Math.max(this.#restoredAt.get(pair) ?? 0, this.#now()) + ms);
  }

  #requireRoom(network: string): void {
    const own = this.#waiting.get(network);
    if (own === undefined ? this.#waiting.size < MAX_WAITING_ADDRESSES : own.length < MAX_WAITING_PER_ADDRESS)
      return;
    throw new QuorateError('OVERLOADED', 'too many passwords wait to be checked; try again');
  }

  #enqueue<T>(network: string, hash: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const isIdle = this.#waiting.size === 0;
      const own = this.#waiting.get(network) ?? [];
      own.push(() => hash().then(resolve, reject));
      this.#waiting.set(network, own);
      if (isIdle) void this.#runWaiting();
    });
  }

  /** Runs one hash at a time, because LevelDB needs the other threads of the pool. Never rejects. */
  async #runWaiting(): Promise<void> {
    for (const [network, own] of this.#waiting) {
      await own[0]?.();
      own.shift();
      this.#waiting.delete(network);
      if (own.length > 0) this.#waiting.set(network, own);
    }
  }
}

/** Adds an entry as the newest, and drops the oldest from a full map. */
function remember<V>(map: Map<string, V>, key: string, value: V): void {
  map.delete(key);
  const [oldest] = map.size === MAX_REMEMBERED ? map.keys() : [];
  if (oldest !== undefined) map.delete(oldest);
  map.set(key, value);
}
