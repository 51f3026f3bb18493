/** The number of each kind of operation in the binary format. The numbers are stored in logs and must never change. */
import type { Operation } from '../../kv/contract/operation.ts';
import type { BareOperation } from './lease-session-fence-codec.ts';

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

/** The lease, session and fence operations by kind number. They are encoded without flags and conditions. */
export const BARE_TYPES: ReadonlyMap<number, BareOperation['type']> = new Map(
  (
    [
      'sessionOpen',
      'sessionRenew',
      'sessionClose',
      'sessionExpire',
      'resolve',
      'leaseGrant',
      'leaseRenew',
      'leaseRevoke',
      'leaseExpire',
      'fenceSet',
      'fenceRemove',
    ] as const
  ).map((type) => [KIND[type], type]),
);
