/** The options and batches of a watch. */
import type { WatchFilter } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { checkNames, flag, shown, TIMEOUT_MS_MAX, wholeNumber } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import { WATCH_PROGRESS_MS } from '../engine/rules/timing.ts';

export interface WatchOptions {
  /**
   * How long it may take until the watch has begun, in milliseconds. Afterwards there is no timeout.
   *
   * @default the connection's `timeoutMs`
   */
  readonly timeoutMs?: number | undefined;

  /**
   * Where the watch begins: with the changes of a revision, or `'snapshot'`: with the present records in batches of
   * type `snapshot`.
   *
   * @default now: includes every write that this client makes after the call
   */
  readonly from?: number | 'snapshot' | undefined;

  /**
   * Only puts or only deletes. A snapshot always has all records.
   *
   * @default 'all'
   */
  readonly filter?: WatchFilter | undefined;

  /**
   * Also returns the record before each change.
   *
   * @default false
   */
  readonly previous?: boolean | undefined;

  /**
   * Also yields batches of type `progress`, which report the revision that an idle watch has reached. A number is their
   * interval in milliseconds, at least 100; `true` means every 5 s.
   *
   * @default false
   */
  readonly progress?: boolean | number | undefined;

  /**
   * Ends the watch and its loop.
   *
   * @default none
   */
  readonly signal?: AbortSignal | undefined;
}

export type WatchBatch<Out = Uint8Array> =
  /** All changes of one revision in the range, in their order. */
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
  /** All changes up to `revision` were reported. */
  | { readonly type: 'progress'; readonly revision: number; readonly events: readonly [] };

export type WatchEvent<Out = Uint8Array> =
  | {
      readonly type: 'put';
      readonly key: string;
      readonly entry: Entry<Out>;
      /** Undefined if there was no record, `previous` was not set, or history no longer has it. */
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
  readonly tellsProgress: boolean;
}

const FILTERS: ReadonlySet<unknown> = new Set<WatchFilter>(['all', 'puts', 'deletes']);
const PROGRESS_MS_MIN = 100;

export function watchOptions(options: WatchOptions): CheckedWatchOptions {
  checkNames('watch', options);
  const { from, filter = 'all', progress = false } = options;
  if (!FILTERS.has(filter)) {
    throw new QuorateError('INVALID_ARGUMENT', `filter is 'all', 'puts' or 'deletes', not ${shown(filter)}`);
  }
  const progressMs =
    typeof progress === 'boolean' ? WATCH_PROGRESS_MS : wholeNumber('progress', progress, PROGRESS_MS_MIN);
  return {
    from: from === undefined ? 'now' : from === 'snapshot' ? from : wholeNumber('from', from, 1),
    filter,
    previous: flag('previous', options.previous, false),
    // Capped, because a node closes the connection if it receives a larger interval.
    progressMs: Math.min(progressMs, TIMEOUT_MS_MAX),
    tellsProgress: progress !== false,
  };
}
