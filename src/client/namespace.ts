import { checkArguments } from './arguments/checked-options.ts';
import { checkArgumentCount } from '../wire/extra-arguments.ts';
import { checkCodec, type Codec } from './arguments/codec.ts';
import type { DecodedValue, Value } from './arguments/values.ts';
import type { Key } from './arguments/keys.ts';
import type { KeyspaceView } from './arguments/keyspace-view.ts';
import type { CallOptions, GrantOptions, LockToken } from './arguments/options.ts';
import { defineCustomInspect } from './arguments/print.ts';
import { Election } from './coordination/election.ts';
import { Fences, type VerifyResult } from './coordination/fences.ts';
import {
  forceRelease,
  listLocks,
  type ListOptions,
  type ListPage,
  listQueues,
  type LockKindOption,
  type LockSummary,
  type QueueSummary,
} from './coordination/listings.ts';
import type { CoordinationContext, LockHandle, LockOptions } from './coordination/lock-handle.ts';
import { lockStatus, type LockStatus } from './coordination/lock-status.ts';
import { lock, tryLock, withLock } from './coordination/lock.ts';
import { Queue } from './coordination/queue.ts';
import type { RetryOptions } from './arguments/job-options.ts';
import { keepRegistered, type RegistrationOptions } from './coordination/registration.ts';
import { Semaphore } from './coordination/semaphore.ts';
import { Keyspace } from './keyspace/keyspace.ts';
import type { Lease } from './leases/lease.ts';
import type { Leases } from './leases/leases.ts';

const NO_OPTIONS = {};

/**
 * The keys, locks, elections, semaphores and queues whose names begin with a prefix. A client is the namespace
 * with the empty prefix. `In` is the type of the values that writes accept, and `Out` is the type of `entry.value`.
 */
export class Namespace<In = Value, Out = DecodedValue<In>> extends Keyspace<In, Out> {
  readonly #context: CoordinationContext;
  readonly #view: KeyspaceView<In, Out>;
  /** Grants, renews, inspects and revokes leases by id. A lease has no name, so all namespaces share these. */
  readonly leases: Leases;
  /** Manages fenced key prefixes, under which every write must carry the current fencing token of a lock. */
  readonly fences: Fences;

  static {
    defineCustomInspect(this, (it) => ({ prefix: it.#view.prefixText }));
  }

  /** Internal: applications call `connect`, `namespace` or `withCodec` instead. */
  constructor(context: CoordinationContext, view: KeyspaceView<In, Out>) {
    super(context.calls, view);
    this.#context = context;
    this.#view = view;
    this.leases = context.leases;
    this.fences = new Fences(context.calls, view);
  }

  /**
   * Returns a view that prepends `prefix` to every key and name: in `db.namespace('app/')`, the key `a` is stored as
   * `app/a`, and the lock `a` is the lock `app/a`. Ranges are limited to the namespace, so `{ prefix: '' }` selects all
   * its keys. Namespaces can be nested, and keep the codec.
   */
  namespace(prefix: Key): Namespace<In, Out> {
    checkArgumentCount(arguments, 1);
    return new Namespace(this.#context, this.#view.withPrefix(prefix));
  }

  /**
   * Returns a view of the same namespace in which the values of keys, queues and elections pass through a codec:
   * `db.withCodec(json<Settings>())`.
   */
  override withCodec<NewIn, NewOut>(codec: Codec<NewIn, NewOut>): Namespace<NewIn, NewOut> {
    checkArgumentCount(arguments, 1);
    return new Namespace(this.#context, this.#view.withCodec(checkCodec(codec)));
  }

  /**
   * Grants a lease that the SDK renews until it is revoked. When the lease expires or is revoked, the keys attached to
   * it are deleted. Use `keepRegistered` for a key that must come back after an outage.
   */
  async lease(options: GrantOptions): Promise<Lease> {
    checkArgumentCount(arguments, 1);
    const lease = await this.leases.grantRenewed(options);
    lease.onUnobservedLoss = this.#context.calls.driver.warn;
    return lease;
  }

  /**
   * Keeps a key in the store while this application runs, for service discovery. Writes the key with a lease, and again
   * whenever it has expired or was deleted. It overwrites an existing key, so it provides no mutual exclusion.
   *
   * Runs until `signal` aborts or the client is closed, and then deletes the key and resolves. Rejects only with an error
   * that a retry cannot fix, such as PERMISSION_DENIED.
   */
  async keepRegistered(key: Key, value: In, options: RegistrationOptions = NO_OPTIONS): Promise<void> {
    checkArgumentCount(arguments, 3);
    // Copy the bytes, because the caller may change them before they are written again.
    const copy = { key: new Uint8Array(this.#view.key(key)), value: new Uint8Array(this.#view.value(value)) };
    await keepRegistered(this.#context, copy, options);
  }

  /**
   * Waits for a lock and returns its handle. Waiting applications get the lock in the order in which they asked. The lock is
   * held until `release` is called, or until `ttlMs` after the holder has crashed:
   *
   *   await using lock = await db.lock('jobs/nightly');
   *   await db.put('jobs/nightly/state', 'done', { fence: lock });
   */
  async lock(name: string, options: LockOptions = NO_OPTIONS): Promise<LockHandle> {
    checkArguments('hold', arguments, 2);
    return await lock(this.#context, this.#view.fullName('lock', name), options);
  }

  /**
   * Takes a lock if it is free, and returns undefined if it is held. The call waits only for the cluster's response, so
   * `timeoutMs` has the default of the connection.
   */
  async tryLock(name: string, options: LockOptions = NO_OPTIONS): Promise<LockHandle | undefined> {
    checkArguments('hold', arguments, 2);
    return await tryLock(this.#context, this.#view.fullName('lock', name), options);
  }

  /**
   * Waits for a lock, runs `work`, and releases the lock. Returns what `work` returns, and rejects with what it throws.
   * Rejects with LOCK_LOST if the lock was lost before `work` returned. `timeoutMs` and `signal` end only the wait.
   */
  async withLock<Result>(
    name: string,
    work: (lock: LockHandle) => Result | Promise<Result>,
    options: LockOptions = NO_OPTIONS,
  ): Promise<Result> {
    checkArguments('hold', arguments, 3);
    return await withLock(this.#context, this.#view.fullName('lock', name), work, options);
  }

  /** Returns the holder of a lock and the applications that wait for it. */
  async lockStatus(name: string, options: CallOptions = NO_OPTIONS): Promise<LockStatus> {
    checkArguments('call', arguments, 2);
    return await lockStatus(this.#context, this.#view.fullName('lock', name), options);
  }

  /** Returns a page of the locks that are held, with their holders and waiters. `kind` selects elections or semaphores. */
  async listLocks(options: ListOptions & LockKindOption = NO_OPTIONS): Promise<ListPage<LockSummary>> {
    checkArguments('listLocks', arguments, 1);
    return await listLocks(this.#context, this.#view, options);
  }

  /** Returns a page of the queues that have jobs or workers, with their counts. */
  async listQueues(options: ListOptions = NO_OPTIONS): Promise<ListPage<QueueSummary>> {
    checkArguments('list', arguments, 1);
    return await listQueues(this.#context, this.#view, options);
  }

  /**
   * Takes a lock, leadership or permit away from the holder that has `token`. Returns false, and changes nothing, if that
   * token does not hold. The holder's `lost` signal aborts and its fenced writes are rejected, but it may still be running.
   */
  async forceRelease(
    name: string,
    token: number,
    options: CallOptions & LockKindOption = NO_OPTIONS,
  ): Promise<boolean> {
    checkArguments('forceRelease', arguments, 3);
    return await forceRelease(this.#context, this.#view, { name, token }, options);
  }

  /** Returns a handle for the leader election with this name. Sends no request. */
  election(name: string): Election<In, Out> {
    checkArgumentCount(arguments, 1);
    return new Election(this.#context, this.#view.fullName('election', name), this.#view.codec);
  }

  /** Returns a lock that up to `permits` applications can hold concurrently. All applications must pass the same `permits`. */
  semaphore(name: string, permits: number): Semaphore {
    checkArgumentCount(arguments, 2);
    return new Semaphore(this.#context, this.#view.fullName('semaphore', name), permits);
  }

  /** Returns a work queue, whose payloads pass through this view's codec. Sends no request. */
  queue(name: string, options: RetryOptions = {}): Queue<In, Out> {
    checkArguments('queue', arguments, 2);
    return new Queue(this.#context, this.#view.fullName('queue', name), this.#view, options);
  }

  /** Checks whether a fencing token still belongs to the lock's holder. Use it to protect resources outside Quorate. */
  async verify(grant: LockToken, options: CallOptions = NO_OPTIONS): Promise<VerifyResult> {
    checkArgumentCount(arguments, 2);
    return await this.fences.verify(grant, options);
  }
}
