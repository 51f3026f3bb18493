/** The types with which queries.ts describes a metadata query. spec.ts is the equivalent for writes. */
import type { Principal } from './failures.ts';
import type { Bytes } from './records.ts';
import type { OpFieldValues } from './spec.ts';
import type { TouchedKeys } from './touched-keys.ts';

/** The field types of queries and their results. wire/messages/shared-shapes.ts defines their encoding. */
export interface QueryFieldTypes {
  /** An integer from 0 to 2^53 - 1. */
  count: number;
  countOrNull: number | null;
  counts: readonly number[];
  int64: bigint;
  int64OrNull: bigint | null;
  bool: boolean;
  bytes: Bytes;
  bytesOrNull: Bytes | null;
  keysOrNull: readonly Bytes[] | null;
  leaseOrNull: LeaseInfo | null;
  leases: readonly LeaseInfo[];
  fences: readonly FencedPrefixWithCreator[];
  sessions: readonly SessionInfo[];
}

/** A request has no lists, because `variableBytesOf` would not count them. */
type RequestFields = Readonly<Record<string, 'bool' | `${'count' | 'int64' | 'bytes'}${'' | 'OrNull'}`>>;
type ResultFields = Readonly<Record<string, keyof QueryFieldTypes>>;

export type QuerySpec<Q = RequestFields, R = ResultFields, Args = object> = {
  /** The query's number on the wire, which must never change. Its result has `tag + 1`. */
  readonly tag: number;
  /** The fields of the query, in wire order. */
  readonly request: Q;
  /** The fields of the result, in wire order. */
  readonly response: R;
} & QueryAccess<Args>;

/**
 * Who may run a query if access control is enabled.
 *
 *   keys      a principal with read permission on everything that `touches` returns
 *   observe   a principal with the permission `observe`
 *   owner     every principal. The handler must omit what the sender may not see
 */
type QueryAccess<Args> =
  | { readonly permission: 'observe' | 'owner' }
  | {
      readonly permission: 'keys';
      /**
       * Returns the keys that the result reveals. Nodes reject a key that is empty or exceeds `maxKeyBytes`.
       */
      touches(request: Args): readonly [TouchedKeys, ...TouchedKeys[]];
    };

/** Describes a query, and infers the types of its fields. */
export function defineQuery<const Q extends RequestFields, const R extends ResultFields>(
  spec: QuerySpec<Q, R, OpFieldValues<Q, QueryFieldTypes>>,
): QuerySpec<Q, R, OpFieldValues<Q, QueryFieldTypes>> {
  return spec;
}

export interface LeaseInfo {
  readonly id: bigint;
  /** The identity of the client that the lease was granted to; `node` if that is unknown or hidden. */
  readonly principal: Principal;
  readonly ttlMs: number;
  /**
   * Time until the lease's deadline, as of the last applied log entry. 0 means that the lease is about to
   * expire, although a renewal may still save it.
   */
  readonly remainingMs: number;
  readonly keyCount: number;
}

export interface FencedPrefix {
  readonly prefix: Bytes;
  /**
   * Identifies the lock whose fencing token is required for writes under `prefix`. A lock is a wait queue of
   * keys, and `waitQueue` is their common prefix. Neither `waitQueue` nor `prefix` may start with the other.
   * Otherwise a client could need the lock's token to add its own key to the queue.
   */
  readonly waitQueue: Bytes;
}

/**
 * A key prefix whose writes need a fencing token, together with the client identity that set this
 * requirement.
 */
export interface FencedPrefixWithCreator extends FencedPrefix {
  readonly principal: Principal;
}

export interface SessionInfo {
  /** The session's public number. The secret id is never listed. */
  readonly id: bigint;
  /** The identity of the client that opened the session. */
  readonly principal: Principal;
  readonly ttlMs: number;
  /**
   * Time until the session's deadline, as of the last applied log entry. 0 means that the session is about to
   * expire, although a renewal may still save it.
   */
  readonly remainingMs: number;
  /** Number of responses that the session stores because the client has not acknowledged them yet. */
  readonly responseCount: number;
  readonly responseBytes: number;
}
