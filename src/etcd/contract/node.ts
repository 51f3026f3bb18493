/** What the adapter needs of its node. */
import type { IncomingHttpHeaders } from 'node:http2';
import type { FrameSocket } from '../../transport/index.ts';
import type { EtcdError } from './status.ts';

export interface EtcdNode {
  /** The numbers by which etcd's clients know the cluster and this node. They never change, and are not 0. */
  identity(): { readonly clusterId: bigint; readonly memberId: bigint };
  cluster(): EtcdCluster;
  /** Returns the number that a node with this name has, or will have. */
  memberNumber(name: string): bigint;
  /** Whether clients need a certificate or an access token. */
  readonly needsCredentials: boolean;
}

/** What this node knows of its cluster. */
export interface EtcdCluster {
  readonly term: number;
  readonly revision: number;
  /** The names of members have at least one character. */
  readonly members: readonly EtcdMember[];
  /** The number of the leader; 0 if there is none. */
  readonly leader: bigint;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The size of all values, present and past. */
  readonly valueBytes: number;
  /** Why the node does not serve; null if it does. */
  readonly notReady: string | null;
  /** Members without room for more data, while writes are refused for that reason. */
  readonly full: readonly bigint[];
}

export interface EtcdMember {
  readonly id: bigint;
  readonly name: string;
  /** Empty if it is unknown. */
  readonly peerUrl: string;
  /** Where clients connect, for gRPC and JSON. Empty if it is unknown. */
  readonly clientUrl: string;
  readonly isLearner: boolean;
}

/**
 * Actions on the node or the cluster. Refusals and changes are recorded in the audit trail. All but `logIn` need a
 * right of the caller, and throw or reject with a `QuorateError`.
 */
export interface ClusterActions {
  /** Returns true if the access token has this name. */
  logIn(name: string, token: string): boolean;
  /** Throws if the caller may not see the state of the node. */
  observe(method: string): void;
  /** Throws if the caller lacks the right `all`. Called first, so that no other error hides a refusal. */
  administer(operation: 'compact' | 'members' | 'transfer'): void;
  /** `transfer`, `addMember` and `removeMember` work only on the leader. */
  transfer(to: string): Promise<void>;
  addMember(name: string): Promise<void>;
  removeMember(name: string): Promise<void>;
  /** Passes a backup in pieces to `send`, with the number of bytes that follow. */
  saveSnapshot(
    timeoutMs: number,
    send: (piece: Uint8Array, bytesLeft: number) => Promise<void>,
  ): Promise<void>;
}

/** The sender of a call, as for every other request. */
export interface Sender {
  readonly caller: string;
  readonly address: string;
  /** Makes the socket a client connection of this sender to the node. */
  readonly connect: (socket: FrameSocket) => void;
  readonly actions: () => ClusterActions;
  /**
   * For a call that may last longer than the sender's credentials. `end` is called when they are no longer valid. Returns
   * a function for the regular end of the call. Missing if the node closes the connection itself.
   */
  readonly follow?: (end: () => void) => () => void;
}

/** Determines the sender of a call from its headers, or refuses it. */
export type Admit = (headers: IncomingHttpHeaders) => Sender | EtcdError;
