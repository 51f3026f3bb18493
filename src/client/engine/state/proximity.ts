/**
 * Finds the nodes that should serve local reads, bounded reads and watches: the nearest of those that have
 * current data. The handshake and every ping measure the round trip to a node, and report its revision.
 *
 *   round trips in ms     near
 *   0.2   0.9   80        0.2 and 0.9, which are within 1 ms
 *   30    40    80        30 and 40, which are within 50 %
 */
import type { Millis } from '../../../base/clock.ts';
import type { Revision, Topology } from '../../../wire/messages/client-protocol.ts';
import {
  HANDSHAKE_RTT_TOLERANCE_MS,
  MAX_REPLICATION_LAG_MS,
  PROXIMITY_FACTOR,
  PROXIMITY_MARGIN_MS,
  ROUND_TRIP_SAMPLES,
} from '../rules/timeouts-and-limits.ts';

/**
 * The round trip of one connection. It is the lowest recent measurement, because load only adds to a
 * measurement.
 */
export class RoundTripEstimator {
  atMostMs: Millis;
  /** Lower than `atMostMs` while the handshake is the only measurement. */
  atLeastMs: Millis;
  #recentMs: readonly Millis[];

  constructor(handshakeMs: Millis) {
    this.atMostMs = handshakeMs;
    this.atLeastMs = handshakeMs - HANDSHAKE_RTT_TOLERANCE_MS;
    this.#recentMs = [handshakeMs];
  }

  add(tookMs: Millis): void {
    this.#recentMs = [...this.#recentMs, tookMs].slice(-ROUND_TRIP_SAMPLES);
    this.atMostMs = Math.min(...this.#recentMs);
    this.atLeastMs = this.atMostMs;
  }
}

/**
 * Compares the revisions that nodes report. Healthy nodes differ too, so a report is compared only with older
 * ones.
 */
export class ReportedRevisions {
  /** A revision that a node reported at least `MAX_REPLICATION_LAG_MS` ago. */
  #old: Revision = 0;
  /** Becomes `#old` when it is old enough. */
  #next = { revision: 0, at: -Infinity };
  #highest: Revision = 0;

  /** Records the report of a node, and returns whether that node is behind. */
  add(revision: Revision, now: Millis): boolean {
    this.#highest = Math.max(this.#highest, revision);
    if (now - this.#next.at >= MAX_REPLICATION_LAG_MS) {
      this.#old = this.#next.revision;
      this.#next = { revision: this.#highest, at: now };
    }
    return revision < this.#old;
  }
}

interface MeasuredConnection {
  readonly view: Topology;
  readonly isBehind: boolean;
  readonly roundTrip: RoundTripEstimator;
}

/**
 * Returns the connections to the nearest nodes; empty only if `links` is. A node without a leader receives no
 * changes, so it counts only if no node has a leader. The same holds for a node that is behind, and then for
 * one whose disk is degraded.
 */
export function nearestConnections<Link extends MeasuredConnection>(links: readonly Link[]): readonly Link[] {
  const led = preferMatching(links, ({ view }) => view.leader !== null);
  const current = preferHealthyDisks(preferMatching(led, ({ isBehind }) => !isBehind));
  const nearestMs = Math.min(...current.map(({ roundTrip }) => roundTrip.atMostMs));
  return current.filter(({ roundTrip }) => roundTrip.atLeastMs <= nearLimitMs(nearestMs));
}

/** Returns the longest time that is not clearly longer than `shortestMs`. */
export function nearLimitMs(shortestMs: Millis): Millis {
  return Math.max(shortestMs + PROXIMITY_MARGIN_MS, shortestMs * PROXIMITY_FACTOR);
}

/** Leaves out the nodes whose disk is degraded, provided that one of the other nodes has a leader. */
export function preferHealthyDisks<Link extends MeasuredConnection>(links: readonly Link[]): readonly Link[] {
  if (!links.some(({ view }) => view.isDiskDegraded)) return links;
  const healthy = links.filter(({ view }) => !view.isDiskDegraded);
  return healthy.some(({ view }) => view.leader !== null) ? healthy : links;
}

/** Returns the items that match, or all items if none does. */
export function preferMatching<Item>(
  items: readonly Item[],
  matches: (item: Item) => boolean,
): readonly Item[] {
  const matching = items.filter(matches);
  return matching.length > 0 ? matching : items;
}
