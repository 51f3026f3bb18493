/** The handle for anything that a client can acquire: a lock, a leadership or a semaphore permit. */

import { invalidArgumentError } from '../../wire/errors.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { defineMethods } from '../arguments/methods.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import type { Value } from '../arguments/values.ts';
import { isTransient } from '../engine/rules/retry-policy.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import { isLeaseGone, type Lease } from '../leases/lease.ts';
import type { FirstWrite, LeaseRenewer } from '../leases/lease-renewer.ts';
import type { Call } from '../requests/call.ts';
import type { EngineDriver } from '../requests/driver.ts';
import { waitAtMost } from '../requests/waits.ts';
import type { LockKeyMonitor } from './lock-key-monitor.ts';
import { addErrorContext, namedCall } from './named-errors.ts';
import { Waiter, type WaitOptions } from './waiter.ts';

/** The client components that locks, elections, semaphores and queues share. */
export interface CoordinationContext {
  /** Has the timeout of the view. All other components belong to the client, and have its timeout. */
  readonly root: Call;
  /** The whole store, without a codec. */
  readonly view: KeyspaceView<Value, Uint8Array>;
  /** Returns the keys of that view, whose methods are internal steps of `call`. */
  readonly store: (call: Call) => Keyspace<Value, Uint8Array>;
  readonly renewer: LeaseRenewer;
  readonly monitor: LockKeyMonitor;
  /** The default for the `label` option: the text that identifies this client as a lock holder or waiter. */
  readonly label: string;
}

/** Options of `lock`, `tryLock`, `withLock`, `semaphore.acquire` and `queue.take`. */
export interface LockOptions extends WaitOptions {
  /**
   * The TTL of the holder's lease, in milliseconds; at least 100, rounded up. If the client crashes or is
   * disconnected, its lock is released after this time. The SDK renews the lease three times per TTL.
   *
   * @defaultValue `10000`
   */
  readonly ttlMs?: number | undefined;

  /**
   * A label that identifies this client to others, such as the URL of a CI job. `lockStatus` and `listLocks`
   * show it.
   *
   * @defaultValue the host name and process ID, such as `'db1 pid 4711'`; empty in browsers
   */
  readonly label?: string | undefined;
}

export const DEFAULT_LOCK_TTL_MS = 10_000;

export interface AcquiredLock {
  readonly waitQueue: string;
  readonly token: number;
  readonly sequentialKey: string;
  readonly lease: Lease;
  /** Called by `release` before it revokes the lease. */
  readonly beforeRelease?: () => void;
}

/**
 * The handle of a held lock or similar resource. It is valid until it is released or lost. Pass it as the
 * `fence` option to make a write conditional on still holding the lock:
 * `db.put(key, value, { fence: held })`.
 */
export class LockHandle implements AsyncDisposable {
  /**
   * Identifies the lock by the common prefix of its keys. Another process can pass `{ waitQueue, token }` as
   * the `fence` option to write on behalf of this holder.
   */
  readonly waitQueue: string;
  /** The fencing token: a revision that is higher than the tokens of all earlier holders. */
  readonly token: number;
  readonly #driver: EngineDriver;
  readonly #lease: Lease;
  readonly #stopMonitoring: () => void;
  readonly #beforeRelease: (() => void) | undefined;
  #released: Promise<void> | null = null;

  static {
    defineMethods(this, {
      release: ['async', 0],
    });
    defineCustomInspect(this, (it) => {
      const { kind = 'lock', name = it.waitQueue } = parseWaitQueue(it.waitQueue) ?? {};
      const state = it.#lease.checkLost() ? 'lost' : it.#released === null ? 'held' : 'released';
      return { [kind]: name, token: it.token, state, remainingMs: Math.round(it.remainingMs) };
    });
  }

  /**
   * Applications call `db.lock` or a similar method instead. `sequentialKey` is the key that represents this
   * holder.
   *
   * @internal
   */
  constructor(context: CoordinationContext, held: AcquiredLock) {
    const { waitQueue, token, sequentialKey, lease } = held;
    this.waitQueue = waitQueue;
    this.token = token;
    this.#driver = context.root.driver;
    this.#lease = lease;
    this.#beforeRelease = held.beforeRelease;
    lease.explainLoss = (reason) => addErrorContext(waitQueue, reason, ' was lost');
    this.#stopMonitoring = context.monitor.monitor({ key: sequentialKey, revision: token }, lease);
    lease.onUnobservedLoss = this.#driver.warn;
  }

  /**
   * A signal that aborts when this client may have lost the lock, because its key was deleted or its lease
   * was not renewed within the TTL. Its reason is a `QuorateError`. The SDK never reacquires a lost lock.
   *
   * Calling `release` does not abort the signal. If the application never reads this property, the SDK
   * reports a loss as a warning.
   */
  get lost(): AbortSignal {
    return this.#lease.lost;
  }

  /**
   * The time until `lost` aborts if no further renewal succeeds, in milliseconds. 0 once the lock is lost or
   * released.
   */
  get remainingMs(): number {
    return this.#lease.remainingMs;
  }

  /**
   * Releases the lock, so that the next waiting client can acquire it. If the cluster is unreachable, the
   * lock is released when its lease expires.
   */
  async release(): Promise<void> {
    this.#beforeRelease?.();
    this.#stopMonitoring();
    // Always revoke the lease: even if this client considers it lost, it may still exist in the cluster. A
    // lost lease is revoked in the background, without waiting.
    this.#released ??= this.#driver.trace('release', this.waitQueue, () => this.#lease.end());
    if (!this.lost.aborted) await this.#released;
  }

  /** Calls `release` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** One attempt to acquire a lock or similar resource: the lease for its keys, and the label of this client. */
export interface AcquireAttempt {
  readonly lease: Lease;
  readonly waiter: Waiter;
  readonly label: string;
}

/** The two steps by which a client acquires a lock or similar resource. */
export interface AcquireSteps<Joined, Acquired> {
  /** The names of the call and its resource, for traces and errors. */
  readonly operation: string;
  readonly waitQueue: string;
  /** Sends the write that creates the client's key. It shares a commit with the grant of the lease. */
  readonly join: (key: { readonly lease: bigint; readonly label: string }, call: Call) => Promise<Joined>;
  /** Continues from the result of that write, and waits if necessary. */
  readonly acquire: (joined: Joined, attempt: AcquireAttempt) => Acquired | Promise<Acquired>;
}

/**
 * Grants a lease and runs `steps`, which try to acquire a lock or similar resource by writing keys with
 * that lease. If the attempt fails, this function revokes the lease. That deletes the keys, and any write of
 * the attempt that is still in flight then fails. After a transient failure or the loss of the lease, the
 * attempt is retried with a new lease.
 */
export async function acquireWithLease<Joined, Acquired>(
  context: CoordinationContext,
  call: Call,
  options: LockOptions,
  steps: AcquireSteps<Joined, Acquired>,
): Promise<Acquired> {
  const { ttlMs = DEFAULT_LOCK_TTL_MS, label = context.label } = options;
  if (typeof label !== 'string') throw invalidArgumentError('"label" must be a string');
  const { operation, waitQueue } = steps;
  return await namedCall(call, operation, waitQueue, (untraced) =>
    attemptUntilDone(context, { ttlMs, label, waiter: new Waiter(untraced, waitQueue) }, steps),
  );
}

async function attemptUntilDone<Joined, Acquired>(
  { root, renewer }: CoordinationContext,
  { ttlMs, label, waiter }: Omit<AcquireAttempt, 'lease'> & { readonly ttlMs: number },
  { join, acquire }: AcquireSteps<Joined, Acquired>,
): Promise<Acquired> {
  const first: FirstWrite<Joined> = {
    send: (lease, call) => join({ lease, label }, call),
    recover: async (find, error) => {
      if (!isTransient(error)) throw error;
      await waiter.backOff(error);
      return await waiter.repeat(find);
    },
  };
  for (;;) {
    const { lease, write } = await waiter.repeat((call) => renewer.grantWith(call, ttlMs, first));
    try {
      const joined = await waiter.retry(write);
      lease.lost.throwIfAborted();
      return await acquire(joined, { lease, waiter, label });
    } catch (error) {
      await waitAtMost(root.driver, lease.end());
      if (isTransient(error)) await waiter.backOff(error);
      else if (!lease.lost.aborted && !isLeaseGone(error)) throw error;
      // A lease that this client has given up can outlast an outage. The next attempt would then wait behind
      // its own old key.
      await waiter.revoke(lease);
    }
  }
}
