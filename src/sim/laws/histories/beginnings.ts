/**
 * Invariant: a cluster begins only by `init` or by a restore. However often `init` runs, it founds a second cluster
 * only if every directory of the first one was lost before the operator saw it succeed.
 *
 *   init founds cluster c; n1, n2 and n3 are emptied; n1 opens a log of cluster d         <- broken
 *   init runs on n1 and n2 at once; n1 opens a log of cluster c, and n2 one of cluster d  <- broken
 */
import type { MemberId } from '../../../raft/index.ts';
import { type Law, LawBroken, type Observation } from '../model/law.ts';

export interface BeginningFacts {
  isInitRunning(): boolean;
  /** Whether the simulator has damaged or replaced the member's directory. */
  isLost(member: MemberId): boolean;
}

export class Beginnings implements Law {
  readonly name = 'a cluster begins only by init or a restore';
  readonly hears = ['founded'] as const;
  readonly #facts: BeginningFacts;
  readonly #clusters = new Set<string>();
  readonly #members = new Map<MemberId, string>();
  #founded = 0;

  constructor(facts: BeginningFacts) {
    this.#facts = facts;
  }

  /** The number of clusters that `init` has founded. */
  get founded(): number {
    return this.#founded;
  }

  /** Whether at least `count` directories have opened the log of a cluster. */
  haveJoined(count: number): boolean {
    return this.#members.size >= count;
  }

  /** Reports that `init` has returned this cluster id. @throws LawBroken */
  initAnswers(cluster: string, nowMs: number): void {
    this.#exists(cluster, null, nowMs);
  }

  restored(cluster: string): void {
    this.#clusters.add(cluster);
  }

  observe(observation: Observation, nowMs: number): void {
    if (observation.type !== 'founded') return;
    this.#exists(observation.cluster, observation.node, nowMs);
    this.#members.set(observation.node, observation.cluster);
  }

  #exists(cluster: string, node: MemberId | null, nowMs: number): void {
    if (this.#clusters.has(cluster)) return;
    if (!this.#facts.isInitRunning())
      throw new LawBroken(this.name, node, nowMs, `cluster ${cluster} has begun, but no init is running`);
    const [member, other] = [...this.#members].find(([each]) => !this.#facts.isLost(each)) ?? [];
    if (member !== undefined) {
      const sentence = `init has founded cluster ${cluster}, although ${member} belongs to cluster ${other}`;
      throw new LawBroken(this.name, node, nowMs, sentence);
    }
    this.#clusters.add(cluster);
    this.#founded += 1;
  }
}
