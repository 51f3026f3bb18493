/**
 * Follows every copy of each acknowledged write: in the log or state of a node, or in its `lost/`. A fault or
 * the operator may destroy the last copy, and the write then no longer counts. A node may not.
 *
 *   n1 and n2 have "x", which the recovered cluster on n3 lacks; both move it to lost/, rejoin, and delete that      <- broken
 */
import type { LogIndex, MemberId } from '../../../../src/raft/index.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import type { ClusterHistories } from './cluster-histories.ts';
import { keysInEntry, keysInState } from './written-keys.ts';

const LAST_COPY = 'no node deletes the last copy of an acknowledged write';
const SERVED_OR_REPORTED = 'each acknowledged write is served, or in a lost/ that is reported';

class NodeCopies {
  /** The member whose data `state` and `log` describe; null after a fault has destroyed that data. */
  member: MemberId | null = null;
  /** The keys of the snapshot from which `log` goes on. */
  state = new Set<string>();
  readonly log = new Map<LogIndex, readonly string[]>();
  /** The keys of each directory that the node has given up. */
  readonly lost = new Map<MemberId, readonly string[]>();

  get all(): readonly string[] {
    return [this.keys, ...this.lost.values()].flat();
  }

  get keys(): readonly string[] {
    return [...this.state, ...[...this.log.values()].flat()];
  }

  beginDirectory(member: MemberId | null): void {
    this.member = member;
    this.state = new Set();
    this.log.clear();
  }
}

export class LastCopyTracker {
  /** Whether a fault or the operator has corrupted or replaced any directory. */
  hasDestroyedData = false;
  readonly #histories: ClusterHistories;
  readonly #now: () => number;
  readonly #copies: ReadonlyMap<SimulatedNode, NodeCopies>;
  /** The acknowledged keys that the faults have spared. */
  readonly #spared = new Set<string>();

  constructor(nodes: readonly SimulatedNode[], histories: ClusterHistories, now: () => number) {
    this.#histories = histories;
    this.#now = now;
    this.#copies = new Map(nodes.map((node) => [node, new NodeCopies()]));
  }

  /** A response can arrive after a fault has destroyed all copies. */
  onAcknowledged(key: string): void {
    if ([...this.#copies.values()].some(({ all }) => all.includes(key))) this.#spared.add(key);
  }

  /** Reports that a fault or the operator corrupts or replaces the node's directory. */
  onDataLost(node: SimulatedNode): void {
    const copies = this.#copies.get(node);
    if (copies === undefined) return;
    this.hasDestroyedData = true;
    const destroyed = copies.all;
    copies.beginDirectory(null);
    copies.lost.clear();
    for (const key of this.#withoutCopy(destroyed)) this.#spared.delete(key);
  }

  observe(seen: Observation, node: SimulatedNode): void {
    const copies = this.#copies.get(node);
    if (copies === undefined) return;
    if (seen.type === 'opened' && seen.node !== copies.member) {
      if (copies.member !== null) copies.lost.set(copies.member, copies.keys);
      copies.beginDirectory(seen.node);
    } else if (seen.type === 'started') {
      const written = [...(this.#histories.of(seen.node)?.keys ?? [])];
      const compacted = written.filter(([, index]) => Math.max(1, index) <= seen.recovered.base.index);
      // The keys of a recovered cluster are not known before its initial member has loaded them.
      copies.state = new Set(written.length === 0 ? copies.keys : compacted.map(([key]) => key));
      copies.log.clear();
      for (const entry of seen.entries) copies.log.set(entry.index, keysInEntry(entry));
    } else if (seen.type === 'persist') {
      const { truncateFrom, append } = seen.write;
      for (let index = truncateFrom ?? Infinity; copies.log.has(index); index += 1) copies.log.delete(index);
      for (const entry of append) copies.log.set(entry.index, keysInEntry(entry));
    }
  }

  /** Call it regularly. @throws InvariantViolation */
  checkDeletions(): void {
    for (const [{ member, disk }, copies] of this.#copies) {
      const [former, deleted = []] =
        [...copies.lost].find(([each]) => disk.lostDirectoryOf(each) === null) ?? [];
      if (former === undefined) continue;
      copies.lost.delete(former);
      const gone = this.#withoutCopy(deleted);
      if (gone.length > 0) {
        throw new InvariantViolation(
          LAST_COPY,
          member,
          this.#now(),
          `it has deleted the data of ${former}, with ${describe(gone)}`,
        );
      }
    }
  }

  /**
   * Checks the end of a run. Returns the number of writes that are only in a `lost/`.
   * @throws InvariantViolation
   */
  checkServedOrReported(leader: SimulatedNode): number {
    const machine = leader.running?.runtime?.machine;
    const served = machine === undefined ? new Set() : keysInState(machine);
    const reported = new Set(
      [...this.#copies].flatMap(([node, { lost }]) =>
        [...lost].flatMap(([former, keys]) => (reportsDataOf(former, node) ? keys : [])),
      ),
    );
    const unserved = [...this.#spared].filter((key) => !served.has(key));
    const hidden = unserved.filter((key) => !reported.has(key));
    if (hidden.length === 0) return unserved.length;
    throw new InvariantViolation(
      SERVED_OR_REPORTED,
      null,
      this.#now(),
      `neither holds for ${describe(hidden)}`,
    );
  }

  #withoutCopy(keys: readonly string[]): readonly string[] {
    const held = new Set([...this.#copies.values()].flatMap(({ all }) => all));
    return keys.filter((key) => this.#spared.has(key) && !held.has(key));
  }
}

function reportsDataOf(former: MemberId, { running, disk }: SimulatedNode): boolean {
  return (
    running
      ?.status()
      .retainedDirectories.some(({ path }) => path.endsWith(`/${disk.lostDirectoryOf(former)}`)) === true
  );
}

function describe(keys: readonly string[]): string {
  return `${keys[0]} and ${keys.length - 1} other writes`;
}
