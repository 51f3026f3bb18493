/**
 * The token that a client of etcd gets for its password, and sends with each call:
 *
 *   login.USER.EXPIRY.SIGNATURE        the user and the signature in base64url; the expiry in milliseconds since 1970
 *
 * Use extends its life beyond that expiry (login-lifetimes.ts).
 */
import { createHash, sign, verify } from 'node:crypto';

import type { AccessRules } from '../../../kv/access/rules.ts';
import type { VerifiedLogin } from '../../host/listening.ts';
import { addToCache } from './credential-cache.ts';
import { type PasswordKey, publicKeyOf } from './passwords.ts';

const TOKEN = /^(login\.([\w-]+)\.(\d{1,15}))\.([\w-]{86})$/u;

export function createLoginToken(user: string, { privateKey }: PasswordKey, expiresAtMs: number): string {
  const claim = `login.${Buffer.from(user).toString('base64url')}.${expiresAtMs}`;
  return `${claim}.${sign(null, Buffer.from(claim), privateKey).toString('base64url')}`;
}

export class LoginTokens {
  /** Checking a signature takes about 0.1 ms, which is more than a whole request. */
  readonly #verified = new Map<string, VerifiedLogin>();

  /** Returns null if this is no login token, or if the user's password has changed. */
  check(token: string, rules: AccessRules): VerifiedLogin | null {
    const login = this.#verified.get(token) ?? this.#verify(token, rules);
    const isValid = login !== null && rules.users.get(login.user)?.passwordHash === login.passwordHash;
    return isValid ? login : null;
  }

  #verify(token: string, { users }: AccessRules): VerifiedLogin | null {
    const [, claim, name = '', expiry, signature = ''] = TOKEN.exec(token) ?? [];
    const user = Buffer.from(name, 'base64url').toString();
    const passwordHash = users.get(user)?.passwordHash ?? null;
    if (claim === undefined || passwordHash === null) return null;
    const key = publicKeyOf(passwordHash);
    if (key === null || !verify(null, Buffer.from(claim), key, Buffer.from(signature, 'base64url'))) {
      return null;
    }
    const login = { id: idOf(claim), user, userId: idOf(user), passwordHash, expiresAtMs: Number(expiry) };
    addToCache(this.#verified, token, login);
    return login;
  }
}

function idOf(text: string): bigint {
  return createHash('sha256').update(text).digest().readBigInt64BE();
}
