import type { QuorateError } from '../wire/errors.ts';
import { RequestSender } from './requests/request-sender.ts';
import { checkOptionNames, checkInteger } from './arguments/checked-options.ts';
import { IDENTITY_CODEC } from './arguments/codec.ts';
import { Barrier, Gate } from './coordination/barrier.ts';
import { Election } from './coordination/election.ts';
import { Fences, type VerifyResult } from './coordination/fences.ts';
import { LockKeyMonitor } from './coordination/lock-key-monitor.ts';
import {
  acquireWithLease,
  LockHandle,
  type LockOptions,
  type CoordinationContext,
} from './coordination/lock-handle.ts';
import {
  waitQueuePrefixText,
  sequentialKeyText,
  enqueueAndWaitUntilFirst,
} from './coordination/wait-queue.ts';
import { lockStatus, type LockStatus } from './coordination/lock-status.ts';
import { Queue } from './coordination/queue.ts';
import { Semaphore } from './coordination/semaphore.ts';
import type { EngineDriver } from './requests/driver.ts';
import type { EngineStatus } from './engine/engine.ts';
import { Keyspace } from './keyspace/keyspace.ts';
import type { Lease } from './leases/lease.ts';
import { Leases } from './leases/leases.ts';
import type { CallOptions, LockToken, GrantOptions } from './arguments/options.ts';
import { type CompactResult, writeResponseOf } from './requests/responses.ts';
import { type ResolvedWrite, resolveWrite, parseWriteId } from './requests/resolve-write.ts';
import { Sessions } from './leases/sessions.ts';
import type { Value } from './arguments/values.ts';
import { KeyspaceView } from './arguments/keyspace-view.ts';

/** The cluster as the nodes last described it, and this client's connections to it. */
export type ClientStatus = EngineStatus;

const NO_OPTIONS = {};

/**
 * A client of a cluster, created by `connect`. Calls may run concurrently, and calls made in the same event-loop turn
 * are batched into one frame. Every failure is reported by rejecting a promise with a QuorateError. The client emits no
 * events.
 */
export class Db extends Keyspace<Value, Uint8Array> implements AsyncDisposable {
  readonly #calls: RequestSender;
  readonly #context: CoordinationContext;
  /** Grants, renews, inspects and revokes leases by id. For a lease that renews itself, use `db.lease`. */
  readonly leases: Leases;
  /** Manages fenced key prefixes, under which every write must carry the current fencing token of a lock. */
  readonly fences: Fences;
  /** Lists and closes the sessions of all clients. */
  readonly sessions: Sessions;

  /** Internal: programs call `connect` instead. */
  constructor(driver: EngineDriver, timeoutMs: number, who: string) {
    const calls = new RequestSender(driver, timeoutMs);
    super(calls, new KeyspaceView(() => driver.limits ?? NO_OPTIONS, IDENTITY_CODEC));
    this.#calls = calls;
    this.leases = new Leases(calls);
    this.fences = new Fences(calls);
    this.sessions = new Sessions(calls);
    this.#context = {
      store: this,
      calls,
      leases: this.leases,
      monitor: new LockKeyMonitor(this, calls),
      who,
    };
  }

  /**
   * Discards the history before `revision`, which becomes the oldest readable revision. To discard all history,
   * including what remains of deleted keys, pass the current revision plus one. Nodes also discard old history
   * automatically, by default after an hour or a million revisions.
   */
  async compact(revision: number, options: CallOptions = NO_OPTIONS): Promise<CompactResult> {
    checkOptionNames('call', options);
    const operation = { type: 'compact', revision: checkInteger('revision', revision, 1) } as const;
    const { compactRevision, revision: present } = writeResponseOf(
      'compact',
      await this.#calls.write(options, operation),
    );
    return { compactRevision, revision: present };
  }

  /**
   * Grants a lease that the SDK renews until it is revoked. When the lease expires or is revoked, the keys attached to
   * it are deleted.
   */
  async lease(options: GrantOptions): Promise<Lease> {
    return await this.leases.grantRenewed(options);
  }

  /**
   * Acquires a lock and returns its handle. Waiting programs get the lock in the order in which they asked. The lock is
   * held until `release` is called, or until `ttlMs` after the holder has crashed:
   *
   *   await using lock = await db.lock('jobs/nightly');
   *   await db.put('jobs/nightly/state', 'done', { fence: lock });
   */
  async lock(name: string, options: LockOptions = NO_OPTIONS): Promise<LockHandle> {
    const waitQueue = waitQueuePrefixText('lock', name);
    return await acquireWithLease(this.#context, waitQueue, options, async (attempt) => {
      const token = await enqueueAndWaitUntilFirst(this.#context, waitQueue, attempt.who, attempt);
      return new LockHandle(this.#context, {
        waitQueue,
        token,
        sequentialKey: sequentialKeyText(waitQueue, token),
        lease: attempt.lease,
      });
    });
  }

  /** Returns the holder of a lock and the programs that wait for it. */
  async lockStatus(name: string, options: CallOptions = NO_OPTIONS): Promise<LockStatus> {
    return await lockStatus(this.#context, name, options);
  }

  /** Returns a handle for the leader election with this name. Sends no request. */
  election(name: string): Election {
    return new Election(this.#context, name);
  }

  /** Returns a lock that up to `permits` programs can hold at once. All programs must pass the same `permits`. */
  semaphore(name: string, permits: number): Semaphore {
    return new Semaphore(this.#context, name, permits);
  }

  /**
   * With `parties`, returns a barrier at which that many programs wait for each other. Without `parties`, returns a
   * gate at which programs wait while any program holds it closed.
   */
  barrier(name: string): Gate;
  barrier(name: string, parties: number): Barrier;
  barrier(name: string, parties?: number): Gate | Barrier {
    return parties === undefined ? new Gate(this.#context, name) : new Barrier(this.#context, name, parties);
  }

  /** Returns a work queue that gives each item to one worker at a time. If a worker dies, another gets its item. */
  queue(name: string): Queue {
    return new Queue(this.#context, name);
  }

  /** Checks whether a fencing token still belongs to the lock's holder. Use it to protect resources outside Quorate. */
  async verify(grant: LockToken, options: CallOptions = NO_OPTIONS): Promise<VerifyResult> {
    return await this.fences.verify(grant, options);
  }

  /**
   * Looks up whether a write that failed with outcome `unknown` was applied. Pass the write's error, or the error's
   * `details.operation`. If the response is `not-applied`, the write can no longer take effect. Rejects with
   * SESSION_EXPIRED or SEQUENCE_ACKNOWLEDGED if the cluster has already discarded the outcome.
   */
  async resolve(operation: QuorateError | string, options: CallOptions = NO_OPTIONS): Promise<ResolvedWrite> {
    checkOptionNames('call', options);
    return await resolveWrite(this.#calls.driver, parseWriteId(operation), this.#calls.limits(options));
  }

  /** Returns what this client knows about the cluster. Sends no request. */
  status(): ClientStatus {
    return this.#calls.driver.status();
  }

  /**
   * Closes the client, and never rejects. A client keeps its Node.js process running until it is closed.
   *
   * Pending calls and scans reject with CLOSED; a write that was already sent has outcome `unknown`. Loops over
   * watches, leaders and jobs finish. The leases that this client renews are revoked, which releases its locks.
   */
  async close(): Promise<void> {
    await this.leases.revokeAll();
    await this.#calls.driver.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
