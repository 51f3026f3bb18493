/**
 * Invariant: while a majority of the nodes is healthy and connected, each of these nodes serves clients. The simulator
 * reports which nodes are healthy. It sends a probe (a write and a linearizable read) to each node that `due` returns,
 * and calls `served` when the node has answered both. A late answer violates the invariant.
 *
 *   healthy ── half of `withinMs`, for an election ──▶ probe is due ── the other half ──▶ probe must be answered
 *
 *   n3 is isolated, n1 and n2 are connected, and no leader is elected without n3        <- broken
 *   there are no faults, n1 leads, and n2 still forwards to the old leader              <- broken, by n2
 */
import { LawBroken } from '../model/law.ts';

const SERVICE = 'a healthy majority serves';
const EVERY_NODE = 'every node serves after healing';

export class Service {
  readonly #withinMs: number;
  /**
   * For each node of the healthy majority, the time at which it last answered a probe request. Until its first answer,
   * the time at which the majority formed. The node must answer the next probe within `#withinMs` of this time.
   */
  readonly #wellSinceMs = new Map<string, number>();

  /** The nodes that have not yet answered the final probe at the end of the run. */
  readonly #unserved = new Set<string>();

  constructor(withinMs: number) {
    this.#withinMs = withinMs;
  }

  /**
   * Sets the nodes of the current healthy majority; an empty list means that there is none. Restarts the deadlines of
   * all listed nodes, because the new majority may first have to elect a leader.
   */
  well(nodes: readonly string[], nowMs: number): void {
    this.#wellSinceMs.clear();
    for (const node of nodes) this.#wellSinceMs.set(node, nowMs);
  }

  /** Begins the final check, long after the last fault: each of these nodes must answer one more probe. */
  healed(nodes: readonly string[]): void {
    this.#wellSinceMs.clear();
    for (const node of nodes) this.#unserved.add(node);
  }

  /** Returns the nodes that must be probed now with a write and a linearizable read. */
  due(nowMs: number): readonly string[] {
    const well = [...this.#wellSinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= this.#withinMs / 2);
    return [...this.#unserved, ...well.map(([node]) => node)];
  }

  /** Reports that a client connected only to this node has completed a write and a linearizable read. */
  served(node: string, nowMs: number): void {
    this.#unserved.delete(node);
    if (this.#wellSinceMs.has(node)) this.#wellSinceMs.set(node, nowMs);
  }

  /** Checks that every healthy node has answered a probe within the deadline. @throws LawBroken */
  check(nowMs: number): void {
    for (const [node, sinceMs] of this.#wellSinceMs) {
      if (nowMs - sinceMs < this.#withinMs) continue;
      const sentence = `${[...this.#wellSinceMs.keys()].join(', ')} had no faults, but completed no client's write and read for ${nowMs - sinceMs} ms`;
      throw new LawBroken(SERVICE, node, nowMs, sentence);
    }
  }

  /** Checks that every node has answered its final probe. Call this long after `healed`. @throws LawBroken */
  checkAll(nowMs: number): void {
    for (const node of this.#unserved) {
      throw new LawBroken(
        EVERY_NODE,
        node,
        nowMs,
        'all faults have ended, but no client completes a write and a read on it',
      );
    }
  }
}
