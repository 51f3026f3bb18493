/** Serves etcd clients. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

import type { OpenConnection } from '../../../api/connection.ts';
import type {
  CallerIdentity,
  EtcdAdapterDeps,
  EtcdCluster,
  IdentifyCaller,
  LeaderState,
  OpenMemoryAccount,
  PasswordAuthContext,
} from '../../../etcd/index.ts';
import { EtcdAdapter, EtcdError, GRPC, LeaderPresence, METHODS_BY_GRPC_PATH } from '../../../etcd/index.ts';
import type { ClientPrincipal, Principal } from '../../../kv/contract/principal.ts';
import type { Authenticator } from '../../access/authentication/authenticator.ts';
import type { NodeAdmin } from '../../admin/node-admin.ts';
import { hashToUint64, type MemberNumberInputs } from '../../cluster/members/member-numbers.ts';
import type { CurrentRuntime } from '../../contract/active-runtime.ts';
import type { ReadyState } from '../../contract/loop-types.ts';
import type { AuthenticateCall, Caller, LoginClient } from '../../host/listening.ts';
import type { HostClock } from '../../host/node-host.ts';
import type { ClientMemory } from '../../loop/clients/client-memory.ts';
import { type GrpcTraffic, MethodMetrics } from '../../metrics/grpc-metrics.ts';
import { AsyncWorkMeter } from '../../scheduling/async-work-meter.ts';
import type { IoLane } from '../../scheduling/io-lane.ts';
import { quotaBytes, storeBytes } from '../../status/etcd-metrics.ts';
import { ignoreApplyBacklog, notReadyReason } from '../../status/readiness.ts';
import { createClusterActions } from './etcd-actions.ts';
import { etcdMemberId, etcdMembers } from './etcd-members.ts';
import { WaitingConnections } from './waiting-connections.ts';

export interface EtcdPortDeps {
  /** The name of this node. */
  readonly name: string;
  /** Returns undefined while the node does not know its members. */
  readonly numbering: () => MemberNumberInputs | undefined;
  readonly connect: OpenConnection;
  readonly current: CurrentRuntime;
  readonly watchProgressMs: number;
  readonly admin: NodeAdmin;
  readonly authenticator: Authenticator;
  readonly limits: EtcdAdapterDeps['limits'];
  readonly clock: HostClock;
  readonly randomBytes: EtcdAdapterDeps['randomBytes'];
  /** Whether the ports use TLS. */
  readonly isSecure: boolean;
  readonly io: IoLane;
  readonly memory: ClientMemory;
}

/** How long `close` waits for open etcd calls to finish before it destroys their connections. */
const CLOSE_TIMEOUT_MS = 1_000;

/** The codes of the calls that the client port rejects, where they are not UNAUTHENTICATED. */
const GRPC_CODES_BY_STATUS: ReadonlyMap<number, EtcdError['code']> = new Map([
  [400, GRPC.INVALID_ARGUMENT],
  [503, GRPC.UNAVAILABLE],
]);

type Health = 'serving' | 'not serving' | 'stopping';

export class EtcdPort implements EtcdAdapterDeps {
  readonly leader = new LeaderPresence();
  readonly clock: EtcdAdapterDeps['clock'];
  readonly randomBytes: EtcdAdapterDeps['randomBytes'];
  readonly #deps: EtcdPortDeps;
  readonly #waiting: WaitingConnections;
  readonly methods: ReadonlyMap<string, MethodMetrics> = new Map(
    Array.from(METHODS_BY_GRPC_PATH, ([path, method]) => [path, new MethodMetrics(method)]),
  );
  /** null until the first etcd client connects. */
  #adapter: EtcdAdapter | null = null;
  /** New gRPC connections wait while the port is `starting`, and are closed from the goodbye on. */
  #phase: 'starting' | 'open' | 'draining' | 'closed' = 'starting';
  #term = 0;
  #health: Health = 'not serving';
  readonly #healthListeners = new Set<() => void>();
  /** The ids for the header of every response. They change if the node joins anew, or after a recovery. */
  #identity: {
    readonly numbering: MemberNumberInputs;
    readonly ids: ReturnType<EtcdAdapterDeps['identity']>;
  } | null = null;

  constructor(owner: EtcdPortDeps) {
    this.#deps = owner;
    this.clock = owner.clock;
    this.randomBytes = owner.randomBytes;
    this.#waiting = new WaitingConnections(owner.clock);
  }

  /**
   * The port opens when the node is ready, or has waited in vain for a leader: it then serves serializable
   * reads and its status.
   */
  onLeadershipChanged(leader: LeaderState): void {
    this.leader.update(leader);
    if (leader === 'lost') this.#open();
  }

  onReadinessChanged(state: ReadyState): void {
    this.#setHealth(state === 'unready' ? 'not serving' : 'serving');
    if (state === 'ready') this.#open();
  }

  /** Called when the node has no runtime that serves. */
  onInterrupted(): void {
    this.leader.update('no state');
    this.#setHealth('not serving');
    if (this.#phase === 'open') this.#phase = 'starting';
  }

  #open(): void {
    if (this.#phase !== 'starting') return;
    this.#phase = 'open';
    this.#waiting.serveAll();
  }

  async *followHealth(signal: AbortSignal): AsyncGenerator<boolean> {
    let changed = Promise.withResolvers<void>();
    const wake = (): void => changed.resolve();
    signal.addEventListener('abort', wake);
    this.#healthListeners.add(wake);
    try {
      while (!signal.aborted) {
        const health = this.#health;
        changed = Promise.withResolvers();
        yield health === 'serving';
        if (health === 'stopping') return;
        await changed.promise;
      }
    } finally {
      this.#healthListeners.delete(wake);
    }
  }

  #setHealth(health: Health): void {
    if (health === this.#health || this.#health === 'stopping') return;
    this.#health = health;
    for (const wake of this.#healthListeners) wake();
  }

  get traffic(): GrpcTraffic {
    return { methods: this.methods, ...(this.#adapter?.grpcBytes ?? { sentBytes: 0, receivedBytes: 0 }) };
  }

  serve(socket: Socket, authenticate: AuthenticateCall, owner: ClientPrincipal | null): void {
    // An 'error' event without a listener would end the process.
    socket.on('error', () => socket.destroy());
    if (this.#health === 'stopping') return void socket.destroy();
    const admit: IdentifyCaller = (headers) => {
      const sender = authenticate(headers);
      if ('code' in sender) {
        return new EtcdError(GRPC_CODES_BY_STATUS.get(sender.status) ?? GRPC.UNAUTHENTICATED, sender.message);
      }
      return this.#createSender(sender.caller, sender.follow);
    };
    const serve = (): void => this.#ensureAdapter().serveGrpcConnection(socket, admit, owner);
    if (this.#phase === 'open') serve();
    else this.#waiting.add(socket, serve);
  }

  /** Responds to an HTTP request to etcd's JSON gateway. */
  handleRequest(request: IncomingMessage, response: ServerResponse, caller: Caller): void {
    if (this.#phase === 'closed') return void response.destroy();
    // HTTP/1.1 has no GOAWAY. The node stops when its clients have closed their connections.
    if (this.#phase === 'draining') response.setHeader('connection', 'close');
    this.#ensureAdapter().serveGateway(request, response, this.#createSender(caller));
  }

  #createSender(caller: Caller, follow?: CallerIdentity['watchCredentials']): CallerIdentity {
    const { principal, credential, address } = caller;
    return {
      principal,
      credential,
      address,
      watchCredentials: follow,
      connect: (adapter) => this.#deps.connect({ principal, credential, address, protocol: 'etcd' }, adapter),
      actions: () => ({
        ...createClusterActions(this.#deps.admin, caller),
        logIn: (name, password, call) =>
          this.#deps.authenticator.logIn(name, password, loginClientOf(call, address)),
        hashPassword: (password, call) =>
          this.#deps.authenticator.hashPassword(password, loginClientOf(call, address)),
      }),
    };
  }

  #ensureAdapter(): EtcdAdapter {
    if (this.#adapter !== null) return this.#adapter;
    const { clock, io } = this.#deps;
    const { wait } = new AsyncWorkMeter(io, clock);
    const remainingUs = (principal: Principal): number => io.remainingUs(principal);
    const host = {
      schedule: clock.schedule,
      now: clock.now,
      wait,
      remainingUs,
      openAccount: this.#openAccount,
      counters: this.methods,
    };
    this.#adapter = new EtcdAdapter(this, host);
    return this.#adapter;
  }

  readonly #openAccount: OpenMemoryAccount = (principal, disconnect) => {
    const { memory } = this.#deps;
    const held = memory.open(principal, disconnect, 'requests');
    return { setHeldBytes: (bytes) => memory.setRequestBytes(held, bytes), close: () => memory.close(held) };
  };

  identity(): { readonly clusterId: bigint; readonly memberId: bigint } {
    const known = this.#identity?.numbering;
    const numbering = this.#deps.numbering() ?? known ?? { clusterId: null };
    const { clusterId, registrations } = numbering;
    if (this.#identity === null || known?.clusterId !== clusterId || known.registrations !== registrations) {
      const memberId = etcdMemberId(this.#deps.name, numbering);
      this.#identity = { numbering, ids: { clusterId: hashToUint64(clusterId ?? ''), memberId } };
    }
    return this.#identity.ids;
  }

  term(): number {
    this.#term = Math.max(this.#term, this.#deps.current.serving?.loop.view.term ?? 0);
    return this.#term;
  }

  revision(): number {
    return this.#deps.current.serving?.machine.revision ?? 0;
  }

  get watchProgressMs(): number {
    return this.#deps.watchProgressMs;
  }

  get limits(): EtcdAdapterDeps['limits'] {
    return this.#deps.limits;
  }

  get needsCredentials(): boolean {
    return this.#deps.authenticator.access.needsLogin;
  }

  cluster(): EtcdCluster {
    const status = this.#deps.admin.status();
    const { term, leader } = status;
    const full = status.rejectsGrowth ? new Set([...status.lowDiskMembers, ...status.lowMemoryMembers]) : [];
    return {
      term,
      revision: status.revision,
      leader: leader === null ? 0n : etcdMemberId(leader, status),
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
      storeBytes: storeBytes(status),
      quotaBytes: quotaBytes(status),
      isMember: status.hasVote || status.isReplica,
      notReady: notReadyReason(ignoreApplyBacklog(status), null),
      membersOutOfSpace: Array.from(full, (name) => etcdMemberId(name, status)),
      members: etcdMembers(status, this.#deps.isSecure ? 'https' : 'http'),
    };
  }

  /** Tells etcd clients to use other nodes (HTTP/2 GOAWAY). Calls in progress are still served. */
  sayGoodbye(): void {
    this.#phase = 'draining';
    this.#setHealth('stopping');
    this.#waiting.closeAll();
    this.#adapter?.sendGoaway();
  }

  /** Resolves when all connections are closed. */
  async close(): Promise<void> {
    this.#phase = 'closed';
    this.#setHealth('stopping');
    this.#waiting.closeAll();
    this.leader.update('no state');
    const adapter = this.#adapter;
    if (adapter === null) return;
    const cancel = this.#deps.clock.schedule(CLOSE_TIMEOUT_MS, () => adapter.destroyConnections());
    await adapter.close();
    cancel();
  }
}

function loginClientOf(call: PasswordAuthContext, address: string): LoginClient {
  return { address, connection: call.link, hasLeft: () => call.signal.aborted };
}
