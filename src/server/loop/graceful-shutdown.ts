/**
 * Stops a node without failed requests. Clients are told to use other nodes, leadership is transferred, and
 * open requests are completed before the connections close (Raft dissertation, section 3.10).
 */
import type { Millis } from '../../base/clock.ts';
import type { RaftResult } from '../../raft/contract/io.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { LoopDeps } from '../contract/loop-types.ts';
import type { Timer, TimerQueue } from '../scheduling/timer-queue.ts';
import type { ClientConnections } from './clients/connections.ts';
import type { TransferRequests } from './leader/transfer-requests.ts';

/** The longest duration of an orderly stop. Clients that are still connected after it are disconnected. */
const GRACE_MS = 3_000;
/**
 * How long the node keeps running after it has transferred leadership. Followers that do not know the new
 * leader yet still forward writes to this node. They need an explicit rejection to retry those writes safely.
 */
const LINGER_MS = 100;
/**
 * The shortest interval between two leadership transfers. A stopping node repeats the transfer if the first
 * one failed or the node was elected again.
 */
const TRANSFER_INTERVAL_MS = 100;

type ShutdownPhase = 'transferring' | 'draining' | 'stopped';

/**
 * The request id (`ref`) of the leadership transfers that a stopping node starts. It must differ from the ids
 * in space/pressure-tracker.ts and leader/transfer-requests.ts.
 */
const TRANSFER_REF = 0;

interface GracefulShutdownParts {
  readonly transfers: TransferRequests;
  readonly view: LeaderView;
  readonly clients: ClientConnections;
  readonly deps: LoopDeps;
  readonly timers: TimerQueue;
}

export class GracefulShutdown {
  readonly #parts: GracefulShutdownParts;
  readonly #timer: Timer;
  readonly #deadline: Millis;
  #phase: ShutdownPhase = 'transferring';
  /**
   * The node keeps running until this time, because followers may still forward requests to their former
   * leader.
   */
  #lingerUntil: Millis = 0;
  #isTransferring = false;
  #nextTransferAt: Millis = 0;

  /** Begins the shutdown. */
  constructor(parts: GracefulShutdownParts, now: Millis) {
    this.#parts = parts;
    this.#timer = parts.timers.add((at) => this.#retryTransfer(at));
    this.#deadline = now + GRACE_MS;
    if (parts.view.isLeader) this.#transferLeadership(now);
    else this.#drain();
  }

  /** Whether this node is still, or again, the leader while it waits for its clients to disconnect. */
  get #needsTransfer(): boolean {
    return this.#phase === 'draining' && this.#parts.view.isLeader && !this.#isTransferring;
  }

  #retryTransfer(now: Millis): void {
    if (this.#needsTransfer && now >= this.#nextTransferAt) this.#transferLeadership(now);
  }

  #transferLeadership(now: Millis): void {
    this.#isTransferring = true;
    this.#nextTransferAt = now + TRANSFER_INTERVAL_MS;
    const { transfers } = this.#parts;
    transfers.transferTo(transfers.successor(now), TRANSFER_REF, now);
  }

  /**
   * Handles the end of a leadership transfer. Even if the transfer has failed, tells clients to disconnect.
   */
  onTransferEnded({ ref, ok }: Extract<RaftResult, { type: 'transferred' }>, now: Millis): void {
    if (ref !== TRANSFER_REF) return;
    this.#isTransferring = false;
    if (ok) this.#lingerUntil = now + LINGER_MS;
    if (this.#phase === 'transferring') this.#drain();
  }

  #drain(): void {
    this.#phase = 'draining';
    this.#parts.clients.sayGoodbye();
  }

  /** Stops the node if its clients have left or its time is up. Called at the end of each turn. */
  finishIfDrained(now: Millis): void {
    if (this.#phase === 'stopped') return;
    const isDrained = this.#phase === 'draining' && this.#parts.clients.connectionCount === 0;
    const stopAt = isDrained ? Math.min(this.#lingerUntil, this.#deadline) : this.#deadline;
    if (now < stopAt) {
      this.#timer.at = this.#needsTransfer ? Math.min(this.#nextTransferAt, stopAt) : stopAt;
      return;
    }
    this.#phase = 'stopped';
    this.#parts.deps.report({ type: 'stopped' });
  }
}
