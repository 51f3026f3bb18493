/** The interfaces that a Quorate node provides to the etcd adapter. */
import type { IncomingHttpHeaders } from 'node:http2';

import type { ConnectionOpener } from '../../api/connection.ts';
import type { Clock } from '../../base/clock.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { AccessChange } from '../../kv/access/changes.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { MemberChange } from '../../wire/messages/member-change.ts';
import type { EtcdError } from './etcd-errors.ts';
import type { LeaderPresence } from './leader-presence.ts';

/** The settings of a node that limit calls; see wire/node-defaults.ts. */
export interface EtcdLimits {
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly maxConcurrentStreams: number;
  readonly maxPageRecords: number;
  readonly clientMemoryBytes: number;
}

export interface EtcdAdapterDeps {
  readonly limits: EtcdLimits;
  /** Returns the numeric cluster id and member id that etcd clients see. They are never 0. */
  identity(): { readonly clusterId: bigint; readonly memberId: bigint };
  cluster(): EtcdCluster;
  /** Returns the highest Raft term that this node has seen. It is cheaper than `cluster`. */
  term(): number;
  /** Returns the newest revision that this node has applied. It is cheaper than `cluster`. */
  revision(): number;
  /** Yields whether the node serves, at once and after each change, until it stops or `signal` aborts. */
  followHealth(signal: AbortSignal): AsyncIterable<boolean>;
  /** The interval of progress notifications to a quiet watch that asks for them. */
  readonly watchProgressMs: number;
  readonly leader: LeaderPresence;
  readonly clock: Clock;
  /** Returns `count` cryptographically secure random bytes. */
  readonly randomBytes: (count: number) => Uint8Array;
  /** Whether clients need a login. */
  readonly needsCredentials: boolean;
}

/** What this node knows of its cluster. */
export interface EtcdCluster {
  readonly term: number;
  readonly revision: number;
  /** The members of the cluster, including those that were added and have not joined yet. Sorted by id. */
  readonly members: readonly EtcdMember[];
  /** The leader's member id; 0 if there is no leader. */
  readonly leader: bigint;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The total size of all stored values, including those of earlier revisions. Never 0. */
  readonly storeBytes: number;
  /** An estimate of the `storeBytes` at which this node is full; null if it is unknown. */
  readonly quotaBytes: number | null;
  /** False while this node joins, and once its removal has begun. */
  readonly isMember: boolean;
  /** Why the node does not serve; null if it does, also while committed entries wait to be applied. */
  readonly notReady: string | null;
  /**
   * The ids of the members that are out of space. Empty unless writes are being rejected for lack of space.
   */
  readonly membersOutOfSpace: readonly bigint[];
}

export interface EtcdMember {
  readonly id: bigint;
  /** The `id` of this member in a `MemberChange`. */
  readonly reference: string;
  /** Empty until the member has joined, which is how etcd marks a member that has not started. */
  readonly name: string;
  /** The URLs at which other nodes connect to this member. */
  readonly peerUrls: readonly string[];
  /** The URL at which gRPC and JSON clients connect to this member. Empty if it is unknown. */
  readonly clientUrl: string;
  readonly isLearner: boolean;
}

/** The call that has brought a password; see `CallContext`. */
export interface PasswordAuthContext {
  readonly link: object;
  readonly signal: AbortSignal;
}

/**
 * Administrative actions on the node or the cluster. Changes and denied attempts are recorded in the audit
 * log. Every method that changes or saves something checks the client's permissions. All report failure with
 * a `QuorateError`.
 */
export interface ClusterActions {
  /** Returns a login token, or null if the name or the password is wrong. */
  logIn(name: string, password: string, call: PasswordAuthContext): Promise<string | null>;
  /**
   * Resolves with rules that include every acknowledged change, and the client's user. The caller checks the
   * client's permissions.
   */
  readAccess(timeoutMs: number): Promise<{ readonly state: AccessState; readonly user: string | null }>;
  /** Returns the rules that this node has applied; null until it has loaded them. */
  localAccess(): AccessState | null;
  hashPassword(password: string, call: PasswordAuthContext): Promise<string>;
  /** Returns whether the text is a hash of bcrypt that the rules accept. */
  isBcryptHash(text: string): boolean;
  /** Resolves when the change has taken effect. Rejects with ACCESS_CHANGE_REJECTED if it is not possible. */
  changeAccess(change: AccessChange, timeoutMs: number): Promise<void>;
  /** Throws unless the client has permission to read the node's status. */
  requireObservePermission(method: string): void;
  /**
   * Throws unless the client has the administrator permission, `all`. Handlers call this before any other
   * check, so that an unauthorized client always gets a permission error.
   */
  requireAdminPermission(operation: 'access' | 'compact' | 'members' | 'transfer'): void;
  /** Works only on the leader. */
  transfer(to: string): Promise<void>;
  /** Returns a random `id` for the change `register`. */
  newMemberNumber(): string;
  /** Resolves when the leader has committed the change: with false if there was nothing to change. */
  changeMembers(change: MemberChange, timeoutMs: number): Promise<boolean>;
  /**
   * Creates a backup and passes it to `send` in chunks, each with the number of bytes that remain after it.
   */
  saveSnapshot(
    timeoutMs: number,
    send: (piece: Uint8Array, bytesLeft: number) => Promise<void>,
  ): Promise<void>;
}

/** The client that sent a call. It is identified in the same way as a client of Quorate's own API. */
export interface CallerIdentity {
  readonly principal: Principal;
  /** See kv/access/credentials.ts; '' without a login. */
  readonly credential: string;
  readonly address: string;
  /** Opens a connection to the node that has this sender's identity. */
  readonly connect: ConnectionOpener;
  readonly actions: () => ClusterActions;
  /**
   * Watches the sender's credentials during a call, and calls `end` if they expire or are revoked. Returns a
   * function that stops watching. Undefined if there are no credentials, or if the node itself closes the
   * connection when they become invalid.
   */
  readonly watchCredentials?: ((end: () => void) => () => void) | undefined;
}

/** Authenticates a call from its headers. Returns the sender, or the error with which to reject the call. */
export type IdentifyCaller = (headers: IncomingHttpHeaders) => CallerIdentity | EtcdError;
