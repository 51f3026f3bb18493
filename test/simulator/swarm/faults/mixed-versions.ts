/**
 * Supports runs with two software versions in one cluster. Checks that the feature level (the set of formats
 * that the cluster uses; docs/internals/storage.md#feature-levels) rises only when all members support the
 * new level. Also upgrades nodes that are too old for the cluster, as an operator would.
 */

import type { Entry } from '../../../../src/raft/contract/entry.ts';
import type { Term } from '../../../../src/raft/contract/types.ts';
import { INITIAL_FEATURE_LEVEL, LEVEL_0_4, LEVEL_0_5 } from '../../../../src/wire/versions.ts';
import type { Observation } from '../../invariants/model/invariant.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { featureLevelOf, RulesFollowLevel } from '../../invariants/service/feature-levels.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/**
 * A leader may notice late that a member was downgraded, especially if the leader's clock is slow. So for
 * this long after a downgrade, the check still counts the member as supporting its former feature level
 * (format version).
 */
const UNNOTICED_MS = 20_000;

export class MixedVersions {
  readonly #nodes: readonly SimulatedNode[];
  readonly #members: () => readonly SimulatedNode[];
  /** The cluster's feature level (format version), as stored in the last committed membership. */
  #level = INITIAL_FEATURE_LEVEL;
  /**
   * For each term whose leader proposed a higher feature level (format version): the proposed level, and the
   * members that did not support it at that time.
   */
  readonly #raised = new Map<Term, { readonly level: number; readonly without: readonly SimulatedNode[] }>();
  /** Empty once there may be a second history, which can begin at any level. */
  #rules = [LEVEL_0_4, LEVEL_0_5].map((level) => new RulesFollowLevel(level));

  constructor(nodes: readonly SimulatedNode[], members: () => readonly SimulatedNode[]) {
    this.#nodes = nodes;
    this.#members = members;
  }

  get level(): number {
    return this.#level;
  }

  /** Whether a leader has proposed a higher level, even if that is not committed. */
  get isRaiseProposed(): boolean {
    return this.#raised.size > 0;
  }

  /**
   * Checks that the cluster commits a higher feature level (format version) only if all members supported
   * that level, and that no entry uses the level before.
   * @throws InvariantViolation
   */
  observe(observation: Observation, nowMs: number): void {
    for (const rules of this.#rules) rules.observe(observation, nowMs);
    if (observation.type === 'persist') this.#recordProposedLevels(observation.write.append, nowMs);
    if (observation.type === 'applied') this.#checkCommittedLevel(observation.entry, nowMs);
  }

  /** Tracks the highest level without checking it, for a cluster that may have two histories. */
  trackLevel(observation: Observation): void {
    this.#rules = [];
    if (observation.type !== 'persist') return;
    for (const entry of observation.write.append) this.#level = Math.max(this.#level, featureLevelOf(entry));
  }

  #recordProposedLevels(entries: readonly Entry[], nowMs: number): void {
    for (const entry of entries) {
      const level = featureLevelOf(entry);
      if (level <= (this.#raised.get(entry.term)?.level ?? this.#level)) continue;
      const without = this.#members().filter(
        (node) => node.lastSupportedLevelAtMs(level) < nowMs - UNNOTICED_MS,
      );
      this.#raised.set(entry.term, { level, without });
    }
  }

  #checkCommittedLevel(entry: Entry, nowMs: number): void {
    const level = featureLevelOf(entry);
    if (level <= this.#level) return;
    this.#level = level;
    const [node] = this.#raised.get(entry.term)?.without ?? [];
    if (node === undefined) return;
    const detail = `the level was raised to ${level}, which this node did not support`;
    throw new InvariantViolation(
      'a feature level has the support of all members',
      node.member,
      nowMs,
      detail,
    );
  }

  /**
   * Returns whether the node exited because its version is too old. If so, upgrades the node for its next
   * start.
   */
  upgradeIfTooOld(node: SimulatedNode, code: string): boolean {
    const highest = Math.max(this.#level, ...[...this.#raised.values()].map(({ level }) => level));
    if (code !== 'FORMAT_UNSUPPORTED' || node.levels.max >= highest) return false;
    node.levels = { ...node.levels, max: highest };
    return true;
  }

  /** Upgrades and kills each node whose version is too old for the cluster. Call this when the faults end. */
  upgradeOutdatedNodes(): void {
    for (const node of this.#nodes) {
      if (node.levels.max >= this.#level) continue;
      node.levels = { ...node.levels, max: this.#level };
      node.crash('kill');
    }
  }
}
