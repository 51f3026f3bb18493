/** Chooses the connection for a request. */
import type { Link } from './link.ts';
import type { OpenWatch } from './open-watch.ts';
import { mayApplyTwice, type Request } from './request.ts';
import type { Random } from '../rules/retry-policy.ts';
import type { Millis } from '../rules/timing.ts';
import { isWrite, wantsLeader } from '../rules/work.ts';

/** The connections that requests can use now. Computed once for each `drain`. */
export interface Routes {
  /** The usable connections: all except those whose node is leaving or has not answered a ping in time. */
  readonly links: readonly Link[];
  /** The connection to the leader; null if it is not among `links`. */
  readonly leader: Link | null;
  /** The newest term with a leader. */
  readonly term: number;
  /** The connection for writes, so that they keep their order: to the leader, or to one node that forwards them. */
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
 * Chooses a connection: the leader for requests that need it, else `way` for writes, else the least busy node. Returns
 * null if the request must wait for room. A request for a full leader waits too, because other nodes would only forward
 * it to that leader.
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
 * Whether an unanswered request may be sent to another node. A write without a session may not, because it could be
 * applied twice. A write at the leader may not, because another node would only forward it to the same leader.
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
 * Chooses the connection for a watch. Prefers nodes that know a leader, since the others receive no new changes, and
 * then the node with the fewest watches of this client. Ties are broken at random to spread clients over the nodes.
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
