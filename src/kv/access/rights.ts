/** The rights of one principal. This is the only place that decides whether a request is allowed. */
import type { TextRange } from '../tables/key-text.ts';
import { KeyRangeSet } from './key-ranges.ts';
import type { AccessRight } from './required-rights.ts';
import type { Grant } from './rules.ts';

export type Denial =
  /** The request has no credential, its credential was revoked, or the rules have no user of its name. */
  | { readonly type: 'anonymous' | 'revoked' | 'unknownUser' }
  | { readonly type: 'missing'; readonly missing: AccessRight };

export interface Rights {
  /** The rights as the rules grant them. Their ranges may overlap. */
  readonly granted: readonly AccessRight[];
  /** Returns why a request that needs the rights in `required` is refused, or null if it is allowed. */
  check(required: readonly AccessRight[]): Denial | null;
}

export function noRights(type: Exclude<Denial['type'], 'missing'>): Rights {
  return { granted: [], check: () => ({ type }) };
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

/** The rights of a user who does not have the right `all`. */
export class GrantedRights implements Rights {
  readonly granted: readonly AccessRight[];
  readonly #rights: ReadonlySet<AccessRight['right']>;
  readonly #readable: KeyRangeSet;
  readonly #writable: KeyRangeSet;

  constructor(grants: readonly Grant[]) {
    const granted = grants.flatMap(rightsOfGrant);
    this.granted = granted;
    this.#rights = new Set(granted.map(({ right }) => right));
    this.#readable = rangesFor('read', granted);
    this.#writable = rangesFor('write', granted);
  }

  check(required: readonly AccessRight[]): Denial | null {
    for (const missing of required) if (!this.#has(missing)) return { type: 'missing', missing };
    return null;
  }

  #has(needed: AccessRight): boolean {
    switch (needed.right) {
      case 'read':
        return this.#readable.contains(needed.keys);
      case 'write':
        return this.#writable.contains(needed.keys);
      case 'someWrite':
        return this.#rights.has('write');
      case 'observe':
      case 'snapshot':
      case 'all':
        return this.#rights.has(needed.right);
    }
  }
}

function rangesFor(right: 'read' | 'write', granted: readonly AccessRight[]): KeyRangeSet {
  return new KeyRangeSet(granted.flatMap((each): TextRange[] => (each.right === right ? [each.keys] : [])));
}
