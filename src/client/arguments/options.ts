/** All options of the SDK with their defaults. */
import type { ReadLevel } from '../../wire/messages/client-protocol.ts';
import type { Key } from './keys.ts';

/**
 * Options of every call that sends a request. Any such call can reject with these error codes:
 *
 * - `INVALID_ARGUMENT` for an invalid value, an unknown option, or an extra argument of a write.
 * - `KEY_TOO_LARGE`, `VALUE_TOO_LARGE`, `REQUEST_TOO_LARGE` or `RESULT_TOO_LARGE` if a size limit is
 *   exceeded.
 * - `TIMEOUT`, `UNAVAILABLE`, `NO_QUORUM` or `OVERLOADED` if the cluster cannot serve the call in time.
 * - `NO_SPACE` for a write that adds data to a full store.
 * - `UNAUTHENTICATED` or `PERMISSION_DENIED` if the client may not make the call.
 * - `ABORTED` if `signal` aborts, and `CLOSED` if the client is closed.
 */
export interface CallOptions {
  /**
   * The deadline of the call in milliseconds, including connecting and all retries; above 0 and at most
   * 2^31 - 1. A call that would spend more than about half of this time in the client's queue may reject
   * immediately with `OVERLOADED`.
   *
   * @defaultValue the deadline of the view from `withTimeout`. Without one, the `timeoutMs` of `connect`
   *   limits the wait without progress.
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Aborts the call, which then rejects with `ABORTED` and the signal's reason as `cause`. Aborting does not
   * undo a write. If the write was already sent, the error has outcome `unknown`: the write may still take
   * effect, but in a session not after a write that is called later.
   */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `get`, `getWithMetadata`, `getMany` and other reads. */
export interface ReadOptions extends CallOptions {
  /**
   * The consistency level of the read.
   *
   * - `linearizable`: the read sees every write that was acknowledged before the read began.
   * - `bounded`: the state is at most `maxStalenessMs` old. Rejects with `TOO_STALE` if the node cannot prove
   *   that.
   * - `local`: the read sees the state of one node, which may be arbitrarily old. Works without a quorum.
   *
   * @defaultValue `'linearizable'`
   */
  readonly level?: ReadLevel | undefined;

  /**
   * The maximum staleness of a `bounded` read, in milliseconds. The read sees every write that was
   * acknowledged longer ago than this. A fraction is rounded down. Required for `bounded`, and not allowed
   * for other levels.
   */
  readonly maxStalenessMs?: number | undefined;

  /**
   * Makes the node wait until it has applied this revision before it responds. Pass the `revision` of a write
   * to make sure that a `local` read sees that write.
   *
   * @defaultValue `0`
   */
  readonly minRevision?: number | undefined;

  /**
   * Reads the store as it was at this revision. Rejects with `COMPACTED` if the revision was compacted, and
   * with `FUTURE_REVISION` if it does not exist yet.
   *
   * @defaultValue the current revision
   */
  readonly atRevision?: number | undefined;
}

/**
 * Conditions for a write, checked when it is applied. If one does not hold, the call rejects with `CONFLICT`.
 */
export interface KeyConditions {
  /**
   * Requires that the key's `modRevision` equals this value (compare-and-swap). 0 requires that the key does
   * not exist. Passing `undefined` is an error.
   */
  readonly ifRevision?: number;
  /**
   * Requires that the key's `version` equals this value. 0 requires that the key does not exist. Passing
   * `undefined` is an error.
   */
  readonly ifVersion?: number;
}

/**
 * Options that attach the key of a put to a lease. If neither option is set, the put leaves the key without a
 * lease.
 */
export interface LeaseOptions {
  /**
   * A lease, or its ID. The key is deleted when the lease expires or is revoked. Passing `undefined` is an
   * error.
   */
  readonly lease?: bigint | { readonly id: bigint };

  /**
   * Keeps the key attached to its current lease.
   *
   * @defaultValue `false`
   */
  readonly keepLease?: boolean | undefined;
}

/**
 * Options that set the time to live (TTL) of a key. A put without either option clears the TTL.
 *
 * The leader normally deletes a key within about 50 ms of its expiry. Until then, the key can still be read,
 * with a `remainingMs` of 0. Watches report the expiry as a `delete` event.
 */
export interface TtlOptions {
  /**
   * Deletes the key after this many milliseconds, and never earlier; from 1 to 2^40, rounded up. The cluster
   * measures the time, and counts its own outages too. Cannot be combined with a lease or with `keepTtl`.
   *
   * @defaultValue the key does not expire
   */
  readonly ttlMs?: number | undefined;

  /**
   * Keeps the key's current expiry time, if it has one.
   *
   * @defaultValue `false`
   */
  readonly keepTtl?: boolean | undefined;
}

/** Options of `touch`. */
export interface TouchOptions extends CallOptions, FenceOptions {
  /** The new TTL in milliseconds, counted from now; from 1 to 2^40, rounded up. */
  readonly ttlMs: number;
}

/** Options of `db.lease` and `db.leases.grant`. */
export interface GrantOptions extends CallOptions {
  /**
   * The lease's TTL in milliseconds; at least 100, rounded up. The lease expires unless it is renewed in
   * time.
   */
  readonly ttlMs: number;

  /**
   * The ID of the new lease: a signed 64-bit integer other than 0.
   *
   * @defaultValue chosen by the cluster
   */
  readonly id?: bigint | undefined;
}

/**
 * Identifies a lock or an election, either by its name or by its key prefix, such as
 * `{ waitQueue: '~lock/jobs/nightly#' }`. The holder of the lock and each waiting client have one key under
 * that prefix.
 */
export type LockIdentifier =
  | {
      /** The name of a lock, relative to the namespace. */
      readonly lock: string;
    }
  | {
      /** The name of an election, relative to the namespace. */
      readonly election: string;
    }
  | {
      /** The full key prefix of the lock, as in the `waitQueue` property of its handle. */
      readonly waitQueue: Key;
    };

/**
 * Proof that a client holds a lock or leads an election. It identifies the lock or election, and adds a
 * fencing token. The handles that `db.lock` and `campaign` return have this type. To pass the proof to
 * another process, send it the handle's `waitQueue` (the lock's key prefix) and `token`.
 */
export type LockToken = LockIdentifier & {
  /** The fencing token of the holder. */
  readonly token: number;
};

/** The option that protects a write with a fencing token. */
export interface FenceOptions {
  /**
   * Applies the write only while this lock, leadership, permit or job is held. Otherwise the write rejects
   * with `FENCED`, and `details.current` is the token of the current holder. Passing `undefined` is an error.
   */
  readonly fence?: LockToken;
}

/** The option that makes a new counter expire. */
export interface CounterTtlOption {
  /**
   * The TTL in milliseconds if the increment creates the key; from 1 to 2^40, rounded up. An existing key
   * keeps its expiry time.
   *
   * @defaultValue a new key does not expire
   */
  readonly ttlMs?: number | undefined;
}

/** Options of `increment`. */
export interface IncrementOptions extends CallOptions, FenceOptions, CounterTtlOption {}

/** The option that generates a unique, ordered key. */
export interface SequentialOption {
  /**
   * Appends the revision of the put to the key, as 16 digits, like a sequential node in ZooKeeper. Keys with
   * the same prefix then sort in the order of their creation. Cannot be combined with conditions such as
   * `ifAbsent`.
   *
   * @defaultValue `false`
   */
  readonly sequential?: boolean | undefined;
}

/** Options of `put`. */
export interface PutOptions
  extends CallOptions,
    KeyConditions,
    LeaseOptions,
    TtlOptions,
    FenceOptions,
    SequentialOption {
  /**
   * Rejects with `CONFLICT` if the key already exists.
   *
   * @defaultValue `false`
   */
  readonly ifAbsent?: boolean | undefined;

  /**
   * Rejects with `CONFLICT` if the key does not exist.
   *
   * @defaultValue `false`
   */
  readonly ifPresent?: boolean | undefined;

  /**
   * Also returns the replaced entry.
   *
   * @defaultValue `false`
   */
  readonly returnPrevious?: boolean | undefined;
}

/** Options of `delete`. Conditions are allowed only when a single key is deleted, not for a range. */
export interface DeleteOptions extends CallOptions, KeyConditions, FenceOptions {
  /**
   * Rejects with `CONFLICT` if the key does not exist.
   *
   * @defaultValue `false`
   */
  readonly ifPresent?: boolean | undefined;

  /**
   * Also returns the deleted entries.
   *
   * @defaultValue `false`
   */
  readonly returnPrevious?: boolean | undefined;
}

/**
 * Options of `transact`. `timeoutMs` covers all attempts together. If it is not set, the client's timeout
 * applies to each request, and to each wait for a conflicting call of this client. `fence` applies to every
 * write.
 */
export interface TransactOptions extends CallOptions, FenceOptions {
  /**
   * Maximum number of times that `transact` runs the function. If every run conflicts with other writes, the
   * call rejects with `CONFLICT`.
   *
   * @defaultValue `16`
   */
  readonly maxAttempts?: number | undefined;
}

/** Filters entries by their revisions. Each bound is inclusive, and must be at least 1. */
export interface RevisionBounds {
  /** Selects only keys that were last modified at or after this revision. */
  readonly minModRevision?: number | undefined;
  /** Selects only keys that were last modified at or before this revision. */
  readonly maxModRevision?: number | undefined;
  /** Selects only keys that were created at or after this revision. */
  readonly minCreateRevision?: number | undefined;
  /** Selects only keys that were created at or before this revision. */
  readonly maxCreateRevision?: number | undefined;
}

/** Options of `count`. */
export interface CountOptions extends ReadOptions, RevisionBounds {}

/** The options that select one page of a range, in `db.scan` and `tx.scan`. */
export interface PageOptions {
  /**
   * A pagination cursor: the key of the last entry of the previous page. The scan starts after this key, or
   * before it with `reverse`. The key need not exist, and `''` is the lowest key. The scan stays within its
   * range, so the cursor may come from an untrusted source.
   *
   * @defaultValue the scan starts at the bound of its range, also for `null`
   */
  readonly after?: Key | null | undefined;

  /**
   * Maximum number of entries to return; at least 1.
   *
   * @defaultValue no limit
   */
  readonly limit?: number | undefined;

  /**
   * Iterates from the last key to the first.
   *
   * @defaultValue `false`
   */
  readonly reverse?: boolean | undefined;
}

/** Options of `scan`. `timeoutMs` applies to each page, not to the whole scan. */
export interface ScanOptions extends PageOptions, ReadOptions, RevisionBounds {
  /**
   * Returns the entries without their values.
   *
   * @defaultValue `false`
   */
  readonly keysOnly?: boolean | undefined;
}

/**
 * Certificates in PEM format. The fields are read for each new connection, so getters can supply renewed
 * ones.
 */
export interface TlsOptions {
  /**
   * The certificate of the CA that signed the nodes' certificates. `quorate certs` writes it to `ca.crt`.
   *
   * @defaultValue the CAs that Node.js trusts
   */
  readonly ca?: string | undefined;
  /** The client certificate, for mutual TLS (mTLS). */
  readonly cert?: string | undefined;
  /** The private key of the client certificate. */
  readonly key?: string | undefined;
}

/** Options of `connect`. */
export interface ConnectOptions {
  /**
   * Enables TLS, as a `quorates://` URL does. The value is either the path of a directory created by
   * `quorate certs`, or the certificates themselves. Not allowed in browsers, which use their own certificate
   * store.
   *
   * The directory is read for each new connection, so you can rotate certificates without restarting the
   * application.
   */
  readonly tls?: string | TlsOptions | undefined;

  /**
   * A token that authenticates this application instead of a client certificate. `quorate access token add`
   * creates it. Setting a token enables TLS.
   *
   * To use another token, create a new client.
   */
  readonly accessToken?: string | undefined;

  /**
   * The user name for password authentication. It requires `password`, must not contain a colon, and cannot
   * be combined with `accessToken`.
   *
   * @defaultValue the user in the URL: `quorate://NAME:PASSWORD@HOST`
   */
  readonly user?: string | undefined;
  /**
   * The password of `user`. Without `tls` or a `quorates://` URL, it is sent unencrypted, and only to nodes
   * that do not use TLS.
   *
   * @defaultValue the password in the URL
   */
  readonly password?: string | undefined;

  /**
   * How long a call waits without progress, in milliseconds. Progress is a final response to one of the
   * call's requests or to a request that was queued earlier, so a burst of calls can take longer. It is also
   * the deadline of `connect` itself. It does not apply to calls that have a deadline from their own
   * `timeoutMs` or from `withTimeout`, or that wait for other clients, such as `lock`.
   *
   * @defaultValue `5000`
   */
  readonly timeoutMs?: number | undefined;

  /** Aborts the `connect` call. The signal has no effect after `connect` has resolved. */
  readonly signal?: AbortSignal | undefined;

  /**
   * If true, `connect` resolves immediately, and the client connects on its first call. Use it to start an
   * application before the cluster is available.
   *
   * @defaultValue `false`
   */
  readonly lazy?: boolean | undefined;

  /**
   * If true, the client also connects to cluster members that are not in the URL, so that it can send
   * requests directly to the leader. If false, the client uses only the nodes in the URL.
   *
   * @defaultValue `true`. A URL that ends with `?discover=false` overrides this option.
   */
  readonly discover?: boolean | undefined;

  /**
   * If true, the client retries failed requests where that is safe. It retries reads, writes in a session
   * (the cluster deduplicates them), and writes that a node has rejected without applying them.
   *
   * @defaultValue `true`
   */
  readonly retry?: boolean | undefined;

  /**
   * If true, writes are sent in a client session, in which the cluster deduplicates them. Each write then
   * takes effect exactly once, and `db.resolve` can look up its outcome. If false, a write fails with outcome
   * `unknown` when its connection breaks, and writes to one key are sent one at a time.
   *
   * @defaultValue `true`
   */
  readonly sessions?: boolean | undefined;

  /**
   * The expected cluster ID. Nodes of other clusters are rejected with `WRONG_CLUSTER`, except that the
   * client follows its cluster through `quorate recover`.
   *
   * @defaultValue the cluster that the addresses in the URL belong to
   */
  readonly clusterId?: string | undefined;

  /**
   * The name of this application in the logs of the nodes, up to 256 characters.
   *
   * @defaultValue `'quorate-js'`
   */
  readonly clientName?: string | undefined;
}
