/** Combines the events of all nodes into one list. An event that several nodes report is listed once. */
import { asNumber, asString } from './json.ts';
import type { NodeEvent } from './events-report.ts';
import { formatList, formatMilliseconds } from './format.ts';

export interface ClusterEvent {
  readonly at: number;
  readonly level: string;
  readonly text: string;
}

/** Matching reports from several nodes are merged into one event if they are less than this far apart. */
const SAME_MOMENT_MS = 2_000;

/** Merges the nodes' reports into a list of events, newest first. `events` must be sorted oldest first. */
export function mergeEvents(events: readonly NodeEvent[]): readonly ClusterEvent[] {
  const groups: { readonly subject: string; readonly first: NodeEvent; readonly reports: NodeEvent[] }[] = [];
  for (const event of events) {
    const subject = groupingKeyOf(event);
    const same = groups.findLast((each) => each.subject === subject);
    if (same !== undefined && event.at - same.first.at < SAME_MOMENT_MS) same.reports.push(event);
    else groups.push({ subject, first: event, reports: [event] });
  }
  return groups
    .map(({ first, reports }) => ({
      at: first.at,
      level: first.level,
      text: describeEvent(first, reports),
    }))
    .toReversed();
}

/** Returns a grouping key that is equal for different nodes' reports of the same event. */
function groupingKeyOf({ message, about }: NodeEvent): string {
  const { event, term, peer } = about;
  const isOfTerm = event === 'leader' || event === 'leader-lost' || event === 'leader-transfer';
  return `${String(event)} ${isOfTerm ? String(term) : `${message} ${String(peer)}`}`;
}

function describeEvent({ message, about }: NodeEvent, reports: readonly NodeEvent[]): string {
  const nodes = formatList([...new Set(reports.map(({ node }) => node))].toSorted());
  const leader = asString(about['leader']);
  const peer = asString(about['peer']);
  switch (about['event']) {
    case 'leader': {
      const leaderlessMs = Math.max(...reports.map((each) => asNumber(each.about['leaderlessMs']) ?? 0));
      const gap = leaderlessMs === 0 ? '' : ` after ${formatMilliseconds(leaderlessMs)} without a leader`;
      return `${leader} leads${gap} (term ${asNumber(about['term']) ?? 0})`;
    }
    case 'leader-lost':
      return `The leader ${leader} was lost`;
    case 'leader-transfer':
      return `The leader ${leader} is transferring leadership`;
    case 'link-up':
      return `${nodes}: connected to ${peer}`;
    case 'link-down':
      return `${nodes}: connection to ${peer} closed`;
    default:
      return `${nodes}: ${message}${peer === '' || message.includes(peer) ? '' : ` (${peer})`}`;
  }
}
