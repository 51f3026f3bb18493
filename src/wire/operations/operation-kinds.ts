/** Lookup tables with one row for each kind of operation. The compiler requires rows for every new operation. */
import type { Operation } from '../../kv/contract/operation.ts';
import type { BareOperation } from './lease-session-fence-codec.ts';

/** The number of each kind in the binary format. The numbers are stored in logs and must never change. */
export const KIND = {
  put: 1,
  delete: 2,
  increment: 3,
  compact: 4,
  txn: 5,
  sessionOpen: 6,
  sessionRenew: 7,
  sessionClose: 8,
  sessionExpire: 9,
  resolve: 10,
  leaseGrant: 11,
  leaseRenew: 12,
  leaseRevoke: 13,
  leaseExpire: 14,
  fenceSet: 15,
  fenceRemove: 16,
} as const satisfies Record<Operation['type'], number>;

interface Traits {
  /** The operation may add data, so it may be refused under overload (write-priority.ts). */
  readonly isDeferrable?: true;
  /**
   * The operation has a key, which is encoded right after its conditions. The SDK reads this key to keep writes to the
   * same key in order.
   */
  readonly hasKey?: true;
}

const TRAITS: Readonly<Record<Exclude<Operation, BareOperation>['type'], Traits>> = {
  put: { isDeferrable: true, hasKey: true },
  delete: { hasKey: true },
  increment: { isDeferrable: true, hasKey: true },
  compact: {},
  txn: { isDeferrable: true },
};

/** Returns the numeric codes (`KIND`) of the operation types for which `trait` is set in `TRAITS`. */
export function kindsWith(trait: keyof Traits): ReadonlySet<number | undefined> {
  const numbers: Readonly<Record<string, number>> = KIND;
  return new Set(Object.entries(TRAITS).flatMap(([type, traits]) => (traits[trait] ? [numbers[type]] : [])));
}

/** Returns true for lease, session and fence operations. They are encoded without flags and conditions. */
export function isBare(type: Operation['type']): type is BareOperation['type'] {
  return !(type in TRAITS);
}

/** The type of operation for each kind number. Only nodes need it, so bundlers may omit it from the SDK. */
export const TYPE_OF_KIND: ReadonlyMap<number | undefined, Operation['type']> = /* @__PURE__ */ typesByKind();

function typesByKind(): ReadonlyMap<number, Operation['type']> {
  const types = Object.keys(KIND).filter((name): name is Operation['type'] => name in KIND);
  return new Map(types.map((type) => [KIND[type], type]));
}
