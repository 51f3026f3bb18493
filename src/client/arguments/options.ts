/** All options of the SDK with their defaults. */
import type { ReadLevel } from '../../wire/messages/client-protocol.ts';
import type { Key } from './keys.ts';

/** Options of every call. */
export interface CallOptions {
  /**
   * Milliseconds that the call may take, end to end, including connecting and all attempts. Above 0, up to 2^31 - 1.
   *
   * @default the connection's `timeoutMs`
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Aborts the call, which then rejects with ABORTED and the signal's reason as `cause`. Aborting does not undo a
   * write. If the write was already sent, the error has outcome `unknown`: the write may still take effect.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * The consistency level of the read.
   *
   * - `linearizable`: the read sees every write that was acknowledged before the read began.
   * - `bounded`: the state is at most `maxStalenessMs` old. Rejects with TOO_STALE if the node cannot prove that.
   * - `local`: the read sees the state of one node, which may be arbitrarily old. Works without a quorum.
   *
   * @default 'linearizable'
   */
  readonly level?: ReadLevel | undefined;

  /**
   * For `bounded` reads: the greatest allowed age of the state, in milliseconds. The read sees every write that was
   * acknowledged longer ago than this.
   *
   * @default none: required for `bounded`, and rejected for other levels
   */
  readonly maxStalenessMs?: number | undefined;

  /**
   * Makes the node wait until it has applied this revision before it responds. Pass the `revision` of a write to make
   * sure that a `local` read sees that write.
   *
   * @default 0
   */
  readonly minRevision?: number | undefined;

  /**
   * Reads the store as it was at this revision. Rejects with COMPACTED if the revision was compacted, and with
   * FUTURE_REVISION if it does not exist yet.
   *
   * @default the current revision
   */
  readonly atRevision?: number | undefined;
}

/** Conditions for a write, checked when it is applied. If one does not hold, the call rejects with CONFLICT. */
export interface KeyConditions {
  /** Requires that the key's `modRevision` equals this value; 0 if it must be absent. Passing `undefined` is an error. */
  readonly ifRevision?: number;
  /** Requires that the key has this `version` (puts since creation); 0 if it must be absent. Passing `undefined` is an error. */
  readonly ifVersion?: number;
}

/**
 * Options that attach the key of a put to a lease. If neither option is set, the put leaves the key without a lease.
 */
export interface LeaseOptions {
  /** A lease, or its id. The key is deleted when the lease expires or is revoked. Passing `undefined` is an error. */
  readonly lease?: bigint | { readonly id: bigint };

  /**
   * Keeps the key attached to its current lease.
   *
   * @default false
   */
  readonly keepLease?: boolean | undefined;
}

/** Options that make the key of a put expire. If neither option is set, the put leaves a key that does not expire. */
export interface TtlOptions {
  /**
   * Deletes the key after this many milliseconds, and never earlier. A whole number from 1 to 2^40. Time in which the
   * cluster has no leader does not count. Cannot be combined with a lease.
   *
   * @default the key does not expire
   */
  readonly ttlMs?: number | undefined;

  /**
   * Keeps the time at which the key expires, if it has one.
   *
   * @default false
   */
  readonly keepTtl?: boolean | undefined;
}

export interface TouchOptions extends CallOptions, FenceOptions {
  /** The key's new TTL, counted from now. */
  readonly ttlMs: number;
}

export interface GrantOptions extends CallOptions {
  /** The lease's TTL in whole milliseconds, at least 100. The lease expires unless it is renewed in time. */
  readonly ttlMs: number;

  /**
   * The id for the new lease. The call rejects with LEASE_EXISTS if a lease with this id already exists.
   *
   * @default chosen by the cluster
   */
  readonly id?: bigint | undefined;
}

/**
 * Identifies a lock or an election, either by its name or by its key prefix, such as `{ waitQueue:
 * '~lock/jobs/nightly#' }`. The holder of the lock and each waiting client have one key under that prefix.
 */
export type LockIdentifier =
  | { readonly lock: string }
  | { readonly election: string }
  | { readonly waitQueue: Key };

/**
 * Proof that a client holds a lock or leads an election. It identifies the lock or election, and adds a fencing token.
 * The handles that `db.lock` and `campaign` return have this type. To pass the proof to another process, send it the
 * handle's `waitQueue` (the lock's key prefix) and `token`.
 */
export type LockToken = LockIdentifier & { readonly token: number };

export interface FenceOptions {
  /**
   * Makes the write conditional on holding a lock: pass the handle that `db.lock` returned. If the handle's fencing
   * token is stale, the write rejects with FENCED, and `details.current` is the token of the current holder. Passing
   * `undefined` is an error.
   */
  readonly fence?: LockToken;
}

export interface CounterTtlOption {
  /**
   * If the increment creates the key, the key is deleted after this many milliseconds. An existing key keeps its time.
   *
   * @default a new key does not expire
   */
  readonly ttlMs?: number | undefined;
}

export interface IncrementOptions extends CallOptions, FenceOptions, CounterTtlOption {}

export interface SequentialOption {
  /**
   * Appends the revision of the put to the key, as 16 digits, like a sequential node in ZooKeeper. Keys with the same
   * prefix then sort in the order of their creation. Cannot be combined with conditions such as `ifAbsent`.
   *
   * @default false
   */
  readonly sequential?: boolean | undefined;
}

export interface PutOptions
  extends CallOptions,
    KeyConditions,
    LeaseOptions,
    TtlOptions,
    FenceOptions,
    SequentialOption {
  /**
   * Rejects with CONFLICT if the key already exists.
   *
   * @default false
   */
  readonly ifAbsent?: boolean | undefined;

  /**
   * Rejects with CONFLICT if the key does not exist.
   *
   * @default false
   */
  readonly ifPresent?: boolean | undefined;

  /**
   * Also returns the replaced record.
   *
   * @default false
   */
  readonly returnPrevious?: boolean | undefined;
}

/** Options of `delete`. Conditions are allowed only when a single key is deleted, not for a range. */
export interface DeleteOptions extends CallOptions, KeyConditions, FenceOptions {
  /**
   * Rejects with CONFLICT if the key does not exist.
   *
   * @default false
   */
  readonly ifPresent?: boolean | undefined;

  /**
   * Also returns the deleted records.
   *
   * @default false
   */
  readonly returnPrevious?: boolean | undefined;
}

/**
 * Options of `transact`. `timeoutMs` covers all attempts together. Without it, the connection's timeout starts again
 * whenever a call that this one waits for commits. `fence` is checked for every write.
 */
export interface TransactOptions extends CallOptions, FenceOptions {
  /**
   * Maximum number of times that `transact` runs the function. If every run conflicts with other writes, the call
   * rejects with CONFLICT.
   *
   * @default 16
   */
  readonly maxAttempts?: number | undefined;
}

/** Filters records by their `modRevision` and `createRevision`. All bounds are inclusive. */
export interface RevisionBounds {
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

export interface CountOptions extends ReadOptions, RevisionBounds {}

/** Options of `scan`. `timeoutMs` applies to each page, not to the whole scan. */
export interface ScanOptions extends ReadOptions, RevisionBounds {
  /**
   * Maximum number of entries to return; at least 1.
   *
   * @default no limit
   */
  readonly limit?: number | undefined;

  /**
   * Iterates from the last key to the first.
   *
   * @default false
   */
  readonly reverse?: boolean | undefined;

  /**
   * Returns the entries without their values.
   *
   * @default false
   */
  readonly keysOnly?: boolean | undefined;
}

/** Certificates in PEM format. The fields are read for each new connection, so getters can supply renewed ones. */
export interface TlsOptions {
  /**
   * The certificate of the CA that signed the nodes' certificates. `quorate certs` writes it to `ca.crt`.
   *
   * @default the CAs that Node trusts
   */
  readonly ca?: string | undefined;
  /** The client certificate of this application. `key` is its private key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface ConnectOptions {
  /**
   * Enables TLS, as a `quorates://` URL does. The value is either the path of a directory created by `quorate certs`, or
   * the certificates themselves. Not allowed in browsers, which use their own certificate store.
   *
   * @default none
   */
  readonly tls?: string | TlsOptions | undefined;

  /**
   * A token that authenticates this application instead of a client certificate. `quorate access token add` creates it.
   * Setting a token enables TLS.
   *
   * @default none
   */
  readonly accessToken?: string | undefined;

  /**
   * The user and password with which this application logs in, instead of a certificate or a token. Without `tls` or a
   * `quorates://` URL, they are sent unencrypted, and only to nodes that have no TLS.
   *
   * @default those of the URL: `quorate://NAME:PASSWORD@HOST`
   */
  readonly user?: string | undefined;
  readonly password?: string | undefined;

  /**
   * The timeout of `connect`, and the default timeout of later calls, in milliseconds. It does not apply to calls that
   * wait for other clients, such as `lock`.
   *
   * @default 5_000, not counting the time for which a call waits behind earlier calls that the cluster is serving
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Aborts the `connect` call. The signal has no effect after `connect` has resolved.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;

  /**
   * If true, `connect` resolves immediately, and the client connects when its first call is made.
   *
   * @default false
   */
  readonly lazy?: boolean | undefined;

  /**
   * If true, the client also connects to cluster members that are not in the URL, so that it can send requests directly
   * to the leader. If false, the client uses only the nodes in the URL.
   *
   * @default true
   */
  readonly discover?: boolean | undefined;

  /**
   * If true, the client retries failed requests where that is safe. It retries reads, writes in a session (the cluster
   * deduplicates them), and writes that a node has rejected without applying them.
   *
   * @default true
   */
  readonly retry?: boolean | undefined;

  /**
   * If true, writes are sent in a client session, in which the cluster deduplicates them. Each write then takes effect
   * exactly once, and `db.resolve` can look up its outcome. If false, a write fails with outcome `unknown` when its
   * connection breaks.
   *
   * @default true
   */
  readonly sessions?: boolean | undefined;

  /**
   * The expected cluster id. Nodes of any other cluster are rejected with WRONG_CLUSTER.
   *
   * @default the cluster to which the addresses of the URL lead; if they lead to two, the client uses neither
   */
  readonly clusterId?: string | undefined;

  /**
   * The name of this application in the logs of the nodes, up to 256 characters.
   *
   * @default 'quorate-js'
   */
  readonly clientName?: string | undefined;
}
