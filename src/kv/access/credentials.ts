/**
 * Names the certificate, token or password with which a request was made. The name is no secret. It travels
 * with each write into the log, so that the state machine can reject a write whose credential was revoked
 * before it.
 *
 *   certificate:1F,0A    the serial numbers of a certificate and of its intermediate CAs
 *   root:1F              the same for a certificate named root from the CA for peers, which has all permissions
 *   token:9c41…          the id of an access token
 *   password:Qx3…        the end of the password's hash; also for login tokens
 */
import type { AccessRules, User } from './rules.ts';

/** One of the forms above, or '' for a request without a credential. */
export type CredentialId = string;

const ID_LENGTH = 16;
/** RFC 5280 §4.1.2.2 allows 40 digits. */
const MAX_SERIAL_DIGITS = 64;

/** Returns a hexadecimal serial number in upper case, without colons, sign and leading zeros. */
export function normalizeSerial(serial: string): string {
  const digits = serial.replaceAll(/[:-]/gu, '').slice(-MAX_SERIAL_DIGITS);
  return digits.replace(/^0+(?=.)/u, '').toUpperCase();
}

/** Returns the public id of the access token with this hash. */
export function tokenIdOf(hash: string): string {
  return hash.slice(0, ID_LENGTH);
}

export function certificateCredential(
  kind: 'certificate' | 'root',
  serials: readonly string[],
): CredentialId {
  return `${kind}:${serials.join(',')}`;
}

export function tokenCredential(hash: string): CredentialId {
  return `token:${tokenIdOf(hash)}`;
}

export function passwordCredential(passwordHash: string): CredentialId {
  return `password:${passwordHash.slice(-ID_LENGTH)}`;
}

export function isRootCertificate(credential: CredentialId): boolean {
  return credential.startsWith('root:');
}

export function isCertificate(credential: CredentialId): boolean {
  return credential.startsWith('certificate:') || isRootCertificate(credential);
}

/**
 * Whether the credential of the user `name` has been revoked, deleted or replaced. Expiry is not considered.
 */
export function isRevoked(rules: AccessRules, name: string, credential: CredentialId): boolean {
  if (credential === '') return false;
  const id = credential.slice(credential.indexOf(':') + 1);
  if (isCertificate(credential)) return id.split(',').some((serial) => rules.revokedSerials.has(serial));
  if (credential.startsWith('token:')) return rules.tokens.get(id)?.user !== name;
  return !hasPassword(rules.users.get(name), credential);
}

function hasPassword(user: User | undefined, credential: CredentialId): boolean {
  const hash = user?.passwordHash ?? null;
  return hash !== null && passwordCredential(hash) === credential;
}
