import { CAUSES, type Finding, needsAction, type Severity } from '../../health/finding-causes.ts';
import type { MemberView } from '../data/cluster-tracker.ts';
import { el, type VirtualNode, type VirtualElement } from './virtual-dom.ts';
import type { StatusTone, HealthSummary } from '../data/health-summary.ts';
import { formatDuration } from '../data/format.ts';

/** The symbol for each severity, so that severity is not shown by colour alone. */
const SIGNS: Readonly<Record<StatusTone | 'note', string>> = { good: '✓', warn: '!', bad: '✕', note: 'i' };
const STYLES: Readonly<Record<Severity, StatusTone | 'note'>> = {
  critical: 'bad',
  warning: 'warn',
  note: 'note',
};

/** Returns the summary at the top of the page. `leaderSince` is when the leader took over; null if that is unknown. */
export function summaryView(
  summary: HealthSummary,
  members: readonly MemberView[],
  leaderSince: number | null,
  now: number,
): readonly VirtualNode[] {
  const { tone, headline, leader, term } = summary;
  const since = leaderSince === null ? 'leads' : `has led for ${formatDuration(now - leaderSince)}`;
  const leads = `${leader === null ? 'No leader' : `${leader} ${since}`} · term ${term}`;
  return [
    el('span', { class: `sign ${tone}`, 'aria-hidden': 'true' }, SIGNS[tone]),
    el(
      'div',
      {},
      el('p', { class: 'headline', role: 'status' }, headline),
      el('p', { class: 'leads' }, term === 0 ? '' : leads),
    ),
    // Hide the node badges from screen readers, because the table of nodes has the same information.
    el(
      'ul',
      { class: 'badges', 'aria-hidden': 'true' },
      ...members.map((member) => nodeBadge(member, summary)),
    ),
  ];
}

function nodeBadge({ id, role, condition }: MemberView, { leader, findings }: HealthSummary): VirtualElement {
  const isTroubled = findings.some((finding) => finding.nodes.includes(id) && needsAction(finding));
  const isWorse = condition === 'responding' && isTroubled;
  // Draw non-voting members in a pale colour, by reusing the CSS class `unknown`.
  const state = role === 'voter' || (role === 'replica' && condition === 'down') ? condition : 'unknown';
  return el('li', { class: id === leader ? 'leader' : isWorse ? 'troubled' : state }, id);
}

export function findingsView(findings: readonly Finding[]): readonly VirtualNode[] {
  return findings.map(({ cause, what, command }, index) => {
    const style = STYLES[CAUSES[cause].level];
    // Consecutive findings with the same command show it only once, below the last of them.
    const remedy =
      command === null || findings[index + 1]?.command === command ? [] : [el('code', {}, command)];
    return el(
      'li',
      { class: style, 'data-cause': cause },
      el('span', { class: `sign ${style}`, 'aria-hidden': 'true' }, SIGNS[style]),
      el('span', {}, what, ...remedy),
    );
  });
}
