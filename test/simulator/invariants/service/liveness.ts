/**
 * Invariant: the cluster recovers in time once a majority is free of faults. A violation is the absence of an
 * event, so this check needs help from the simulator. The simulator reports when faults begin and end and
 * which nodes are healthy (`core`), and it calls `check` regularly.
 *
 *   healed ────── leaderWithinMs ────▶ all running healthy nodes follow one leader, which then stays leader
 *          ────── progressWithinMs ──▶ a client's write is acknowledged
 *   loadStopped ─ convergeWithinMs ──▶ all running healthy nodes have the same applied index and state digest
 *
 *   n1 leads term 7 at 900 ms, n2 leads term 8 at 4,000 ms, without a fault in between      <- broken: not stable
 *
 * A leadership transfer that the placement asks for is allowed, and starts the deadline for a leader again.
 */
import type { MemberId, RaftStatus } from '../../../../src/raft/index.ts';
import { leaderRankOf } from '../../../../src/wire/names/zones.ts';
import { InvariantViolation, type Observation } from '../model/invariant.ts';
import { PerNode } from '../model/per-node.ts';

export interface LivenessOptions {
  readonly leaderWithinMs: number;
  readonly progressWithinMs: number;
  readonly convergeWithinMs: number;
}

/**
 * Returns the recovery deadlines: 4 election timeouts to elect a leader after the faults end, 8 to
 * acknowledge a write, and 8 for the nodes to converge after the load stops.
 */
export function livenessOptions(maxElectionTimeoutMs: number): LivenessOptions {
  return {
    leaderWithinMs: 4 * maxElectionTimeoutMs,
    progressWithinMs: 8 * maxElectionTimeoutMs,
    convergeWithinMs: 8 * maxElectionTimeoutMs,
  };
}

interface ObservedNode {
  running: boolean;
  /** True from the node's start until the node is first seen to follow the stable leader. */
  joining: boolean;
  term: number;
  leader: MemberId | null;
  applied: number;
  digestAt: number;
  digest: string | null;
}

const LEADER = 'a leader after healing';
const STABLE = 'a stable leader';
const PROGRESS = 'progress after healing';
// Guarantees: PARTITION-8
const CONVERGE = 'convergence';
/**
 * The time allowed for the last commit to reach all nodes. It exceeds a heartbeat interval plus a normal disk
 * sync.
 */
const IN_FLIGHT_MS = 500;

export class Liveness {
  readonly #options: LivenessOptions;
  readonly #nodes = new PerNode<ObservedNode>(() => ({
    running: false,
    joining: false,
    term: 0,
    leader: null,
    applied: 0,
    digestAt: 0,
    digest: null,
  }));
  /** When the faults last ended; null while there are faults. */
  #healedAtMs: number | null = null;
  #loadStoppedAtMs: number | null = null;
  #healthyNodes: readonly MemberId[] = [];
  #progressed = false;
  /** The highest index that any node has applied, and when that index was first reached. */
  #top = { applied: 0, atMs: 0 };
  /**
   * The leader that was elected after the faults ended, and its term. Both must stay the same until the next
   * fault. null until the election deadline (`leaderWithinMs`) has passed.
   */
  #stable: { readonly term: number; readonly leader: MemberId } | null = null;

  constructor(options: LivenessOptions) {
    this.#options = options;
  }

  /**
   * Reports that the nodes in `core` have no faults from now on. The liveness checks apply only to these
   * nodes.
   */
  onHealed(runtime: readonly MemberId[], nowMs: number): void {
    this.#healedAtMs = nowMs;
    this.#healthyNodes = runtime;
    this.#loadStoppedAtMs = null;
    this.#progressed = false;
    this.#stable = null;
  }

  /** Reports that faults begin again. No liveness is required until the next call of `onHealed`. */
  onFaultsBegin(): void {
    this.#healedAtMs = null;
  }

  /** Reports that a client's write was acknowledged, which proves progress. */
  onWriteAcknowledged(): void {
    this.#progressed = true;
  }

  /** Reports that the clients have stopped writing, so the nodes must now converge. */
  loadStopped(nowMs: number): void {
    this.#loadStoppedAtMs = nowMs;
  }

  /**
   * Tracks the state of a node, and checks that the leader does not change while there are no faults. @throws
   * InvariantViolation
   */
  observe(observation: Observation, nowMs: number): void {
    const seen = this.#nodes.of(observation.node);
    switch (observation.type) {
      case 'started':
        seen.running = true;
        seen.joining = true;
        seen.term = 0;
        seen.leader = null;
        seen.applied = 0;
        return;
      case 'ended':
        seen.running = false;
        return;
      case 'applied':
        if (observation.digest === null) return;
        seen.digestAt = observation.entry.index;
        seen.digest = observation.digest;
        return;
      case 'turned':
        return this.#onTurn(observation.node, seen, observation.status, nowMs);
      case 'opened':
      case 'bootstrapped':
      case 'answered':
      case 'restored':
      case 'read':
      case 'persist':
      case 'durable':
      case 'sent':
        return;
    }
  }

  /**
   * Checks the deadlines for a leader, for progress and for convergence. Call it regularly.
   * @throws InvariantViolation
   */
  check(nowMs: number): void {
    if (this.#healedAtMs === null) return;
    const { leaderWithinMs, progressWithinMs, convergeWithinMs } = this.#options;
    const healthyMs = nowMs - this.#healedAtMs;
    if (healthyMs >= leaderWithinMs && this.#stable === null) this.#stable = this.#requireAgreedLeader(nowMs);
    if (healthyMs >= progressWithinMs && !this.#progressed && this.#loadStoppedAtMs === null) {
      throw new InvariantViolation(
        PROGRESS,
        null,
        nowMs,
        `no write was acknowledged for ${healthyMs} ms of health`,
      );
    }
    if (this.#loadStoppedAtMs !== null && nowMs - this.#loadStoppedAtMs >= convergeWithinMs) {
      // Compare the nodes only if nothing was applied recently: the leader may still write entries of its
      // own, such as a compaction, and the last commit may not have reached all followers yet.
      if (nowMs - this.#top.atMs >= IN_FLIGHT_MS) this.#checkConvergence(nowMs);
    }
  }

  #onTurn(node: MemberId, seen: ObservedNode, status: RaftStatus, nowMs: number): void {
    seen.term = status.term;
    seen.leader = status.leader;
    seen.applied = status.lastApplied;
    if (status.lastApplied > this.#top.applied) this.#top = { applied: status.lastApplied, atMs: nowMs };
    if (this.#healedAtMs !== null && isTransferForPlacement(status)) {
      this.#healedAtMs = nowMs;
      this.#stable = null;
    }
    const stable = this.#stable;
    if (this.#healedAtMs === null || stable === null || !this.#healthyNodes.includes(node)) return;
    const follows = status.term === stable.term && status.leader === stable.leader;
    if (follows) seen.joining = false;
    if (follows || (seen.joining && status.leader === null && status.term <= stable.term)) return;
    throw new InvariantViolation(
      STABLE,
      node,
      nowMs,
      `${describeLeader(node, status.term, status.leader)}, although ${stable.leader} led term ${stable.term} and nothing failed since`,
    );
  }

  #requireAgreedLeader(nowMs: number): { term: number; leader: MemberId } {
    const views = this.#runningHealthyNodes();
    const [first] = views;
    const leader = first?.[1].leader ?? null;
    const term = first?.[1].term ?? 0;
    const agreed = views.every(([, seen]) => seen.leader === leader && seen.term === term);
    if (leader !== null && agreed) return { term, leader };
    const said = views.map(([node, seen]) => describeLeader(node, seen.term, seen.leader)).join(', ');
    throw new InvariantViolation(
      LEADER,
      null,
      nowMs,
      `${this.#options.leaderWithinMs} ms after healing the nodes do not agree on a leader: ${said || 'no node runs'}`,
    );
  }

  #checkConvergence(nowMs: number): void {
    const views = this.#runningHealthyNodes();
    const [first] = views;
    if (first === undefined) return;
    const applied = views.map(([node, seen]) => `${node} has applied ${seen.applied}`).join(', ');
    if (views.some(([, seen]) => seen.applied !== first[1].applied)) {
      throw new InvariantViolation(
        CONVERGE,
        null,
        nowMs,
        `without load, the nodes do not converge: ${applied}`,
      );
    }
    for (const [node, seen] of views) {
      const comparable = seen.digestAt === first[1].digestAt && seen.digest !== null;
      if (comparable && seen.digest !== first[1].digest) {
        throw new InvariantViolation(
          CONVERGE,
          node,
          nowMs,
          `its digest at ${seen.digestAt} is ${seen.digest}, that of ${first[0]} is ${first[1].digest}`,
        );
      }
    }
  }

  #runningHealthyNodes(): [MemberId, ObservedNode][] {
    return [...this.#nodes.all()].filter(([node, seen]) => seen.running && this.#healthyNodes.includes(node));
  }
}

/** Whether a leader hands over because it has become a replica, or to a more preferred zone. */
function isTransferForPlacement({ id, role, transferTarget, membership }: RaftStatus): boolean {
  if (role !== 'leader' || transferTarget === null) return false;
  return (
    membership.learners.includes(id) ||
    leaderRankOf(membership, transferTarget) < leaderRankOf(membership, id)
  );
}

function describeLeader(node: MemberId, term: number, leader: MemberId | null): string {
  if (leader === node) return `${node} leads term ${term}`;
  return leader === null
    ? `${node} follows no leader in term ${term}`
    : `${node} follows ${leader} in term ${term}`;
}
