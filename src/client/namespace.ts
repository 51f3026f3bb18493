import { CALL_OPTIONS, GRANT_OPTIONS, LOCK_OPTIONS, RETRY_OPTIONS } from './arguments/checked-options.ts';
import { type Codec, checkCodec } from './arguments/codec.ts';
import type { RetryOptions } from './arguments/job-options.ts';
import type { Key } from './arguments/keys.ts';
import type { KeyspaceView } from './arguments/keyspace-view.ts';
import { defineMethods } from './arguments/methods.ts';
import type { CallOptions, GrantOptions, LockToken } from './arguments/options.ts';
import { defineCustomInspect } from './arguments/print.ts';
import { START_DEADLINE } from './arguments/start-deadline.ts';
import type { DecodedValue, Value } from './arguments/values.ts';
import { Election } from './coordination/election.ts';
import { Fences, type VerifyResult } from './coordination/fences.ts';
import { lock, tryLock, withLock } from './coordination/lock.ts';
import type { CoordinationContext, LockHandle, LockOptions } from './coordination/lock-handle.ts';
import { type LockStatus, lockStatus } from './coordination/lock-status.ts';
import { keepRegistered, type RegistrationOptions } from './coordination/registration.ts';
import { Semaphore } from './coordination/semaphore.ts';
import { Keyspace } from './keyspace/keyspace.ts';
import type { Lease } from './leases/lease.ts';
import { Leases } from './leases/leases.ts';
import {
  forceRelease,
  type ListOptions,
  type ListPage,
  type LockKindOption,
  type LockSummary,
  listLocks,
  listQueues,
  type QueueSummary,
} from './listings.ts';
import { Queue } from './queues/queue.ts';

const LIST_OPTIONS = [...CALL_OPTIONS, 'prefix', 'after', 'limit'] as const;

/**
 * A view of the keys, locks, elections, semaphores and queues whose names begin with a prefix. `db.namespace`
 * and `db.withCodec` return one. The client itself is the namespace with the empty prefix.
 *
 * @typeParam In - The type of the values that writes accept.
 * @typeParam Out - The type of the values that reads return.
 */
export class Namespace<In = Value, Out = DecodedValue<In>> extends Keyspace<In, Out> {
  readonly #context: CoordinationContext;
  readonly #view: KeyspaceView<In, Out>;
  /** Grants, renews, inspects and revokes leases by ID. All namespaces share the same leases. */
  readonly leases: Leases;
  /** Manages fenced key prefixes, under which every write must carry the current fencing token of a lock. */
  readonly fences: Fences;

  static {
    defineMethods<Namespace<unknown, unknown>, Exclude<keyof Keyspace, 'withCodec'>>(this, {
      namespace: ['sync', 1],
      withCodec: ['sync', 1],
      withTimeout: ['sync', 1],
      [START_DEADLINE]: null,
      lease: ['async', 1, GRANT_OPTIONS],
      keepRegistered: ['async', 3, ['ttlMs', 'signal', 'onError']],
      lock: ['async', 2, LOCK_OPTIONS],
      tryLock: ['async', 2, LOCK_OPTIONS],
      withLock: ['async', 3, LOCK_OPTIONS],
      lockStatus: ['asyncRead', 2, CALL_OPTIONS],
      listLocks: ['asyncRead', 1, [...LIST_OPTIONS, 'kind']],
      listQueues: ['asyncRead', 1, LIST_OPTIONS],
      forceRelease: ['async', 3, [...CALL_OPTIONS, 'kind']],
      election: ['sync', 1],
      semaphore: ['sync', 2],
      queue: ['sync', 2, RETRY_OPTIONS],
      verify: ['asyncRead', 2, CALL_OPTIONS],
    });
    defineCustomInspect(this, (it) => ({ prefix: it.#view.prefixText }));
  }

  /** Applications call `connect`, `namespace` or `withCodec` instead. @internal */
  constructor(context: CoordinationContext, view: KeyspaceView<In, Out>) {
    super(context.root, view);
    this.#context = context;
    this.#view = view;
    this.leases = new Leases(context.root);
    this.fences = new Fences(context.root, view);
  }

  /**
   * Returns a view that prepends `prefix` to every key and name: in `db.namespace('app/')`, the key `a` is
   * stored as `app/a`, and the lock `a` is the lock `app/a`. Ranges are limited to the namespace, so
   * `{ prefix: '' }` selects all its keys. Namespaces can be nested, and keep the codec.
   *
   * The permission `use app/*` covers the whole namespace `app/`, except that managing fences requires `all`.
   *
   * @param prefix - The prefix, including any separator such as `/`. Returned keys do not include it.
   */
  namespace(prefix: Key): Namespace<In, Out> {
    return new Namespace(this.#context, this.#view.withPrefix(prefix));
  }

  /**
   * Returns a view of the same namespace that encodes and decodes the values of keys, queues and elections
   * with a codec.
   *
   * @param codec - `json()`, `msgpack()` or a custom codec.
   * @example
   * ```ts
   * const users = db.namespace('users/').withCodec(json<User>());
   * ```
   */
  override withCodec<NewIn, NewOut>(codec: Codec<NewIn, NewOut>): Namespace<NewIn, NewOut> {
    return new Namespace(this.#context, this.#view.withCodec(checkCodec(codec)));
  }

  /**
   * Returns a view of the same namespace in which each call has a deadline, as if it had been given this
   * `timeoutMs`. A call's own `timeoutMs` takes precedence. The namespaces, codecs, queues and elections of
   * the view inherit the deadline.
   *
   * The deadline does not apply to calls that have no timeout by default: waiting for a lock, leadership or
   * job, and watches, caches, workers and registrations. Renewals, releases and job outcomes keep their own
   * timeouts.
   *
   * @param timeoutMs - The deadline of each call in milliseconds; above 0 and at most 2^31 - 1.
   * @example
   * ```ts
   * const orders = db.namespace('orders/').withTimeout(3_000);
   * ```
   */
  withTimeout(timeoutMs: number): Namespace<In, Out> {
    return new Namespace({ ...this.#context, root: this.#context.root.withTimeout(timeoutMs) }, this.#view);
  }

  /**
   * Starts this view's timeout as a deadline. The returned function gives a view with the time that is left,
   * and throws `TIMEOUT` once none is.
   *
   * @internal
   */
  [START_DEADLINE](): () => Namespace<In, Out> {
    const { root } = this.#context;
    const call = root.begin({ timeoutMs: root.timeoutMs });
    return () => this.withTimeout(Math.ceil(call.nextTimeoutMs()));
  }

  /**
   * Grants a lease that the SDK renews until it is revoked. When the lease expires or is revoked, the keys
   * attached to it are deleted. Use `keepRegistered` for a key that must come back after an outage.
   *
   * @param options - The TTL, and optionally the lease ID.
   * @throws
   * - `LEASE_EXISTS` if a lease with the requested `id` exists.
   * - `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   */
  async lease(options: GrantOptions): Promise<Lease> {
    const { root, renewer } = this.#context;
    const lease = await renewer.grant(root.begin(options), options);
    lease.onUnobservedLoss = root.driver.warn;
    return lease;
  }

  /**
   * Keeps a key in the store while this application runs, for service discovery. The SDK writes the key with
   * a lease, and writes it again whenever it has expired or was deleted. The last writer owns the key, so a
   * restarted process takes it over immediately. Use a lock if you need mutual exclusion.
   *
   * To update the value, use `put`. After a loss, the SDK restores the value of this client's last
   * acknowledged write of the key. If a put removes the key's lease, the SDK attaches the key again.
   *
   * When `signal` aborts or the client is closed, the SDK deletes the key. During an outage, it lets the key
   * expire instead.
   *
   * @param key - The key, relative to the namespace.
   * @param value - The value to publish, such as the address of this instance.
   * @param options - The TTL, the signal that stops the registration, and an error handler.
   * @returns A promise that stays pending until the registration stops. Await it only at shutdown.
   * @throws `PERMISSION_DENIED`, or another error that a retry cannot fix.
   */
  async keepRegistered(key: Key, value: In, options: RegistrationOptions = {}): Promise<void> {
    await keepRegistered(this.#context, this.#view.key(key), this.#view.value(value), options);
  }

  /**
   * Waits for a distributed lock and returns its handle. Clients acquire the lock in the order in which they
   * requested it. The lock is held until it is released, or until `ttlMs` after its holder has crashed or
   * become disconnected.
   *
   * The call keeps waiting through failovers, outages, overload and a full store. After an outage longer than
   * `ttlMs`, the client rejoins the wait queue at the end. Locks are not reentrant: a client that requests a
   * lock it holds waits for itself.
   *
   * @param name - The name of the lock, relative to the namespace.
   * @param options - The TTL, the name of the holder, and how long to wait.
   * @throws
   * - `TIMEOUT` if the lock was not acquired within `timeoutMs`.
   * - `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   * @example
   * ```ts
   * await using lock = await db.lock('jobs/nightly');
   * await db.put('jobs/nightly/state', 'done', { fence: lock });
   * ```
   */
  async lock(name: string, options: LockOptions = {}): Promise<LockHandle> {
    return await lock(this.#context, this.#view.fullName('lock', name), options);
  }

  /**
   * Acquires a lock if it is free, without waiting for another holder.
   *
   * @param name - The name of the lock, relative to the namespace.
   * @param options - The options of `lock`, except that `timeoutMs` defaults to the timeout of the client.
   * @returns The handle, or `undefined` if the lock is already held.
   * @throws `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   */
  async tryLock(name: string, options: LockOptions = {}): Promise<LockHandle | undefined> {
    return await tryLock(this.#context, this.#view.fullName('lock', name), options);
  }

  /**
   * Waits for a lock, runs a function, and releases the lock, even if the function throws. Losing the lock
   * does not interrupt the function, so it should observe `lock.lost` or write with the `fence` option.
   *
   * @param name - The name of the lock, relative to the namespace.
   * @param work - The function to run while the lock is held.
   * @param options - The options of `lock`. `timeoutMs` and `signal` apply only to the wait.
   * @returns The result of `work`.
   * @throws
   * - `LOCK_LOST` if the lock was lost before `work` returned.
   * - The errors of `lock`, and any error that `work` throws.
   */
  async withLock<Result>(
    name: string,
    work: (lock: LockHandle) => Result | Promise<Result>,
    options: LockOptions = {},
  ): Promise<Result> {
    return await withLock(this.#context, this.#view.fullName('lock', name), work, options);
  }

  /**
   * Returns the holder of a lock and the applications that wait for it.
   *
   * @param name - The name of the lock, relative to the namespace.
   * @param options - The timeout and abort signal.
   */
  async lockStatus(name: string, options: CallOptions = {}): Promise<LockStatus> {
    return await lockStatus(this.#context, this.#view.fullName('lock', name), options);
  }

  /**
   * Returns one page of the locks that are held, with their holders and waiting clients.
   *
   * @param options - The name prefix and the page. Set `kind` to list elections or semaphores instead.
   */
  async listLocks(options: ListOptions & LockKindOption = {}): Promise<ListPage<LockSummary>> {
    return await listLocks(this.#context, this.#view, options);
  }

  /**
   * Returns one page of the queues that have jobs, workers or a reserved `dedupId`, with their job counts.
   *
   * @param options - The name prefix and the page.
   */
  async listQueues(options: ListOptions = {}): Promise<ListPage<QueueSummary>> {
    return await listQueues(this.#context, this.#view, options);
  }

  /**
   * Releases a lock, leadership or permit that another client holds. The holder's `lost` signal aborts and
   * its fenced writes are rejected, but its code may still be running.
   *
   * @param name - The name of the lock, relative to the namespace.
   * @param token - The fencing token of the holder, from `lockStatus` or `listLocks`.
   * @param options - Set `kind` for an election or a semaphore.
   * @returns `false` if `token` does not belong to a current holder. Nothing is changed in that case.
   */
  async forceRelease(
    name: string,
    token: number,
    options: CallOptions & LockKindOption = {},
  ): Promise<boolean> {
    return await forceRelease(this.#context, this.#view, { name, token }, options);
  }

  /**
   * Returns a handle for the leader election with this name. Sends no request.
   *
   * @param name - The name of the election, relative to the namespace.
   */
  election(name: string): Election<In, Out> {
    return new Election(this.#context, this.#view.fullName('election', name), this.#view.codec);
  }

  /**
   * Returns a handle for a semaphore, which is a lock that several clients can hold at a time. Sends no
   * request.
   *
   * @param name - The name of the semaphore, relative to the namespace.
   * @param permits - The maximum number of holders; an integer of at least 1. All clients must pass the same
   *   number.
   */
  semaphore(name: string, permits: number): Semaphore {
    return new Semaphore(this.#context, this.#view.fullName('semaphore', name), permits);
  }

  /**
   * Returns a handle for a work queue. Its payloads use the codec of this namespace. Sends no request.
   *
   * @param name - The name of the queue, relative to the namespace; at most 4,096 bytes.
   * @param options - The default retry policy of the jobs that this handle pushes or processes.
   */
  queue(name: string, options: RetryOptions = {}): Queue<In, Out> {
    return new Queue(this.#context, this.#view.fullName('queue', name), this.#view, options);
  }

  /**
   * Checks whether a fencing token still belongs to the lock's holder. Use it to protect resources outside
   * Quorate.
   *
   * @param grant - A lock handle, or `{ lock: name, token }` in another process.
   * @param options - The timeout and abort signal.
   */
  async verify(grant: LockToken, options: CallOptions = {}): Promise<VerifyResult> {
    return await this.fences.verify(grant, options);
  }
}
