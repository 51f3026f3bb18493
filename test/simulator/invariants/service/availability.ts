/**
 * Invariant: while a majority of the nodes is healthy and connected, each of these nodes serves clients. The
 * simulator reports which nodes are healthy. It sends a probe (a write and a linearizable read) to each node
 * that `nodesToProbe` returns, and calls `onServed` when the node has answered both. A late response violates
 * the invariant.
 *
 *   healthy ── half of `withinMs`, for an election ──▶ probe is due ── the other half ──▶ probe must be answered
 *
 *   n3 is isolated, n1 and n2 are connected, and no leader is elected without n3        <- broken
 *   there are no faults, n1 leads, and n2 still forwards to the old leader              <- broken, by n2
 *
 * A node can serve a linearizable read only after it has caught up, and the time for that depends on what it
 * has missed. So the deadline also starts again whenever the node's replication lag reaches a new low, up to
 * `MAX_CATCH_UP_DEADLINES`. A node whose lag does not fall gets no extra time.
 */
import { InvariantViolation } from '../model/invariant.ts';

const SERVICE = 'a healthy majority serves';
const EVERY_NODE = 'every node serves after healing';
/** The longest time for a node that is catching up, as a multiple of `withinMs`. */
const MAX_CATCH_UP_DEADLINES = 4;

export interface AvailabilityOptions {
  /** The name under which a late response is reported. */
  readonly invariant: string;
  /** Says in the report why the nodes had to serve. @default that the nodes of `setHealthy` had no faults */
  readonly precondition?: string;
  /** The time from a node's last response to its next probe. */
  readonly probeAfterMs: number;
}

export class Availability {
  readonly #withinMs: number;
  readonly #options: AvailabilityOptions;
  /**
   * For each node of the healthy majority, the time at which it last answered a probe request. Until its
   * first response, the time at which the majority formed. The node must answer the next probe within
   * `#withinMs` of this time, unless it is catching up.
   */
  readonly #healthySinceMs = new Map<string, number>();
  /** Each node's lowest replication lag since the majority formed, and when the node first reached it. */
  readonly #lowestLag = new Map<string, { readonly entries: number; readonly atMs: number }>();

  /** The nodes that have not yet answered the final probe at the end of the run. */
  readonly #unserved = new Set<string>();

  constructor(
    withinMs: number,
    options: AvailabilityOptions = {
      invariant: SERVICE,
      probeAfterMs: withinMs / 2,
    },
  ) {
    this.#options = options;
    this.#withinMs = withinMs;
  }

  /**
   * Sets the nodes of the current healthy majority; an empty list means that there is none. Restarts the
   * deadlines of all listed nodes, because the new majority may first have to elect a leader.
   */
  setHealthy(nodes: readonly string[], nowMs: number): void {
    this.#healthySinceMs.clear();
    this.#lowestLag.clear();
    for (const node of nodes) this.#healthySinceMs.set(node, nowMs);
  }

  /** Begins the final check, long after the last fault: each of these nodes must answer one more probe. */
  beginFinalCheck(nodes: readonly string[]): void {
    this.#healthySinceMs.clear();
    for (const node of nodes) this.#unserved.add(node);
  }

  /** Returns the nodes that must be probed now with a write and a linearizable read. */
  nodesToProbe(nowMs: number): readonly string[] {
    const setHealthy = [...this.#healthySinceMs].filter(
      ([, sinceMs]) => nowMs - sinceMs >= this.#options.probeAfterMs,
    );
    return [...this.#unserved, ...setHealthy.map(([node]) => node)];
  }

  /** Reports that a client connected only to this node has completed a write and a linearizable read. */
  onServed(node: string, nowMs: number): void {
    this.#unserved.delete(node);
    if (this.#healthySinceMs.has(node)) this.#healthySinceMs.set(node, nowMs);
  }

  /** Reports how many committed entries the node has not applied yet. */
  onLag(node: string, entries: number, nowMs: number): void {
    const lowest = this.#lowestLag.get(node);
    if (lowest === undefined || entries < lowest.entries) this.#lowestLag.set(node, { entries, atMs: nowMs });
  }

  /** Checks that every healthy node has answered a probe within the deadline. @throws InvariantViolation */
  check(nowMs: number): void {
    for (const [node, sinceMs] of this.#healthySinceMs) {
      const gainedAtMs = this.#lowestLag.get(node)?.atMs ?? sinceMs;
      const isInTime = nowMs - Math.max(sinceMs, gainedAtMs) < this.#withinMs;
      if (isInTime && nowMs - sinceMs < MAX_CATCH_UP_DEADLINES * this.#withinMs) continue;
      const { precondition = `${[...this.#healthySinceMs.keys()].join(', ')} had no faults` } = this.#options;
      const detail = `${precondition}, but completed no client's write and read for ${nowMs - sinceMs} ms`;
      throw new InvariantViolation(this.#options.invariant, node, nowMs, detail);
    }
  }

  /**
   * Checks that every node has answered its final probe. Call this long after `beginFinalCheck`. @throws
   * InvariantViolation
   */
  checkFinalProbesServed(nowMs: number): void {
    for (const node of this.#unserved) {
      throw new InvariantViolation(
        EVERY_NODE,
        node,
        nowMs,
        'all faults have ended, but no client completes a write and a read on it',
      );
    }
  }
}
