/**
 * Detects when a lock holder's ticket (the key that represents its hold on the lock) is deleted, for example by another
 * client. The holder must be notified, because another program can then acquire the lock.
 */
import { QuorateError } from '../../wire/errors.ts';
import type { Calls } from '../requests/calls.ts';
import { RENEWALS_PER_TTL, WATCH_PROGRESS_MS } from '../engine/rules/timing.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { Lease } from '../leases/lease.ts';
import { toTarget } from '../arguments/ranges.ts';
import type { Value } from '../arguments/values.ts';

/**
 * The client must notice when the key of a lock that it holds is deleted. It watches at most this many such keys, which
 * is a quarter of a node's watch limit per connection. It polls any further keys, three times per lease TTL.
 */
const WATCHES_MAX = 256;

const NOTHING = (): void => {};

export interface Ticket {
  readonly key: string;
  /** The revision at which `key` was created. */
  readonly revision: number;
}

export class Guards {
  readonly #store: Keyspace<Value, Uint8Array>;
  readonly #calls: Calls;
  #watches = 0;

  constructor(store: Keyspace<Value, Uint8Array>, calls: Calls) {
    this.#store = store;
    this.#calls = calls;
  }

  /**
   * Monitors `ticket`, the key that represents a held lock. If the key is deleted, revokes the lease and aborts
   * `lease.lost`. Monitoring stops when the lease is lost or the returned function is called.
   */
  guard(ticket: Ticket, lease: Lease): () => void {
    // Skip monitoring if the lease is already lost: the `lost` signal has told the lock's holder.
    if (lease.lost.aborted) return NOTHING;
    let undo = NOTHING;
    let isOver = false;
    const over = (): void => {
      isOver = true;
      undo();
      undo = NOTHING;
    };
    const gone = (): void => {
      const message = `the ticket ${ticket.key} was deleted`;
      void lease.end(undefined, new QuorateError('LEASE_NOT_FOUND', message));
    };
    const look = async (): Promise<void> => {
      const seen = await this.#store.read(ticket.key).catch(() => null);
      if (isOver) return;
      if (seen === null) later();
      // Compare the creation revision, because another holder may have re-created the key. For example, every worker
      // that claims the same queue item uses the same key.
      else if (seen.entry?.createRevision !== ticket.revision) gone();
      else watch(seen.revision + 1);
    };
    const later = (): void => {
      undo = this.#calls.driver.schedule(lease.ttlMs / RENEWALS_PER_TTL, () => void look());
    };
    const watch = (from: number): void => {
      if (this.#watches >= WATCHES_MAX) return later();
      undo = this.#watch(ticket.key, from, gone, (error) => {
        if (error.code === 'COMPACTED') void look();
        else if (error.code !== 'CLOSED') later();
      });
    };
    lease.lost.addEventListener('abort', over, { once: true });
    watch(ticket.revision + 1);
    return over;
  }

  /**
   * Calls `gone` when the key is deleted, and `ended` if the watch fails, for example after compaction. Returns a
   * function that closes the watch.
   */
  #watch(key: string, from: number, gone: () => void, ended: (error: QuorateError) => void): () => void {
    const range = toTarget(key, undefined);
    const terms = { range, from, filter: 'deletes', previous: false, progressMs: WATCH_PROGRESS_MS } as const;
    const stream = this.#calls.driver.watch(terms, Infinity, (news) => {
      if (news.type === 'changes') gone();
      else if (news.type === 'ended') {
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
