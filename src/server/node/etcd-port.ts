/** Serves etcd clients. */
import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { OpenConnection } from '../../api/connection.ts';
import { EtcdAdapter, EtcdError, GRPC } from '../../etcd/index.ts';
import type {
  IdentifySender,
  EtcdCluster,
  EtcdNode,
  OpenMemoryAccount,
  CallSender,
} from '../../etcd/index.ts';
import type { ClientPrincipal, Principal } from '../../kv/contract/principal.ts';
import type { Authenticator } from '../access/authenticator.ts';
import type { ClientMemory } from '../clients/client-memory.ts';
import type { HostClock } from '../host/node-host.ts';
import type { AuthenticateCall, Caller } from '../host/listening.ts';
import type { HttpNode } from '../http/http-node.ts';
import type { IoLane } from '../scheduling/io-lane.ts';
import { AsyncWorkMeter } from '../scheduling/async-work-meter.ts';
import type { NodeStatus } from '../status/node-status.ts';
import { notReadyReason } from '../status/readiness.ts';
import { createClusterActions } from './etcd-actions.ts';

export interface EtcdPortDeps {
  readonly connect: OpenConnection;
  /** Returns the current Raft term; 0 while the node does not serve. */
  readonly term: () => number;
  readonly askedBy: (caller: Caller) => HttpNode;
  readonly authenticator: Authenticator;
  readonly maxRequestBytes: number;
  readonly clock: HostClock;
  /** Whether the ports use TLS. */
  readonly isSecure: boolean;
  readonly io: IoLane;
  readonly memory: ClientMemory;
  status(): NodeStatus;
}

/** How long `close` waits for open etcd calls to finish before it destroys their connections. */
const CLOSE_TIMEOUT_MS = 1_000;

/** The codes of the calls that the client port refuses, where they are not UNAUTHENTICATED. */
const GRPC_CODES_BY_STATUS: ReadonlyMap<number, EtcdError['code']> = new Map([
  [400, GRPC.INVALID_ARGUMENT],
  [503, GRPC.UNAVAILABLE],
]);

export class EtcdPort implements EtcdNode {
  readonly #deps: EtcdPortDeps;
  /** null until the first etcd client connects. */
  #adapter: EtcdAdapter | null = null;
  #isClosed = false;
  #term = 0;
  /** The cached etcd ids of the cluster and of this member; null until the node has joined its cluster. */
  #identity: ReturnType<EtcdNode['identity']> | null = null;

  constructor(owner: EtcdPortDeps) {
    this.#deps = owner;
  }

  serve(socket: Socket, authenticate: AuthenticateCall, owner: ClientPrincipal | null): void {
    // An 'error' event without a listener would end the process.
    socket.on('error', () => socket.destroy());
    if (this.#isClosed) return void socket.destroy();
    const admit: IdentifySender = (headers) => {
      const sender = authenticate(headers);
      if ('code' in sender)
        return new EtcdError(GRPC_CODES_BY_STATUS.get(sender.status) ?? GRPC.UNAUTHENTICATED, sender.message);
      return this.#createSender(sender.caller, sender.follow);
    };
    this.#ensureAdapter().serveGrpcConnection(socket, admit, owner);
  }

  /** Answers an HTTP request to etcd's JSON gateway. */
  handleRequest(request: IncomingMessage, response: ServerResponse, caller: Caller): void {
    if (this.#isClosed) return void response.destroy();
    this.#ensureAdapter().serveGateway(request, response, this.#createSender(caller));
  }

  #createSender(caller: Caller, follow?: CallSender['watchCredentials']): CallSender {
    const { principal, credential, address } = caller;
    return {
      principal,
      credential,
      address,
      watchCredentials: follow,
      connect: (adapter) => this.#deps.connect({ principal, credential, address, protocol: 'etcd' }, adapter),
      actions: () => ({
        ...createClusterActions(this.#deps.askedBy(caller)),
        logIn: (name, password) => this.#deps.authenticator.logIn(name, password, address),
        hashPassword: (password) => this.#deps.authenticator.hashPassword(password, address),
      }),
    };
  }

  #ensureAdapter(): EtcdAdapter {
    if (this.#adapter !== null) return this.#adapter;
    const { clock, io, maxRequestBytes } = this.#deps;
    const { wait } = new AsyncWorkMeter(io, clock);
    const remainingUs = (principal: Principal): number => io.remainingUs(principal);
    const host = { schedule: clock.schedule, wait, remainingUs, openAccount: this.#openAccount };
    this.#adapter = new EtcdAdapter(this, host, maxRequestBytes);
    return this.#adapter;
  }

  readonly #openAccount: OpenMemoryAccount = (principal, disconnect) => {
    const { memory } = this.#deps;
    const held = memory.open(principal, disconnect, 'requests');
    return { setHeldBytes: (bytes) => memory.setRequestBytes(held, bytes), close: () => memory.close(held) };
  };

  identity(): { readonly clusterId: bigint; readonly memberId: bigint } {
    if (this.#identity !== null) return this.#identity;
    const { clusterId, id } = this.#deps.status();
    const identity = { clusterId: hashToUint64(clusterId ?? ''), memberId: etcdMemberId(clusterId, id) };
    if (clusterId !== null) this.#identity = identity;
    return identity;
  }

  term(): number {
    this.#term = Math.max(this.#term, this.#deps.term());
    return this.#term;
  }

  memberIdOf(name: string): bigint {
    return etcdMemberId(this.#deps.status().clusterId, name);
  }

  get needsCredentials(): boolean {
    return this.#deps.authenticator.access.needsLogin;
  }

  cluster(): EtcdCluster {
    const status = this.#deps.status();
    const { clusterId, term, members, leader, values } = status;
    const full = status.rejectsGrowth ? new Set([...status.shortOfSpace, ...status.shortOfMemory]) : [];
    const scheme = this.#deps.isSecure ? 'https' : 'http';
    const urlOf = (address: string): string => (address === '' ? '' : `${scheme}://${address}`);
    return {
      term,
      revision: status.revision,
      leader: leader === null ? 0n : etcdMemberId(clusterId, leader),
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
      valueBytes: values.memoryBytes + values.coldBytes,
      isMember: status.hasVote || status.isReplica,
      notReady: notReadyReason(status, null),
      membersOutOfSpace: Array.from(full, (name) => etcdMemberId(clusterId, name)),
      members: members.map(({ id, role, peer, client }) => ({
        id: etcdMemberId(clusterId, id),
        name: id,
        peerUrl: urlOf(peer),
        clientUrl: urlOf(client),
        isLearner: role === 'learner' || role === 'replica',
      })),
      invited: status.invited,
    };
  }

  /** Tells etcd clients to use other nodes (HTTP/2 GOAWAY). Calls in progress are still answered. */
  sayGoodbye(): void {
    this.#adapter?.sendGoaway();
  }

  /** Resolves when all connections are closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const adapter = this.#adapter;
    if (adapter === null) return;
    const cancel = this.#deps.clock.schedule(CLOSE_TIMEOUT_MS, () => adapter.destroyConnections());
    await adapter.close();
    cancel();
  }
}

/** Returns true for a request to etcd's JSON gateway. */
export function isGatewayRequest({ url = '' }: Pick<IncomingMessage, 'url'>): boolean {
  return url.startsWith('/v3/') || url.startsWith('/v3beta/');
}

function etcdMemberId(clusterId: string | null, name: string): bigint {
  return hashToUint64(`${clusterId} ${name}`);
}

/** Hashes a name to a 64-bit number, because etcd identifies clusters and members by number. */
function hashToUint64(name: string): bigint {
  return createHash('sha256').update(name).digest().readBigUInt64BE();
}
