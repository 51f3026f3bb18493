/**
 * Invariant: a node keeps the entries that it knows to be committed, even if it meets another history of its cluster.
 * They may be the last copy of acknowledged writes, so only an operator may delete them.
 *
 *   n1 has applied 3@1 "x", and then applies 3@2, or installs a snapshot that contains 3@2      <- broken
 *   n1 is the last node that has 3@1 "x", and begins a new directory by itself                  <- broken
 *
 * The check follows the directory of each node, whatever member id it has.
 */
import { nameOf } from '../../../wire/names/member-id.ts';
import { type Law, LawBroken, type Observation } from '../model/law.ts';
import { areForked, HistoryTree, type Point, upTo } from './history-tree.ts';

export const ONE_HISTORY = 'only an older copy can begin a second history';

class Followed {
  member = '';
  cluster: string | null = null;
  /** The last entry that the running state machine contains; null if that is unknown. */
  applied: Point | null = null;
  /** The last entry that the node knows to be committed. */
  past: Point | null = null;
  hasEnded = false;
}

export class KeepsItsHistory implements Law {
  readonly name = 'a node keeps its committed entries';
  readonly hears = ['opened', 'founded', 'started', 'restored', 'applied', 'ended'] as const;
  readonly #tree = new HistoryTree();
  readonly #nodes = new Map<string, Followed>();
  readonly #markOf: (name: string) => string;
  #mayFork = false;

  /** `markOf` returns the `Point.mark` of the node's present state. */
  constructor(markOf: (name: string) => string) {
    this.#markOf = markOf;
  }

  /** How often a history has branched off another. */
  get forks(): number {
    return this.#tree.forks;
  }

  /** Returns the last entry that the node knows to be committed; null if that is unknown. */
  pastOf(name: string): Point | null {
    return this.#of(name).past;
  }

  /** Reports that the simulator has damaged or replaced the node's directory. */
  lostItsData(name: string): void {
    this.#of(name).past = null;
  }

  /** Reports that a node runs on an older copy of its directory, so that a second history is possible. */
  mayFork(): void {
    this.#mayFork = true;
  }

  observe(observation: Observation, nowMs: number): void {
    const name = nameOf(observation.node);
    const node = this.#of(name);
    if (observation.type === 'opened' || observation.type === 'founded') {
      if (observation.node !== node.member) this.#givesUp(node, nowMs);
      node.member = observation.node;
      node.cluster = observation.cluster;
    } else if (observation.type === 'ended') {
      node.hasEnded = true;
    } else if (observation.type === 'started') {
      // A new process knows only the commit index that is on its disk.
      const { commitHint, base } = observation.recovered;
      if (node.hasEnded && node.past !== null) node.past = upTo(node.past, Math.max(commitHint, base.index));
      node.hasEnded = false;
      node.applied = null;
    } else if (observation.type === 'restored' && node.cluster !== null) {
      this.#reaches(node, this.#tree.ofSnapshot(node.cluster, observation.last, this.#markOf(name)), nowMs);
    } else if (observation.type === 'applied' && node.applied !== null) {
      this.#reaches(node, this.#tree.after(node.applied, observation.entry, this.#markOf(name)), nowMs);
    }
  }

  #of(name: string): Followed {
    const node = this.#nodes.get(name) ?? new Followed();
    this.#nodes.set(name, node);
    return node;
  }

  #reaches(node: Followed, point: Point | null, nowMs: number): void {
    const { member, past } = node;
    node.applied = point;
    if (point === null) {
      node.past = null;
      return;
    }
    if (this.#tree.forks > 0 && !this.#mayFork) {
      const sentence = `another node has applied a different entry than its ${point.index}@${point.term}`;
      throw new LawBroken(ONE_HISTORY, member, nowMs, sentence);
    }
    if (past !== null && areForked(past, point)) {
      const sentence = `it had applied ${past.index}@${past.term}, and now has ${point.index}@${point.term} of another history`;
      throw new LawBroken(this.name, member, nowMs, sentence);
    }
    if (past === null || point.index > past.index) node.past = point;
  }

  /** Checks a node that has replaced its directory by itself. Its history must remain on another node. */
  #givesUp(node: Followed, nowMs: number): void {
    const { member, past } = node;
    node.past = null;
    const others = [...this.#nodes.values()].map((other) => other.past);
    const rival = others.find((other) => areForked(past, other));
    if (past === null || rival === undefined) return;
    if (others.some((other) => areForked(other, rival) && !areForked(other, past))) return;
    const sentence = `it gives up its directory, the last one with its history up to ${past.index}@${past.term}`;
    throw new LawBroken(this.name, member, nowMs, sentence);
  }
}
