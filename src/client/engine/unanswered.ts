/** Finds requests that should move to another node, because their node will probably not answer. */
import type { Link } from './state/link.ts';
import type { OpenRequests } from './state/open-requests.ts';
import type { Millis } from './rules/timing.ts';

/** Makes the requests at outdated or silent nodes due for a move. `term` is the newest term with a known leader. */
export function wakeUnanswered(links: Iterable<Link>, term: number, open: OpenRequests, now: Millis): void {
  for (const link of links) {
    if (link.becomesOutdated(term, now)) leaveOutdated(link, open, now);
    else if (link.becomesSuspect(now)) leaveSilent(link, open);
  }
}

/**
 * Makes all requests due at a node that has not heard of the newest leader and is probably partitioned. Moving them
 * costs no retry token, because the cause is a change of leader and not overload.
 */
function leaveOutdated(link: Link, open: OpenRequests, now: Millis): void {
  for (const request of open.allInFlight(link)) {
    request.skipsBudget = true;
    open.wake(request, now);
  }
}

/**
 * Makes the requests at a silent node due, but only first attempts. If a retry also meets silence, the client's own
 * network is probably busy with a large answer, and moving again would not help.
 */
function leaveSilent(link: Link, open: OpenRequests): void {
  for (const request of open.allInFlight(link)) {
    if (request.attempts === 1) open.wake(request, link.arrivesBy(request));
  }
}
