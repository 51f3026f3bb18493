import { isLinked, type KnownStatus } from '../../health/status.ts';
import type { Member } from '../data/cluster.ts';
import { el, type Tree, type TreeElement } from './tree.ts';
import { bytes, count, duration } from '../data/format.ts';

const COLUMNS = [
  'Node',
  'State',
  'Term',
  'Committed',
  'Applied',
  'Behind',
  'Keys',
  'Disk free',
  'Clients at',
] as const;

export function nodesView(members: readonly Member[], leader: string | null, now: number): readonly Tree[] {
  const heads = COLUMNS.map((name) => el('th', { scope: 'col', role: 'columnheader' }, name));
  return [
    el('thead', { role: 'rowgroup' }, el('tr', { role: 'row' }, ...heads)),
    el('tbody', { role: 'rowgroup' }, ...members.map((member) => nodeRow(member, leader, now))),
  ];
}

function nodeRow(member: Member, leader: string | null, now: number): TreeElement {
  const { id, report, address, condition, behind } = member;
  // A forked node keeps its data, but has not loaded it. Its zeros would make it look empty.
  const current = condition === 'answers' && report?.phase !== 'forked' ? report : null;
  const cells = [
    current === null ? '–' : count(current.term),
    current === null ? '–' : count(current.commitIndex),
    current === null ? '–' : count(current.appliedIndex),
    current === null ? '–' : count(behind),
    current === null ? '–' : count(current.keyCount),
    current === null || current.freeBytes === null ? '–' : bytes(current.freeBytes),
  ];
  const state = stateOf(member, leader);
  return el(
    'tr',
    { role: 'row', class: member.role === 'voter' ? condition : member.role },
    el('th', { scope: 'row', role: 'rowheader' }, id),
    cell('State', el('span', { class: `state ${state.kind}` }, state.name), ` ${sinceOf(member, now)}`),
    ...cells.map((text, place) => cell(COLUMNS[place + 2] ?? '', text)),
    cell('Clients at', address === '' ? '–' : el('a', { href: `//${address}/` }, address)),
  );
}

function cell(label: string, ...children: readonly Tree[]): TreeElement {
  return el('td', { role: 'cell', 'data-label': label }, ...children);
}

/** Returns the text for a node's uptime, or for a failed voter's downtime. Returns an empty string in other cases. */
function sinceOf({ role, condition, since, report }: Member, now: number): string {
  if (condition === 'down') return role === 'voter' ? `for ${duration(now - since)}` : '';
  return condition === 'answers' && report !== null ? `up ${duration(report.uptimeMs)}` : '';
}

function stateOf(
  { id, role, condition, report }: Member,
  leader: string | null,
): { readonly kind: string; readonly name: string } {
  if (role !== 'voter' && id !== leader) return { kind: 'plain', name: capitalised(role) };
  if (condition === 'down') return { kind: 'bad', name: 'Down' };
  if (condition === 'answers' && report?.phase === 'forked') return { kind: 'bad', name: 'Forked' };
  if (id === leader) return { kind: 'leader', name: 'Leader' };
  if (condition === 'hidden') return { kind: 'plain', name: 'Running' };
  if (condition === 'unknown' || report === null) return { kind: 'plain', name: 'Asking' };
  const name = nameOf(report);
  return { kind: name === 'Follower' ? 'plain' : 'warn', name };
}

function nameOf({ phase, isBehind, leader }: KnownStatus): string {
  if (phase !== 'serving') return capitalised(phase);
  if (leader === null) return 'No leader';
  return isBehind ? 'Catching up' : 'Follower';
}

function capitalised(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}

/** Returns the connection matrix: each row shows to which other nodes one node reports a connection. */
export function linksView(members: readonly Member[]): readonly Tree[] {
  const heads = members.map(({ id }) => el('th', { scope: 'col' }, id));
  return [
    el('thead', {}, el('tr', {}, el('td', {}), ...heads)),
    el(
      'tbody',
      {},
      ...members.map((from) =>
        el('tr', {}, el('th', { scope: 'row' }, from.id), ...members.map((to) => linkCell(from, to))),
      ),
    ),
  ];
}

function linkCell(from: Member, to: Member): TreeElement {
  if (from.id === to.id) return el('td', { class: 'self' });
  const [kind, sign, words] =
    from.condition !== 'answers' || from.report === null
      ? ['unknown', '·', 'unknown']
      : isLinked(from.report, to.id)
        ? ['up', '✓', 'linked']
        : ['broken', '✕', 'not connected'];
  return el(
    'td',
    { class: kind },
    el('span', { 'aria-hidden': 'true' }, sign),
    el('span', { class: 'spoken' }, words),
  );
}
