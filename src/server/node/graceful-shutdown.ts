/**
 * Stops a node without failed requests. Clients are told to use other nodes, leadership is transferred, and open
 * requests are answered before the connections close (Raft dissertation, section 3.10).
 */
import type { RaftResult } from '../../raft/contract/io.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Millis } from '../../raft/contract/types.ts';
import type { ClientConnections } from '../clients/connections.ts';
import type { LeaderView } from '../loop/leader-view.ts';
import type { LoopPorts } from '../loop/loop-io.ts';

/** The longest duration of an orderly stop. Clients that are still connected after it are disconnected. */
const GRACE_MS = 3_000;
/**
 * How long the node keeps running after it has transferred leadership. Followers that do not know the new leader yet
 * still forward writes to this node. They need an explicit rejection to retry those writes safely.
 */
const LINGER_MS = 100;
/**
 * The shortest interval between two leadership transfers. A stopping node repeats the transfer if the first one failed
 * or the node was elected again.
 */
const TRANSFER_INTERVAL_MS = 100;

type ShutdownPhase = 'running' | 'transferring' | 'draining' | 'stopped';

/**
 * The request id (`ref`) of the leadership transfers that a stopping node starts. It must differ from the ids in
 * space/shortage-tracker.ts and leader/transfer-requests.ts.
 */
const TRANSFER_REF = 0;

interface GracefulShutdownParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly clients: ClientConnections;
  readonly ports: LoopPorts;
}

export class GracefulShutdown {
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #clients: ClientConnections;
  readonly #ports: LoopPorts;
  #phase: ShutdownPhase = 'running';
  #deadline: Millis = Number.POSITIVE_INFINITY;
  /** The node keeps running until this time, because followers may still forward requests to their former leader. */
  #lingerUntil: Millis = 0;
  #isTransferring = false;
  #nextTransferAt: Millis = 0;

  constructor({ raft, view, clients, ports }: GracefulShutdownParts) {
    this.#raft = raft;
    this.#view = view;
    this.#clients = clients;
    this.#ports = ports;
  }

  get wakeAt(): Millis {
    if (this.#phase === 'stopped') return Number.POSITIVE_INFINITY;
    if (this.#phase !== 'draining') return this.#deadline;
    const lingers = this.#clients.connectionCount === 0;
    const leads = this.#view.isLeader && !this.#isTransferring;
    const never = Number.POSITIVE_INFINITY;
    return Math.min(
      lingers ? this.#lingerUntil : never,
      leads ? this.#nextTransferAt : never,
      this.#deadline,
    );
  }

  begin(now: Millis): void {
    if (this.#phase !== 'running') return;
    this.#deadline = now + GRACE_MS;
    if (this.#view.isLeader) {
      this.#phase = 'transferring';
      this.#transferLeadership(now);
    } else {
      this.#drain();
    }
  }

  /**
   * Starts another leadership transfer if this node is still, or again, the leader while it waits for its clients to
   * disconnect. Called once per event-loop turn.
   */
  turn(now: Millis): void {
    const leads = this.#phase === 'draining' && this.#view.isLeader;
    if (leads && !this.#isTransferring && now >= this.#nextTransferAt) this.#transferLeadership(now);
  }

  #transferLeadership(now: Millis): void {
    this.#isTransferring = true;
    this.#nextTransferAt = now + TRANSFER_INTERVAL_MS;
    this.#raft.step({ type: 'transfer', ref: TRANSFER_REF, to: null }, now);
  }

  /** Handles the end of a leadership transfer. Even if the transfer has failed, tells clients to disconnect. */
  onTransferEnded({ ref, ok }: Extract<RaftResult, { type: 'transferred' }>, now: Millis): void {
    if (ref !== TRANSFER_REF) return;
    this.#isTransferring = false;
    if (ok) this.#lingerUntil = now + LINGER_MS;
    if (this.#phase === 'transferring') this.#drain();
  }

  #drain(): void {
    this.#phase = 'draining';
    this.#clients.sayGoodbye();
  }

  finishIfDrained(now: Millis): void {
    if (this.#phase === 'running' || this.#phase === 'stopped') return;
    const drained =
      this.#phase === 'draining' && this.#clients.connectionCount === 0 && now >= this.#lingerUntil;
    if (!drained && now < this.#deadline) return;
    this.#phase = 'stopped';
    this.#ports.stopped();
  }
}
