/**
 * Combines the events of all nodes into one list. An event that several nodes report is listed once. That a
 * node misses its leader is only its view: the list says that the leader was lost if that has ended the
 * leader's term.
 */

import { formatDuration, formatList } from '../../base/format.ts';
import { leaderlessDurationMs, SAME_EVENT_WINDOW_MS } from '../../health/leaderless.ts';
import type { NodeEvent } from './events-report.ts';

export interface ClusterEvent {
  readonly at: number;
  readonly level: string;
  readonly text: string;
}

/** Merges the nodes' reports into a list of events, newest first. `events` must be sorted oldest first. */
export function mergeEvents(events: readonly NodeEvent[]): readonly ClusterEvent[] {
  const lasting = withoutRegainedLeaders(events);
  const groups: { readonly subject: string; readonly first: NodeEvent; readonly reports: NodeEvent[] }[] = [];
  for (const event of lasting) {
    const subject = groupingKeyOf(event);
    const same = groups.findLast((each) => each.subject === subject);
    // A term has one election, however late a node learns of it.
    if (
      same !== undefined &&
      (kindOf(event) === 'leader' || event.at - same.first.at < SAME_EVENT_WINDOW_MS)
    ) {
      same.reports.push(event);
    } else {
      groups.push({ subject, first: event, reports: [event] });
    }
  }
  return groups
    .map(({ first, reports }) => ({
      at: first.at,
      level: first.level,
      text: describeEvent(first, reports, lasting),
    }))
    .toReversed();
}

function kindOf({ about }: NodeEvent): string {
  return String(about['event'] ?? '');
}

function termOf({ about }: NodeEvent): number {
  return Number(about['term'] ?? 0);
}

/**
 * Removes the reports of nodes that missed their leader and found it again: nothing happened to that leader.
 */
function withoutRegainedLeaders(events: readonly NodeEvent[]): readonly NodeEvent[] {
  const regained = events.filter((event) => kindOf(event) === 'leader-regained');
  const isOver = (loss: NodeEvent): boolean =>
    regained.some((each) => each.node === loss.node && termOf(each) === termOf(loss) && each.at >= loss.at);
  return events.filter(
    (event) => kindOf(event) !== 'leader-regained' && !(kindOf(event) === 'leader-lost' && isOver(event)),
  );
}

/** Returns a grouping key that is equal for different nodes' reports of the same event. */
function groupingKeyOf({ message, about }: NodeEvent): string {
  const { event, term, peer } = about;
  if (event === 'empty') return event;
  const isOfTerm = event === 'leader' || event === 'leader-lost' || event === 'leader-transfer';
  return `${String(event)} ${isOfTerm ? String(term) : `${message} ${String(peer)}`}`;
}

/**
 * Whether these reports of a missing leader are the last ones before an election that no transfer has caused.
 */
function hasEndedTerm(
  first: NodeEvent,
  reports: readonly NodeEvent[],
  events: readonly NodeEvent[],
): boolean {
  const term = termOf(first);
  const next = events.find((event) => ['leader', 'ready'].includes(kindOf(event)) && termOf(event) > term);
  if (next === undefined) return reports.some(({ node }) => node === first.about['leader']);
  const last = events.findLast(
    (event) =>
      ['leader-lost', 'leader-transfer'].includes(kindOf(event)) &&
      termOf(event) === term &&
      event.at <= next.at,
  );
  return last !== undefined && reports.includes(last);
}

function describeEvent(
  first: NodeEvent,
  reports: readonly NodeEvent[],
  events: readonly NodeEvent[],
): string {
  const { message, about } = first;
  const nodes = formatList([...new Set(reports.map(({ node }) => node))].toSorted());
  const leader = String(about['leader'] ?? '');
  const peer = String(about['peer'] ?? '');
  switch (String(about['event'])) {
    case 'leader': {
      const leaderlessMs = leaderlessDurationMs(
        reports.map((each) => ({ at: each.at, leaderlessMs: Number(each.about['leaderlessMs'] ?? 0) })),
      );
      const gap = leaderlessMs === 0 ? '' : ` after ${formatDuration(leaderlessMs)} without a leader`;
      return `${leader} elected leader${gap} (term ${termOf(first)})`;
    }
    case 'leader-lost':
      if (hasEndedTerm(first, reports, events)) return `Lost contact with leader ${leader}`;
      return nodes === leader ? `${nodes}: stepped down` : `${nodes}: no contact with a leader`;
    case 'leader-transfer':
      return `Leader ${leader} is transferring leadership`;
    // The message gives advice that is wrong once the node has joined. Until then a finding gives it.
    case 'empty':
      return `${nodes}: started without data`;
    case 'link-up':
      return `${nodes}: connected to ${peer}`;
    case 'link-down':
      return `${nodes}: connection to ${peer} closed`;
    default:
      return `${nodes}: ${message}${peer === '' || message.includes(peer) ? '' : ` (${peer})`}`;
  }
}
