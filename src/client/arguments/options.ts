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
   * Stops waiting for the call, which rejects with ABORTED and the signal's reason as `cause`. Nothing is undone: a
   * write that was sent has outcome `unknown`, so it may have been applied, or may still be.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * - `linearizable`: returns every write acknowledged before the read began, from any node.
   * - `bounded`: at most `maxStalenessMs` old, from any node that can prove it; else rejects with TOO_STALE.
   * - `local`: the state of one node, of unknown age. Works without a majority.
   *
   * @default 'linearizable'
   */
  readonly level?: ReadLevel | undefined;

  /**
   * For `bounded` reads: the greatest allowed age of the state, in milliseconds. The read sees every write that was
   * acknowledged longer ago than this.
   *
   * @default none: required for `bounded`, and refused for other levels
   */
  readonly maxStalenessMs?: number | undefined;

  /**
   * Waits until the node has this revision. With the `revision` of a write, a `local` read returns that write.
   *
   * @default 0
   */
  readonly minRevision?: number | undefined;

  /**
   * Reads the state right after this revision. Rejects with COMPACTED if it is no longer in the history, and with
   * FUTURE_REVISION if it does not exist yet.
   *
   * @default the present
   */
  readonly atRevision?: number | undefined;
}

/** Conditions for a write, checked when it is applied. If one does not hold, the call rejects with CONFLICT. */
export interface KeyConditions {
  /** Requires that the key's `modRevision` equals this value. Passing `undefined` is an error. */
  readonly ifRevision?: number;
  /** Requires that the key was put exactly this many times since it was created. Passing `undefined` is an error. */
  readonly ifVersion?: number;
}

/** The lease of the key after the put. Without an option, the key belongs to no lease. */
export interface LeaseChoice {
  /** A lease, or its id. The key is deleted when the lease ends. Passing `undefined` is an error. */
  readonly lease?: bigint | { readonly id: bigint };

  /**
   * Leaves the key on its present lease.
   *
   * @default false
   */
  readonly keepLease?: boolean | undefined;
}

export interface GrantOptions extends CallOptions {
  /** How long the lease lives without being renewed, in whole milliseconds; at least 100. */
  readonly ttlMs: number;

  /**
   * The id of the lease. Rejects with LEASE_EXISTS if there is one with this id.
   *
   * @default chosen by the cluster
   */
  readonly id?: bigint | undefined;
}

/**
 * Names a line of waiting programs: a lock or an election by its name, or any line by the key prefix of its tickets.
 */
export type Line = { readonly lock: string } | { readonly election: string } | { readonly line: Key };

/**
 * A lock or an election together with a fencing token. The handles that `db.lock` and `campaign` return are Grants.
 * Another process can build a Grant from a handle's `line` and `token`.
 */
export type Grant = Line & { readonly token: number };

export interface FenceChoice {
  /**
   * The write takes effect only while this grant's token is that of the lock's current holder. Otherwise it rejects
   * with FENCED, and `details.current` is the holder's token. Passing `undefined` is an error.
   */
  readonly fence?: Grant;
}

export interface IncrementOptions extends CallOptions, FenceChoice {}

export interface TicketChoice {
  /**
   * Appends the revision of the put to the key, as 16 digits. So the keys under one prefix sort in the order of
   * arrival. Cannot be combined with conditions.
   *
   * @default false
   */
  readonly ticket?: boolean | undefined;
}

export interface PutOptions extends CallOptions, KeyConditions, LeaseChoice, FenceChoice, TicketChoice {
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
export interface DeleteOptions extends CallOptions, KeyConditions, FenceChoice {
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

/** Options of `transact`. `timeoutMs` applies to all attempts together, and `fence` to every write. */
export interface TransactOptions extends CallOptions, FenceChoice {
  /**
   * The greatest number of times that the function runs. If the last run conflicts too, the call rejects with CONFLICT.
   *
   * @default 16
   */
  readonly attemptsMax?: number | undefined;
}

/** Selects records by their revisions. The bounds are included. */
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
   * The largest number of entries, at least 1.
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
   * Leaves the values out.
   *
   * @default false
   */
  readonly keysOnly?: boolean | undefined;
}

/** Certificates in PEM. Read again for each connection, so a getter can return renewed ones. */
export interface TlsOptions {
  /**
   * The CA that signed the certificates of the nodes: `ca.crt` of `quorate certs`.
   *
   * @default the CAs that Node trusts
   */
  readonly ca?: string | undefined;
  /** The certificate of this program and its key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface ConnectOptions {
  /**
   * Enables TLS, as `quorates://` does. Either the path of a folder that `quorate certs` made, or the certificates
   * themselves. Not allowed in browsers, which use their own certificate store.
   *
   * @default none
   */
  readonly tls?: string | TlsOptions | undefined;

  /**
   * Identifies this program, in place of a certificate. Made by `quorate access-token`, and only sent over TLS.
   *
   * @default none
   */
  readonly accessToken?: string | undefined;

  /**
   * The timeout of all calls that do not set their own, and of `connect`.
   *
   * @default 5_000
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Aborts connecting. It has no effect on an open connection.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;

  /**
   * If true, `connect` resolves at once, and the client connects when its first call is made.
   *
   * @default false
   */
  readonly lazy?: boolean | undefined;

  /**
   * Also connects to members that the URL does not name, and sends requests to the leader. Without it, a URL with one
   * node sends everything to that node.
   *
   * @default true
   */
  readonly discover?: boolean | undefined;

  /**
   * Repeats requests that can be repeated safely: reads, writes in a session, and other writes that no node can still
   * apply.
   *
   * @default true
   */
  readonly retry?: boolean | undefined;

  /**
   * Puts writes into a session, so that each takes effect exactly once and `resolve` can tell its outcome. Without it,
   * a write whose connection breaks has outcome `unknown`.
   *
   * @default true
   */
  readonly sessions?: boolean | undefined;

  /**
   * The id of the cluster. Any other one is refused with WRONG_CLUSTER.
   *
   * @default the cluster of the first node that answers
   */
  readonly clusterId?: string | undefined;

  /**
   * The name of this program in the logs of the nodes, up to 256 characters.
   *
   * @default 'quorate-js'
   */
  readonly clientName?: string | undefined;
}
