import { formatDuration as formatAge } from '../../health/format.ts';
import { isLastingRole } from '../../health/report.ts';
import { isLinked, type ParsedStatus } from '../../health/status.ts';
import type { MemberView } from '../data/cluster-tracker.ts';
import { el, type VirtualNode, type VirtualElement } from './virtual-dom.ts';
import { formatBytes, formatCount, formatDuration } from '../data/format.ts';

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

export function nodesView(
  members: readonly MemberView[],
  leader: string | null,
  now: number,
): readonly VirtualNode[] {
  const heads = COLUMNS.map((name) => el('th', { scope: 'col', role: 'columnheader' }, name));
  return [
    el('thead', { role: 'rowgroup' }, el('tr', { role: 'row' }, ...heads)),
    el('tbody', { role: 'rowgroup' }, ...members.map((member) => nodeRow(member, leader, now))),
  ];
}

function nodeRow(member: MemberView, leader: string | null, now: number): VirtualElement {
  const { id, report, address, condition } = member;
  // A forked or retired node keeps its data, but has not loaded it. Its zeros would make it look empty.
  const isLoaded = report?.phase !== 'forked' && report?.phase !== 'retired';
  const current = condition === 'responding' && isLoaded ? report : null;
  const cells = [
    current === null ? '–' : formatCount(current.term),
    current === null ? '–' : formatCount(current.commitIndex),
    current === null ? '–' : formatCount(current.appliedIndex),
    current === null ? '–' : lagText(member, current),
    current === null ? '–' : formatCount(current.keyCount),
    current === null || current.freeBytes === null ? '–' : formatBytes(current.freeBytes),
  ];
  const state = stateBadgeOf(member, leader);
  return el(
    'tr',
    { role: 'row', class: isLastingRole(member.role) ? condition : member.role },
    el('th', { scope: 'row', role: 'rowheader' }, id, ...zoneLabel(member)),
    cell('State', el('span', { class: `state ${state.kind}` }, state.name), ` ${uptimeText(member, now)}`),
    ...cells.map((text, index) => cell(COLUMNS[index + 2] ?? '', text)),
    cell('Clients at', address === '' ? '–' : el('a', { href: `//${address}/` }, address)),
  );
}

function zoneLabel({ zone }: MemberView): readonly VirtualNode[] {
  return zone === null ? [] : [' ', el('small', {}, `in ${zone}`)];
}

function cell(label: string, ...children: readonly VirtualNode[]): VirtualElement {
  return el('td', { role: 'cell', 'data-label': label }, ...children);
}

/** Returns the age of a replica's state, and for other members the number of entries that they lack. */
function lagText({ role, behind }: MemberView, { stateAgeMs }: ParsedStatus): string {
  return role === 'replica' && stateAgeMs !== null ? formatAge(stateAgeMs) : formatCount(behind);
}

/** Returns the text for a node's uptime, or for a failed node's downtime. Returns an empty string in other cases. */
function uptimeText({ role, condition, since, report }: MemberView, now: number): string {
  if (condition === 'down') return isLastingRole(role) ? `for ${formatDuration(now - since)}` : '';
  return condition === 'responding' && report !== null ? `up ${formatDuration(report.uptimeMs)}` : '';
}

function stateBadgeOf(
  { id, role, condition, report }: MemberView,
  leader: string | null,
): { readonly kind: string; readonly name: string } {
  if (!isLastingRole(role) && id !== leader) return { kind: 'plain', name: capitalised(role) };
  if (condition === 'down') return { kind: 'bad', name: 'Down' };
  if (condition === 'responding' && report?.phase === 'forked') return { kind: 'bad', name: 'Forked' };
  if (id === leader) return { kind: 'leader', name: 'Leader' };
  if (condition === 'hidden') return { kind: 'plain', name: 'Running' };
  if (condition === 'unknown' || report === null) return { kind: 'plain', name: 'Asking' };
  const name = stateLabelOf(report);
  if (name !== 'Follower') return { kind: 'warn', name };
  return { kind: 'plain', name: role === 'replica' ? 'Replica' : name };
}

function stateLabelOf({ phase, isBehind, leader }: ParsedStatus): string {
  if (phase !== 'serving') return capitalised(phase);
  if (leader === null) return 'No leader';
  return isBehind ? 'Catching up' : 'Follower';
}

function capitalised(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}

/** Returns the connection matrix: each row shows to which other nodes one node reports a connection. */
export function connectionMatrixView(members: readonly MemberView[]): readonly VirtualNode[] {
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

function linkCell(from: MemberView, to: MemberView): VirtualElement {
  if (from.id === to.id) return el('td', { class: 'self' });
  const [kind, sign, words] =
    from.condition !== 'responding' || from.report === null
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
