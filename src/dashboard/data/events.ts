/** Combines the events of all nodes into one list. An event that several nodes report is listed once. */
import { numberOf, textOf } from './json.ts';
import type { NodeEvent } from './past-report.ts';
import { list, milliseconds } from './format.ts';

export interface Happening {
  readonly at: number;
  readonly level: string;
  readonly text: string;
}

/** Matching reports from several nodes are merged into one event if they are less than this far apart. */
const SAME_MOMENT_MS = 2_000;

/** Merges the nodes' reports into a list of events, newest first. `events` must be sorted oldest first. */
export function happeningsIn(events: readonly NodeEvent[]): readonly Happening[] {
  const groups: { readonly subject: string; readonly first: NodeEvent; readonly told: NodeEvent[] }[] = [];
  for (const event of events) {
    const subject = subjectOf(event);
    const same = groups.findLast((each) => each.subject === subject);
    if (same !== undefined && event.at - same.first.at < SAME_MOMENT_MS) same.told.push(event);
    else groups.push({ subject, first: event, told: [event] });
  }
  return groups
    .map(({ first, told }) => ({ at: first.at, level: first.level, text: wordsOf(first, told) }))
    .toReversed();
}

/** Returns a grouping key that is equal for different nodes' reports of the same event. */
function subjectOf({ message, about }: NodeEvent): string {
  const { event, term, peer } = about;
  const isOfTerm = event === 'leader' || event === 'leader-lost' || event === 'leader-handover';
  return `${String(event)} ${isOfTerm ? String(term) : `${message} ${String(peer)}`}`;
}

function wordsOf({ message, about }: NodeEvent, told: readonly NodeEvent[]): string {
  const nodes = list([...new Set(told.map(({ node }) => node))].toSorted());
  const leader = textOf(about['leader']);
  const peer = textOf(about['peer']);
  switch (about['event']) {
    case 'leader': {
      const withoutMs = Math.max(...told.map((each) => numberOf(each.about['withoutMs']) ?? 0));
      const gap = withoutMs === 0 ? '' : ` after ${milliseconds(withoutMs)} without a leader`;
      return `${leader} leads${gap} (term ${numberOf(about['term']) ?? 0})`;
    }
    case 'leader-lost':
      return `The leader ${leader} was lost`;
    case 'leader-handover':
      return `The leader ${leader} is handing over`;
    case 'link-up':
      return `${nodes}: connected to ${peer}`;
    case 'link-down':
      return `${nodes}: connection to ${peer} closed`;
    default:
      return `${nodes}: ${message}${peer === '' || message.includes(peer) ? '' : ` (${peer})`}`;
  }
}
