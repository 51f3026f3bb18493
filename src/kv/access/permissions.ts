/** The permissions of one principal. This is the only place that decides whether a request is allowed. */
import type { TextRange } from '../tables/key-text.ts';
import { KeyRangeSet } from './key-ranges.ts';
import type { AccessPermission } from './required-permissions.ts';
import type { Grant, Role } from './rules.ts';

export type AccessDenial =
  /** The request has no credential, its credential was revoked, or the rules have no user of its name. */
  | { readonly type: 'anonymous' | 'revoked' | 'unknownUser' }
  | { readonly type: 'missing'; readonly missing: AccessPermission };

export type KeyPermission = 'read' | 'write';

export interface Permissions {
  /** The permissions as the rules grant them. Their ranges may overlap. */
  readonly granted: readonly AccessPermission[];
  /** Returns why a request that needs the permissions in `required` is rejected, or null if it is allowed. */
  check(required: readonly AccessPermission[]): AccessDenial | null;
  /**
   * Returns the end of a granted range that contains `key`: null if it has no end, and `key` if there is no
   * such range.
   */
  endOfGrantAt(permission: KeyPermission, key: string): string | null;
}

export function noPermissions(type: Exclude<AccessDenial['type'], 'missing'>): Permissions {
  return { granted: [], check: () => ({ type }), endOfGrantAt: (_, key) => key };
}

export function denialErrorCode({ type }: AccessDenial): 'UNAUTHENTICATED' | 'PERMISSION_DENIED' {
  return type === 'anonymous' || type === 'revoked' ? 'UNAUTHENTICATED' : 'PERMISSION_DENIED';
}

export function grantToPermissions(grant: Grant): readonly AccessPermission[] {
  switch (grant.permission) {
    case 'read':
    case 'write':
      return [{ permission: grant.permission, keys: grant.keys }];
    case 'readwrite':
      return [
        { permission: 'read', keys: grant.keys },
        { permission: 'write', keys: grant.keys },
      ];
    case 'observe':
      return [{ permission: 'observe' }];
    // A backup job needs the status of the nodes to choose one.
    case 'snapshot':
      return [{ permission: 'snapshot' }, { permission: 'observe' }];
    case 'all':
      return [{ permission: 'all' }];
  }
}

type RoleKeys = Readonly<Record<KeyPermission, KeyRangeSet>>;

/**
 * The keys of a role are merged once for all its users, and for all versions of the rules that leave it
 * unchanged.
 */
const keysByRole = new WeakMap<Role, RoleKeys>();

function keysOf(role: Role): RoleKeys {
  return keysByRole.getOrInsertComputed(role, () => {
    const grants = [...role.values()].filter((grant) => 'keys' in grant);
    const except = (other: KeyPermission): KeyRangeSet =>
      new KeyRangeSet(grants.filter(({ permission }) => permission !== other).map(({ keys }) => keys));
    return { read: except('write'), write: except('read') };
  });
}

/**
 * Roles may cover a range together. In each round of a check, every role cuts off the beginning that it
 * covers.
 */
const MAX_ROUNDS = 8;

/** The permissions of a user who does not have the permission `all`. */
export class GrantedPermissions implements Permissions {
  readonly #roles: readonly Role[];
  readonly #keys: readonly RoleKeys[];
  /** The keys of all roles together. They are merged only for a range that needs more than `MAX_ROUNDS`. */
  readonly #unions: Partial<Record<KeyPermission, KeyRangeSet>> = {};

  constructor(roles: readonly Role[]) {
    this.#roles = roles;
    this.#keys = roles.map(keysOf);
  }

  get granted(): readonly AccessPermission[] {
    return this.#roles.flatMap((role) => [...role.values()].flatMap(grantToPermissions));
  }

  check(required: readonly AccessPermission[]): AccessDenial | null {
    for (const missing of required) if (!this.#has(missing)) return { type: 'missing', missing };
    return null;
  }

  endOfGrantAt(permission: KeyPermission, key: string): string | null {
    for (const keys of this.#keys) {
      const end = keys[permission].firstGapFrom(key);
      if (end !== key) return end;
    }
    return key;
  }

  #has(needed: AccessPermission): boolean {
    switch (needed.permission) {
      case 'read':
      case 'write':
        return this.#covers(needed.permission, needed.keys);
      case 'someWrite':
        return this.#keys.some(({ write }) => !write.isEmpty);
      case 'observe':
        return this.#roles.some((role) => role.has('observe') || role.has('snapshot'));
      case 'snapshot':
      case 'all':
        return this.#roles.some((role) => role.has(needed.permission));
    }
  }

  #covers(permission: KeyPermission, range: TextRange): boolean {
    let { start } = range;
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      const before = start;
      for (const keys of this.#keys) {
        if (keys[permission].contains({ start, end: range.end })) return true;
        start = keys[permission].firstGapFrom(start) ?? start;
      }
      if (start === before) return false;
    }
    this.#unions[permission] ??= KeyRangeSet.union(this.#keys.map((keys) => keys[permission]));
    return this.#unions[permission].contains(range);
  }
}
