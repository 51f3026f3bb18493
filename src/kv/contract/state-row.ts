/**
 * The state as plain data, for snapshots: `capture.ts` writes it and `restore.ts` reads it. First the scalars, then the
 * rows of each table in the order below.
 */
import type { Caller } from './caller.ts';
import type { Bytes, KvRecord, OwnedFence, Reply, Revision } from './operation.ts';

export type StateRow = ScalarsRow | TableRows[keyof TableRows];

export interface ScalarsRow {
  readonly type: 'scalars';
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly floor: Revision;
}

/**
 * The snapshot row types of each table. A table that is added to `Tables` does not compile until it is listed here, and
 * then until capture, restore and the codec in `wire` handle its rows.
 */
export interface TableRows {
  readonly leases: {
    readonly type: 'lease';
    readonly id: bigint;
    readonly ttlMs: number;
    readonly deadlineMs: number;
    readonly caller: Caller;
  };
  readonly sessions: SessionRow | AnsweredRow;
  readonly fences: { readonly type: 'fence' } & OwnedFence;
  /** The records right before revision `floor`. */
  readonly records: { readonly type: 'record'; readonly record: KvRecord };
  /** All changes from revision `floor` on, in order. Applied to the records, they give the present and the past. */
  readonly history: PutRow | DeleteRow;
}

interface SessionRow {
  readonly type: 'session';
  readonly id: bigint;
  readonly number: bigint;
  readonly ttlMs: number;
  readonly deadlineMs: number;
  readonly acknowledgedThrough: number;
  readonly caller: Caller;
}

/**
 * A stored reply of a session; it follows that session's row. `reply` is null if `resolve` has decided that the request
 * never takes effect.
 */
interface AnsweredRow {
  readonly type: 'answered';
  readonly session: bigint;
  readonly sequence: number;
  readonly reply: Reply | null;
}

interface PutRow {
  readonly type: 'put';
  readonly revision: Revision;
  readonly key: Bytes;
  readonly value: Bytes;
  readonly lease: bigint;
}

interface DeleteRow {
  readonly type: 'delete';
  readonly revision: Revision;
  readonly key: Bytes;
}
