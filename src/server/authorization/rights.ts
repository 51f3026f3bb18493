/** The rights of one principal. This is the only place that decides whether a request is allowed. */
import type { Principal } from '../../kv/contract/principal.ts';
import type { TextRange } from '../../kv/tables/key-text.ts';
import type { ErrorCode, ErrorDetails } from '../../wire/errors.ts';
import { KeyRangeSet } from './key-ranges.ts';
import { formatKeyRange } from '../config/key-patterns.ts';
import type { AccessRight } from './required-rights.ts';

export interface PermissionDenial {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details: ErrorDetails;
  /** The right that the principal lacks; null if no rule names the principal, who then has no rights at all. */
  readonly missing: AccessRight | null;
}

export class Rights {
  readonly #principal: Principal;
  readonly #isNamed: boolean;
  readonly #rights: ReadonlySet<AccessRight['right']>;
  readonly #readable: KeyRangeSet;
  readonly #writable: KeyRangeSet;

  /** `granted` lists the rights that the rules give the principal; null if no rule names the principal. */
  constructor(principal: Principal, granted: readonly AccessRight[] | null) {
    this.#principal = principal;
    this.#isNamed = granted !== null;
    this.#rights = new Set(granted?.map(({ right }) => right));
    this.#readable = rangesFor('read', granted ?? []);
    this.#writable = rangesFor('write', granted ?? []);
  }

  /** Returns why a request that requires the rights in `required` is refused, or null if the principal has them all. */
  check(required: readonly AccessRight[]): PermissionDenial | null {
    if (!this.#isNamed) return permissionDenied(`the access rules do not name ${this.#principal}`, null);
    const missing = required.find((needed) => !this.#has(needed));
    return missing === undefined
      ? null
      : permissionDenied(
          `the access rules do not allow ${this.#principal} to ${describeRight(missing)}`,
          missing,
        );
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

/** Names the missing right as it is written in the rules. */
function describeRight(needed: AccessRight): string {
  return 'keys' in needed
    ? `${needed.right} ${formatKeyRange(needed.keys)}`
    : RIGHT_DESCRIPTIONS[needed.right];
}

const RIGHT_DESCRIPTIONS = {
  someWrite: 'have leases or sessions (right: write, for any key)',
  observe: 'observe the cluster (right: observe)',
  snapshot: 'save snapshots (right: snapshot)',
  all: 'administer the cluster (right: all)',
} as const satisfies Record<Exclude<AccessRight['right'], 'read' | 'write'>, string>;

function permissionDenied(message: string, missing: AccessRight | null): PermissionDenial {
  const hint = 'quorate access can PRINCIPAL RIGHT KEY shows what the rules say';
  return { code: 'PERMISSION_DENIED', message, details: { hint }, missing };
}
