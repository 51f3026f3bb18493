/** Chooses the connection for a request. */
import type { Link } from './link.ts';
import type { OpenWatch } from './open-watch.ts';
import { mayApplyTwice, type Request } from './request.ts';
import type { Random } from '../rules/retry-policy.ts';
import type { Millis } from '../rules/timing.ts';
import { isWrite, wantsLeader } from '../rules/work.ts';

/** The connections that requests can use now. Computed anew each time the engine sends queued requests. */
export interface Routes {
  /** The usable connections. Excludes nodes that are shutting down, were removed, or have an overdue ping. */
  readonly links: readonly Link[];
  /** The connection to the leader; null if it is not among `links`. */
  readonly leader: Link | null;
  /** The highest term for which any connected node reports a leader. */
  readonly term: number;
  /**
   * The one connection that writes use, so that they stay in order. It leads to the leader or to a node that forwards
   * to the leader. Null if there is no such connection.
   */
  readonly way: Link | null;
}

export function routesOver(all: Iterable<Link>, leaderId: string | null, now: Millis): Routes {
  const links = [...all];
  const usable = links.filter((link) => !link.leaving && !link.isSuspect(now));
  const leader = usable.find((link) => link.nodeId === leaderId) ?? null;
  return {
    links: usable,
    leader,
    term: Math.max(0, ...links.map(({ view }) => (view.leader === null ? 0 : view.term))),
    way: leader ?? usable.find((link) => usable.length === 1 || link.handsOn) ?? null,
  };
}

/**
 * Chooses the connection for a request, or returns null if the request must wait.
 *
 * A request that needs the leader goes to the leader. If the leader's connection is full, the request waits, because
 * other nodes would only forward it to the leader. If the leader is not available, a write goes to the forwarding node
 * `routes.way`. All other requests go to the least busy node.
 */
export function route(request: Request, routes: Routes): Link | null {
  const { leader, way } = routes;
  if (leader !== null && wantsLeader(request.work) && leader !== request.avoid) {
    return leader.hasRoomFor(request) ? leader : null;
  }
  if (way !== null && way !== request.avoid && isWrite(request) && way.hasRoomFor(request)) return way;
  const roomy = routes.links.filter((link) => link.hasRoomFor(request));
  const others = roomy.filter((link) => link !== request.avoid);
  return leastBusy(others.length > 0 ? others : roomy);
}

/**
 * Whether an unanswered request may be resent to another node. A write without a session must stay, because it could be
 * applied twice. A write that was sent to the leader stays too, because another node would only forward it there.
 */
export function mayMove(request: Request, from: Link, routes: Routes): boolean {
  const stays = mayApplyTwice(request) || (from === routes.leader && isWrite(request));
  return !stays && hasAlternative(from, routes);
}

export function hasAlternative(to: Link, routes: Routes): boolean {
  return routes.links.some((link) => link !== to);
}

function leastBusy(links: readonly Link[]): Link | null {
  let best: Link | null = null;
  for (const link of links) if (best === null || link.inFlight < best.inFlight) best = link;
  return best;
}

/**
 * Chooses the connection for a watch. Prefers nodes that know a leader, because other nodes receive no new changes.
 * Among those, picks the node that serves the fewest of this client's watches. Ties are broken at random, to spread
 * clients over the nodes.
 */
export function routeWatch({ avoid }: OpenWatch, { links }: Routes, random: Random): Link | null {
  const others = links.filter((link) => link !== avoid);
  const candidates = others.length > 0 ? others : links;
  const led = candidates.filter(({ view }) => view.leader !== null);
  const able = led.length > 0 ? led : candidates;
  const fewest = Math.min(...able.map(({ watches }) => watches.size));
  const equals = able.filter(({ watches }) => watches.size === fewest);
  return equals[Math.floor(random() * equals.length)] ?? null;
}
