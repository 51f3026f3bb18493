/**
 * The token that a client of etcd gets for its password, and sends with each call:
 *
 *   login.USER.EXPIRY.SIGNATURE        the user and the signature in base64url; the expiry in milliseconds since 1970
 */
import { sign, verify } from 'node:crypto';
import type { AccessRules } from '../../../kv/access/rules.ts';
import { type PasswordKey, publicKeyOf } from './passwords.ts';
import { remember } from './remember.ts';

/** Clients of etcd log in again when their token is refused. */
export const LOGIN_TTL_MS = 3_600_000;
const TOKEN = /^(login\.([\w-]+)\.(\d{1,15}))\.([\w-]{86})$/u;

export interface Login {
  readonly user: string;
  readonly passwordHash: string;
  readonly expiresAtMs: number;
}

export function createLoginToken(user: string, { privateKey }: PasswordKey, nowMs: number): string {
  const claim = `login.${Buffer.from(user).toString('base64url')}.${nowMs + LOGIN_TTL_MS}`;
  return `${claim}.${sign(null, Buffer.from(claim), privateKey).toString('base64url')}`;
}

export class LoginTokens {
  /** Checking a signature takes about 0.1 ms, which is more than a whole request. */
  readonly #verified = new Map<string, Login>();

  /** Returns null if this is no login token, if it has expired, or if the user's password has changed. */
  check(token: string, rules: AccessRules, nowMs: number): Login | null {
    const login = this.#verified.get(token) ?? this.#verify(token, rules);
    const isValid =
      login !== null &&
      nowMs < login.expiresAtMs &&
      rules.users.get(login.user)?.passwordHash === login.passwordHash;
    return isValid ? login : null;
  }

  #verify(token: string, { users }: AccessRules): Login | null {
    const [, claim, name = '', expiry, signature = ''] = TOKEN.exec(token) ?? [];
    const user = Buffer.from(name, 'base64url').toString();
    const passwordHash = users.get(user)?.passwordHash ?? null;
    if (claim === undefined || passwordHash === null) return null;
    const key = publicKeyOf(passwordHash);
    if (key === null || !verify(null, Buffer.from(claim), key, Buffer.from(signature, 'base64url')))
      return null;
    const login = { user, passwordHash, expiresAtMs: Number(expiry) };
    remember(this.#verified, token, login);
    return login;
  }
}
