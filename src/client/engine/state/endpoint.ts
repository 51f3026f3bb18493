/** An address of a node, and the state of the connection to it. */
import { withEqualJitter } from '../../../base/backoff.ts';
import type { Millis } from '../../../base/clock.ts';
import type { ErrorCode, QuorateError } from '../../../wire/errors.ts';
import { type RandomFunction, redialDelayMs } from '../rules/retry-policy.ts';
import {
  ACTIVE_REDIAL_DELAY_MS,
  DIAL_TIMEOUT_MS,
  MIN_STABLE_CONNECTION_MS,
  QUIET_REDIAL_DELAY_MS,
  REJECTED_REDIAL_DELAY_MS,
  SHUTDOWN_REDIAL_DELAY_MS,
} from '../rules/timeouts-and-limits.ts';
import type { ConnectionId, NodeConnection } from './node-connection.ts';

/** Error codes of permanent rejections: connecting again would give the same error. */
const PERMANENT_CODES: readonly ErrorCode[] = [
  'WRONG_CLUSTER',
  'PROTOCOL_MISMATCH',
  'UNAUTHENTICATED',
  'INVALID_ARGUMENT',
];

export function isPermanentRejection(failure: QuorateError | null): failure is QuorateError {
  return failure !== null && PERMANENT_CODES.includes(failure.code);
}

/**
 * `high` if the client is connected to no node. `low` if it is not active, is connected to a majority, and a
 * responsive node knows a leader.
 */
export type RedialUrgency = 'high' | 'normal' | 'low';

export type EndpointPhase =
  /** Not connected. The next attempt to connect starts at `dialAt` or later. */
  | { readonly kind: 'idle'; readonly dialAt: Millis }
  /** Connecting, or waiting for the node's handshake response. The attempt fails at `deadline`. */
  | { readonly kind: 'dialing'; readonly connection: ConnectionId; readonly deadline: Millis }
  | { readonly kind: 'open'; readonly link: NodeConnection };

export class EndpointState {
  /** `host:port`. */
  readonly address: string;
  /** True if the address comes from the connection URL. Unlike a discovered address, it is never removed. */
  readonly seed: boolean;
  phase: EndpointPhase = { kind: 'idle', dialAt: -Infinity };
  /**
   * The id of the node that last responded at this address, or that the membership lists for it; null if
   * unknown.
   */
  nodeId: string | null;
  /** Why the last connection or attempt to connect failed. Reset to null by a successful handshake. */
  failure: QuorateError | null = null;
  /** When the client last sent `hello` to this address. */
  helloAt: Millis = 0;
  /** When the last attempt to connect began. */
  dialedAt: Millis = 0;
  dialTimeoutMs: Millis = DIAL_TIMEOUT_MS;
  #failures = 0;
  /**
   * When the last connection or attempt ended, and a random number in [0, 1) that spreads the next attempts
   * of clients.
   */
  #endedAt: Millis = -Infinity;
  #jitter = 0;

  constructor(address: string, seed: boolean, nodeId: string | null) {
    this.address = address;
    this.seed = seed;
    this.nodeId = nodeId;
  }

  /**
   * Whether the endpoint is connected, and its node is neither shutting down nor removed from the cluster.
   */
  get isUsable(): boolean {
    return this.phase.kind === 'open' && !this.phase.link.leaving;
  }

  /** Why the node has rejected the client for good; null if it has not, and during the next attempt. */
  get rejection(): QuorateError | null {
    return this.phase.kind === 'idle' && isPermanentRejection(this.failure) ? this.failure : null;
  }

  /** Whether the address comes from the URL, and the first attempt to connect to it is still under way. */
  get isPendingSeed(): boolean {
    return this.seed && this.phase.kind === 'dialing' && this.failure === null;
  }

  /**
   * Handles a membership report that lists `nodeId` at this address. If the client is not connected to the
   * address and remembers a different node there, it forgets that node. The next handshake shows which node
   * is really there.
   */
  expectNode(nodeId: string): void {
    if (this.phase.kind !== 'open' && this.nodeId !== nodeId) this.nodeId = null;
  }

  onWelcome(link: NodeConnection): void {
    this.phase = { kind: 'open', link };
    this.nodeId = link.nodeId;
    this.failure = null;
    this.dialTimeoutMs = DIAL_TIMEOUT_MS;
  }

  /**
   * Records a failed attempt or a lost connection. The backoff before reconnecting grows with each failure in
   * a row.
   */
  failed(failure: QuorateError, now: Millis, random: RandomFunction): void {
    const settled = this.phase.kind === 'open' && now - this.phase.link.openedAt >= MIN_STABLE_CONNECTION_MS;
    if (settled) this.#failures = 0;
    const retryAfterMs = failure.details.retryAfterMs ?? 0;
    const leastMs = isPermanentRejection(failure) ? REJECTED_REDIAL_DELAY_MS : retryAfterMs;
    const delayMs = Math.max(leastMs, redialDelayMs(this.#failures, random));
    this.#failures += 1;
    this.failure = failure;
    this.#becomeIdle(delayMs, now, random);
  }

  #becomeIdle(delayMs: Millis, now: Millis, random: RandomFunction): void {
    this.phase = { kind: 'idle', dialAt: now + delayMs };
    this.#endedAt = now;
    this.#jitter = random();
  }

  /** Returns when to connect; Infinity unless the endpoint is idle. */
  dialAt(urgency: RedialUrgency): Millis {
    if (this.phase.kind !== 'idle') return Infinity;
    if (urgency === 'high') return this.phase.dialAt;
    const delayMs = urgency === 'low' ? QUIET_REDIAL_DELAY_MS : ACTIVE_REDIAL_DELAY_MS;
    return Math.max(this.phase.dialAt, this.#endedAt + withEqualJitter(delayMs, this.#jitter));
  }

  /** Extends the connection's timeouts by `pausedMs`, the time for which this process was paused. */
  extendTimeouts(pausedMs: Millis): void {
    const { phase } = this;
    if (phase.kind === 'open') phase.link.extendTimeouts(pausedMs);
    if (phase.kind === 'dialing') this.phase = { ...phase, deadline: phase.deadline + pausedMs };
  }

  onHostSlept(sleptMs: Millis): void {
    this.helloAt -= sleptMs;
    this.dialedAt -= sleptMs;
    if (this.phase.kind === 'open') this.phase.link.onHostSlept(sleptMs);
  }

  /**
   * Records an orderly close, which resets the backoff. A close is orderly if the node is shutting down, has
   * left the cluster, wants a new login, or is already connected under another address. So is the close of a
   * stale connection, which is replaced without delay.
   */
  onClosed(now: Millis, random: RandomFunction): void {
    this.#failures = 0;
    const isStale = this.phase.kind === 'open' && this.phase.link.isStale(now);
    this.#becomeIdle(isStale ? 0 : SHUTDOWN_REDIAL_DELAY_MS, now, random);
  }
}

/** The state of the connection to one node address, as reported by `db.status()`. */
export interface EndpointStatus {
  /** The address, as `host:port`. */
  readonly address: string;
  /** The ID of the node at this address; `null` if unknown. */
  readonly node: string | null;
  /** The state of the connection. `leaving` means that the node has announced its shutdown. */
  readonly state: 'connected' | 'connecting' | 'leaving' | 'disconnected';
  /**
   * Why the last connection or attempt to connect failed; `null` if none has failed since the last handshake.
   */
  readonly failure: QuorateError | null;
}

export function toEndpointStatus({ address, nodeId, phase, failure }: EndpointState): EndpointStatus {
  return { address, node: nodeId, state: stateOf(phase), failure };
}

function stateOf(phase: { readonly kind: string; readonly link?: NodeConnection }): EndpointStatus['state'] {
  if (phase.kind === 'dialing') return 'connecting';
  if (phase.link === undefined) return 'disconnected';
  return phase.link.leaving ? 'leaving' : 'connected';
}
