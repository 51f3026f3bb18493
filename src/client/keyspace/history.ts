/**
 * Lists the versions of a key. A node names the revisions that changed the key, and the client reads the key
 * at each.
 */
import { hasCode } from '../../wire/errors.ts';
import { checkInteger } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { Key } from '../arguments/keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { CallOptions } from '../arguments/options.ts';
import { MAX_BATCH_ITEMS, readInBatches } from '../requests/batched-reads.ts';
import type { Call } from '../requests/call.ts';
import { unexpectedResponse } from '../requests/responses.ts';

/** Options of `history`. */
export interface HistoryOptions extends CallOptions {
  /**
   * Maximum number of versions to return; at least 1.
   *
   * @defaultValue `100`
   */
  readonly limit?: number | undefined;

  /**
   * Leaves out the versions after this revision. To continue a list, pass the revision of its last version
   * minus 1.
   *
   * @defaultValue the current revision
   */
  readonly maxRevision?: number | undefined;
}

/** A put or a deletion of a key. The expiry of a key is a deletion. */
export type KeyVersion<Out = Uint8Array> =
  | {
      /** The kind of change. */
      readonly type: 'put';
      /** The revision of the change. */
      readonly revision: number;
      /** The entry that the put created. */
      readonly entry: Entry<Out>;
    }
  | {
      /** The kind of change. */
      readonly type: 'delete';
      /** The revision of the change. */
      readonly revision: number;
      /** A deletion has no entry. */
      readonly entry: undefined;
    };

/** The result of `history`. */
export interface KeyHistory<Out = Uint8Array> {
  /** The versions, newest first. */
  readonly versions: readonly KeyVersion<Out>[];
  /** Whether `limit` has excluded older versions. */
  readonly more: boolean;
  /**
   * Changes before this revision were compacted, except for the version that was current at that revision. 0
   * if the store was never compacted.
   */
  readonly compactRevision: number;
}

const DEFAULT_LIMIT = 100;

export async function readHistory<Out>(
  call: Call,
  view: KeyspaceView<never, Out>,
  key: Key,
  options: HistoryOptions,
): Promise<KeyHistory<Out>> {
  const limit = checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1);
  // In the query, 0 stands for the current revision.
  let maxRevision =
    options.maxRevision === undefined ? 0 : checkInteger('maxRevision', options.maxRevision, 1);
  const stored = view.key(key);
  const versions: KeyVersion<Out>[] = [];
  for (;;) {
    const page = Math.min(MAX_BATCH_ITEMS, limit - versions.length);
    const query = { type: 'keyHistory', key: stored, maxRevision, limit: page } as const;
    const result = await call.query(query);
    const read = (revisions: readonly number[]) => readVersions(call, view, stored, revisions);
    try {
      versions.push(...(await Array.fromAsync(readInBatches(result.revisions, read))));
    } catch (error) {
      // A compaction came between the two requests, so the node must list the revisions again.
      if (hasCode(error, 'COMPACTED')) continue;
      throw error;
    }
    const { more, compactRevision } = result;
    const last = versions.at(-1);
    if (!more || last === undefined || versions.length >= limit) return { versions, more, compactRevision };
    maxRevision = last.revision - 1;
  }
}

async function readVersions<Out>(
  call: Call,
  view: KeyspaceView<never, Out>,
  key: Uint8Array,
  revisions: readonly number[],
): Promise<readonly KeyVersion<Out>[]> {
  const read = { type: 'get', keys: [key] } as const;
  const steps = revisions.map((revision) => ({ type: 'historical', revision, read }) as const);
  const { results } = await call.query({ type: 'txn', when: [], do: steps, otherwise: [] });
  return revisions.map((revision, index) => {
    const step = results[index];
    if (step?.type !== 'historical' || step.result.type !== 'get') throw unexpectedResponse('get');
    const entry = view.entryOrNone(step.result.records[0]);
    return entry === undefined
      ? { type: 'delete', revision, entry }
      : { type: 'put', revision: entry.modRevision, entry };
  });
}
