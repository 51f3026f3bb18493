import type { QuorateError } from '../wire/errors.ts';
import { Calls } from './requests/calls.ts';
import { checkNames, wholeNumber } from './arguments/checked-options.ts';
import { PLAIN } from './arguments/codec.ts';
import { Barrier, Gate } from './coordination/barrier.ts';
import { Election } from './coordination/election.ts';
import { Fences, type Verification } from './coordination/fences.ts';
import { Guards } from './coordination/guards.ts';
import { attempted, Hold, type HoldOptions, type Tools } from './coordination/hold.ts';
import { lineText, ticketText, turn } from './coordination/line.ts';
import { lockStatus, type LockStatus } from './coordination/lock-status.ts';
import { Queue } from './coordination/queue.ts';
import { Semaphore } from './coordination/semaphore.ts';
import type { Driver } from './requests/driver.ts';
import type { EngineStatus } from './engine/engine.ts';
import { Keyspace } from './keyspace/keyspace.ts';
import type { Lease } from './leases/lease.ts';
import { Leases } from './leases/leases.ts';
import type { CallOptions, Grant, GrantOptions } from './arguments/options.ts';
import { type CompactResult, replyOf } from './requests/replies.ts';
import { type ResolvedWrite, resolveWrite, sequenceOf } from './requests/resolve.ts';
import { Sessions } from './leases/sessions.ts';
import type { Value } from './arguments/values.ts';
import { View } from './arguments/view.ts';

/** The cluster as the nodes last described it, and this client's connections to it. */
export type Status = EngineStatus;

const NO_OPTIONS = {};

/**
 * A client of a cluster, created by `connect`. Calls may run concurrently, and calls made in the same event-loop turn
 * are batched into one frame. Every failure is reported by rejecting a promise with a QuorateError. The client emits no
 * events.
 */
export class Db extends Keyspace<Value, Uint8Array> implements AsyncDisposable {
  readonly #calls: Calls;
  readonly #tools: Tools;
  /** Grants, renews, inspects and revokes leases by id. For a lease that renews itself, use `db.lease`. */
  readonly leases: Leases;
  /** Manages fenced key prefixes, under which every write must carry the current fencing token of a lock. */
  readonly fences: Fences;
  /** Lists and closes the sessions of all clients. */
  readonly sessions: Sessions;

  /** Internal: programs call `connect` instead. */
  constructor(driver: Driver, timeoutMs: number, who: string) {
    const calls = new Calls(driver, timeoutMs);
    super(calls, new View(() => driver.limits ?? NO_OPTIONS, PLAIN));
    this.#calls = calls;
    this.leases = new Leases(calls);
    this.fences = new Fences(calls);
    this.sessions = new Sessions(calls);
    this.#tools = { store: this, calls, leases: this.leases, guards: new Guards(this, calls), who };
  }

  /**
   * Discards the history before `revision`, which becomes the oldest readable revision. To discard all history,
   * including what remains of deleted keys, pass the current revision plus one. Nodes also discard old history
   * automatically, by default after an hour or a million revisions.
   */
  async compact(revision: number, options: CallOptions = NO_OPTIONS): Promise<CompactResult> {
    checkNames('call', options);
    const operation = { type: 'compact', revision: wholeNumber('revision', revision, 1) } as const;
    const { floor, revision: present } = replyOf('compact', await this.#calls.write(options, operation));
    return { floor, revision: present };
  }

  /**
   * Grants a lease that the SDK renews until it is revoked. When the lease expires or is revoked, the keys attached to
   * it are deleted.
   */
  async lease(options: GrantOptions): Promise<Lease> {
    return await this.leases.keep(options);
  }

  /**
   * Acquires a lock and returns its handle. Waiting programs get the lock in the order in which they asked. The lock is
   * held until `release` is called, or until `ttlMs` after the holder has crashed:
   *
   *   await using lock = await db.lock('jobs/nightly');
   *   await db.put('jobs/nightly/state', 'done', { fence: lock });
   */
  async lock(name: string, options: HoldOptions = NO_OPTIONS): Promise<Hold> {
    const line = lineText('lock', name);
    return await attempted(this.#tools, line, options, async (attempt) => {
      const token = await turn(this.#tools, line, attempt.who, attempt);
      return new Hold(this.#tools, { line, token, ticket: ticketText(line, token), lease: attempt.lease });
    });
  }

  /** Returns the holder of a lock and the programs that wait for it. */
  async lockStatus(name: string, options: CallOptions = NO_OPTIONS): Promise<LockStatus> {
    return await lockStatus(this.#tools, name, options);
  }

  /** Returns a handle for the leader election with this name. Sends no request. */
  election(name: string): Election {
    return new Election(this.#tools, name);
  }

  /** Returns a lock that up to `permits` programs can hold at once. All programs must pass the same `permits`. */
  semaphore(name: string, permits: number): Semaphore {
    return new Semaphore(this.#tools, name, permits);
  }

  /**
   * With `parties`, returns a barrier at which that many programs wait for each other. Without `parties`, returns a
   * gate at which programs wait while any program holds it closed.
   */
  barrier(name: string): Gate;
  barrier(name: string, parties: number): Barrier;
  barrier(name: string, parties?: number): Gate | Barrier {
    return parties === undefined ? new Gate(this.#tools, name) : new Barrier(this.#tools, name, parties);
  }

  /** Returns a work queue that gives each item to one worker at a time. If a worker dies, another gets its item. */
  queue(name: string): Queue {
    return new Queue(this.#tools, name);
  }

  /** Checks whether a fencing token still belongs to the lock's holder. Use it to protect resources outside Quorate. */
  async verify(grant: Grant, options: CallOptions = NO_OPTIONS): Promise<Verification> {
    return await this.fences.verify(grant, options);
  }

  /**
   * Looks up whether a write that failed with outcome `unknown` was applied. Pass the write's error, or the error's
   * `details.operation`. If the answer is `not-applied`, the write can no longer take effect. Rejects with
   * SESSION_EXPIRED or SEQUENCE_ACKNOWLEDGED if the cluster has already discarded the outcome.
   */
  async resolve(operation: QuorateError | string, options: CallOptions = NO_OPTIONS): Promise<ResolvedWrite> {
    checkNames('call', options);
    return await resolveWrite(this.#calls.driver, sequenceOf(operation), this.#calls.limits(options));
  }

  /** Returns what this client knows about the cluster. Sends no request. */
  status(): Status {
    return this.#calls.driver.status();
  }

  /**
   * Closes the client, and never rejects. A client keeps its Node.js process running until it is closed.
   *
   * Pending calls and scans reject with CLOSED; a write that was already sent has outcome `unknown`. Loops over
   * watches, leaders and jobs finish. The leases that this client renews are revoked, which releases its locks.
   */
  async close(): Promise<void> {
    await this.leases.endAll();
    await this.#calls.driver.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
