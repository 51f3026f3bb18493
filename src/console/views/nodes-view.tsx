import type { VNode } from 'preact';

import { isConnectedTo, type NodeStatus } from '../../admin/status.ts';
import { formatDuration, formatSize } from '../../base/format.ts';
import { type ClusterReport, isStableRole, progressOf } from '../../health/report.ts';
import type { MemberView } from '../data/cluster-tracker.ts';
import { formatCount } from '../data/format.ts';

const COLUMNS = [
  'Node',
  'State',
  'Term',
  'Committed',
  'Applied',
  'Lag',
  'Keys',
  'Memory',
  'Disk free',
  'Version',
  'Client address',
] as const;

interface NodesProps {
  readonly members: readonly MemberView[];
  readonly cluster: ClusterReport;
  readonly leader: string | null;
  readonly now: number;
}

/** The roles are explicit, because browsers drop those of a table that is shown as cards. */
export function NodesTable(props: NodesProps): VNode {
  return (
    <table id="nodes" role="table" aria-label="Nodes">
      <thead role="rowgroup">
        <tr role="row">
          {COLUMNS.map((name) => (
            <th scope="col" role="columnheader">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody role="rowgroup">{props.members.map((member) => nodeRow(member, props))}</tbody>
    </table>
  );
}

function nodeRow(member: MemberView, { cluster, leader, now }: NodesProps): VNode {
  const { id, report, address, condition } = member;
  // A forked or retired node keeps its data, but has not loaded it. Its zeros would make it look empty.
  const isLoaded = report?.phase !== 'forked' && report?.phase !== 'retired';
  const current = condition === 'responding' && isLoaded ? report : null;
  const cells = current === null ? COLUMNS.slice(2, -1).map(() => '–') : figuresOf(member, current, cluster);
  const state = stateBadgeOf(member, leader);
  return (
    <tr key={id} role="row" class={isStableRole(member.role) ? condition : member.role}>
      <th scope="row" role="rowheader">
        {id} {member.zone !== null && <small>in {member.zone}</small>}
      </th>
      <td role="cell" data-label="State">
        <span class={`state ${state.kind}`}>{state.name}</span> {uptimeText(member, now)}
      </td>
      {cells.map((text, index) => (
        <td role="cell" data-label={COLUMNS[index + 2]}>
          {text}
        </td>
      ))}
      <td role="cell" data-label="Client address">
        {address === '' ? '–' : <a href={`//${address}/`}>{address}</a>}
      </td>
    </tr>
  );
}

function figuresOf({ role }: MemberView, status: NodeStatus, cluster: ClusterReport): (string | VNode)[] {
  const { term, stalenessMs, residentBytes, heap, freeBytes, version } = status;
  const { commitIndex, appliedIndex, lag, keyCount } = progressOf(cluster, status);
  return [
    ...[term, commitIndex, appliedIndex].map(formatCount),
    role === 'replica' && stalenessMs !== null ? formatDuration(stalenessMs) : formatCount(lag),
    formatCount(keyCount),
    <div>
      <div>{residentBytes === null ? '–' : `${formatSize(residentBytes)} resident`}</div>
      <small>{heap !== null && `heap ${formatSize(heap.liveBytes)} of ${formatSize(heap.limitBytes)}`}</small>
    </div>,
    freeBytes === null ? '–' : formatSize(freeBytes),
    version,
  ];
}

/**
 * Returns a node's uptime, or when a failed node last responded. The downtime is unknown, because the node
 * may have failed before the page was opened, or while it was hidden.
 */
function uptimeText({ role, condition, lastSeenAt, report }: MemberView, now: number): string {
  if (report === null) return '';
  if (condition === 'down') return isStableRole(role) ? `seen ${formatDuration(now - lastSeenAt)} ago` : '';
  return condition === 'responding' ? `up ${formatDuration(report.uptimeMs)}` : '';
}

function stateBadgeOf(
  { id, role, condition, report }: MemberView,
  leader: string | null,
): { readonly kind: string; readonly name: string } {
  if (!isStableRole(role) && id !== leader) return { kind: 'plain', name: capitalized(role) };
  if (condition === 'down') return { kind: 'bad', name: 'Down' };
  if (condition === 'responding' && report?.phase === 'forked') return { kind: 'bad', name: 'Diverged' };
  if (id === leader) return { kind: 'leader', name: 'Leader' };
  if (condition === 'hidden') return { kind: 'plain', name: 'Running' };
  if (condition === 'unknown' || report === null) return { kind: 'plain', name: 'Connecting' };
  const name = stateLabelOf(report);
  if (name !== 'Follower') return { kind: 'warn', name };
  return { kind: 'plain', name: role === 'replica' ? 'Replica' : name };
}

/** Returns the state of a node other than the leader of the newest term. */
function stateLabelOf({ phase, role, isCatchingUp, leader }: NodeStatus): string {
  if (phase !== 'serving') return capitalized(phase);
  if (role === 'leader') return 'Stale leader';
  if (leader === null) return 'No leader';
  return isCatchingUp ? 'Catching up' : 'Follower';
}

function capitalized(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}

/** Returns the connection matrix: each row shows to which other nodes one node reports a connection. */
export function LinksTable({ members }: Pick<NodesProps, 'members'>): VNode {
  return (
    <table id="links" aria-label="Connectivity">
      <thead>
        <tr>
          <td />
          {members.map(({ id }) => (
            <th scope="col">{id}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map((from) => (
          <tr>
            <th scope="row">{from.id}</th>
            {members.map((to) => linkCell(from, to))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function linkCell(from: MemberView, to: MemberView): VNode {
  if (from.id === to.id) return <td class="self" />;
  const [kind, sign, words] =
    from.condition !== 'responding' || from.report === null
      ? ['unknown', '·', 'unknown']
      : isConnectedTo(from.report, to.id)
        ? ['up', '✓', 'connected']
        : ['broken', '✕', 'not connected'];
  return (
    <td class={kind}>
      <span aria-hidden="true">{sign}</span>
      <span class="spoken">{words}</span>
    </td>
  );
}
