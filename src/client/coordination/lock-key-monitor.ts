/**
 * Detects when a lock holder's sequential key (the key that represents its hold on the lock) is deleted, for
 * example by another client. The holder must be notified, because another client can then acquire the lock.
 * `keepRegistered` monitors its key in the same way.
 */
import { QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { type Key, keyBytes, keyText } from '../arguments/keys.ts';
import { keyOrRangeToWire } from '../arguments/ranges.ts';
import type { Value } from '../arguments/values.ts';
import {
  LOW_URGENCY_PROGRESS_INTERVAL_MS,
  RENEWALS_PER_TTL,
  WATCH_PROGRESS_INTERVAL_MS,
} from '../engine/rules/timeouts-and-limits.ts';
import type { WatchUrgency } from '../engine/state/open-watch.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { Lease } from '../leases/lease.ts';
import type { EngineDriver } from '../requests/driver.ts';

/**
 * The client must notice when the key of a lock that it holds is deleted. It watches at most this many such
 * keys, which is a quarter of a node's watch limit per connection. It polls any further keys, three times per
 * lease TTL.
 */
const MAX_WATCHES = 256;
/**
 * Most locks are released sooner, and so cost no watch. The watch misses nothing: it begins at the key's
 * creation.
 */
const WATCH_AFTER_MS = 10;

const NO_OP = (): void => {};

export interface LockHolderKey {
  readonly key: Key;
  /** The revision at which the holder wrote `key`. */
  readonly revision: number;
}

export interface MonitorOptions {
  readonly urgency: WatchUrgency;
  /** Called with the lease of each later version of the key that is seen; 0 if it has none. */
  readonly onPut?: (lease: bigint) => void;
}

export class LockKeyMonitor {
  readonly #store: Keyspace<Value, Uint8Array>;
  readonly #driver: EngineDriver;
  #watches = 0;

  constructor(store: Keyspace<Value, Uint8Array>, driver: EngineDriver) {
    this.#store = store;
    this.#driver = driver;
  }

  /**
   * Monitors `sequentialKey`, the key that represents a held lock. If the key is deleted, revokes the lease
   * and aborts `lease.lost`. Monitoring stops when the lease is lost or the returned function is called.
   */
  monitor(
    sequentialKey: LockHolderKey,
    lease: Lease,
    options: MonitorOptions = { urgency: 'normal' },
  ): () => void {
    // Skip monitoring if the lease is already lost: the `lost` signal has told the lock's holder.
    if (lease.lost.aborted) return NO_OP;
    let undo = NO_OP;
    let isOver = false;
    const stop = (): void => {
      isOver = true;
      undo();
      undo = NO_OP;
    };
    const onDeleted = (): void => {
      const name = describeWaitQueue(keyText(keyBytes(sequentialKey.key)));
      const message = `${name} was lost: its key was deleted, or its lease expired or was revoked`;
      void lease.end(undefined, new QuorateError('LEASE_NOT_FOUND', message));
    };
    const poll = async (): Promise<void> => {
      const seen = await this.#store.getWithMetadata(sequentialKey.key).catch(() => null);
      if (isOver) return;
      if (seen?.entry !== undefined) options.onPut?.(seen.entry.lease);
      if (seen === null) schedulePoll();
      // Compare the creation revision, because another holder may have re-created the key. For example, every
      // worker that claims the same queue item uses the same key.
      else if ((seen.entry?.createRevision ?? Infinity) > sequentialKey.revision) onDeleted();
      else watch(seen.revision + 1);
    };
    const schedulePoll = (): void => {
      undo = this.#driver.schedule(lease.ttlMs / RENEWALS_PER_TTL, () => void poll());
    };
    const watch = (from: number): void => {
      if (this.#watches >= MAX_WATCHES) return schedulePoll();
      undo = this.#watchForDeletion(sequentialKey.key, { from, ...options }, onDeleted, (error) => {
        if (error.code === 'COMPACTED') void poll();
        else if (error.code !== 'CLOSED') schedulePoll();
      });
    };
    lease.lost.addEventListener('abort', stop, { once: true });
    undo = this.#driver.schedule(WATCH_AFTER_MS, () => watch(sequentialKey.revision + 1));
    return stop;
  }

  /**
   * Calls `onDeleted` when the key is deleted, and `ended` if the watch fails, for example after compaction.
   * Returns a function that closes the watch.
   */
  #watchForDeletion(
    key: Key,
    { from, urgency, onPut }: MonitorOptions & { readonly from: number },
    onDeleted: () => void,
    ended: (error: QuorateError) => void,
  ): () => void {
    const range = keyOrRangeToWire(key, undefined);
    const terms = {
      range,
      from,
      filter: onPut === undefined ? 'deletes' : 'all',
      previous: false,
      progressMs: urgency === 'low' ? LOW_URGENCY_PROGRESS_INTERVAL_MS : WATCH_PROGRESS_INTERVAL_MS,
      urgency,
    } as const;
    const stream = this.#driver.watch(terms, Infinity, (news) => {
      if (news.type === 'changes') {
        stream.consumed(news.bytes);
        for (const event of news.events) {
          if (event.type === 'delete') onDeleted();
          else onPut?.(event.record.lease);
        }
      } else if (news.type === 'ended') {
        end();
        ended(news.error);
      }
    });
    this.#watches += 1;
    let isOpen = true;
    const end = (): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#watches -= 1;
      stream.close();
    };
    return end;
  }
}
