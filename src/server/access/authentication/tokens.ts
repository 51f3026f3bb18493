/**
 * Makes access tokens, and finds the token of a request. Tokens are long and random, so a fast hash protects
 * them.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

import { tokenIdOf } from '../../../kv/access/credentials.ts';
import type { AccessRules, AccessToken } from '../../../kv/access/rules.ts';
import { PASSWORD_TOKEN_PREFIX, TOKEN_SUBPROTOCOL } from '../../../wire/http/handshake.ts';

const TOKEN_BYTES = 32;

export function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString('base64url');
}

/** Whether `text` has the form of the tokens from `newToken`. */
export function isTokenText(text: string): boolean {
  return /^[\w-]{43}$/u.test(text.trim());
}

export function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

/** Returns the record of an access token, or null if the token is unknown or has expired. */
export function findToken({ tokens }: AccessRules, token: string, nowMs: number): AccessToken | null {
  const hash = hashToken(token);
  const found = tokens.get(tokenIdOf(hash));
  const isSame = found !== undefined && timingSafeEqual(Buffer.from(found.hash), Buffer.from(hash));
  return isSame && nowMs < (found.expiresAtMs ?? Infinity) ? found : null;
}

/**
 * Returns the token of a request, or null if it has none. The token is normally in the `authorization`
 * header; the prefix `Bearer` is optional, because etcd clients omit it. Browsers cannot set that header for
 * a WebSocket, so they send the token as a WebSocket subprotocol instead. `Basic` credentials are returned in
 * the form that they have as a subprotocol.
 */
export function extractToken({
  authorization,
  'sec-websocket-protocol': protocols,
}: Pick<IncomingHttpHeaders, 'authorization' | 'sec-websocket-protocol'>): string | null {
  if (authorization === undefined && protocols === undefined) return null;
  const [, basic, token] = /^(?:Bearer +|(Basic) +)?(\S+)$/iu.exec(authorization ?? '') ?? [];
  if (token !== undefined) return basic === undefined ? token : `${PASSWORD_TOKEN_PREFIX}${token}`;
  const offered = protocols?.split(',').map((each) => each.trim()) ?? [];
  return offered.find((each) => each.startsWith(TOKEN_SUBPROTOCOL))?.slice(TOKEN_SUBPROTOCOL.length) ?? null;
}

/** Returns the user and password of `Basic` credentials (RFC 7617), or null for any other token. */
export function parsePasswordToken(
  token: string | null,
): { readonly user: string; readonly password: string } | null {
  if (token?.startsWith(PASSWORD_TOKEN_PREFIX) !== true) return null;
  const [user = '', ...rest] = Buffer.from(token.slice(PASSWORD_TOKEN_PREFIX.length), 'base64')
    .toString()
    .split(':');
  return { user, password: rest.join(':') };
}
