/**
 * Hashes passwords. scrypt (RFC 7914) turns the password into the seed of an Ed25519 key (RFC 8032), and the
 * hash is the public half of that key:
 *
 *   scrypt1$SALT$PUBLIC-KEY        both in base64url
 *
 * So a node that is given the password can sign a login token, and every node can check it with the hash
 * alone.
 */
import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, scrypt } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

import { CODE_DIRECTORY } from '../../runtime/host/package-files.ts';

const SCHEME = 'scrypt1';
/** A hash takes 32 MiB and about 70 ms. Other costs would need another name for the scheme. */
const COST = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };
const SALT_BYTES = 16;
const SEED_BYTES = 32;
/** The bytes before the seed in the PKCS #8 form of an Ed25519 key (RFC 8410 §7). */
const PKCS8_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex');

/** A hash that no password matches. Checking it takes as long as checking a real one. */
export const NO_PASSWORD_HASH = `${SCHEME}$${'A'.repeat(22)}$${'A'.repeat(43)}`;

export interface PasswordKey {
  readonly hash: string;
  /** Signs login tokens. It is as secret as the password. */
  readonly privateKey: KeyObject;
}

/** Hashes a password in the thread pool, with a new salt unless one is given. */
export async function derivePasswordKey(
  password: string,
  salt: string = randomBytes(SALT_BYTES).toString('base64url'),
): Promise<PasswordKey> {
  const seed = await new Promise<Buffer>((resolve, reject) => {
    scrypt(password, salt, SEED_BYTES, COST, (error, key) => (error === null ? resolve(key) : reject(error)));
  });
  const privateKey = createPrivateKey({
    key: Buffer.concat([PKCS8_HEADER, seed]),
    format: 'der',
    type: 'pkcs8',
  });
  const { x } = createPublicKey(privateKey).export({ format: 'jwk' });
  return { hash: `${SCHEME}$${salt}$${x}`, privateKey };
}

/**
 * Returns null if the password is wrong. For a hash of bcrypt, the key has a new hash, which should replace
 * it.
 */
export async function verifyPassword(password: string, hash: string): Promise<PasswordKey | null> {
  const [scheme, salt] = hash.split('$');
  if (scheme !== SCHEME) {
    return (await matchesBcrypt(password, hash)) ? await derivePasswordKey(password) : null;
  }
  const key = await derivePasswordKey(password, salt);
  // The time of this comparison reveals nothing: without the salt, a client cannot choose the bytes that are
  // compared.
  return key.hash === hash ? key : null;
}

/** Returns the key that checks the login tokens of this password; null for a hash of bcrypt. */
export function publicKeyOf(hash: string): KeyObject | null {
  const [scheme, , x = ''] = hash.split('$');
  return scheme === SCHEME
    ? createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' })
    : null;
}

async function matchesBcrypt(password: string, hash: string): Promise<boolean> {
  const file = new URL('../dist/server/access/authentication/bcrypt-worker.js', CODE_DIRECTORY);
  const result: readonly unknown[] = await once(
    new Worker(file, { workerData: [password, hash], execArgv: [] }),
    'message',
  );
  return result[0] === true;
}
