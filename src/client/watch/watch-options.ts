/** The options of a watch, and the types of the batches and events that it yields. */
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { checkOptionNames, checkBoolean, describeValue, checkInteger } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { WATCH_PROGRESS_INTERVAL_MS } from '../engine/rules/timeouts-and-limits.ts';

export interface WatchOptions {
  /**
   * Timeout for starting the watch, in milliseconds. A running watch has no timeout.
   *
   * @default Infinity: the watch waits for the cluster
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Where the watch starts. With a number, it starts with the changes of that revision. With `'snapshot'`, it first
   * yields the current records in batches of type `snapshot`, and then the later changes.
   *
   * @default now, which includes every write that this client makes after the call
   */
  readonly from?: number | 'snapshot' | undefined;

  /**
   * Restricts the changes to `'puts'` or `'deletes'`. The filter does not apply to snapshot batches.
   *
   * @default 'all'
   */
  readonly filter?: WatchFilter | undefined;

  /**
   * Includes in each event the key's record from before the change.
   *
   * @default false
   */
  readonly previous?: boolean | undefined;

  /**
   * Also yields batches of type `progress`, which report the revision that an idle watch has reached. Pass the interval
   * in milliseconds (at least 100), or `true` for every 5 s. Intervals above one minute are reduced to one minute.
   *
   * @default false
   */
  readonly progress?: boolean | number | undefined;

  /**
   * Closes the watch when the signal aborts. The loop then ends without an error.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;
}

export type WatchBatch<Out = Uint8Array> =
  /** All changes that one revision made in the watched range, in the order in which they were applied. */
  | {
      readonly type: 'changes';
      readonly revision: number;
      readonly events: readonly WatchEvent<Out>[];
    }
  /**
   * One page of the records at `revision`, in key order. `isLast` marks the final page, after which only changes
   * follow. There is always a final page, which may be empty.
   */
  | {
      readonly type: 'snapshot';
      readonly revision: number;
      readonly events: readonly WatchEvent<Out>[];
      readonly isLast: boolean;
    }
  /** A progress report: the watch has delivered all changes up to `revision`. */
  | { readonly type: 'progress'; readonly revision: number; readonly events: readonly [] };

export type WatchEvent<Out = Uint8Array> =
  | {
      readonly type: 'put';
      readonly key: string;
      readonly entry: Entry<Out>;
      /**
       * The record before this put. Undefined if the key was new, the `previous` option was not set, or the record was
       * compacted.
       */
      readonly previous: Entry<Out> | undefined;
    }
  | {
      readonly type: 'delete';
      readonly key: string;
      readonly entry: undefined;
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
/** An idle watch resumes from its last progress report, which must be well within the default history retention. */
const MAX_PROGRESS_MS = 60_000;

export function checkWatchOptions(options: WatchOptions): CheckedWatchOptions {
  checkOptionNames('watch', options);
  const { from, filter = 'all', progress = false } = options;
  if (!FILTERS.has(filter)) {
    throw invalidArgumentError(`filter must be 'all', 'puts' or 'deletes', not ${describeValue(filter)}`);
  }
  const progressMs =
    typeof progress === 'boolean'
      ? WATCH_PROGRESS_INTERVAL_MS
      : checkInteger('progress', progress, MIN_PROGRESS_MS);
  return {
    from: from === undefined ? 'now' : from === 'snapshot' ? from : checkInteger('from', from, 1),
    filter,
    previous: checkBoolean('previous', options.previous, false),
    progressMs: Math.min(progressMs, MAX_PROGRESS_MS),
    yieldsProgress: progress !== false,
  };
}
