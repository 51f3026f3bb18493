import type { QuorateError } from '../wire/errors.ts';
import type { ClientLimits } from '../wire/messages/client-protocol.ts';
import { CALL_OPTIONS, checkFunction, checkInteger } from './arguments/checked-options.ts';
import { IDENTITY_CODEC } from './arguments/codec.ts';
import { KeyspaceView } from './arguments/keyspace-view.ts';
import { defineMethods } from './arguments/methods.ts';
import type { CallOptions } from './arguments/options.ts';
import { defineCustomInspect } from './arguments/print.ts';
import type { CoordinationContext } from './coordination/lock-handle.ts';
import { LockKeyMonitor } from './coordination/lock-key-monitor.ts';
import type { EngineStatus } from './engine/engine.ts';
import { Keyspace } from './keyspace/keyspace.ts';
import { LeaseRenewer } from './leases/lease-renewer.ts';
import { Sessions } from './leases/sessions.ts';
import { Namespace } from './namespace.ts';
import { Call } from './requests/call.ts';
import type { EngineDriver } from './requests/driver.ts';
import { parseWriteId, type ResolvedWrite, resolveWrite } from './requests/resolve-write.ts';
import { type CompactResult } from './requests/responses.ts';
import type { ServiceChange } from './requests/service-listeners.ts';

/** The cluster as the nodes last described it, and this client's connections to it. */
export interface ClientStatus extends EngineStatus {
  /** Whether a node that knows a leader responds to this client. Use it for health checks. */
  readonly available: boolean;
  /** The size limits of the nodes; `null` until one has responded. */
  readonly limits: ClientLimits | null;
}

const NO_OPTIONS = {};

/**
 * A client of a cluster, returned by `connect`. Calls may run concurrently, so one client can serve a whole
 * application. Writes go to the leader, and so do linearizable reads unless a nearby follower serves them
 * faster. Other reads and watches go to the nearest nodes that are up to date.
 *
 * **Errors.** A failed call rejects with a `QuorateError`. Each method lists its specific error codes, and
 * {@link CallOptions} lists the codes that any request can fail with.
 *
 * **Bursts.** The client sends about 1,000 requests at a time, and queues the others in call order. Lease
 * renewals and job outcomes bypass the queue, and reads bypass its writes. When the queue holds 256 MiB
 * (keys, values, and 1 KiB per call), further calls reject with `OVERLOADED`.
 *
 * **Long-running calls.** `work`, `lead`, `keepRegistered`, `watch`, `observe` and `cache` continue through
 * outages, restarts and membership changes, so they need no retry loop. They fail only with errors that a
 * retry cannot fix, such as `UNAUTHENTICATED`, `PERMISSION_DENIED`, `WRONG_CLUSTER` or `HISTORY_FORKED`.
 *
 * **Warnings.** A failure that rejects no call is reported through `process.on('warning')`, or on the console
 * in a browser. A client emits at most ten warnings per error code and minute.
 *
 * **Recovery.** After `quorate recover`, the client moves to the recovered cluster and loses its session,
 * leases, locks and watches. If the cluster reports a lower revision than the client has seen, because its
 * data was replaced by an older copy, all further calls fail with `HISTORY_FORKED`.
 */
export class Db extends Namespace implements AsyncDisposable {
  readonly #context: CoordinationContext;
  readonly #root: Call;
  /** Lists and closes the sessions of all clients. */
  readonly sessions: Sessions;

  static {
    defineMethods<Db, Exclude<keyof Namespace, 'withTimeout'>>(this, {
      withTimeout: ['sync', 1],
      compact: ['async', 2, CALL_OPTIONS],
      resolve: ['async', 2, CALL_OPTIONS],
      status: ['sync', 0],
      onServiceChange: ['sync', 1],
      close: ['async', 0],
    });
    defineCustomInspect(this, (db) => {
      const { available, clusterId, leader, endpoints } = db.status();
      const states = Object.fromEntries(endpoints.map(({ address, state }) => [address, state]));
      return { available, clusterId, leader, endpoints: db.#root.driver.isClosed ? 'closed' : states };
    });
  }

  /** Applications call `connect` instead. @internal */
  constructor(context: CoordinationContext) {
    super(context, context.view);
    this.#context = context;
    this.#root = context.root;
    this.sessions = new Sessions(context.root);
  }

  /**
   * Returns a view of this client in which each call has a deadline, as {@link Namespace.withTimeout}
   * describes. The view shares the client's connections and session, and closing it closes the client.
   *
   * @param timeoutMs - The deadline of each call in milliseconds; above 0 and at most 2^31 - 1.
   * @example
   * ```ts
   * const api = db.withTimeout(3_000);
   * await api.get('config/color');
   * ```
   */
  override withTimeout(timeoutMs: number): Db {
    return new Db({ ...this.#context, root: this.#root.withTimeout(timeoutMs) });
  }

  /**
   * Discards the history before a revision. Nodes also compact automatically: by default, they discard
   * history that is older than 10 minutes while the total exceeds 32 MiB.
   *
   * @param revision - The oldest revision to keep readable; at least 1. To discard all history, including
   *   what remains of deleted keys, pass the current revision plus one.
   * @param options - The timeout and abort signal.
   * @throws
   * - `COMPACTED` if the history is already compacted up to or beyond `revision`.
   * - `FUTURE_REVISION` if `revision` is greater than the current revision plus one.
   */
  async compact(revision: number, options: CallOptions = NO_OPTIONS): Promise<CompactResult> {
    const operation = { type: 'compact', revision: checkInteger('revision', revision, 1) } as const;
    const { compactRevision, revision: present } = await this.#root.with(options).execute(operation);
    return { compactRevision, revision: present };
  }

  /**
   * Determines whether a write that failed with outcome `unknown` was applied. The result is final: a write
   * that is reported as `not-applied` can no longer take effect.
   *
   * Call this method soon after the failure, because the session stores a limited number of responses. If the
   * outcome is no longer available, the application has to read the key to find out.
   *
   * @param operation - The error of the write, or its `details.operation`.
   * @param options - The timeout and abort signal.
   * @throws
   * - `SESSION_EXPIRED` or `SEQUENCE_ACKNOWLEDGED` if the cluster has discarded the outcome.
   * - `INVALID_ARGUMENT` if the error has no `details.operation`, for example because the write had no
   *   session.
   */
  async resolve(operation: QuorateError | string, options: CallOptions = NO_OPTIONS): Promise<ResolvedWrite> {
    return await resolveWrite(this.#root.with(options), parseWriteId(operation));
  }

  /** Returns what this client knows about the cluster. Sends no request. */
  status(): ClientStatus {
    const { driver } = this.#root;
    return { available: driver.hasService, limits: driver.limits, ...driver.status() };
  }

  /**
   * Registers a listener that is called when the cluster becomes unavailable to this client, and when it
   * becomes available again. The cluster is available while a node that knows a leader responds, so a
   * failover can appear as a short outage. Without a listener, the client emits one warning when an outage
   * has lasted 6 seconds.
   *
   * @param listener - Receives each change. If the cluster is unavailable now, the listener is notified
   *   immediately.
   * @returns A function that removes the listener.
   */
  onServiceChange(listener: (change: ServiceChange) => void): () => void {
    checkFunction('the listener', listener);
    return this.#root.driver.onServiceChange(listener);
  }

  /**
   * Closes the client, even during an outage. A client keeps its Node.js process running until it is closed.
   *
   * Pending calls and scans reject with `CLOSED`; a write that was already sent has outcome `unknown`. Loops
   * over watches, leaders and jobs finish. The leases that this client renews are revoked, which releases its
   * locks.
   */
  async close(): Promise<void> {
    await this.#context.renewer.revokeAll();
    await this.#root.driver.close();
  }

  /** Closes the client at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Creates a client on `driver`. `timeoutMs` is the option of `connect`, and `label` the default label of its
 * locks.
 *
 * @internal
 */
export function createDb(driver: EngineDriver, timeoutMs: number, label: string): Db {
  const root = Call.root(driver, timeoutMs);
  const view = new KeyspaceView(() => driver.limits ?? NO_OPTIONS, IDENTITY_CODEC);
  const store: CoordinationContext['store'] = (call) => new Keyspace(call.internal(), view);
  const monitor = new LockKeyMonitor(store(root.untraced()), driver);
  return new Db({ root, view, store, renewer: new LeaseRenewer(root), monitor, label });
}
