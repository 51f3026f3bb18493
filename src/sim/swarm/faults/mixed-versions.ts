/**
 * Nodes of two versions in one cluster (docs/storage.md#feature-levels). Checks that the feature level rises only when
 * all members support it, and replaces old versions that the cluster refuses, as an operator does.
 */
import type { Entry } from '../../../raft/contract/entry.ts';
import type { Term } from '../../../raft/contract/types.ts';
import { FIRST_LEVEL } from '../../../wire/versions.ts';
import { LawBroken } from '../../laws/model/law.ts';
import type { Observation } from '../../laws/model/law.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

/** The errors with which a node exits if its software version does not support the cluster's feature level. */
const TOO_OLD: ReadonlySet<string> = new Set(['FORMAT_UNSUPPORTED', 'PROTOCOL_MISMATCH']);
/**
 * A member counts as supporting a feature level for this long after it was downgraded, because a leader with a slow
 * clock may notice the downgrade late.
 */
const UNNOTICED_MS = 20_000;

export class MixedVersions {
  readonly #nodes: readonly SimulatedNode[];
  readonly #members: () => readonly SimulatedNode[];
  /** The feature level of the last committed membership. */
  #level = FIRST_LEVEL;
  /** For each term whose leader has appended a higher feature level: that level, and the members that lacked it. */
  readonly #raised = new Map<Term, { readonly level: number; readonly without: readonly SimulatedNode[] }>();

  constructor(nodes: readonly SimulatedNode[], members: () => readonly SimulatedNode[]) {
    this.#nodes = nodes;
    this.#members = members;
  }

  /** Checks that a higher feature level is committed only if all members supported it. @throws LawBroken */
  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'persist') this.#persisted(observation.write.append, nowMs);
    if (observation.type === 'applied') this.#applied(observation.entry, nowMs);
  }

  #persisted(entries: readonly Entry[], nowMs: number): void {
    for (const entry of entries) {
      const level = levelIn(entry);
      if (level <= (this.#raised.get(entry.term)?.level ?? this.#level)) continue;
      const without = this.#members().filter((node) => node.supportedUntilMs(level) < nowMs - UNNOTICED_MS);
      this.#raised.set(entry.term, { level, without });
    }
  }

  #applied(entry: Entry, nowMs: number): void {
    const level = levelIn(entry);
    if (level <= this.#level) return;
    this.#level = level;
    const [node] = this.#raised.get(entry.term)?.without ?? [];
    if (node === undefined) return;
    const sentence = `the level was raised to ${level}, which this node did not support`;
    throw new LawBroken('a feature level has the support of all members', node.member, nowMs, sentence);
  }

  /** Returns whether the node exited because its version is too old. If so, upgrades the node for its next start. */
  excuses(node: SimulatedNode, code: string): boolean {
    const highest = Math.max(this.#level, ...[...this.#raised.values()].map(({ level }) => level));
    if (!TOO_OLD.has(code) || node.levels.max >= highest) return false;
    node.levels = { ...node.levels, max: highest };
    return true;
  }

  /** Upgrades and kills each node whose version is too old for the cluster. Call this when the faults end. */
  upgradeRefused(): void {
    for (const node of this.#nodes) {
      if (node.levels.max >= this.#level) continue;
      node.levels = { ...node.levels, max: this.#level };
      node.crash('kill');
    }
  }
}

function levelIn(entry: Entry): number {
  return entry.kind === 'membership' ? (entry.membership.level ?? FIRST_LEVEL) : FIRST_LEVEL;
}
