import { QuorateError } from '../../wire/errors.ts';
import { checkOptionNames } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions, ReadOptions } from '../arguments/options.ts';
import type { Value } from '../arguments/values.ts';
import type { WatchOptions } from '../watch/watch-options.ts';
import {
  LockHandle,
  acquireWithLease,
  type AcquiredLock,
  type LockOptions,
  type CoordinationContext,
} from './lock-handle.ts';
import { waitQueuePrefixText, sequentialKeyText, enqueueAndWaitUntilFirst } from './wait-queue.ts';

/**
 * A leader election among client programs:
 * `await using leadership = await db.election('primary').campaign('10.0.0.1')`. `leader` and `observe` return the
 * leader as an Entry. The Entry's value is what the leader has published, and its `createRevision` is the leader's
 * fencing token.
 */
export class Election {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;

  /** Internal: programs call `db.election` instead. */
  constructor(context: CoordinationContext, name: string) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('election', name);
  }

  /**
   * Waits until this program is the leader, and publishes `value` to observers. Candidates become leader in the order
   * in which they called `campaign`.
   */
  async campaign(value: Value, options: Omit<LockOptions, 'who'> = {}): Promise<Leadership> {
    checkOptionNames('campaign', options);
    return await acquireWithLease(this.#context, this.#waitQueue, options, async (attempt) => {
      const token = await enqueueAndWaitUntilFirst(this.#context, this.#waitQueue, value, attempt);
      const sequentialKey = sequentialKeyText(this.#waitQueue, token);
      return new Leadership(this.#context, {
        waitQueue: this.#waitQueue,
        token,
        sequentialKey,
        lease: attempt.lease,
      });
    });
  }

  /** Returns the current leader; undefined if there is none. */
  async leader(options: ReadOptions = {}): Promise<Entry | undefined> {
    checkOptionNames('read', options);
    const first = this.#context.store.scan({ prefix: this.#waitQueue }, { ...options, limit: 1 });
    for await (const leader of first) return leader;
    return undefined;
  }

  /**
   * Yields the current leader, and then each new leader. Also yields when the leader changes its value with `proclaim`.
   * The loop ends when the client is closed.
   */
  async *observe(
    options: Pick<WatchOptions, 'timeoutMs' | 'signal'> = {},
  ): AsyncGenerator<Entry, void, undefined> {
    for (let yieldedRevision = 0; ; ) {
      // The candidates, oldest first, so the first is the leader. Updating a Map entry does not change its position.
      const candidates = new Map<string, Entry>();
      const watch = this.#context.store.watch({ prefix: this.#waitQueue }, { ...options, from: 'snapshot' });
      try {
        for await (const batch of watch) {
          for (const { key, entry } of batch.events) {
            if (entry === undefined) candidates.delete(key);
            else candidates.set(key, entry);
          }
          const [leader] = candidates.values();
          if (leader === undefined || leader.modRevision === yieldedRevision) continue;
          yieldedRevision = leader.modRevision;
          yield leader;
        }
        return;
      } catch (error) {
        if (!QuorateError.is(error) || error.code !== 'COMPACTED') throw error;
      }
    }
  }
}

/** The handle of the program that has won an election. It is valid until the program resigns or loses its lease. */
export class Leadership extends LockHandle {
  readonly #store: CoordinationContext['store'];

  /** Internal: programs call `campaign` instead. */
  constructor(context: CoordinationContext, held: AcquiredLock) {
    super(context, held);
    this.#store = context.store;
  }

  /** Changes the leader's value that observers see. Rejects with FENCED if this program no longer leads. */
  async proclaim(value: Value, options: CallOptions = {}): Promise<void> {
    const sequentialKey = sequentialKeyText(this.waitQueue, this.token);
    await this.#store.put(sequentialKey, value, { ...options, keepLease: true, fence: this });
  }

  /** Gives up the leadership. An alias of `release`. */
  async resign(): Promise<void> {
    await this.release();
  }
}
