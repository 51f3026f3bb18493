/**
 * Tracks the nodes whose stored data the simulator has corrupted or replaced, and whether the others are
 * still a majority. A node counts as corrupt until it is a voter or replica again with a new data directory.
 */
import type { MemberId } from '../../../../src/raft/contract/types.ts';
import { hasOtherVoters } from '../../../../src/storage/directory/data-loss.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/**
 * The error codes with which a node fails to open its data directory. They fail the run unless the simulator
 * has corrupt that directory.
 */
const REJECTIONS: ReadonlySet<string> = new Set(['WRONG_NODE', 'FORMAT_UNSUPPORTED', 'DATA_DIR_UNUSABLE']);
/** The error codes with which a node reports lost data if it knows no other node to get the data from. */
const LOSSES: ReadonlySet<string> = new Set(['CORRUPT', 'REPAIRING']);

export interface VoterView {
  /** The voters of the last committed membership; empty until the cluster is bootstrapped. */
  readonly voters: readonly MemberId[];
  /** Those voters, and the replicas. */
  readonly settledMembers: readonly MemberId[];
  /**
   * Every list of voters of which the cluster needs a majority now, or will once a proposed change is
   * committed.
   */
  readonly requiredVoterSets: readonly (readonly MemberId[])[];
}

export class CorruptNodes {
  readonly #nodes: readonly SimulatedNode[];
  readonly #clusters: () => readonly VoterView[];
  readonly #corrupt = new Set<SimulatedNode>();
  /** The member ids whose data the simulator has corrupted. They never count as intact again. */
  readonly #lost = new Set<MemberId>();

  /** `clusters` returns the first cluster, or the recovered clusters that have replaced it. */
  constructor(nodes: readonly SimulatedNode[], clusters: () => readonly VoterView[]) {
    this.#nodes = nodes;
    this.#clusters = clusters;
  }

  get #cluster(): VoterView {
    const all = this.#clusters();
    return {
      voters: all.flatMap(({ voters }) => voters),
      settledMembers: all.flatMap(({ settledMembers }) => settledMembers),
      requiredVoterSets: all.flatMap(({ requiredVoterSets }) => requiredVoterSets),
    };
  }

  /** True while at least one corrupt node has not recovered. */
  get isAnyRepairing(): boolean {
    return this.#nodes.some((node) => this.isRepairing(node));
  }

  /**
   * Whether the intact nodes of a bootstrapped cluster can elect a leader. Otherwise the cluster must stay
   * safe, but need not serve.
   */
  get hasIntactMajority(): boolean {
    const { requiredVoterSets } = this.#cluster;
    if (this.#lost.size === 0) return true;
    const isKnown = this.#nodes.some(({ member, disk }) => !this.#lost.has(member) && disk.knowsItsCluster);
    return isKnown && requiredVoterSets.every((voters) => this.#isMajorityIntact(voters, null));
  }

  isLost(member: MemberId): boolean {
    return this.#lost.has(member);
  }

  /** Whether the cluster keeps an intact majority if this node loses its data now. */
  keepsMajorityWithout(node: SimulatedNode): boolean {
    const { requiredVoterSets } = this.#cluster;
    if (requiredVoterSets.length === 0 || node.running?.runtime === null) return false;
    return requiredVoterSets.every((voters) => this.#isMajorityIntact(voters, node.member));
  }

  /**
   * Returns whether the simulator may ask the leader to remove the node now. A majority of the remaining
   * voters must be intact. The leader cannot check this: it learns of the corruption only when the corrupt
   * node starts again.
   */
  mayRemove({ member }: SimulatedNode): boolean {
    const remaining = this.#cluster.voters.filter((voter) => voter !== member);
    return this.#isMajorityIntact(remaining, null);
  }

  #isMajorityIntact(voters: readonly MemberId[], without: MemberId | null): boolean {
    return 2 * voters.filter((voter) => voter !== without && !this.#lost.has(voter)).length > voters.length;
  }

  /** Records that the simulator corrupts or replaces the node's directory. */
  add(node: SimulatedNode): void {
    this.#corrupt.add(node);
    if (node.hasOpened) this.#lost.add(node.member);
  }

  /** Whether the node was corrupt and is not yet a voter or replica again. */
  isRepairing(node: SimulatedNode): boolean {
    const isBack = !this.#lost.has(node.member) && this.#cluster.settledMembers.includes(node.member);
    if (isBack) this.#corrupt.delete(node);
    return this.#corrupt.has(node);
  }

  /**
   * Returns whether a node's exit with this error code is expected, because the simulator corrupt the node's
   * data.
   */
  isExpectedExit(node: SimulatedNode, code: string): boolean {
    const isAlone = !hasOtherVoters(node.disk.identity, node.settings.peers.length > 1);
    return this.#corrupt.has(node) && (REJECTIONS.has(code) || (isAlone && LOSSES.has(code)));
  }

  /**
   * Checks at the end of a run that every member is running and is a voter or replica. Corrupt nodes must
   * have recovered by now if a majority was never corrupt at the same time.
   * @throws InvariantViolation
   */
  checkRepaired(members: readonly SimulatedNode[], nowMs: number): void {
    for (const { member, running } of members) {
      const isSettled = this.#cluster.settledMembers.includes(member);
      if (running !== null && running.runtime !== null && isSettled) continue;
      const state =
        running === null ? 'down' : `${running.status().phase} and ${running.status().waitingFor}`;
      const detail = `it is ${state}${isSettled ? '' : ', and has no vote'}`;
      throw new InvariantViolation('a corrupt node recovers', member, nowMs, detail);
    }
  }
}
