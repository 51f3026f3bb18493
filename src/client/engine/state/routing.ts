/** Chooses the connection for a request. */
import type { Millis } from '../../../base/clock.ts';
import { isRenewalRequest, isWrite, needsLeader } from '../rules/request-payload.ts';
import type { RandomFunction } from '../rules/retry-policy.ts';
import { MAX_MOVED_READS } from '../rules/timeouts-and-limits.ts';
import type { NodeConnection } from './node-connection.ts';
import type { OpenWatch, WatchParams } from './open-watch.ts';
import { nearestConnections, preferHealthyDisks, preferMatching } from './proximity.ts';
import { mayApplyTwice, type PendingRequest } from './request.ts';

/** The connections that requests can use now. Computed anew each time the engine sends queued requests. */
export interface UsableConnections {
  /** Excludes stale connections, and nodes that are shutting down, were removed, or have an overdue ping. */
  readonly links: readonly NodeConnection[];
  /** The connection to the leader; null if it is not among `links`. */
  readonly leader: NodeConnection | null;
  /** The highest term for which any connected node reports a leader. */
  readonly term: number;
  /**
   * The one connection that writes use, so that they seldom overtake their predecessors. It leads to the
   * leader or to a node that forwards to the leader. Null if there is no such connection.
   */
  readonly writeLink: NodeConnection | null;
}

export function computeRoutes(
  links: readonly NodeConnection[],
  leaderId: string | null,
  now: Millis,
): UsableConnections {
  const usable = links.filter((link) => !link.leaving && !link.isSuspect(now) && !link.isStale(now));
  const leader = usable.find((link) => link.nodeId === leaderId) ?? null;
  return {
    links: usable,
    leader,
    term: links.reduce((term, { view }) => (view.leader === null ? term : Math.max(term, view.term)), 0),
    writeLink: leader ?? usable.find((link) => usable.length === 1 || link.forwardsWrites) ?? null,
  };
}

/**
 * Chooses the connection for a request, or returns null if the request must wait. A linearizable read gets
 * here unless follower-reads.ts has chosen a follower for it.
 *
 * A request that needs the leader goes to the leader. If the leader's connection is full, the request waits,
 * because other nodes would only forward it to the leader. If the leader is not available, a write goes to
 * the forwarding node `routes.writeLink`. Local and bounded reads go to the least busy of the nearest nodes
 * that have room, and all other requests to the least busy node. Both avoid degraded disks, because a node
 * responds only after its own sync.
 */
export function chooseConnection(request: PendingRequest, routes: UsableConnections): NodeConnection | null {
  const { leader, writeLink } = routes;
  if (leader !== null && needsLeader(request.payload) && isPreferred(request, leader)) {
    return leader.canAccept(request) ? leader : null;
  }
  if (
    writeLink !== null &&
    isPreferred(request, writeLink) &&
    isWrite(request) &&
    writeLink.canAccept(request)
  ) {
    return writeLink;
  }
  const available = routes.links.filter((link) => link.canAccept(request));
  const others = preferMatching(available, (link) => isPreferred(request, link));
  return leastBusy(needsLeader(request.payload) ? preferHealthyDisks(others) : nearestConnections(others));
}

function isPreferred({ avoid, earlierLinks }: PendingRequest, link: NodeConnection): boolean {
  return link !== avoid && earlierLinks?.has(link) !== true;
}

/**
 * Whether a pending request may be resent to another node. A write without a session must stay, because it
 * could be applied twice. A write that was sent to the leader stays too, because another node would only
 * forward it there. The exception is a renewal on a congested connection, which another connection bypasses.
 * A renewal is not resent to a node that already has it.
 */
export function canResendToOtherNode(
  request: PendingRequest,
  from: NodeConnection,
  routes: UsableConnections,
  now: Millis,
): boolean {
  if (mayApplyTwice(request)) return false;
  const isStuckRenewal = isRenewalRequest(request.payload) && from.isCongested(request, now);
  if (from === routes.leader && isWrite(request) && !isStuckRenewal) return false;
  return routes.links.some((link) => link !== from && request.earlierLinks?.has(link) !== true);
}

/** Returns how many reads may move away from a leader whose responses are still arriving. */
export function roomForMovedReads({ links, leader }: UsableConnections): number {
  const followers = links.filter((link) => link !== leader);
  return followers.reduce((room, { inFlight }) => room + Math.max(0, MAX_MOVED_READS - inFlight), 0);
}

function leastBusy(links: readonly NodeConnection[]): NodeConnection | null {
  let best: NodeConnection | null = null;
  for (const link of links) if (best === null || link.inFlight < best.inFlight) best = link;
  return best;
}

/**
 * Chooses the connection for a watch: of the nearest nodes, the one that serves the fewest of this client's
 * watches. Ties are broken at random, to spread clients over the nodes. A watch that prefers the leader gets
 * it, unless it rejects watches or its disk is degraded.
 */
export function chooseWatchConnection(
  { avoid, terms }: OpenWatch,
  { links, leader }: UsableConnections,
  random: RandomFunction,
  now: Millis,
): NodeConnection | null {
  if (leader !== null && leader !== avoid && ignoresDistance(terms, leader) && takesWatches(leader, now)) {
    return leader;
  }
  const others = preferMatching(links, (link) => link !== avoid);
  const led = preferMatching(others, ({ view }) => view.leader !== null);
  const near = nearestConnections(preferMatching(led, (link) => takesWatches(link, now)));
  const fewest = Math.min(...near.map(({ watches }) => watches.size));
  const equals = near.filter(({ watches }) => watches.size === fewest);
  return equals[Math.floor(random() * equals.length)] ?? null;
}

/** Whether a watch uses this node although others are nearer. */
export function ignoresDistance({ prefersLeader }: WatchParams, { view }: NodeConnection): boolean {
  return prefersLeader === true && !view.isDiskDegraded;
}

/** Whether `link` is not among the nearest of the nodes that its watches could move to. */
export function hasCloserWatchConnection(
  link: NodeConnection,
  { links }: UsableConnections,
  now: Millis,
): boolean {
  const near = nearestConnections(links.filter((other) => other === link || takesWatches(other, now)));
  return near.length > 0 && !near.includes(link);
}

function takesWatches({ rejectsWatchesUntil }: NodeConnection, now: Millis): boolean {
  return now >= rejectsWatchesUntil;
}
