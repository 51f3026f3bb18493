/**
 * Hashes passwords. scrypt (RFC 7914) turns the password into the seed of an Ed25519 key (RFC 8032), and the
 * hash is the public half of that key:
 *
 *   scrypt1$SALT$PUBLIC-KEY        both in base64url
 *
 * So a node that is given the password can sign a login token, and every node can check it with the hash
 * alone.
 *
 * The first login converts an imported hash of bcrypt to this form. bcrypt reads only 72 bytes, so that login
 * may have another ending than the real password. The converted hash must then ignore the same bytes, or it
 * would lock the real password out. The last character of its salt says so.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  randomBytes,
  scrypt,
} from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

import { findInvisibleText } from '../../../base/misleading-text.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import { LEVEL_0_4 } from '../../../wire/versions.ts';
import { CODE_DIRECTORY } from '../../host/package-files.ts';

const SCHEME = 'scrypt1';
/** A hash takes 32 MiB and about 70 ms. Other costs would need another name for the scheme. */
const COST = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };
const SALT_BYTES = 16;
const SEED_BYTES = 32;
/** The bytes before the seed in the PKCS #8 form of an Ed25519 key (RFC 8410 §7). */
const PKCS8_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex');
const BCRYPT_KEY_BYTES = 72;
/** Ends the salt of a hash that reads a password as bcrypt does. 16 bytes in base64url end with A, Q, g or w. */
const BCRYPT_KEY_MARK = 'B';

/** A hash that no password matches. Checking it takes as long as checking a real one. */
export const NO_PASSWORD_HASH = `${SCHEME}$${'A'.repeat(22)}$${'A'.repeat(43)}`;

export interface PasswordKey {
  readonly hash: string;
  /** Signs login tokens. It is as secret as the password. */
  readonly privateKey: KeyObject;
}

/** Hashes a password that is being set. Rejects with INVALID_ARGUMENT if nobody would know to type it. */
export async function hashNewPassword(password: string): Promise<PasswordKey> {
  const problem = findInvisibleText(password);
  if (problem !== null) throw invalidArgumentError(`the new password ${problem}; remove that character`);
  return await derivePasswordKey(password);
}

/** Hashes a password in the thread pool, with a new salt unless one is given. */
export async function derivePasswordKey(
  password: string,
  salt: string = randomBytes(SALT_BYTES).toString('base64url'),
): Promise<PasswordKey> {
  // bcrypt repeats the password and a final NUL until it has its key.
  const input = salt.endsWith(BCRYPT_KEY_MARK) ? Buffer.alloc(BCRYPT_KEY_BYTES, `${password}\0`) : password;
  const seed = await new Promise<Buffer>((resolve, reject) => {
    scrypt(input, salt, SEED_BYTES, COST, (error, key) => (error === null ? resolve(key) : reject(error)));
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
 * it. `level` is the cluster's feature level.
 */
export async function verifyPassword(
  password: string,
  hash: string,
  level: number = LEVEL_0_4,
): Promise<PasswordKey | null> {
  const [scheme, salt] = hash.split('$');
  if (scheme !== SCHEME) {
    if (!(await matchesBcrypt(password, hash))) return null;
    const isAmbiguous = Buffer.byteLength(password) >= BCRYPT_KEY_BYTES || password.includes('\0');
    // A node of 0.3 does not know the mark, and would reject the password.
    const end = isAmbiguous && level >= LEVEL_0_4 ? BCRYPT_KEY_MARK : 'A';
    return await derivePasswordKey(password, `${convertedSaltStart(hash)}${end}`);
  }
  const key = await derivePasswordKey(password, salt);
  // The time of this comparison reveals nothing: without the salt, a client cannot choose the bytes that are
  // compared.
  return key.hash === hash ? key : null;
}

/** Whether a login has made `hash` from `original`, a hash of bcrypt. Both then have the same password. */
export function isConversionOf(hash: string | null, original: string | null): boolean {
  return original !== null && hash?.startsWith(`${SCHEME}$${convertedSaltStart(original)}`) === true;
}

/** Returns all but the last character of the salt. It is as random as the salt within `bcryptHash`. */
function convertedSaltStart(bcryptHash: string): string {
  return createHash('sha256').update(bcryptHash).digest().toString('base64url', 0, SALT_BYTES).slice(0, -1);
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
