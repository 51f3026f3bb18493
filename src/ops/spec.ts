/**
 * The language in which an operation is described. A description is data: it names the type of each field.
 * Every part that handles fields (the encoder, the decoder, generators) has one table with a row for each
 * field type, and no row for an operation. This also keeps the code that only nodes need out of the SDK's
 * browser bundle.
 */
import type { Bytes, Compare, Condition, Fence, KeyRange, KvRecord, Revision } from './records.ts';

/**
 * The types of a request's fields. wire/operations has their bytes, and docs/reference/limits.md their
 * limits.
 */
export interface BasicRequestFieldTypes {
  /** A key. It is not empty, and within the node's limit for keys. */
  key: Bytes;
  /** A value within the node's limit for values. */
  value: Bytes;
  /** An integer from 0 to 2^53 - 1. */
  count: number;
  int64: bigint;
  /** A revision, from 1. */
  revision: Revision;
  /**
   * A key or a range of keys. A request can have only one, and a range cannot be combined with conditions.
   */
  target: KeyRange;
  /**
   * The handler checks them. They need the permission to read the written keys, because a CONFLICT has the
   * record.
   */
  conditions: readonly Condition[];
  /**
   * Whether the response has the replaced records. If set, it needs the permission to read the written keys.
   */
  returnPrevious: boolean;
  fence: Fence;
  valueOrKeep: Bytes | 'keep';
  lease: bigint | 'keep';
  sequential: true;
  shared: true;
  compares: readonly Compare[];
  /** A TTL, from 100 to 2^40 milliseconds. */
  ttlMs: number;
  /** The TTL of a key, from 1 to 2^40 milliseconds. */
  keyTtlMs: number;
  keyTtlMsOrKeep: number | 'keep';
  /** A TTL of at most `MAX_SESSION_TTL_MS`. */
  sessionTtlMs: number;
  /** An integer of 63 bits. */
  secret: bigint;
  ids: readonly bigint[];
  /** The ids of as many leases or sessions as a client may renew at once. */
  renewedIds: readonly bigint[];
  /** A key prefix that a client may fence. */
  fencedPrefix: Bytes;
  /**
   * Lists of keys, of whole records and of leases, for an import. Their parts have the limits of the types
   * above.
   */
  keys: readonly Bytes[];
  records: readonly KvRecord[];
  leases: readonly { readonly id: bigint; readonly ttlMs: number }[];
  bool: boolean;
  /**
   * The prefix of a queue's keys, such as `~queue/mails#`. The keys of its jobs are within the node's limit.
   */
  queue: Bytes;
  /** Up to `MAX_NOTE_BYTES`, whatever the node's limits are. */
  note: Bytes;
  /** From 0 to 2^39 milliseconds. */
  delayMs: number;
  jobEnds: readonly JobCompletion[];
}

export const MAX_NOTE_BYTES = 4_096;
/**
 * How an attempt can end. `dead` is a failure without further attempts; `givenBack` does not count as an
 * attempt.
 */
export const JOB_OUTCOMES = ['done', 'failed', 'dead', 'givenBack'] as const;

export interface JobCompletion {
  /** A note with the JOB of its keys (queue-records.ts). */
  readonly job: Bytes;
  readonly outcome: (typeof JOB_OUTCOMES)[number];
  /** For `givenBack`: the time until the job may start again. */
  readonly delayMs: number;
  /** For `failed` and `dead`: a note with the `JobFailure` as JSON. */
  readonly failure: Bytes;
}

/** The types of a response's fields. */
export interface NonRecursiveResponseTypes {
  count: number;
  /** It must be the last field of its response. */
  optionalCount: number;
  counts: readonly number[];
  int64: bigint;
  ids: readonly bigint[];
  bool: boolean;
  values: readonly Bytes[];
  record: KvRecord | null;
  records: readonly KvRecord[];
}

/**
 * Maps the name of each field to its type. The types that contain other operations or responses are in
 * index.ts.
 */
export type RequestFields = Readonly<Record<string, keyof BasicRequestFieldTypes | 'steps'>>;
export type ResponseFields = Readonly<
  Record<string, keyof NonRecursiveResponseTypes | 'results' | 'resolution'>
>;

/** A request or response may omit the fields of these types. */
export type OptionalFieldType =
  'fence' | 'lease' | 'sequential' | 'shared' | 'secret' | 'keyTtlMs' | 'keyTtlMsOrKeep' | 'optionalCount';

/** The object that the fields `F` describe. */
export type OpFieldValues<F, Types = BasicRequestFieldTypes> = {
  readonly [K in keyof F as F[K] extends OptionalFieldType ? never : K]: Types[F[K] & keyof Types];
} & { readonly [K in keyof F as F[K] extends OptionalFieldType ? K : never]?: Types[F[K] & keyof Types] };

/**
 * Keys that a request reads or changes. Permissions, audit, fences and the checks of transactions are derived
 * from them.
 */
export type KeyAccess =
  | {
      readonly does: 'write';
      readonly key: Bytes;
      readonly end?: never;
      /** The state machine appends something to `key`. */
      readonly isPrefix?: boolean | undefined;
      /** The state machine chooses keys under this prefix, so several steps of a transaction may name it. */
      readonly hasDynamicKeys?: true;
      /** The write hardly enlarges an existing record, so it is allowed while the cluster lacks space. */
      readonly keepsSize?: true;
    }
  | {
      /** `read` means that the response, or a failure, reveals something about the stored records. */
      readonly does: 'read' | 'delete';
      readonly key: Bytes;
      /** The end of a range that begins at `key`, as in `KeyRange`. */
      readonly end?: Bytes | null;
      readonly isPrefix?: never;
    };

/**
 * How an operation is treated under load. A write that adds data can be retried later. A write that frees
 * something or keeps something alive must get through.
 *
 *   priority    under overload    processed                               counts toward the in-flight limit for
 *   sheddable   may be rejected   in the order of the client's requests   requests
 *   normal      never rejected    in the order of the client's requests   requests
 *   keepAlive   never rejected    in the order of the client's requests   renewals
 *   renewal     never rejected    before everything else                  renewals
 *   expiry      the leader's own  after all pending renewals
 */
export type OperationPriority = 'sheddable' | 'normal' | 'keepAlive' | 'renewal' | 'expiry';

/**
 * Which principals may send an operation if there are access rules.
 *
 *   keys     a principal with the permissions to all keys that the request touches
 *   writer   a principal that may write some key. For leases and sessions: they take memory, and serve only writes
 *   owner    every principal. The state machine checks who may use the lease or session
 *   admin    a principal with the permission `all`, because the operation affects all clients. It is always audited
 *   leader   no client, with or without rules
 */
export type Permission = 'keys' | 'writer' | 'owner' | 'admin' | 'leader';

export interface OperationLimits {
  readonly maxKeyBytes: number;
  readonly maxValueBytes: number;
}

export interface OpSpec<Q = RequestFields, R = ResponseFields, Args = object> {
  /** The number of the operation in the log and on the wire, up to 255. It must never change. */
  readonly tag: number;
  /** The feature level that introduced the operation. Nodes reject it until the cluster has this level. */
  readonly since: number;
  readonly priority: OperationPriority;
  readonly permission: Permission;
  /** The fields of the request, in the order of their bytes. */
  readonly request: Q;
  /**
   * The fields of the response, in the order of their bytes. Every response also has `type` and `revision`.
   */
  readonly response: R;
  /**
   * The keys of an operation that has the permission `keys`, but is no step of a transaction and has no
   * fence.
   */
  uses?(request: Args): readonly KeyAccess[];
  /** The operation deletes keys, such as those of a lease, so it may take long although it names none. */
  readonly deletesUnnamedKeys?: true;
}

export interface WriteSpec<Q, R, Args> extends OpSpec<Q, R, Args> {
  /**
   * Returns every key that the handler changes or reveals. Conditions and fences are added by
   * `touchedKeysOf`.
   */
  touches(request: Args): readonly [KeyAccess, ...KeyAccess[]];
}

/**
 * Requires that the fields of the common header are named after their types, because they are found by name.
 */
type CheckedHeaderFields<Q> = {
  readonly [K in keyof Q]: Q[K] extends 'conditions' | 'returnPrevious' | 'fence' ? K : unknown;
};

/** Describes an operation that changes no record by its key. */
export function defineOp<const Q extends RequestFields, const R extends ResponseFields>(
  spec: OpSpec<Q, R, OpFieldValues<Q>>,
): OpSpec<Q, R, OpFieldValues<Q>> {
  return spec;
}

/**
 * Describes an operation that changes records. It can be a step of a transaction, and gets the optional field
 * `fence`: with a fencing token, it takes effect only if that is the token of the lock's current holder.
 */
export function defineWrite<const Q extends RequestFields, const R extends ResponseFields>(
  spec: Omit<WriteSpec<Q, R, OpFieldValues<Q>>, 'permission' | 'uses' | 'deletesUnnamedKeys'> & {
    readonly request: CheckedHeaderFields<Q>;
  },
): WriteSpec<Q & { readonly fence: 'fence' }, R, OpFieldValues<Q>> {
  return { ...spec, permission: 'keys', request: { ...spec.request, fence: 'fence' } };
}
