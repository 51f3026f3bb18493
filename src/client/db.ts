import type { QuorateError } from '../wire/errors.ts';
import { checkArgumentCount, checkNoOptions } from '../wire/extra-arguments.ts';
import type { ClientLimits } from '../wire/messages/client-protocol.ts';
import { RequestSender } from './requests/request-sender.ts';
import type { ServiceChange } from './requests/service-listeners.ts';
import { checkArguments, checkFunction, checkInteger } from './arguments/checked-options.ts';
import { IDENTITY_CODEC } from './arguments/codec.ts';
import { defineCustomInspect } from './arguments/print.ts';
import { LockKeyMonitor } from './coordination/lock-key-monitor.ts';
import { Namespace } from './namespace.ts';
import type { EngineDriver } from './requests/driver.ts';
import type { EngineStatus } from './engine/engine.ts';
import { Keyspace } from './keyspace/keyspace.ts';
import { Leases } from './leases/leases.ts';
import type { CallOptions } from './arguments/options.ts';
import { type CompactResult, unwrapWriteResponse } from './requests/responses.ts';
import { type ResolvedWrite, resolveWrite, parseWriteId } from './requests/resolve-write.ts';
import { Sessions } from './leases/sessions.ts';
import { KeyspaceView } from './arguments/keyspace-view.ts';

/** The cluster as the nodes last described it, and this client's connections to it. */
export interface ClientStatus extends EngineStatus {
  /** Whether a node that knows a leader responds to this client. */
  readonly available: boolean;
  /** The size limits of the nodes; null until one has responded. */
  readonly limits: ClientLimits | null;
}

const NO_OPTIONS = {};

/**
 * A client of a cluster, created by `connect`. Calls may run concurrently, and calls made in the same event-loop turn
 * are batched into one frame. Every failure is reported by rejecting a promise with a QuorateError.
 */
export class Db extends Namespace implements AsyncDisposable {
  readonly #calls: RequestSender;
  /** Lists and closes the sessions of all clients. */
  readonly sessions: Sessions;

  static {
    defineCustomInspect(this, (db) => {
      const { available, clusterId, leader, endpoints } = db.status();
      const states = Object.fromEntries(endpoints.map(({ address, state }) => [address, state]));
      return { available, clusterId, leader, endpoints: db.#calls.driver.isClosed ? 'closed' : states };
    });
  }

  /** Internal: applications call `connect` instead. */
  constructor(driver: EngineDriver, timeoutMs: number | undefined, who: string) {
    const calls = new RequestSender(driver, timeoutMs);
    const view = new KeyspaceView(() => driver.limits ?? NO_OPTIONS, IDENTITY_CODEC);
    const store = new Keyspace(calls, view);
    super({ store, calls, leases: new Leases(calls), monitor: new LockKeyMonitor(store, calls), who }, view);
    this.#calls = calls;
    this.sessions = new Sessions(calls);
  }

  /**
   * Discards the history before `revision`, which becomes the oldest readable revision. To discard all history,
   * including what remains of deleted keys, pass the current revision plus one. Nodes also discard old history
   * automatically: by default, history older than 10 minutes while the total exceeds 32 MiB.
   */
  async compact(revision: number, options: CallOptions = NO_OPTIONS): Promise<CompactResult> {
    checkArguments('call', arguments, 2);
    const operation = { type: 'compact', revision: checkInteger('revision', revision, 1) } as const;
    const { compactRevision, revision: present } = unwrapWriteResponse(
      'compact',
      await this.#calls.write(options, operation),
    );
    return { compactRevision, revision: present };
  }

  /**
   * Looks up whether a write that failed with outcome `unknown` was applied. Pass the write's error, or the error's
   * `details.operation`. If the response is `not-applied`, the write can no longer take effect. Rejects with
   * SESSION_EXPIRED or SEQUENCE_ACKNOWLEDGED if the cluster has already discarded the outcome.
   */
  async resolve(operation: QuorateError | string, options: CallOptions = NO_OPTIONS): Promise<ResolvedWrite> {
    checkArguments('call', arguments, 2);
    return await resolveWrite(this.#calls.driver, parseWriteId(operation), this.#calls.limits(options));
  }

  /** Returns what this client knows about the cluster. Sends no request. */
  status(): ClientStatus {
    checkNoOptions(arguments[0]);
    const { driver } = this.#calls;
    return { available: driver.hasService, limits: driver.limits, ...driver.status() };
  }

  /**
   * Calls `listener` when this client loses service, and when it regains it. It has service while a node that knows a
   * leader responds. If it has none now, the listener is told immediately. The returned function removes the listener.
   */
  onServiceChange(listener: (change: ServiceChange) => void): () => void {
    checkArgumentCount(arguments, 1);
    checkFunction('the listener', listener);
    return this.#calls.driver.onServiceChange(listener);
  }

  /**
   * Closes the client, even during an outage. A client keeps its Node.js process running until it is closed.
   *
   * Pending calls and scans reject with CLOSED; a write that was already sent has outcome `unknown`. Loops over
   * watches, leaders and jobs finish. The leases that this client renews are revoked, which releases its locks.
   */
  async close(): Promise<void> {
    checkNoOptions(arguments[0]);
    await this.leases.revokeAll();
    await this.#calls.driver.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
