/** The input and output types of the keyspace model. They refer to a key by its index in the sorted list of keys. */
import type { Compare, Condition, Operand, Revision } from '../../../kv/contract/operation.ts';
import type { Shown } from './record.ts';

/** The fencing token that a write carries, with the key prefix of its lock (`line`). null if it carries no token. */
export type FenceChoice = { readonly line: string; readonly token: Revision } | null;

export type KeyspaceInput =
  | {
      readonly type: 'put';
      readonly key: number;
      readonly value: string;
      readonly conditions: readonly Condition[];
      readonly returnPrevious: boolean;
      /** The lease to attach the key to: NO_LEASE for none, or 'keep' for the key's current lease. */
      readonly lease: bigint | 'keep';
      readonly fence: FenceChoice;
    }
  /**
   * Deletes the keys with indexes [from, to). `single` is true if the request named one key rather than a range. A
   * range delete with `conditions` always fails.
   */
  | {
      readonly type: 'delete';
      readonly from: number;
      readonly to: number;
      readonly single: boolean;
      readonly conditions: readonly Condition[];
      readonly returnPrevious: boolean;
      /**
       * The deleted key range as strings. The model uses it to find the locks that protect these keys. An `end` of null
       * means no upper bound.
       */
      readonly range: { readonly start: string; readonly end: string | null };
      readonly fence: FenceChoice;
    }
  | {
      readonly type: 'increment';
      readonly key: number;
      readonly by: bigint;
      readonly fence: FenceChoice;
    }
  | { readonly type: 'fenceSet'; readonly prefix: string; readonly line: string }
  | { readonly type: 'fenceRemove'; readonly prefix: string }
  | { readonly type: 'get'; readonly keys: readonly number[] }
  | {
      readonly type: 'scan';
      readonly from: number;
      readonly to: number;
      /** The maximum number of records to return; 0 means that only the node's own page limit applies. */
      readonly limit: number;
      readonly reverse: boolean;
      readonly keysOnly: boolean;
      readonly countOnly: boolean;
    }
  /** Grants a lease. With NO_LEASE the cluster chooses the id, which clients can learn only from the answer. */
  | { readonly type: 'leaseGrant'; readonly lease: bigint }
  | { readonly type: 'leaseRenew'; readonly leases: readonly bigint[] }
  | { readonly type: 'leaseRevoke'; readonly lease: bigint }
  /**
   * A transaction step that reads an earlier revision. The model accepts any result, because it does not know the order
   * of revisions.
   */
  | { readonly type: 'past' }
  | {
      readonly type: 'txn';
      readonly when: readonly CompareInput[];
      readonly do: readonly KeyspaceInput[];
      readonly otherwise: readonly KeyspaceInput[];
    };

/** A comparison in a transaction, on the keys with indexes [from, to). */
export interface CompareInput {
  readonly from: number;
  readonly to: number;
  readonly operator: Compare['operator'];
  readonly operand:
    | { readonly type: 'value'; readonly value: string }
    | { readonly type: 'lease'; readonly lease: bigint }
    | { readonly type: Exclude<Operand['type'], 'value' | 'lease'>; readonly number: number };
}

export type KeyspaceOutput =
  | { readonly type: 'put'; readonly revision: Revision; readonly previous: Shown | null }
  | { readonly type: 'delete'; readonly deleted: number; readonly previous: readonly Shown[] }
  | { readonly type: 'increment'; readonly revision: Revision; readonly value: bigint }
  | { readonly type: 'conflict'; readonly current: Shown | null }
  | { readonly type: 'notACounter' }
  | { readonly type: 'overflow'; readonly value: bigint }
  | { readonly type: 'records'; readonly records: readonly (Shown | null)[] }
  | {
      readonly type: 'page';
      readonly records: readonly Shown[];
      readonly count: number;
      readonly more: boolean;
    }
  | {
      readonly type: 'txn';
      readonly revision: Revision;
      readonly succeeded: boolean;
      readonly results: readonly KeyspaceOutput[];
    }
  | { readonly type: 'txnFailed'; readonly at: string; readonly cause: KeyspaceOutput }
  | { readonly type: 'duplicate' }
  | { readonly type: 'leaseGrant'; readonly lease: bigint }
  /** The answer to a renewal: the time to live of each requested lease, or 0 if that lease does not exist. */
  | { readonly type: 'leaseRenew'; readonly ttlsMs: readonly number[] }
  | { readonly type: 'leaseRevoke'; readonly deleted: number }
  | { readonly type: 'leaseNotFound'; readonly lease: bigint }
  | { readonly type: 'leaseExists'; readonly lease: bigint }
  | { readonly type: 'tooManyLeases' }
  | { readonly type: 'fenced'; readonly current: Revision | null }
  | { readonly type: 'fenceSet' }
  | { readonly type: 'fenceRemove'; readonly removed: boolean }
  | { readonly type: 'past' }
  /** A read of an earlier revision was refused, because that revision is compacted or in the future. */
  | { readonly type: 'unreadable' }
  /** An answer that the model does not support, such as a session reply. The model treats it as impossible. */
  | { readonly type: 'foreign' };
