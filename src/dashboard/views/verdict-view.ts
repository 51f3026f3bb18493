import { CAUSES, type Finding, isAlarm, type Level } from '../../health/causes.ts';
import type { Member } from '../data/cluster.ts';
import { el, type Tree, type TreeElement } from './tree.ts';
import type { Tone, Verdict } from '../data/verdict.ts';
import { duration } from '../data/format.ts';

/** The symbol for each severity, so that severity is not shown by colour alone. */
const SIGNS: Readonly<Record<Tone | 'note', string>> = { good: '✓', warn: '!', bad: '✕', note: 'i' };
const STYLES: Readonly<Record<Level, Tone | 'note'>> = { critical: 'bad', warning: 'warn', note: 'note' };

/** Returns the summary at the top of the page. `leaderSince` is when the leader took over; null if that is unknown. */
export function verdictView(
  verdict: Verdict,
  members: readonly Member[],
  leaderSince: number | null,
  now: number,
): readonly Tree[] {
  const { tone, headline, leader, term } = verdict;
  const since = leaderSince === null ? 'leads' : `has led for ${duration(now - leaderSince)}`;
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
    el('ul', { class: 'pips', 'aria-hidden': 'true' }, ...members.map((member) => pip(member, verdict))),
  ];
}

function pip({ id, role, condition }: Member, { leader, findings }: Verdict): TreeElement {
  const isTroubled = findings.some((finding) => finding.nodes.includes(id) && isAlarm(finding));
  const isWorse = condition === 'answers' && isTroubled;
  // Draw non-voting members in a pale colour, by reusing the CSS class `unknown`.
  const state = role === 'voter' ? condition : 'unknown';
  return el('li', { class: id === leader ? 'leader' : isWorse ? 'troubled' : state }, id);
}

export function findingsView(findings: readonly Finding[]): readonly Tree[] {
  return findings.map(({ cause, what, command }, place) => {
    const style = STYLES[CAUSES[cause].level];
    // Consecutive findings with the same command show it only once, below the last of them.
    const remedy = findings[place + 1]?.command === command ? [] : [el('code', {}, command)];
    return el(
      'li',
      { class: style, 'data-cause': cause },
      el('span', { class: `sign ${style}`, 'aria-hidden': 'true' }, SIGNS[style]),
      el('span', {}, what, ...remedy),
    );
  });
}
