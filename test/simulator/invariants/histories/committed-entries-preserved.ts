/**
 * Invariant: a node keeps the entries that it knows to be committed, even if it meets another history of its
 * cluster. They may be the last copy of acknowledged writes, so only an operator may delete them.
 *
 *   n1 has applied 3@1 "x", and then applies 3@2, or installs a snapshot that contains 3@2      <- broken
 *   n1 is the last node that has 3@1 "x", and begins a new directory by itself                  <- broken
 *
 * The check follows the directory of each node, whatever member id it has.
 */
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';
import { ancestorAt, type HistoryPoint, HistoryTree, haveDiverged } from './history-tree.ts';

export const SINGLE_HISTORY_INVARIANT = 'only an older copy can begin a second history';

class TrackedNode {
  member = '';
  cluster: string | null = null;
  /** The last entry that the running state machine contains; null if that is unknown. */
  applied: HistoryPoint | null = null;
  /** The last entry that the node knows to be committed. */
  lastCommitted: HistoryPoint | null = null;
  hasEnded = false;
}

export class CommittedEntriesPreserved implements Invariant {
  // Guarantees: FORK-2
  readonly name = 'a node keeps its committed entries';
  readonly eventTypes = ['opened', 'bootstrapped', 'started', 'restored', 'applied', 'ended'] as const;
  readonly #tree = new HistoryTree();
  readonly #nodes = new Map<string, TrackedNode>();
  /** The last committed entry of each log from which `quorate recover` has bootstrapped a cluster. */
  readonly #recoveredFrom: HistoryPoint[] = [];
  readonly #markOf: (name: string) => string;
  #allowFork = false;

  /** `markOf` returns the `HistoryPoint.mark` of the node's present state. */
  constructor(markOf: (name: string) => string) {
    this.#markOf = markOf;
  }

  /** How often a history has branched off another. */
  get forkCount(): number {
    return this.#tree.forkCount;
  }

  /** Returns the last entry that the node knows to be committed; null if that is unknown. */
  lastCommittedOf(name: string): HistoryPoint | null {
    return this.#trackedNode(name).lastCommitted;
  }

  /** Reports that the simulator has corrupted or replaced the node's directory. */
  onDataLost(name: string): void {
    this.#trackedNode(name).lastCommitted = null;
  }

  /** Reports that a node runs on an older copy of its directory, so that a second history is possible. */
  allowFork(): void {
    this.#allowFork = true;
  }

  observe(observation: Observation, nowMs: number): void {
    const name = nodeNameOf(observation.node);
    const node = this.#trackedNode(name);
    if (observation.type === 'opened' || observation.type === 'bootstrapped') {
      if (observation.node !== node.member) {
        // After `quorate recover`, the entries move to `lost/`, where last-copy-tracker.ts follows them.
        const isRetained =
          observation.type === 'opened' && observation.retainedClusters?.includes(node.cluster) === true;
        if (isRetained) node.lastCommitted = null;
        else this.#checkDirectoryDiscard(node, nowMs);
      } else if (observation.cluster !== node.cluster && node.lastCommitted !== null) {
        this.#recoveredFrom.push(node.lastCommitted);
      }
      node.member = observation.node;
      node.cluster = observation.cluster;
    } else if (observation.type === 'ended') {
      node.hasEnded = true;
    } else if (observation.type === 'started') {
      // A new process knows only the commit index that is on its disk.
      const { commitHint, base } = observation.recovered;
      if (node.hasEnded && node.lastCommitted !== null) {
        node.lastCommitted = ancestorAt(node.lastCommitted, Math.max(commitHint, base.index));
      }
      node.hasEnded = false;
      node.applied = null;
    } else if (observation.type === 'restored' && node.cluster !== null) {
      this.#advanceAndCheckFork(
        node,
        this.#tree.findSnapshotPoint(node.cluster, observation.last, this.#markOf(name)),
        nowMs,
      );
    } else if (observation.type === 'applied' && node.applied !== null) {
      this.#advanceAndCheckFork(
        node,
        this.#tree.findOrAddChild(node.applied, observation.entry, this.#markOf(name)),
        nowMs,
      );
    }
  }

  #trackedNode(name: string): TrackedNode {
    const node = this.#nodes.get(name) ?? new TrackedNode();
    this.#nodes.set(name, node);
    return node;
  }

  #advanceAndCheckFork(node: TrackedNode, point: HistoryPoint | null, nowMs: number): void {
    const { member, lastCommitted } = node;
    node.applied = point;
    if (point === null) {
      node.lastCommitted = null;
      return;
    }
    if (this.#tree.forkCount > 0 && !this.#allowFork) {
      const detail = `another node has applied a different entry than its ${point.index}@${point.term}`;
      throw new InvariantViolation(SINGLE_HISTORY_INVARIANT, member, nowMs, detail);
    }
    if (lastCommitted !== null && haveDiverged(lastCommitted, point)) {
      const detail = `it had applied ${lastCommitted.index}@${lastCommitted.term}, and now has ${point.index}@${point.term} of another history`;
      throw new InvariantViolation(this.name, member, nowMs, detail);
    }
    if (lastCommitted === null || point.index > lastCommitted.index) node.lastCommitted = point;
  }

  /**
   * Checks a node that has replaced its directory by itself. Its history must remain on another node, or in a
   * recovered cluster.
   */
  #checkDirectoryDiscard(node: TrackedNode, nowMs: number): void {
    const { member, lastCommitted } = node;
    node.lastCommitted = null;
    const others = [...this.#nodes.values()].map((other) => other.lastCommitted);
    const forked = others.find((other) => haveDiverged(lastCommitted, other));
    if (lastCommitted === null || forked === undefined) return;
    const copies = [...others, ...this.#recoveredFrom];
    if (copies.some((other) => haveDiverged(other, forked) && !haveDiverged(other, lastCommitted))) return;
    const detail = `it gives up its directory, the last one with its history up to ${lastCommitted.index}@${lastCommitted.term}`;
    throw new InvariantViolation(this.name, member, nowMs, detail);
  }
}
