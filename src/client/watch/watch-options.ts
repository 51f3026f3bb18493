/** The options of a watch, and the types of the batches and events that it yields. */

import { invalidArgumentError } from '../../wire/errors.ts';
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import {
  CALL_OPTIONS,
  checkBoolean,
  checkDuration,
  checkInteger,
  checkOptionNames,
  describeValue,
} from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { WATCH_PROGRESS_INTERVAL_MS } from '../engine/rules/timeouts-and-limits.ts';

/** Options of `watch`. */
export interface WatchOptions {
  /**
   * Timeout for starting the watch, in milliseconds. A running watch has no timeout.
   *
   * @defaultValue `Infinity`: the watch waits for the cluster
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Where the watch starts. With a number, it starts with the changes of that revision. With `'snapshot'`, it
   * first yields the current entries in batches of type `snapshot`, and then the later changes.
   *
   * @defaultValue now, which includes every write that this client makes after the call
   */
  readonly from?: number | 'snapshot' | undefined;

  /**
   * Restricts the changes to `'puts'` or `'deletes'`. The filter does not apply to snapshot batches.
   *
   * @defaultValue `'all'`
   */
  readonly filter?: WatchFilter | undefined;

  /**
   * Includes in each event the key's entry from before the change.
   *
   * @defaultValue `false`
   */
  readonly previous?: boolean | undefined;

  /**
   * Also yields batches of type `progress`, which report the revision that an idle watch has reached. Pass
   * the interval in milliseconds (at least 100), or `true` for every 4 s. Intervals above one minute are
   * reduced to one minute.
   *
   * @defaultValue `false`
   */
  readonly progress?: boolean | number | undefined;

  /** Closes the watch when the signal aborts. The loop then ends without an error. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * One item that a watch yields: the changes of a revision, a page of the initial snapshot, or a progress
 * report.
 */
export type WatchBatch<Out = Uint8Array> =
  | {
      /** All changes that one revision made in the watched range. */
      readonly type: 'changes';
      /** The revision of the changes. */
      readonly revision: number;
      /** The changes, in the order in which they were applied. */
      readonly events: readonly WatchEvent<Out>[];
    }
  | {
      /** One page of the existing entries, for a watch with `from: 'snapshot'`. */
      readonly type: 'snapshot';
      /** The revision of the snapshot. */
      readonly revision: number;
      /** One `put` event per entry, in key order. */
      readonly events: readonly WatchEvent<Out>[];
      /** Whether this is the final page. There is always a final page, which may be empty. */
      readonly isLast: boolean;
    }
  | {
      /** A progress report, for a watch with the `progress` option. */
      readonly type: 'progress';
      /** The watch has delivered all changes up to this revision. */
      readonly revision: number;
      /** Always empty. */
      readonly events: readonly [];
    };

/** A change to one key. */
export type WatchEvent<Out = Uint8Array> =
  | {
      /** The key was created or updated. */
      readonly type: 'put';
      /** The key, relative to the namespace. */
      readonly key: string;
      /** The new entry. */
      readonly entry: Entry<Out>;
      /**
       * The entry before this put. Undefined if the key was new, the `previous` option was not set, or the
       * entry was compacted.
       */
      readonly previous: Entry<Out> | undefined;
    }
  | {
      /** The key was deleted or has expired. */
      readonly type: 'delete';
      /** The key, relative to the namespace. */
      readonly key: string;
      /** A deletion has no entry. */
      readonly entry: undefined;
      /** The deleted entry, if the `previous` option is set and the entry was not compacted. */
      readonly previous: Entry<Out> | undefined;
    };

export interface CheckedWatchOptions {
  readonly from: number | 'snapshot' | 'now';
  readonly filter: WatchFilter;
  readonly previous: boolean;
  readonly progressMs: number;
  readonly yieldsProgress: boolean;
}

const FILTERS: ReadonlySet<unknown> = new Set<WatchFilter>(['all', 'puts', 'deletes']);
const MIN_PROGRESS_MS = 100;
/**
 * An idle watch resumes from its last progress report, which must be well within the default history
 * retention.
 */
export const MAX_PROGRESS_MS = 60_000;

export function checkWatchOptions(options: WatchOptions): CheckedWatchOptions {
  checkOptionNames([...CALL_OPTIONS, 'from', 'filter', 'previous', 'progress'], options);
  const { from, filter = 'all', progress = false } = options;
  if (!FILTERS.has(filter)) {
    throw invalidArgumentError(`filter must be 'all', 'puts' or 'deletes', not ${describeValue(filter)}`);
  }
  const progressMs =
    typeof progress === 'boolean'
      ? WATCH_PROGRESS_INTERVAL_MS
      : checkDuration('progress', progress, MIN_PROGRESS_MS);
  return {
    from: from === undefined ? 'now' : from === 'snapshot' ? from : checkInteger('from', from, 1),
    filter,
    previous: checkBoolean('previous', options.previous, false),
    progressMs: Math.min(progressMs, MAX_PROGRESS_MS),
    yieldsProgress: progress !== false,
  };
}
