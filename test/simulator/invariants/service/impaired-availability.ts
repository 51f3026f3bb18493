/**
 * Invariant: a majority with slow disks serves, with a bounded number of elections. It extends
 * availability.ts to nodes that have faults.
 *
 * The precondition is a *bounded majority*: running nodes that form a majority, can all reach each other, and
 * complete every disk write within `MAX_WRITE_MS`. They have no faults except slow or periodically stalling
 * disks. The other nodes may be down, paused or isolated, or have hanging disks. A *period* lasts while these
 * nodes, their processes and their disk faults stay the same. In each period:
 *
 * - a client that may use any node completes a write and a linearizable read in every
 *   `impairedServiceBoundMs`;
 * - so does a client of only one of these nodes, if that node's writes take less than `stallTimeoutMs`. A
 *   slower follower sends its clients to other nodes on purpose, whenever the cluster has committed without
 *   it;
 * - at most `MAX_NEW_LEADERS` leaders are elected, and the term grows by at most `MAX_NEW_TERMS`.
 *
 *   n3 is down, n1 syncs in 2.5 s, and every election times out while a vote is synced     <- broken
 */
import { stallTimeoutMs } from '../../../../src/server/config/runtime-tuning.ts';
import { InvariantViolation } from '../model/invariant.ts';
import { Availability } from './availability.ts';

const SERVICE = 'a majority with slow disks serves';
const ELECTIONS = 'slow disks cause few elections';

/** The slowest disk write with which a node still has to serve. */
export const MAX_WRITE_MS = 5_000;
/** One election replaces a leader that is down or hangs, and the winner may hand over once. */
const MAX_NEW_LEADERS = 2;
/** Elections fail until their timeouts have adapted to the disks. */
const MAX_NEW_TERMS = 8;
const PROBE_AFTER_MS = 1_000;
/** Stands in for a node's name in the probes that may use every node. */
export const ANY_NODE = 'any';

/**
 * Returns the time within which a client must complete a write and a read, if no disk write takes longer than
 * `writeMs`. Each step may first have to wait for the write before it, and so counts twice:
 *
 *   step                                          disk writes   election timeouts
 *   the old leader is given up                    2             4
 *   elections that time out                       4             8
 *   the candidate's vote, then those of voters    4             4
 *   the new leader's no-op                        2
 *   the client's write, and its read              4
 */
export function impairedServiceBoundMs(writeMs: number, maxElectionTimeoutMs: number): number {
  return 16 * writeMs + 16 * maxElectionTimeoutMs;
}

/** The longest time that a disk write can take on each node of a bounded majority, by the node's name. */
export type BoundedMajority = ReadonlyMap<string, number>;

/** The state of the election, as the nodes of a bounded majority see it. */
export interface ElectionState {
  /** Their highest term. */
  readonly term: number;
  /** Whether one of them leads that term. */
  readonly hasLeader: boolean;
}

/** One period with a bounded majority. */
export class ImpairedAvailability {
  /** The longest time that a disk write can take on any of the nodes. */
  readonly writeMs: number;
  readonly withinMs: number;
  readonly sinceMs: number;
  /** The deadlines of the probes. */
  readonly service: Availability;
  readonly #nodes: readonly string[];
  readonly #first: ElectionState;
  /** The terms whose leaders were elected in this period. */
  readonly #ledTerms = new Set<number>();

  constructor(
    majority: BoundedMajority,
    election: ElectionState,
    maxElectionTimeoutMs: number,
    nowMs: number,
  ) {
    this.#nodes = [...majority.keys()];
    this.writeMs = Math.max(...majority.values());
    this.withinMs = impairedServiceBoundMs(this.writeMs, maxElectionTimeoutMs);
    this.sinceMs = nowMs;
    this.#first = election;
    this.service = new Availability(this.withinMs, {
      invariant: SERVICE,
      precondition: `${this.#nodes.join(', ')} completed every disk write within ${this.writeMs} ms`,
      probeAfterMs: PROBE_AFTER_MS,
    });
    const neverStalled = [...majority].filter(
      ([, writeMs]) => writeMs < stallTimeoutMs({ maxElectionTimeoutMs }),
    );
    this.service.setHealthy([...neverStalled.map(([node]) => node), ANY_NODE], nowMs);
  }

  /**
   * Checks the deadlines of the probes and counts the elections. Call it regularly.
   * @throws InvariantViolation
   */
  check({ term, hasLeader }: ElectionState, nowMs: number): void {
    this.service.check(nowMs);
    if (hasLeader && !(this.#first.hasLeader && term === this.#first.term)) this.#ledTerms.add(term);
    const newTerms = term - this.#first.term;
    if (newTerms <= MAX_NEW_TERMS && this.#ledTerms.size <= MAX_NEW_LEADERS) return;
    const detail = `${this.#nodes.join(', ')} completed every disk write within ${this.writeMs} ms, but had ${newTerms} new terms and ${this.#ledTerms.size} new leaders in ${nowMs - this.sinceMs} ms`;
    throw new InvariantViolation(ELECTIONS, null, nowMs, detail);
  }
}
