/**
 * The content of a snapshot: the state as a sequence of plain objects, called rows. `capture.ts` produces the
 * rows and `restore.ts` reads them. A `ScalarsRow` comes first, then the rows of each table in the order of
 * `TableRows`.
 */
import type { KeyLifetime } from '../../ops/records.ts';
import type {
  Bytes,
  FencedPrefixWithCreator,
  KvRecord,
  OperationResponse,
  Revision,
} from './operation-and-query-types.ts';
import type { Principal } from './principal.ts';

export type StateRow = ScalarsRow | TableRows[keyof TableRows] | NewClusterRow;

export interface ScalarsRow {
  readonly type: 'scalars';
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly origin: ClusterOrigin;
}

/** What a cluster fixes when it begins, by bootstrapping or by a restore (new-cluster.ts). */
export interface ClusterOrigin {
  /** The revision at which the cluster began. It has issued every higher fencing token, and no other. */
  readonly revision: Revision;
  /**
   * Added to each generated lease or session id, so that two restores of one backup generate different ids.
   */
  readonly idOffset: bigint;
}

export interface NewClusterIdentity {
  /** The first revision of the new cluster: above the state's, and at most `MAX_FIRST_REVISION`. */
  readonly revision: Revision;
  /** The id of the new cluster, in hexadecimal. */
  readonly clusterId: string;
  /**
   * The whole milliseconds that have passed for expiring keys and delayed jobs; undefined if that is
   * unknown.
   */
  readonly ageMs?: number | undefined;
  /** Keys and jobs keep the time that they had left, whatever `ageMs` or a job's `runAt` is. */
  readonly preserveTtls?: boolean | undefined;
}

/**
 * Turns the state of the rows before it into that of a new cluster (new-cluster.ts). So a restore can append
 * to the rows of a backup, instead of writing all records again. Exists from feature level 0.4.
 */
export interface NewClusterRow extends NewClusterIdentity {
  readonly type: 'newCluster';
}

/** How far an import has come (ops/imports.ts). */
export interface ImportProgress {
  readonly phase: 'running' | 'finished' | 'aborted';
  readonly id: bigint;
  readonly batchCount: number;
  /**
   * While the import runs, the highest revision of its records. Afterwards, the last one before history
   * begins.
   */
  readonly revision: Revision;
}

/**
 * The snapshot row types of each table. If you add a table to `KvTables`, the compiler requires an entry
 * here. The compiler then also makes you handle the new rows in `capture.ts`, in `restore.ts` and in the
 * snapshot codec in `wire`.
 */
export interface TableRows {
  readonly leases: { readonly type: 'lease'; readonly principal: Principal } & LeaseFields;
  /** Missing while the limit is the default. */
  readonly leaseLimit: { readonly type: 'leaseLimit'; readonly maxLeases: number };
  /** See tables/deadline-clocks.ts. Missing below feature level 0.4. A time of day is 0 if it is unknown. */
  readonly clocks: {
    readonly type: 'clocks';
    /** The cluster time of the last entry, at which the other fields had these values. */
    readonly atMs: number;
    readonly outageMs: number;
    /** The best lower bound, which decides when a job with `runAt` is due. */
    readonly timeOfDayMs: number;
    /** The upper bound, from which the next outage is measured. */
    readonly latestTimeOfDayMs: number;
    /** How far `timeOfDayMs` is behind the latest time that the log has seen. 0 below feature level 0.5. */
    readonly clockLagMs: number;
  };
  readonly sessions: SessionRow | StoredResponseRow;
  readonly fences: { readonly type: 'fence' } & FencedPrefixWithCreator;
  /**
   * The access rules, as the changes that build them (access/change-codec.ts). Missing if they were never
   * changed.
   */
  readonly access: { readonly type: 'access'; readonly revision: number; readonly changes: Bytes };
  /** See `loginRenew`. `deadlineMs` is the cluster time from which the row may be removed. */
  readonly logins: {
    readonly type: 'login';
    readonly id: bigint;
    readonly userId: bigint;
    readonly expiresAtMs: number;
    readonly deadlineMs: number;
  };
  /**
   * The fields are those of `eventLogWrite`. The rows of one kind are in the order in which they were
   * written.
   */
  readonly eventLog: {
    readonly type: 'eventLog';
    readonly kind: number;
    readonly atMs: number;
    readonly details: Bytes;
  };
  /** Missing if no import has ever begun. */
  readonly imports: { readonly type: 'import' } & ImportProgress;
  /**
   * The starting point for replaying `history`: the records as they were just before the oldest readable
   * revision.
   */
  readonly records: { readonly type: 'record'; readonly record: KvRecord };
  /**
   * All changes from the oldest readable revision on, in order. Replaying them on top of `records` rebuilds
   * both the current state and the history.
   */
  readonly history: PutRow | DeleteRow;
}

/** The fields of a lease that are stored, hashed and written to snapshots. */
export interface LeaseFields {
  readonly id: bigint;
  readonly ttlMs: number;
  readonly deadlineMs: number;
  /** True if the lease comes from a backup. It cannot be renewed, and no key can be attached to it. */
  readonly isInherited: boolean;
  /** True if the permissions to its keys decide who may use the lease (lease-permissions.ts). */
  readonly isShared: boolean;
}

/** The fields of a session that are stored, hashed and written to snapshots. */
export interface SessionScalars {
  /** The session's secret id, which is known only to the client that opened it (ops/sessions.ts). */
  readonly id: bigint;
  readonly number: bigint;
  readonly ttlMs: number;
  readonly deadlineMs: number;
  readonly acknowledgedThrough: number;
}

interface SessionRow extends SessionScalars {
  readonly type: 'session';
  readonly principal: Principal;
}

/**
 * A snapshot row for one response that a session stores. It comes after the row of its session. `response` is
 * null if the request was canceled by a `resolve` operation.
 */
interface StoredResponseRow {
  readonly type: 'storedResponse';
  readonly session: bigint;
  readonly sequence: number;
  readonly response: OperationResponse | null;
}

interface PutRow extends KeyLifetime {
  readonly type: 'put';
  readonly revision: Revision;
  readonly key: Bytes;
  /** `keep` if the put left the value of the key unchanged. */
  readonly value: Bytes | 'keep';
}

interface DeleteRow {
  readonly type: 'delete';
  readonly revision: Revision;
  readonly key: Bytes;
}
