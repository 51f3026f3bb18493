/** The rights of one caller. This is the only place that decides whether a request is allowed. */
import type { Caller } from '../../kv/contract/caller.ts';
import type { TextRange } from '../../kv/tables/key-text.ts';
import type { ErrorCode, ErrorDetails } from '../../wire/errors.ts';
import { KeyRanges } from './key-ranges.ts';
import { keysText } from '../config/keys-text.ts';
import type { Need } from './needs.ts';

export interface Denial {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details: ErrorDetails;
  /** The right that the caller lacks; null if no rule names the caller, who then has no rights at all. */
  readonly missing: Need | null;
}

export class Rights {
  readonly #caller: Caller;
  readonly #isNamed: boolean;
  readonly #rights: ReadonlySet<Need['right']>;
  readonly #readable: KeyRanges;
  readonly #writable: KeyRanges;

  /** `granted` lists the rights that the rules give the caller; null if no rule names the caller. */
  constructor(caller: Caller, granted: readonly Need[] | null) {
    this.#caller = caller;
    this.#isNamed = granted !== null;
    this.#rights = new Set(granted?.map(({ right }) => right));
    this.#readable = rangesFor('read', granted ?? []);
    this.#writable = rangesFor('write', granted ?? []);
  }

  /** Returns why a request that requires the rights in `needs` is refused, or null if the caller has them all. */
  refusalOf(needs: readonly Need[]): Denial | null {
    if (!this.#isNamed) return denial(`the access rules do not name ${this.#caller}`, null);
    const missing = needs.find((need) => !this.#has(need));
    return missing === undefined
      ? null
      : denial(`the access rules do not allow ${this.#caller} to ${textOf(missing)}`, missing);
  }

  #has(need: Need): boolean {
    switch (need.right) {
      case 'read':
        return this.#readable.contains(need.keys);
      case 'write':
        return this.#writable.contains(need.keys);
      case 'someWrite':
        return this.#rights.has('write');
      case 'observe':
      case 'snapshot':
      case 'all':
        return this.#rights.has(need.right);
    }
  }
}

function rangesFor(right: 'read' | 'write', granted: readonly Need[]): KeyRanges {
  return new KeyRanges(granted.flatMap((each): TextRange[] => (each.right === right ? [each.keys] : [])));
}

/** Names the missing right as it is written in the rules. */
function textOf(need: Need): string {
  return 'keys' in need ? `${need.right} ${keysText(need.keys)}` : DUTIES[need.right];
}

const DUTIES = {
  someWrite: 'have leases or sessions (right: write, for any key)',
  observe: 'observe the cluster (right: observe)',
  snapshot: 'save snapshots (right: snapshot)',
  all: 'administer the cluster (right: all)',
} as const satisfies Record<Exclude<Need['right'], 'read' | 'write'>, string>;

function denial(message: string, missing: Need | null): Denial {
  const hint = 'quorate access can CALLER RIGHT KEY shows what the rules say';
  return { code: 'PERMISSION_DENIED', message, details: { hint }, missing };
}
