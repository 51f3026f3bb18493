import type { EventEmitter } from 'node:events';
import type { Caller } from '../../kv/contract/caller.ts';
import type { ClientMessage, ServerMessage } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fromFailedMessage } from '../../wire/failures.ts';
import { CLIENT_PROTOCOL } from '../../wire/versions.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import { BACKUPS_PREFIX } from '../../wire/keys/node-records.ts';
import { recordBackup } from '../backups/last-backup.ts';
import { NewestDate } from '../contract/dated-records.ts';
import { Deferred } from '../contract/deferred.ts';
import { type DrilledNode, Drills } from '../drills/drills.ts';
import type { HttpBodies } from './bodies.ts';
import type { Need } from '../authorization/needs.ts';
import type { Audit } from '../contract/audit.ts';
import type { RulesSource } from '../contract/host.ts';
import type { ConnectionId, TransferOutcome } from '../contract/loop-io.ts';
import type { MemberWish } from '../cluster/changes.ts';
import type { InitOptions, InitResult } from '../cluster/init-requests.ts';
import { expose } from '../metrics/exposition.ts';
import { nodeFamilies } from '../status/families.ts';
import { Meters } from '../metrics/meters.ts';
import { processFigures } from '../metrics/process-figures.ts';
import type { RunningCore } from '../contract/core.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { HeldSnapshot } from '../snapshots/on-demand.ts';
import type { DescriptorFigures } from '../space/descriptor-watch.ts';
import type { NodeCondition, NodeStatus } from '../status/node-status.ts';
import type { RecentPast, RecentEvents } from '../events/recent-events.ts';
import type { HttpNode } from './http-node.ts';

interface HttpCore extends Pick<RunningCore, 'post' | 'meters'> {
  takeSnapshot(caller: Caller): Promise<HeldSnapshot>;
}

/** What HTTP needs from the node. */
export interface HttpOwner extends Pick<DrilledNode, 'faults'> {
  /** Returns the running core; null until the node has joined its cluster, and while a snapshot is being installed. */
  core(): (HttpCore & ReturnType<DrilledNode['core']>) | null;
  init(options: InitOptions): Promise<InitResult>;
  readonly changeMembers: HttpNode['changeMembers'];
  nextId(): ConnectionId;
  status(): NodeStatus;
  /** Returns the part of the status that is cheap to compute, so it can be checked for every request. */
  condition(): NodeCondition;
  readonly past: Pick<RecentEvents, 'since' | 'log' | 'problems'>;
  /** The source of the access rules. If it is missing, every caller may do everything. */
  readonly rules?: Pick<RulesSource, 'rules'> | undefined;
  readonly audit?: Audit | undefined;
  readonly descriptors?: () => DescriptorFigures | null;
}

interface OpenRequest {
  readonly isWrite: boolean;
  readonly answer: Deferred<ServerMessage>;
}

/**
 * The errors with which open requests fail when the consensus core stops. `behind` means that the node is about to
 * restart its core from a snapshot that it has received.
 */
const INTERRUPTIONS = {
  stopping: { code: 'SHUTTING_DOWN', message: 'the node is stopping' },
  behind: { code: 'NO_QUORUM', message: 'the node was far behind and is installing a snapshot; try again' },
} as const;

/**
 * Passes HTTP requests to the node's event loop. The loop sees each HTTP request as a separate client connection that
 * sends one message and receives one answer.
 */
export class HttpRequests
  implements Omit<HttpNode, 'caller' | 'require' | 'audit' | 'init' | 'submit' | 'takeSnapshot'>
{
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly bodies: HttpBodies;
  readonly #owner: HttpOwner;
  readonly #open = new Map<ConnectionId, OpenRequest>();
  readonly #backups: NewestDate;
  readonly #transfers = new Set<Deferred<TransferOutcome>>();
  /** True once the node is stopping. The HTTP port stays open a moment longer, and new requests must be refused. */
  #isStopped = false;

  constructor(owner: HttpOwner, limits: NodeLimits, bodies: HttpBodies) {
    this.bodies = bodies;
    this.#owner = owner;
    this.limits = limits;
    this.#backups = new NewestDate(BACKUPS_PREFIX, () => owner.core()?.machine);
    this.drills = new Drills({
      faults: owner.faults,
      status: () => owner.status(),
      core: () => owner.core(),
      submit: (message) => this.submit(message, 'node'),
    });
  }

  /** Returns the interface through which an HTTP route acts on the node on behalf of `caller`. */
  askedBy(caller: Caller, address?: string): HttpNode {
    return {
      caller,
      limits: this.limits,
      drills: this.drills,
      bodies: this.bodies,
      require: (need, operation) => this.#require({ caller, address }, need, operation),
      audit: (action) => this.#owner.audit?.record({ audit: 'admin', caller, address, ...action }),
      status: () => this.status(),
      recentPast: (sinceMs) => this.recentPast(sinceMs),
      metrics: () => this.metrics(),
      submit: (message, response) => this.submit(message, caller, response, address),
      init: (options) => this.#owner.init(options),
      transfer: (to) => this.transfer(to),
      catchUp: (timeoutMs) => this.catchUp(timeoutMs),
      changeMembers: (wish, timeoutMs) => this.changeMembers(wish, timeoutMs),
      takeSnapshot: (timeoutMs) => this.takeSnapshot(timeoutMs, caller),
      backedUp: () => this.backedUp(),
    };
  }

  #require(sender: { caller: Caller; address: string | undefined }, need: Need, operation: string): void {
    const denial = this.#owner.rules?.rules.rightsOf(sender.caller)?.refusalOf([need]) ?? null;
    if (denial === null) return;
    const { code, message, details } = denial;
    this.#owner.audit?.record({ audit: 'refused', ...sender, operation, outcome: 'not-applied', code });
    throw new QuorateError(code, message, { details });
  }

  status(): NodeStatus {
    return this.#owner.status();
  }

  recentPast(sinceMs: number): RecentPast {
    return this.#owner.past.since(sinceMs);
  }

  metrics(): string {
    const meters = this.#owner.core()?.meters ?? new Meters();
    return expose(
      nodeFamilies({
        status: this.status(),
        meters,
        process: processFigures(),
        descriptors: this.#owner.descriptors?.() ?? null,
        lastDrillAt: this.drills.lastAt,
        lastBackupAt: this.lastBackupAt,
        problems: this.#owner.past.problems,
        auditDropped: this.#owner.audit?.dropped ?? 0,
      }),
    );
  }

  /**
   * Sends a request to the node's event loop, which answers by the request's deadline. If the client disconnects first,
   * the request is abandoned.
   */
  async submit(
    message: Extract<ClientMessage, { type: 'read' | 'write' }>,
    caller: Caller,
    response?: EventEmitter,
    address?: string,
  ): Promise<ServerMessage> {
    const core = this.#servingCore();
    const connection = this.#owner.nextId();
    const answer = new Deferred<ServerMessage>();
    this.#open.set(connection, { isWrite: message.type === 'write', answer });
    core.post({ type: 'clientOpened', connection, caller, address });
    core.post({ type: 'clientMessages', connection, messages: [HELLO, message] });
    response?.once('close', () => this.#hungUp(connection));
    return await answer.promise;
  }

  /**
   * Transfers leadership to node `to`, or to any suitable follower if `to` is null. Takes at most an election timeout.
   */
  async transfer(to: string | null): Promise<TransferOutcome> {
    const core = this.#servingCore();
    const outcome = new Deferred<TransferOutcome>();
    this.#transfers.add(outcome);
    core.post({ type: 'transfer', to, answer: (told) => outcome.resolve(told) });
    try {
      return await outcome.promise;
    } finally {
      this.#transfers.delete(outcome);
    }
  }

  #servingCore(): Pick<RunningCore, 'post'> {
    if (this.#isStopped) {
      const { code, message: why } = INTERRUPTIONS.stopping;
      throw new QuorateError(code, why);
    }
    const { phase, waitingFor } = this.#owner.condition();
    if (phase === 'recovering' || phase === 'forked') throw new QuorateError('RECOVERING', waitingFor);
    if (phase === 'stalled') throw new QuorateError('NO_QUORUM', waitingFor);
    if (phase === 'starting')
      throw new QuorateError('NO_QUORUM', `the node does not serve yet: ${waitingFor}`);
    return this.#core();
  }

  /** Abandons an HTTP request whose client has disconnected. Does nothing if the request was already answered. */
  #hungUp(connection: ConnectionId): void {
    const open = this.#open.get(connection);
    if (open === undefined) return;
    this.#open.delete(connection);
    open.answer.reject(new QuorateError('ABORTED', 'the client has hung up'));
    this.#owner.core()?.post({ type: 'clientClosed', connection });
  }

  async takeSnapshot(timeoutMs: number, caller: Caller): Promise<HeldSnapshot> {
    const { id, shortOfSpace } = this.status();
    if (shortOfSpace.includes(id)) {
      throw new QuorateError(
        'NO_SPACE',
        `${id} is short of disk space and cannot make a snapshot; use another node`,
      );
    }
    await this.catchUp(timeoutMs);
    return await this.#core().takeSnapshot(caller);
  }

  async catchUp(timeoutMs: number): Promise<void> {
    const answer = await this.submit({ ...BARRIER, timeoutMs }, 'node');
    if (answer.type === 'failed') throw fromFailedMessage(answer);
  }

  async backedUp(): Promise<void> {
    const { wallClock } = this.status();
    if (wallClock === null) return;
    const operation = encodeOperation(recordBackup(wallClock.nowMs));
    const message = { type: 'write', id: 1, timeoutMs: RECORD_TIMEOUT_MS, session: 0n, sequence: 0 } as const;
    try {
      const answer = await this.submit({ ...message, operation }, 'node');
      if (answer.type === 'failed') throw fromFailedMessage(answer);
    } catch (error) {
      this.#owner.past.log.warn({ err: error }, 'a backup was fetched, but its time could not be stored');
    }
  }

  /** When a client last fetched a backup from any node, in milliseconds since 1970; 0 if none has. */
  get lastBackupAt(): number {
    return this.#backups.date;
  }

  async changeMembers(wish: MemberWish, timeoutMs: number): Promise<boolean> {
    // A leader that was replaced without noticing would otherwise answer "nothing to change" from an old membership.
    await this.catchUp(timeoutMs);
    return await this.#owner.changeMembers(wish, timeoutMs);
  }

  #core(): Pick<HttpCore, 'post' | 'takeSnapshot'> {
    const core = this.#owner.core();
    if (core !== null) return core;
    throw new QuorateError(
      'UNAVAILABLE',
      'the node is installing a snapshot; try again, or use another node',
    );
  }

  /**
   * Delivers a message from the node's event loop to the HTTP request that `connection` stands for. Returns false if
   * `connection` is not an open HTTP request. Messages that are not answers, such as `welcome` and `topology`, are
   * ignored.
   */
  answered(connection: ConnectionId, message: ServerMessage): boolean {
    const open = this.#open.get(connection);
    if (open === undefined) return false;
    if (message.type === 'written' || message.type === 'answer' || message.type === 'failed') {
      this.#open.delete(connection);
      open.answer.resolve(message);
      // Defer the `clientClosed` event until the current event-loop turn is over, because this method runs inside that
      // turn.
      queueMicrotask(() => this.#owner.core()?.post({ type: 'clientClosed', connection }));
    }
    return true;
  }

  /** Rejects all open requests and leadership transfers. Writes get the outcome `unknown`: they may still commit. */
  closeAll(why: keyof typeof INTERRUPTIONS): void {
    const { code, message } = INTERRUPTIONS[why];
    this.#isStopped ||= why === 'stopping';
    for (const { isWrite, answer } of this.#open.values()) {
      answer.reject(new QuorateError(code, message, { outcome: isWrite ? 'unknown' : 'not-applied' }));
    }
    this.#open.clear();
    for (const outcome of this.#transfers) outcome.reject(new QuorateError(code, message));
  }
}

const RECORD_TIMEOUT_MS = 10_000;

/**
 * An empty linearizable read. Once it is answered, the node has applied every write that was acknowledged before the
 * read was sent.
 */
const BARRIER = {
  type: 'read',
  id: 1,
  level: 'linearizable',
  minRevision: 0,
  query: { type: 'get', keys: [] },
} as const satisfies Partial<ClientMessage>;

const HELLO: ClientMessage = {
  type: 'hello',
  protocolMin: CLIENT_PROTOCOL.min,
  protocolMax: CLIENT_PROTOCOL.max,
  client: 'http',
  clusterId: null,
};
