/** Serves etcd clients. */
import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { OpenConnection } from '../../api/connection.ts';
import { EtcdAdapter, EtcdError, GRPC } from '../../etcd/index.ts';
import type { Admit, EtcdCluster, EtcdNode, OpenAccount, Sender } from '../../etcd/index.ts';
import type { ClientCaller } from '../../kv/contract/caller.ts';
import type { ClientMemory } from '../clients/client-memory.ts';
import type { HostClock, NodeHost } from '../contract/host.ts';
import type { SenderOfCall } from '../contract/listening.ts';
import type { HttpNode } from '../http/http-node.ts';
import type { IoLane } from '../scheduling/io-lane.ts';
import { MeasuredWork } from '../scheduling/measured-work.ts';
import type { NodeStatus } from '../status/node-status.ts';
import { notReady } from '../status/readiness.ts';
import { actionsOf } from './etcd-actions.ts';

export interface EtcdOwner {
  readonly connect: OpenConnection;
  /** Returns the current Raft term; 0 while the node does not serve. */
  readonly term: () => number;
  readonly askedBy: (caller: ClientCaller, address: string) => HttpNode;
  readonly logIn: NodeHost['logIn'];
  readonly requestBytesMax: number;
  readonly clock: HostClock;
  /** Whether the ports use TLS. */
  readonly isSecure: boolean;
  readonly io: IoLane;
  readonly memory: ClientMemory;
  status(): NodeStatus;
}

/** How long `close` waits for open etcd calls to finish before it destroys their connections. */
const CLOSE_BOUND_MS = 1_000;

export class EtcdPort implements EtcdNode {
  readonly #owner: EtcdOwner;
  /** null until the first etcd client connects. */
  #adapter: EtcdAdapter | null = null;
  #isClosed = false;
  #term = 0;
  /** The cached etcd ids of the cluster and of this member; null until the node has joined its cluster. */
  #identity: ReturnType<EtcdNode['identity']> | null = null;

  constructor(owner: EtcdOwner) {
    this.#owner = owner;
  }

  serve(socket: Socket, senderOf: SenderOfCall, owner: ClientCaller | null): void {
    // An 'error' event without a listener would end the process.
    socket.on('error', () => socket.destroy());
    if (this.#isClosed) return void socket.destroy();
    const admit: Admit = (headers) => {
      const sender = senderOf(headers);
      if ('code' in sender) return new EtcdError(GRPC.UNAUTHENTICATED, sender.message);
      return this.#sender(sender.caller, sender.address, sender.follow);
    };
    this.#opened().serve(socket, admit, owner);
  }

  /** Answers an HTTP request to etcd's JSON gateway. */
  answer(request: IncomingMessage, response: ServerResponse, caller: ClientCaller, address: string): void {
    if (this.#isClosed) return void response.destroy();
    this.#opened().answer(request, response, this.#sender(caller, address));
  }

  #sender(caller: ClientCaller, address: string, follow?: Sender['follow']): Sender {
    return {
      caller,
      address,
      follow,
      connect: (adapter) => this.#owner.connect({ caller, address, protocol: 'etcd' }, adapter),
      actions: () => ({
        ...actionsOf(this.#owner.askedBy(caller, address)),
        logIn: (name, token) => this.#owner.logIn?.(name, token, address) ?? false,
      }),
    };
  }

  #opened(): EtcdAdapter {
    if (this.#adapter !== null) return this.#adapter;
    const { clock, io, requestBytesMax } = this.#owner;
    const { wait } = new MeasuredWork(io, clock);
    const host = { schedule: clock.schedule, wait, openAccount: this.#openAccount };
    this.#adapter = new EtcdAdapter(this, host, requestBytesMax);
    return this.#adapter;
  }

  readonly #openAccount: OpenAccount = (caller, disconnect) => {
    const { memory } = this.#owner;
    const held = memory.opened(caller, disconnect, 'requests');
    return { holds: (bytes) => memory.receives(held, bytes), close: () => memory.closed(held) };
  };

  identity(): { readonly clusterId: bigint; readonly memberId: bigint } {
    if (this.#identity !== null) return this.#identity;
    const { clusterId, id } = this.#owner.status();
    const identity = { clusterId: numberOf(clusterId ?? ''), memberId: memberNumber(clusterId, id) };
    if (clusterId !== null) this.#identity = identity;
    return identity;
  }

  term(): number {
    this.#term = Math.max(this.#term, this.#owner.term());
    return this.#term;
  }

  memberNumber(name: string): bigint {
    return memberNumber(this.#owner.status().clusterId, name);
  }

  get needsCredentials(): boolean {
    return this.#owner.logIn !== undefined;
  }

  cluster(): EtcdCluster {
    const status = this.#owner.status();
    const { clusterId, term, members, leader, values } = status;
    const full = status.refusesGrowth ? new Set([...status.shortOfSpace, ...status.shortOfMemory]) : [];
    const scheme = this.#owner.isSecure ? 'https' : 'http';
    const urlOf = (address: string): string => (address === '' ? '' : `${scheme}://${address}`);
    return {
      term,
      revision: status.revision,
      leader: leader === null ? 0n : memberNumber(clusterId, leader),
      commitIndex: status.commitIndex,
      appliedIndex: status.appliedIndex,
      valueBytes: values.memoryBytes + values.coldBytes,
      hasVote: status.hasVote,
      notReady: notReady(status, null),
      full: Array.from(full, (name) => memberNumber(clusterId, name)),
      members: members.map(({ id, role, peer, client }) => ({
        id: memberNumber(clusterId, id),
        name: id,
        peerUrl: urlOf(peer),
        clientUrl: urlOf(client),
        isLearner: role === 'learner',
      })),
      invited: status.invited,
    };
  }

  /** Tells etcd clients to use other nodes (HTTP/2 GOAWAY). Calls in progress are still answered. */
  sayGoodbye(): void {
    this.#adapter?.sayGoodbye();
  }

  /** Resolves when all connections are closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const adapter = this.#adapter;
    if (adapter === null) return;
    const cancel = this.#owner.clock.schedule(CLOSE_BOUND_MS, () => adapter.cut());
    await adapter.close();
    cancel();
  }
}

/** Returns true for a request to etcd's JSON gateway. */
export function isForGateway({ url = '' }: Pick<IncomingMessage, 'url'>): boolean {
  return url.startsWith('/v3/') || url.startsWith('/v3beta/');
}

function memberNumber(clusterId: string | null, name: string): bigint {
  return numberOf(`${clusterId} ${name}`);
}

/** Hashes a name to a 64-bit number, because etcd identifies clusters and members by number. */
function numberOf(name: string): bigint {
  return createHash('sha256').update(name).digest().readBigUInt64BE();
}
