/**
 * Handles client connections inside the node's event loop, from the handshake to the close. It passes each
 * message to the requests (client-requests.ts) or the watches, and tells all clients when the topology
 * changes. A connection is only a numeric id here, and may stand for a WebSocket, an etcd client or a single
 * HTTP request.
 */

import type { ClientUsage } from '../../../admin/activity.ts';
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import { SOME_WRITE } from '../../../kv/access/required-permissions.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { ErrorCode, ErrorDetails } from '../../../wire/errors.ts';
import type {
  ClientMessage,
  ReceivedMessage,
  ServerMessage,
} from '../../../wire/messages/client-protocol.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type {
  ConnectionId,
  LoopDeps,
  LoopEvent,
  NodeIdentity,
  NodeLoopOptions,
} from '../../contract/loop-types.ts';
import type { LoopObserver } from '../../host/node-host.ts';
import { NEVER, type Timer } from '../../scheduling/timer-queue.ts';
import type { ReadPath } from '../reads/read-path.ts';
import { RequestTable } from '../requests/request-table.ts';
import { Watches } from '../watches/watches.ts';
import { ClientRequests, type ClientRequestsParts } from './client-requests.ts';
import type { ConnectedClient } from './connected-client.ts';
import { notMemberRejection, respondToHello } from './handshake.ts';
import type { MemberDirectory } from './member-directory.ts';
import { RejectedWrites } from './rejected-writes.ts';
import { RequestAuditor } from './request-auditor.ts';

/**
 * The SDK pings at least every `MAX_PING_INTERVAL_MS`. A client that sends nothing for this long is
 * disconnected.
 */
export const IDLE_TIMEOUT_MS = 30_000;

/** See `publishLeaderLoss`. */
const LEADER_LOSS_DELAY_PER_CLIENT_MS = 0.5;
const MAX_LEADER_LOSS_DELAY_MS = 1_000;

interface ClientConnectionsParts extends ClientRequestsParts {
  /** Called for each writer (see `writerCount`) that connects after it has lost all its connections. */
  readonly onReconnected: (now: Millis) => void;
  /** Returns the cluster time that this node has last heard. */
  readonly clusterTimeMs: () => number;
  readonly options: ClientRequestsParts['options'] & ClientConnectionsOptions;
}

interface ClientConnectionsOptions
  extends Pick<NodeLoopOptions, 'identity' | 'auditedWrites' | 'auditedReads' | 'tap'> {
  readonly members: MemberDirectory;
}

export class ClientConnections {
  readonly requests: ClientRequests;
  readonly watches: Watches;
  /** The members that clients are told about. Call `publishTopology` after changing them. */
  readonly members: MemberDirectory;
  readonly #machine: StateMachine;
  readonly #deps: LoopDeps;
  readonly #reads: ReadPath;
  readonly #identity: NodeIdentity;
  readonly #limits: NodeLimits;
  readonly #tap: LoopObserver | undefined;
  readonly #table: RequestTable;
  readonly #audit: RequestAuditor | null;
  readonly #clients = new Map<ConnectionId, ConnectedClient>();
  readonly #writers = new Set<ConnectionId>();
  readonly #idleTimer: Timer;
  readonly #topologyTimer: Timer;
  #isDraining = false;
  readonly #onReconnected: (now: Millis) => void;
  /** The access rules against which the open watches were last checked. */
  #watchAccess: AccessState;

  constructor(parts: ClientConnectionsParts) {
    const { view, machine, deps, reads, onReconnected, clusterTimeMs, timers, options } = parts;
    this.#machine = machine;
    this.#deps = deps;
    this.#reads = reads;
    this.#identity = options.identity;
    this.#limits = options.limits;
    this.#tap = options.tap;
    this.#onReconnected = onReconnected;
    this.#watchAccess = machine.access;
    const { audit } = deps;
    this.#audit =
      audit === undefined
        ? null
        : new RequestAuditor(audit, machine, options.auditedWrites ?? null, options.auditedReads ?? null);
    this.#table = new RequestTable(options.limits.principalWeights, (request) =>
      this.#audit?.recordAbandoned(request),
    );
    this.requests = new ClientRequests(parts, {
      clients: this.#clients,
      table: this.#table,
      audit: this.#audit,
    });
    this.#idleTimer = timers.add((now) => this.#closeIdle(now));
    this.#topologyTimer = timers.add(() => this.publishTopology());
    this.watches = new Watches({
      view,
      machine,
      deps,
      timers,
      limits: options.limits,
      clusterTimeMs,
      authorizeWatch: (...watch) => this.requests.authorizeWatch(...watch),
    });
    this.members = options.members;
  }

  get openRequests(): number {
    return this.#table.count;
  }

  /** The number of open renewals that the leader may delay for batching. */
  get openRenewals(): number {
    return this.#table.countOf('renewal');
  }

  /** The number of clients that had permission to write some key, and so to use leases, when they connected. */
  get writerCount(): number {
    return this.#writers.size;
  }

  get connectionCount(): number {
    return this.#clients.size;
  }

  /** Returns what each open connection uses. */
  usage(): readonly ClientUsage[] {
    return Array.from(
      this.#clients.values(),
      ({ connection, principal, address = '', name, reads, writes }) => {
        const watches = this.watches.countOf(connection);
        const openRequests = this.#table.inFlight(connection);
        return { principal, address, name, connections: 1, watches, openRequests, reads, writes };
      },
    );
  }

  /** Records `now` as the completion time of the requests that finish in this turn, for their latency. */
  beginTurn(now: Millis): void {
    this.#table.now = now;
  }

  onOpened(
    {
      connection,
      principal,
      credential = '',
      address,
      isLocal = false,
    }: Extract<LoopEvent, { type: 'clientOpened' }>,
    now: Millis,
  ): void {
    this.#clients.set(connection, {
      connection,
      principal,
      credential,
      address,
      isLocal,
      lastReceivedAt: now,
      renewedAt: now,
      isHandshakeDone: false,
      name: '',
      reads: 0,
      writes: 0,
      rejectedWrites: new RejectedWrites(),
    });
    const denial = this.#machine.access.permissionsOf({ principal, credential })?.check(SOME_WRITE);
    if (!denial) this.#writers.add(connection);
    this.#table.openConnection(connection);
    this.#idleTimer.runBy(now + IDLE_TIMEOUT_MS);
    if (isLocal && !this.members.hasSelf) {
      this.#closeWithError(connection, ...notMemberRejection(this.#identity.self));
    }
  }

  /** Called after entries were applied. Cancels the watches that new access rules forbid. */
  onApplied(): void {
    invariant(!this.#machine.isUnfinished, 'watches must not see a partly applied entry');
    const { access } = this.#machine;
    if (access !== this.#watchAccess) this.watches.recheckPermissions();
    this.#watchAccess = access;
    this.watches.onApplied();
  }

  onClosed(connection: ConnectionId): void {
    const client = this.#clients.get(connection);
    if (client !== undefined) this.#reads.throttle.removeConnection(client);
    this.#tap?.disconnected(connection);
    this.#clients.delete(connection);
    this.#writers.delete(connection);
    this.#table.closeConnection(connection);
    this.watches.closeConnection(connection);
  }

  onAllClosed(): void {
    for (const connection of this.#clients.keys()) this.onClosed(connection);
  }

  /**
   * Writes the audit records of audited writes that are still pending. Called when the node's event loop has
   * stopped permanently.
   */
  onHalted(): void {
    this.#audit?.recordUnresponsive();
  }

  /**
   * Called when a client falls behind in reading its responses, and when it has caught up. The node does not
   * read from a slow client, so the idle timeout is suspended. The client port disconnects the client if
   * necessary.
   */
  setSlow(connection: ConnectionId, isSlow: boolean, now: Millis): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.lastReceivedAt = isSlow ? Number.POSITIVE_INFINITY : now;
    this.watches.setSlow(connection, isSlow);
    this.#reads.throttle.setSlow(client, isSlow);
  }

  /**
   * Handles a client's messages in order. `leaderless` is null while requests may wait for a leader. After
   * too long without one, it is the error message for the requests that need a leader (no-leader-timeout.ts).
   */
  receive(
    connection: ConnectionId,
    messages: readonly ReceivedMessage[],
    leaderless: string | null,
    now: Millis,
  ): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    this.requests.beginBatch(now);
    // Never lower `lastReceivedAt`. While a slow client is paused, `lastReceivedAt` is Infinity in order to
    // suspend the idle timeout. A message that was received before the pause can still arrive here, and must
    // not restart the timeout.
    client.lastReceivedAt = Math.max(client.lastReceivedAt, now);
    for (const message of messages) {
      if (!client.isHandshakeDone && !client.isLocal && message.type !== 'hello') {
        return this.#closeWithError(connection, 'FRAME_INVALID', 'the first message must be hello');
      }
      this.#tap?.requested(connection, message);
      if (isRequest(message) && this.#isInFlight(connection, message.id)) {
        return this.#closeWithError(
          connection,
          'FRAME_INVALID',
          `request ${message.id} is already in flight`,
        );
      }
      switch (message.type) {
        case 'hello': {
          const response = respondToHello(message, this.members, this.#identity, this.#limits);
          if (!('type' in response)) return this.#closeWithError(connection, ...response);
          this.#deps.clients.send(connection, { ...response, revision: this.#machine.revision });
          this.#completeHandshake(client, message, now);
          break;
        }
        case 'write': {
          client.writes += 1;
          this.requests.handleWrite(client, message, leaderless, now);
          const isAdmitted = this.#isInFlight(connection, message.id);
          client.rejectedWrites.record(message.sequence, isAdmitted ? 'admitted' : 'rejected');
          break;
        }
        case 'read':
          client.reads += 1;
          this.requests.handleRead(client, message, leaderless, now);
          break;
        case 'invalid':
          this.requests.sendFailure(connection, message.id, message.code, message.message, 'not-applied');
          break;
        case 'cancel': {
          const wasWatch = this.watches.cancel(connection, message.id);
          if (!wasWatch) this.#table.cancel(connection, message.id);
          break;
        }
        case 'watch':
          this.watches.open(client, message, leaderless, now);
          if (this.watches.has(connection, message.id)) this.#audit?.recordWatch(client, message.range);
          break;
        case 'credit':
          this.watches.credit(connection, message.id, message.bytes);
          break;
        case 'requestProgress':
          this.watches.requestProgress(connection, message.id);
          break;
        case 'ping':
          this.#deps.clients.send(connection, {
            type: 'pong',
            nonce: message.nonce,
            revision: this.#machine.revision,
          });
          break;
      }
    }
  }

  /** Whether an open request or watch of the connection has this id. */
  #isInFlight(connection: ConnectionId, id: number): boolean {
    return this.#table.has(connection, id) || this.watches.has(connection, id);
  }

  #completeHandshake(
    client: ConnectedClient,
    hello: Extract<ClientMessage, { type: 'hello' }>,
    now: Millis,
  ): void {
    if (this.#isDraining) this.#deps.clients.send(client.connection, { type: 'goodbye' });
    client.isHandshakeDone = true;
    client.name = hello.client;
    if (hello.isReconnecting === true && this.#writers.has(client.connection)) this.#onReconnected(now);
  }

  #closeWithError(connection: ConnectionId, code: ErrorCode, message: string, more?: ErrorDetails): void {
    this.requests.sendFailure(connection, 0, code, message, 'not-applied', more);
    this.#deps.clients.close(connection);
  }

  /** Disconnects the clients that have sent nothing for too long. */
  #closeIdle(now: Millis): void {
    if (this.#clients.size > 0) this.#idleTimer.runBy(now + IDLE_TIMEOUT_MS / 2);
    for (const [connection, { lastReceivedAt, isLocal }] of this.#clients) {
      if (!isLocal && now - lastReceivedAt >= IDLE_TIMEOUT_MS) this.#deps.clients.close(connection);
    }
  }

  /**
   * Tells clients that the leader is gone, after a delay that grows with their number. Sending thousands of
   * messages at once would slow down the election. If a new leader is known by then, clients hear only of
   * that.
   */
  publishLeaderLoss(now: Millis): void {
    const delayMs = Math.min(
      Math.floor(this.#clients.size * LEADER_LOSS_DELAY_PER_CLIENT_MS),
      MAX_LEADER_LOSS_DELAY_MS,
    );
    if (delayMs === 0) this.publishTopology();
    else this.#topologyTimer.runBy(now + delayMs);
  }

  publishTopology(): void {
    this.#topologyTimer.at = NEVER;
    this.#broadcast({ type: 'topology', topology: this.members.topology() });
  }

  sayGoodbye(): void {
    this.#isDraining = true;
    this.#broadcast({ type: 'goodbye' });
  }

  #broadcast(message: ServerMessage): void {
    for (const [connection, client] of this.#clients) {
      if (client.isHandshakeDone) this.#deps.clients.send(connection, message);
    }
  }
}

/** Whether the message needs an id of its own. The other messages with an id refer to an earlier request. */
function isRequest(
  message: ReceivedMessage,
): message is Extract<ReceivedMessage, { type: 'write' | 'read' | 'watch' | 'invalid' }> {
  const { type } = message;
  return type === 'write' || type === 'read' || type === 'watch' || type === 'invalid';
}
