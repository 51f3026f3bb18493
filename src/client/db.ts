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
 * A client of a cluster, made by `connect`. Calls may overlap: those of one turn of the event loop are sent in one
 * frame. Every failure is a QuorateError that rejects a promise. The client emits no events.
 */
export class Db extends Keyspace<Value, Uint8Array> implements AsyncDisposable {
  readonly #calls: Calls;
  readonly #tools: Tools;
  /** Grants, renews, inspects and revokes leases by id. For a lease that renews itself, use `db.lease`. */
  readonly leases: Leases;
  /** Prefixes under which every write needs the token of a lock. */
  readonly fences: Fences;
  /** Lists and closes the sessions of all clients. */
  readonly sessions: Sessions;

  /** Use `connect`. */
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
   * Discards the history before `revision`, which becomes the oldest readable revision. Nodes also compact
   * automatically, by default after an hour or a million revisions. Passing the current revision plus one discards all
   * history, so that deleted keys take no more space.
   */
  async compact(revision: number, options: CallOptions = NO_OPTIONS): Promise<CompactResult> {
    checkNames('call', options);
    const operation = { type: 'compact', revision: wholeNumber('revision', revision, 1) } as const;
    const { floor, revision: present } = replyOf('compact', await this.#calls.write(options, operation));
    return { floor, revision: present };
  }

  /** Returns a lease that is renewed until it is revoked. Keys that are put with it are deleted when it ends. */
  async lease(options: GrantOptions): Promise<Lease> {
    return await this.leases.keep(options);
  }

  /**
   * Waits for a lock and returns it. One program holds it at a time, and programs get it in the order in which they
   * asked. It ends with `release`, or `ttlMs` after its holder has crashed:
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

  /** A leader election. This creates a handle and sends nothing yet. */
  election(name: string): Election {
    return new Election(this.#tools, name);
  }

  /** A lock that `permits` programs can hold at a time. All of them have to use the same number. */
  semaphore(name: string, permits: number): Semaphore {
    return new Semaphore(this.#tools, name, permits);
  }

  /**
   * With `parties`: a barrier at which that many programs wait for each other. Without: a gate that is closed while any
   * program holds it.
   */
  barrier(name: string): Gate;
  barrier(name: string, parties: number): Barrier;
  barrier(name: string, parties?: number): Gate | Barrier {
    return parties === undefined ? new Gate(this.#tools, name) : new Barrier(this.#tools, name, parties);
  }

  /** A queue that gives each item to one worker at a time. If a worker dies, the next one gets its item. */
  queue(name: string): Queue {
    return new Queue(this.#tools, name);
  }

  /** Checks whether a fencing token still belongs to the lock's holder. Use it to protect resources outside Quorate. */
  async verify(grant: Grant, options: CallOptions = NO_OPTIONS): Promise<Verification> {
    return await this.fences.verify(grant, options);
  }

  /**
   * Finds out what became of a write that failed with outcome `unknown`. Takes the error or its `details.operation`. If
   * the write was not applied by now, it never will be. Rejects with SESSION_EXPIRED or SEQUENCE_ACKNOWLEDGED if the
   * cluster no longer knows.
   */
  async resolve(operation: QuorateError | string, options: CallOptions = NO_OPTIONS): Promise<ResolvedWrite> {
    checkNames('call', options);
    return await resolveWrite(this.#calls.driver, sequenceOf(operation), this.#calls.limits(options));
  }

  /** Returns what this client knows of the cluster, without a request. */
  status(): Status {
    return this.#calls.driver.status();
  }

  /**
   * Ends all connections. Open calls and scans reject with CLOSED; a write that was already sent has outcome `unknown`.
   * Loops over watches, leaders and jobs end. Leases that this client renews end too, and with them its locks. Until it
   * is closed, a client keeps its Node process running. Never rejects.
   */
  async close(): Promise<void> {
    await this.leases.endAll();
    await this.#calls.driver.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
