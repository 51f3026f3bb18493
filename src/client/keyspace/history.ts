/**
 * Lists the versions of a key. A node names the revisions that changed the key, and the client reads the key
 * at each.
 */
import { QuorateError } from '../../wire/errors.ts';
import { checkInteger, type TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { Key } from '../arguments/keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { CallOptions } from '../arguments/options.ts';
import { queryAtRevision, recordsFromResponse } from '../requests/read-queries-and-pages.ts';
import type { RequestSender } from '../requests/request-sender.ts';
import { unwrapReadResponse } from '../requests/responses.ts';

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
/** Number of versions that are read concurrently. */
const PAGE_VERSIONS = 128;

export async function readHistory<Out>(
  calls: RequestSender,
  view: KeyspaceView<never, Out>,
  key: Key,
  options: HistoryOptions,
): Promise<KeyHistory<Out>> {
  const limit = checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1);
  // In the query, 0 stands for the current revision.
  let maxRevision =
    options.maxRevision === undefined ? 0 : checkInteger('maxRevision', options.maxRevision, 1);
  const stored = view.key(key);
  const limits = calls.deadline(options);
  const versions: KeyVersion<Out>[] = [];
  for (;;) {
    const page = Math.min(PAGE_VERSIONS, limit - versions.length);
    const query = { type: 'keyHistory', key: stored, maxRevision, limit: page } as const;
    const { result } = unwrapReadResponse('keyHistory', await calls.read(limits(), () => query));
    const left = limits();
    try {
      versions.push(
        ...(await Promise.all(result.revisions.map((at) => readVersion(calls, view, stored, at, left)))),
      );
    } catch (error) {
      // A compaction came between the two requests, so the node must list the revisions again.
      if (QuorateError.is(error) && error.code === 'COMPACTED') continue;
      throw error;
    }
    const { more, compactRevision } = result;
    const last = versions.at(-1);
    if (!more || last === undefined || versions.length >= limit) return { versions, more, compactRevision };
    maxRevision = last.revision - 1;
  }
}

async function readVersion<Out>(
  calls: RequestSender,
  view: KeyspaceView<never, Out>,
  key: Uint8Array,
  revision: number,
  limits: TimeoutAndSignal,
): Promise<KeyVersion<Out>> {
  const response = await calls.read(limits, () => queryAtRevision(revision, { type: 'get', keys: [key] }));
  const entry = view.entryOrNone(recordsFromResponse(response)[0]);
  return entry === undefined
    ? { type: 'delete', revision, entry }
    : { type: 'put', revision: entry.modRevision, entry };
}
