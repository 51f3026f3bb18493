/** Tracks nodes whose stored data the simulator has damaged, until they are voters again with a new data directory. */
import type { MemberId } from '../../../raft/contract/types.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { LawBroken } from '../../laws/model/law.ts';
import type { Observation } from '../../laws/model/law.ts';

/**
 * The error codes with which a node refuses to open its data directory. They fail the run unless the simulator has
 * damaged that directory.
 */
const REFUSALS: ReadonlySet<string> = new Set(['WRONG_NODE', 'FORMAT_UNSUPPORTED', 'DATA_DIR_UNUSABLE']);

export class DamagedNodes {
  readonly #nodes: readonly SimulatedNode[];
  /** Returns the voters of the last committed membership. */
  readonly #voters: () => readonly MemberId[];
  readonly #isChanging: () => boolean;
  /** The damaged nodes, each with the member id that it had when it was damaged. */
  readonly #damaged = new Map<SimulatedNode, MemberId>();
  /**
   * The nodes that have opened their log as cluster members. The simulator damages no data until all initial nodes are
   * in this set. Wiping a directory earlier could legitimately cause the cluster to be founded a second time.
   */
  readonly #founded = new Set<SimulatedNode>();
  /**
   * The node whose data directory was replaced by an older copy; null once this rollback is detected. Until then the
   * simulator damages no other data, because the peers need their stored data to detect the rollback.
   */
  #older: { readonly node: SimulatedNode; readonly member: MemberId } | null = null;

  /** `isChanging` returns whether a membership change has begun and is not yet complete. */
  constructor(nodes: readonly SimulatedNode[], voters: () => readonly MemberId[], isChanging: () => boolean) {
    this.#isChanging = isChanging;
    this.#nodes = nodes;
    this.#voters = voters;
  }

  /** True once all initial nodes have joined the cluster. Until then no node is expected to serve clients. */
  get areFounded(): boolean {
    return this.#founded.size >= this.#voters().length;
  }

  /** True while at least one damaged node has not recovered. */
  get areSome(): boolean {
    this.#letGo();
    return this.#damaged.size > 0;
  }

  /**
   * Returns whether the simulator may damage the node's data now. A majority of the voters must stay undamaged. If the
   * result is true, the node is recorded as damaged.
   */
  mayAdd(node: SimulatedNode): boolean {
    if (!this.areFounded || node.running?.core === null || this.#older !== null) return false;
    if (this.#isChanging()) return false;
    this.#letGo();
    const most = (this.#voters().length - 1) >> 1;
    if (!this.#damaged.has(node) && this.#damaged.size >= most) return false;
    this.#damaged.set(node, node.member);
    return true;
  }

  /**
   * Returns whether the simulator may ask the leader to remove the node now. A majority of the remaining voters must be
   * undamaged. The leader cannot check this: it learns of the damage only when the damaged node starts again.
   */
  mayRemove(node: SimulatedNode): boolean {
    this.#letGo();
    const remaining = this.#voters().filter((voter) => voter !== node.member).length;
    const damaged = [...this.#damaged.keys()].filter((other) => other !== node).length;
    return damaged === 0 || 2 * damaged < remaining;
  }

  /**
   * Removes the nodes that have recovered from `#damaged`. A node has recovered when it is a voter under a new member
   * id, which it gets with a new data directory. A node that runs on an older copy of its directory has not recovered,
   * even if that copy's member id is a voter.
   */
  #letGo(): void {
    for (const [node, before] of this.#damaged) {
      const isBack = node.member !== before && this.#voters().includes(node.member);
      if (isBack && this.#older?.node !== node) this.#damaged.delete(node);
    }
  }

  started(id: MemberId): void {
    const node = this.#nodes.find(({ member }) => member === id);
    if (node !== undefined) this.#founded.add(node);
  }

  /** Records that the node's directory was rolled back to an older copy. `member` is the member id in that copy. */
  putBack(node: SimulatedNode, member: MemberId): void {
    this.#older = { node, member };
  }

  /**
   * Whether the invariant checks must skip this event, because its node runs on an older copy of its data directory.
   * The simulator has deliberately removed durable data from that node, so the node would fail the checks. Its peers
   * must ignore it until it has a new directory.
   */
  countsForNothing({ type, node }: Observation): boolean {
    if (this.#older?.member !== node || type === 'ended') return false;
    return true;
  }

  /**
   * Records that a node has opened a data directory with the member id `member`. If the node was running on an older
   * copy of its directory, a new member id shows that it has discarded that copy.
   */
  opened(member: MemberId): void {
    if (this.#older !== null && this.#older.node.member === member && this.#older.member !== member)
      this.#older = null;
  }

  /** Whether the node was damaged and is not yet a voter again. */
  isRecovering(node: SimulatedNode): boolean {
    this.#letGo();
    return this.#damaged.has(node);
  }

  /**
   * Returns whether a node's exit with this error code is expected, because the simulator damaged the node's data. If
   * so, also empties the node's data directory, as an operator would after this error.
   */
  excuses(node: SimulatedNode, code: string): boolean {
    if (!this.#damaged.has(node) || !REFUSALS.has(code)) return false;
    node.emptyDirectory();
    return true;
  }

  /**
   * Checks at the end of a run that every member is running and is a voter. Damaged nodes must have recovered by now,
   * because a majority was never damaged at the same time.
   * @throws LawBroken
   */
  areBack(members: readonly SimulatedNode[], nowMs: number): void {
    if (this.#older !== null) {
      const sentence = 'it runs on an older copy of its directory and has not detected it';
      throw new LawBroken(
        'a node detects an older copy of its directory',
        this.#older.member,
        nowMs,
        sentence,
      );
    }
    for (const { member, running } of members) {
      const hasVote = this.#voters().includes(member);
      if (running !== null && running.core !== null && hasVote) continue;
      const state =
        running === null ? 'down' : `${running.status().phase} and ${running.status().waitingFor}`;
      const sentence = `it is ${state}${hasVote ? '' : ', and has no vote'}`;
      throw new LawBroken('a damaged node recovers', member, nowMs, sentence);
    }
  }
}
