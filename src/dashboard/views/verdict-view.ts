import type { Member } from '../data/cluster.ts';
import { el, type Tree, type TreeElement } from './tree.ts';
import type { Tone, Trouble, Verdict } from '../data/verdict.ts';
import { duration } from '../data/format.ts';

/** The symbol for each severity, so that severity is not shown by colour alone. */
const SIGNS: Readonly<Record<Tone | 'note', string>> = { good: '✓', warn: '!', bad: '✕', note: 'i' };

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

function pip({ id, role, condition }: Member, { leader, troubles }: Verdict): TreeElement {
  const isTroubled = troubles.some(({ node, tone }) => node === id && tone !== 'note');
  const isWorse = condition === 'answers' && isTroubled;
  // Draw non-voting members in a pale colour, by reusing the CSS class `unknown`.
  const state = role === 'voter' ? condition : 'unknown';
  return el('li', { class: id === leader ? 'leader' : isWorse ? 'troubled' : state }, id);
}

export function troublesView(troubles: readonly Trouble[]): readonly Tree[] {
  return troubles.map(({ tone, node, text }) =>
    el(
      'li',
      { class: tone },
      el('span', { class: `sign ${tone}`, 'aria-hidden': 'true' }, SIGNS[tone]),
      el('span', {}, el('b', {}, node), ` ${text}`),
    ),
  );
}
