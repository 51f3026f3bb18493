/** The data of access control. Names are percent-encoded as in a principal, so they are printable ASCII. */
import type { TextRange } from '../tables/key-text.ts';

/**
 * The name of the user that must exist while the rules are enforced, and of the role that has all
 * permissions.
 */
export const ROOT = 'root';

export interface KeyGrant {
  readonly permission: 'read' | 'write' | 'readwrite';
  readonly keys: TextRange;
}

export type Grant = KeyGrant | { readonly permission: 'observe' | 'snapshot' | 'all' };

/** The grants of a role, each under its `grantTargetOf`. */
export type Role = Iterable<[string, Grant]> &
  Pick<ReadonlyMap<string, Grant>, 'size' | 'get' | 'has' | 'values'>;

export interface User {
  /** The hash of the password (server/access/authentication/passwords.ts); null if the user has none. */
  readonly passwordHash: string | null;
  readonly roles: readonly string[];
}

export interface AccessToken {
  /** The SHA-256 of the token, in hexadecimal. */
  readonly hash: string;
  readonly user: string;
  /**
   * In milliseconds since 1970; null if the token does not expire. Each node compares it with its own clock.
   */
  readonly expiresAtMs: number | null;
}

export type SerialSet = Iterable<string> & Pick<ReadonlySet<string>, 'size' | 'has'>;

export interface AccessRules {
  /**
   * Whether users are limited to the permissions of their roles: etcd's `auth enable`. It implies that a
   * login is needed.
   */
  readonly isEnabled: boolean;
  /** Whether a cluster with TLS serves clients without a login, as long as `isEnabled` is false. */
  readonly allowsAnonymous: boolean;
  /**
   * Set by the first leader that has TLS, so that a node which is started without it does not open the
   * cluster.
   */
  readonly usesTls: boolean;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, Role>;
  /** The access tokens, each under its `tokenIdOf`. */
  readonly tokens: ReadonlyMap<string, AccessToken>;
  /** The serial numbers of revoked certificates, in the form of `normalizeSerial`. */
  readonly revokedSerials: SerialSet;
}

export const NO_RULES: AccessRules = {
  isEnabled: false,
  allowsAnonymous: false,
  usesTls: false,
  users: new Map(),
  roles: new Map(),
  tokens: new Map(),
  revokedSerials: new Set(),
};

/** Returns what a grant is about. A role has one grant for each range of keys, as in etcd. */
export function grantTargetOf(grant: Grant): string {
  return 'keys' in grant ? JSON.stringify([grant.keys.start, grant.keys.end]) : grant.permission;
}

export function hasAllPermissions({ roles }: Pick<AccessRules, 'roles'>, user: User): boolean {
  return user.roles.some((role) => role === ROOT || roles.get(role)?.has('all') === true);
}

/**
 * Whether a client needs a certificate, a token or a password. `hasTls` is true if the node that asks uses
 * TLS.
 */
export function needsLogin(rules: AccessRules, hasTls = false): boolean {
  return rules.isEnabled || ((hasTls || rules.usesTls) && !rules.allowsAnonymous);
}
