/**
 * The format of a list of changes: a JSON array of `AccessChange` objects, in Latin-1. A whole state is
 * stored as the changes that build it. Every node must accept the same lists, so a later version must not
 * make this check stricter.
 */
import type { Bytes } from '../contract/operation-and-query-types.ts';
import { keyToLatin1, latin1ToBytes } from '../tables/key-text.ts';
import type { AccessChange } from './changes.ts';

type Check = (value: unknown) => boolean;

/** A name is shorter than the longest principal, so a principal that was truncated matches no user. */
const NAME = /^(?=.{1,790}$)(?:[!$&-)+-~]|%[0-9A-F]{2})+$/u;
/**
 * A hash of server/access/authentication/passwords.ts, or one of bcrypt that takes at most about a second to
 * verify.
 */
const PASSWORD_HASH = /^(?:scrypt1\$[\w-]{22}\$[\w-]{43}|\$2[aby]\$(?:0[4-9]|1[0-4])\$[./A-Za-z0-9]{53})$/u;

export function isAccessName(value: unknown): value is string {
  return typeof value === 'string' && NAME.test(value);
}

export function isPasswordHash(value: unknown): value is string {
  return typeof value === 'string' && PASSWORD_HASH.test(value);
}

function matching(pattern: RegExp): Check {
  return (value) => typeof value === 'string' && pattern.test(value);
}

function orNull(check: Check): Check {
  return (value) => value === null || check(value);
}

/** Checks an object that has exactly these fields. */
function objectOf(fields: Readonly<Record<string, Check>>): Check {
  const checks = Object.entries(fields);
  return (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.keys(value).length === checks.length &&
    checks.every(([name, check]) => check(Reflect.get(value, name)));
}

const user = isAccessName;
const role = isAccessName;
const passwordHash = orNull(isPasswordHash);
const isOn: Check = (value) => typeof value === 'boolean';
const key: Check = (value) => typeof value === 'string' && !/[\u{100}-\u{10FFFF}]/u.test(value);
const keyGrant = objectOf({
  permission: matching(/^(?:read|write|readwrite)$/u),
  keys: objectOf({ start: key, end: orNull(key) }),
});
const clusterGrant = objectOf({ permission: matching(/^(?:observe|snapshot|all)$/u) });
const grant: Check = (value) => keyGrant(value) || clusterGrant(value);

const FIELDS: Readonly<Record<AccessChange['type'], Readonly<Record<string, Check>>>> = {
  addUser: { user, passwordHash },
  setPassword: { user, passwordHash },
  deleteUser: { user },
  grantRole: { user, role },
  revokeRole: { user, role },
  addRole: { role },
  deleteRole: { role },
  grant: { role, grant },
  revoke: { role, grant },
  addToken: { hash: matching(/^[0-9a-f]{64}$/u), user, expiresAtMs: orNull(Number.isSafeInteger) },
  revokeToken: { id: matching(/^[0-9a-f]{16}$/u) },
  revokeCertificate: { serial: matching(/^(?:0|[1-9A-F][0-9A-F]{0,63})$/u) },
  setEnabled: { isOn },
  setAnonymous: { isOn },
  requireTls: {},
};

const CHECKS: ReadonlyMap<unknown, Check> = new Map(
  Object.entries(FIELDS).map(([type, fields]) => [type, objectOf({ type: () => true, ...fields })]),
);

export function isChangeList(value: unknown): value is readonly AccessChange[] {
  return (
    Array.isArray(value) &&
    value.every((change: unknown) => CHECKS.get(Reflect.get(Object(change), 'type'))?.(change) === true)
  );
}

export function encodeChanges(changes: readonly AccessChange[]): Bytes {
  return latin1ToBytes(JSON.stringify(changes));
}

/** Returns null if the bytes are not a valid list. */
export function decodeChanges(bytes: Bytes): readonly AccessChange[] | null {
  try {
    const value: unknown = JSON.parse(keyToLatin1(bytes));
    return isChangeList(value) ? value : null;
  } catch {
    return null;
  }
}
