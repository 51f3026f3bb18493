/** The rights of one principal. This is the only place that decides whether a request is allowed. */
import type { TextRange } from '../tables/key-text.ts';
import { KeyRangeSet } from './key-ranges.ts';
import type { AccessRight } from './required-rights.ts';
import type { Grant, Role } from './rules.ts';

export type Denial =
  /** The request has no credential, its credential was revoked, or the rules have no user of its name. */
  | { readonly type: 'anonymous' | 'revoked' | 'unknownUser' }
  | { readonly type: 'missing'; readonly missing: AccessRight };

export type KeyRight = 'read' | 'write';

export interface Rights {
  /** The rights as the rules grant them. Their ranges may overlap. */
  readonly granted: readonly AccessRight[];
  /** Returns why a request that needs the rights in `required` is rejected, or null if it is allowed. */
  check(required: readonly AccessRight[]): Denial | null;
  /** Returns the end of a granted range that contains `key`: null if it has no end, and `key` if there is no such range. */
  endOfGrantAt(right: KeyRight, key: string): string | null;
}

export function noRights(type: Exclude<Denial['type'], 'missing'>): Rights {
  return { granted: [], check: () => ({ type }), endOfGrantAt: (_, key) => key };
}

export function codeOfDenial({ type }: Denial): 'UNAUTHENTICATED' | 'PERMISSION_DENIED' {
  return type === 'anonymous' || type === 'revoked' ? 'UNAUTHENTICATED' : 'PERMISSION_DENIED';
}

export function rightsOfGrant(grant: Grant): readonly AccessRight[] {
  switch (grant.right) {
    case 'read':
    case 'write':
      return [{ right: grant.right, keys: grant.keys }];
    case 'readwrite':
      return [
        { right: 'read', keys: grant.keys },
        { right: 'write', keys: grant.keys },
      ];
    case 'observe':
      return [{ right: 'observe' }];
    // A backup job needs the status of the nodes to choose one.
    case 'snapshot':
      return [{ right: 'snapshot' }, { right: 'observe' }];
    case 'all':
      return [{ right: 'all' }];
  }
}

type RoleKeys = Readonly<Record<KeyRight, KeyRangeSet>>;

/** The keys of a role are merged once for all its users, and for all versions of the rules that leave it unchanged. */
const keysByRole = new WeakMap<Role, RoleKeys>();

function keysOf(role: Role): RoleKeys {
  const known = keysByRole.get(role);
  if (known !== undefined) return known;
  const grants = [...role.values()].filter((grant) => 'keys' in grant);
  const except = (other: KeyRight): KeyRangeSet =>
    new KeyRangeSet(grants.filter(({ right }) => right !== other).map(({ keys }) => keys));
  const merged = { read: except('write'), write: except('read') };
  keysByRole.set(role, merged);
  return merged;
}

/** Roles may cover a range together. In each round of a check, every role cuts off the beginning that it covers. */
const MAX_ROUNDS = 8;

/** The rights of a user who does not have the right `all`. */
export class GrantedRights implements Rights {
  readonly #roles: readonly Role[];
  readonly #keys: readonly RoleKeys[];
  /** The keys of all roles together. They are merged only for a range that needs more than `MAX_ROUNDS`. */
  readonly #unions: Partial<Record<KeyRight, KeyRangeSet>> = {};

  constructor(roles: readonly Role[]) {
    this.#roles = roles;
    this.#keys = roles.map(keysOf);
  }

  get granted(): readonly AccessRight[] {
    return this.#roles.flatMap((role) => [...role.values()].flatMap(rightsOfGrant));
  }

  check(required: readonly AccessRight[]): Denial | null {
    for (const missing of required) if (!this.#has(missing)) return { type: 'missing', missing };
    return null;
  }

  endOfGrantAt(right: KeyRight, key: string): string | null {
    for (const keys of this.#keys) {
      const end = keys[right].firstGapFrom(key);
      if (end !== key) return end;
    }
    return key;
  }

  #has(needed: AccessRight): boolean {
    switch (needed.right) {
      case 'read':
      case 'write':
        return this.#covers(needed.right, needed.keys);
      case 'someWrite':
        return this.#keys.some(({ write }) => !write.isEmpty);
      case 'observe':
        return this.#roles.some((role) => role.has('observe') || role.has('snapshot'));
      case 'snapshot':
      case 'all':
        return this.#roles.some((role) => role.has(needed.right));
    }
  }

  #covers(right: KeyRight, range: TextRange): boolean {
    let { start } = range;
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      const before = start;
      for (const keys of this.#keys) {
        if (keys[right].contains({ start, end: range.end })) return true;
        start = keys[right].firstGapFrom(start) ?? start;
      }
      if (start === before) return false;
    }
    this.#unions[right] ??= KeyRangeSet.union(this.#keys.map((keys) => keys[right]));
    return this.#unions[right].contains(range);
  }
}
