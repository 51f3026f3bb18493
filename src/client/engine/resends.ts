/** Finds requests that should move to another node, because their node will probably not respond. */
import type { Millis } from '../../base/clock.ts';
import type { NodeConnection } from './state/node-connection.ts';
import type { PendingRequests } from './state/pending-requests.ts';

/**
 * Schedules requests to be resent elsewhere if their node is silent or has not heard of the newest leader.
 * `term` is the highest term for which any node reports a leader.
 */
export function scheduleResends(
  links: Iterable<NodeConnection>,
  term: number,
  open: PendingRequests,
  now: Millis,
): void {
  for (const link of links) {
    if (link.becomesOutdated(term, now)) resendFromOutdatedNode(link, open, now);
    else if (link.becomesSuspect(now)) resendFromSuspectNode(link, open);
  }
}

/**
 * Schedules all requests on this connection to be resent elsewhere immediately. The node has not heard of the
 * newest leader, so it is probably partitioned. The retries are not charged to the retry budget, because
 * their cause is a change of leader and not overload.
 */
function resendFromOutdatedNode(link: NodeConnection, open: PendingRequests, now: Millis): void {
  for (const request of open.allInFlight(link)) {
    request.skipsBudget = true;
    open.setTimer(request, now);
  }
}

/**
 * Schedules the requests in flight at an unresponsive node to be resent to another node. Only first attempts
 * are resent. If a second node also seems unresponsive, the likely cause is a large response that saturates
 * the client's own network, and a third attempt would not help.
 */
function resendFromSuspectNode(link: NodeConnection, open: PendingRequests): void {
  for (const request of open.allInFlight(link)) {
    if (request.attempts === 1) open.setTimer(request, link.arrivesBy(request));
  }
}
