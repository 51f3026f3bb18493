import { hasCode, QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue, parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { fromApplication } from '../arguments/caller-stack.ts';
import { CALL_OPTIONS, checkFunction, READ_OPTIONS } from '../arguments/checked-options.ts';
import type { Codec } from '../arguments/codec.ts';
import type { Entry } from '../arguments/entry.ts';
import { type KeyspaceView, ROOT_KEYSPACE_VIEW } from '../arguments/keyspace-view.ts';
import { defineMethods } from '../arguments/methods.ts';
import type { CallOptions, ReadOptions } from '../arguments/options.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import type { DecodedValue, Value } from '../arguments/values.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import type { Call } from '../requests/call.ts';
import { pause } from '../requests/waits.ts';
import type { WatchOptions } from '../watch/watch-options.ts';
import {
  type AcquiredLock,
  acquireWithLease,
  type CoordinationContext,
  LockHandle,
  type LockOptions,
} from './lock-handle.ts';
import { addErrorContext, namedCall } from './named-errors.ts';
import { joinSteps, sequentialKeyText, waitQueuePrefixText, waitUntilFirst } from './wait-queue.ts';
import { Waiter } from './waiter.ts';

/** Options of `campaign` and `lead`. They are the options of a lock, without `label`. */
export type CampaignOptions = Omit<LockOptions, 'label'>;

/**
 * The pause before `lead` campaigns again after its work has failed, so that a persistent failure causes
 * little load.
 */
const CAMPAIGN_AGAIN_MS = 500;
const CAMPAIGN_OPTIONS = [...CALL_OPTIONS, 'ttlMs'] as const;

/**
 * A leader election among clients, returned by `db.election`. Most applications only need its `lead` method.
 *
 * `leader` and `observe` return the leader as an entry. Its value is what the leader has published, and its
 * `createRevision` is the leader's fencing token.
 *
 * @typeParam In - The type of the values that writes accept.
 * @typeParam Out - The type of the values that reads return.
 */
export class Election<In = Value, Out = DecodedValue<In>> {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;
  /** The whole store, with the codec. */
  readonly #view: KeyspaceView<In, Out>;

  static {
    defineMethods(this, {
      campaign: ['async', 2, CAMPAIGN_OPTIONS],
      lead: ['async', 3, CAMPAIGN_OPTIONS],
      leader: ['asyncRead', 1, READ_OPTIONS],
      observe: ['generator', 1, CALL_OPTIONS],
    });
    defineCustomInspect(this, (it) => ({ name: parseWaitQueue(it.#waitQueue)?.name }));
  }

  /** Applications call `db.election` instead. @internal */
  constructor(context: CoordinationContext, name: string, codec: Codec<In, Out>) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('election', name);
    this.#view = context.view.withCodec(codec);
  }

  /**
   * Waits until this client is the leader, and publishes `value` to observers. Candidates become leader in
   * the order in which they called `campaign`.
   *
   * @param value - The value to publish as the leader, such as the address of this instance.
   * @param options - The TTL of the leadership, and how long to wait.
   * @throws
   * - `TIMEOUT` if this client was not elected within `timeoutMs`.
   * - `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   */
  async campaign(value: In, options: CampaignOptions = {}): Promise<Leadership<In>> {
    return await this.#campaign(value, options);
  }

  /** Campaigns for a leadership that aborts `over` just before it is released. */
  async #campaign(value: In, options: CampaignOptions, over?: AbortController): Promise<Leadership<In>> {
    const waitQueue = this.#waitQueue;
    // Copy the value, because the caller may change it before it is sent.
    const bytes = new Uint8Array(ROOT_KEYSPACE_VIEW.withCodec(this.#view.codec).value(value));
    const { root, store } = this.#context;
    return await acquireWithLease(this.#context, root.waiting(options), options, {
      operation: 'campaign',
      waitQueue,
      join: ({ lease }, call) => store(call).txn({ do: joinSteps(waitQueue, bytes, lease) }),
      acquire: async (joined, attempt) => {
        const held = await waitUntilFirst(this.#context, waitQueue, joined, attempt);
        const beforeRelease = (): void => {
          // If the lease ran out while the process was paused, this is a loss and not a resignation.
          if (over === undefined || held.lease.checkLost()) return;
          const reason = new QuorateError('ABORTED', `${describeWaitQueue(waitQueue)} was resigned`);
          root.outsideTransact(() => over.abort(reason));
        };
        return new Leadership(this.#context, { ...held, beforeRelease }, this.#view);
      },
    });
  }

  /**
   * Campaigns, and calls a function whenever this client becomes the leader. Returning from the function
   * does not resign. However a leadership ends, the function's signal aborts before this client releases it.
   *
   * - If the leadership is lost, `lead` waits for `work` to finish, emits a warning, and campaigns again.
   * - If `work` throws a transient error, such as `NO_QUORUM` or `TIMEOUT`, `lead` emits a warning, resigns,
   *   and campaigns again after 500 ms.
   * - If `options.signal` aborts, `lead` waits for `work`, resigns and resolves.
   * - `leadership.resign()` and `db.close()` release the leadership without waiting for `work`, so `work` may
   *   await them. `lead` resolves when `work` has finished. Resigning a lost leadership has no effect.
   *
   * @param value - The value to publish as the leader, such as the address of this instance.
   * @param work - Runs or starts the leader's task, which must stop when `signal` aborts.
   * @param options - The options of `campaign`. `timeoutMs` applies to each campaign.
   * @throws
   * - Any other error that `work` throws as the leader. `lead` resigns first.
   * - An error that `work` throws after `resign()`, unless it is an abort error or `FENCED`.
   * - The errors of `campaign`.
   * @example
   * ```ts
   * await db.election('scheduler').lead('10.0.0.1', async (leadership, signal) => {
   *   while (!signal.aborted) await runNextTask({ fence: leadership, signal });
   * });
   * ```
   */
  async lead(
    value: In,
    work: (leadership: Leadership<In>, signal: AbortSignal) => unknown,
    options: CampaignOptions = {},
  ): Promise<void> {
    checkFunction('the second argument of lead', work);
    const { root, renewer } = this.#context;
    const wasClosed = root.driver.isClosed;
    try {
      for (;;) {
        const end = await this.#leadOnce(value, work, options);
        if (end === 'finished') return;
        if (end === 'failed') await pause(root.driver, CAMPAIGN_AGAIN_MS, options.signal);
      }
    } catch (error) {
      const code = QuorateError.is(error) ? error.code : null;
      // `work` can also throw CLOSED, of a cache or of another client.
      const isStopped =
        code === 'CLOSED'
          ? !wasClosed && renewer.isClosing
          : code === 'ABORTED' && options.signal?.aborted === true;
      if (!isStopped) throw error;
    }
  }

  /** Campaigns, calls `work`, waits until that leadership ends, and releases it. */
  async #leadOnce(
    value: In,
    work: (leadership: Leadership<In>, signal: AbortSignal) => unknown,
    options: CampaignOptions,
  ): Promise<'finished' | 'lost' | 'failed'> {
    const stop = options.signal;
    const over = new AbortController();
    const ended = new Promise((resolve) => over.signal.addEventListener('abort', resolve));
    const leadership = await this.#campaign(value, options, over);
    const { root } = this.#context;
    const { driver } = root;
    const undo = [leadership.lost, stop].map((signal) => {
      if (signal?.aborted === true) over.abort(signal.reason);
      return driver.onAbort(signal, (reason) => over.abort(reason));
    });
    try {
      if (!over.signal.aborted) await root.outsideTransact(() => work(leadership, over.signal));
      // A function that only starts a timer returns immediately, so returning must not resign.
      await ended;
      return leadership.lost.aborted ? 'lost' : 'finished';
    } catch (error) {
      if (leadership.lost.aborted) return 'lost';
      if (stop?.aborted === true) return 'finished';
      if (over.signal.aborted) {
        // The application has resigned, possibly in a `finally` block, which must not hide a failure.
        const { reason } = over.signal;
        const { cause, name }: Partial<Error> = Object(error);
        const isAbortError = error === reason || cause === reason || name === 'AbortError';
        if (hasCode(error, 'FENCED')) driver.warn(error);
        else if (!isAbortError) throw fromApplication(error);
        return 'finished';
      }
      if (isTransient(error)) {
        driver.warn(addErrorContext(this.#waitQueue, error, ' was resigned after an error'));
        return 'failed';
      }
      if (await this.#isFencedOut(error, leadership, stop)) return 'lost';
      throw fromApplication(error);
    } finally {
      if (leadership.lost.aborted && !this.#context.renewer.isClosing) driver.warn(leadership.lost.reason);
      // The listeners stay until after the release, because it may find that the lease has run out.
      await leadership.release();
      for (const each of undo) each();
    }
  }

  /**
   * Whether `error` shows that the leadership has ended before `lost` could report it. FENCED alone does not,
   * because the write may have lacked the token of another lock.
   */
  async #isFencedOut(
    error: unknown,
    { token, lost }: LockHandle,
    signal: AbortSignal | undefined,
  ): Promise<boolean> {
    if (!hasCode(error, 'FENCED')) return false;
    const { store, root } = this.#context;
    const key = sequentialKeyText(this.#waitQueue, token);
    const waiter = new Waiter(root.untraced().waiting({ signal }), this.#waitQueue);
    return (await waiter.repeat((call) => store(call).get(key))) === undefined || lost.aborted;
  }

  /**
   * Returns the current leader; `undefined` if there is none.
   *
   * @param options - The consistency level and the revision to read.
   */
  async leader(options: ReadOptions = {}): Promise<Entry<Out> | undefined> {
    const prefix = this.#waitQueue;
    return await namedCall(this.#context.root, 'leader', prefix, async (call) => {
      for await (const leader of this.#keys(call).scan({ prefix }, { ...options, limit: 1 })) return leader;
      return undefined;
    });
  }

  #keys(call: Call): Keyspace<In, Out> {
    return new Keyspace(call.internal(), this.#view);
  }

  /**
   * Yields the current leader, and then each new leader. Also yields when the leader changes its value with
   * `proclaim`. The loop ends when the client is closed.
   *
   * Yields `undefined` when there is no leader, also at the start, but not when a waiting candidate takes
   * over directly. If changes were compacted before the loop received them, it skips to the current state.
   *
   * @param options - The timeout for starting to observe, and a signal that ends the loop.
   */
  async *observe(
    options: Pick<WatchOptions, 'timeoutMs' | 'signal'> = {},
  ): AsyncGenerator<Entry<Out> | undefined, void, undefined> {
    const { root } = this.#context;
    let yielded: { readonly leader: Entry<Out> | undefined } | null = null;
    for (let isFirst = true; ; isFirst = false) {
      // The candidates, oldest first, so the first is the leader. Updating a Map entry does not change its
      // position.
      const candidates = new Map<string, Entry<Out>>();
      // The timeout and the trace apply only to the first watch.
      const terms = { ...options, from: 'snapshot', ...(!isFirst && { timeoutMs: Infinity }) } as const;
      const watch = this.#keys(isFirst ? root : root.untraced()).watch({ prefix: this.#waitQueue }, terms);
      try {
        for await (const batch of watch) {
          for (const { key, entry } of batch.events) {
            if (entry === undefined) candidates.delete(key);
            else candidates.set(key, entry);
          }
          const [leader] = candidates.values();
          if (yielded !== null && yielded.leader?.modRevision === leader?.modRevision) continue;
          yielded = { leader };
          yield leader;
        }
        return;
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        if (error.code !== 'COMPACTED') throw addErrorContext(this.#waitQueue, error);
      }
    }
  }
}

/**
 * The handle of the client that has won an election. It is valid until the client resigns or loses its lease.
 *
 * @typeParam In - The type of the values that writes accept.
 */
export class Leadership<In = Value> extends LockHandle {
  readonly #context: CoordinationContext;
  readonly #view: KeyspaceView<In, unknown>;

  static {
    defineMethods<Leadership<unknown>, keyof LockHandle>(this, {
      proclaim: ['async', 2, CALL_OPTIONS],
      resign: ['async', 0],
    });
  }

  /** Applications call `campaign` instead. @internal */
  constructor(context: CoordinationContext, held: AcquiredLock, view: KeyspaceView<In, unknown>) {
    super(context, held);
    this.#context = context;
    this.#view = view;
  }

  /**
   * Publishes a new value to observers without giving up the leadership.
   *
   * @param value - The new value.
   * @param options - The timeout and abort signal.
   * @throws `FENCED` if this client is no longer the leader.
   */
  async proclaim(value: In, options: CallOptions = {}): Promise<void> {
    const sequentialKey = sequentialKeyText(this.waitQueue, this.token);
    await namedCall(this.#context.root.with(options), 'proclaim', this.waitQueue, (call) =>
      new Keyspace(call.internal(), this.#view).put(sequentialKey, value, { keepLease: true, fence: this }),
    );
  }

  /** Gives up the leadership, and ends the `lead` call that it belongs to. An alias of `release`. */
  async resign(): Promise<void> {
    await this.release();
  }
}
