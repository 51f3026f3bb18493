/** Finds what has gone wrong repeatedly in the last 15 minutes, although it may work at this moment. */
import {
  INCIDENT_THRESHOLD_MS,
  INCIDENT_WINDOW_MS,
  type IncidentKind,
  type Incidents,
  TIME_PAUSE_INCIDENT_MS,
} from '../admin/incidents.ts';
import { formatDuration } from '../base/format.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { formatPairs } from './links.ts';
import { withHostComment } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

/** The incidents that the node `by` has counted. */
interface Counted extends Incidents {
  readonly by: string;
}

/** Returns the incidents of a kind, leaving out the counts below `minCount`. */
type Select = (kind: IncidentKind, minCount?: number) => readonly Counted[];

/**
 * `present` has the findings about the present. A slow process or disk explains late messages, and is named
 * instead.
 */
export function checkRecentIncidents(
  facts: HealthCheckInput,
  present: readonly Finding[],
): readonly Finding[] {
  const members = new Set([...facts.responding, ...facts.unreachable].map(({ id }) => id));
  const all = facts.responding
    .flatMap(({ id, status }) => status.incidents.map((each) => ({ ...each, by: id })))
    .filter(({ kind, peer }) => peer === null || kind === 'failover' || members.has(peer));
  const unexplainedBy = (findings: readonly Finding[]): Select => {
    const named = new Set(findings.flatMap(({ nodes }) => nodes));
    const rest = all.filter(({ by, peer }) => !named.has(by) && !named.has(peer ?? by));
    return (kind, minCount = 1) => rest.filter((each) => each.kind === kind && each.count >= minCount);
  };
  const select = unexplainedBy([]);
  const slow = present.filter(({ cause }) => ['disk-slow', 'disk-stalled', 'event-loop-lag'].includes(cause));
  const pauses = checkPauses(select);
  const syncs = checkSyncs(unexplainedBy([...slow, ...pauses]));
  const serving = facts.responding.flatMap(({ id, status }) => (status.phase === 'serving' ? id : []));
  return [
    ...checkRestarts(select),
    ...checkElections(select),
    ...checkCommitTimes(select),
    ...checkExpiryDelays(select),
    ...pauses,
    ...syncs,
    ...checkReconnects(unexplainedBy(pauses)),
    ...checkLateMessages(unexplainedBy([...slow, ...pauses, ...syncs])),
    ...checkRejections(select),
    ...checkWipes(select),
    ...select('repair').flatMap((each) => (serving.includes(each.by) ? repairFinding(each) : [])),
  ];
}

function checkRestarts(select: Select): readonly Finding[] {
  const crashes = sumOf(select('crash')) >= threshold('crashes') ? select('crash') : [];
  // Peers count too, because the node may be down now, or may lose its directory at each start.
  const restarts = select('restart', threshold('restarts')).toSorted((a, b) => b.count - a.count);
  const all = [...crashes, ...restarts];
  const nodes = distinct(all.map(({ by, peer }) => peer ?? by));
  const found = nodes.flatMap((id) => all.find(({ by, peer }) => (peer ?? by) === id) ?? []);
  if (found.length === 0) return [];
  const each = found.map(
    ({ by, peer, kind, count }) =>
      `${peer ?? by} ${kind === 'crash' ? 'crashed or was killed' : 'restarted'} ${times(count)}`,
  );
  const what = `${each.join(', ')} ${period(found)}. Check the node's log before each restart. If it shows no error or signal, check whether the OOM killer or a supervisor killed the process`;
  return [{ cause: 'node-restarts', nodes, what, command: null }];
}

function checkElections(select: Select): readonly Finding[] {
  const lost = mostCompleteReport(select('failover'));
  if (sumOf(lost) >= threshold('repeats')) {
    const leaders = lost.map(({ peer, count }) => `${peer} ${times(count)}`).join(', ');
    const what = `the leader was lost ${times(sumOf(lost))} ${period(lost)}: ${leaders}. The longest election took ${longest(lost)}. If no other cause is reported, check for packet loss or election timeouts that are too short for this network`;
    return [{ cause: 'elections-frequent', nodes: [], what, command: 'quorate report' }];
  }
  const changes = mostCompleteReport(select('leader-change'));
  if (sumOf(changes) <= threshold('leaderChanges')) return [];
  const what = `the leader has changed ${times(sumOf(changes))} ${period(changes)}, mostly by transfers: if they were not planned, check the audit log to see who requested them`;
  return [{ cause: 'transfers-frequent', nodes: [], what, command: null }];
}

function checkCommitTimes(select: Select): readonly Finding[] {
  const slow = select('slow-commit');
  if (sumOf(slow) < threshold('slowSeconds')) return [];
  const what = `commits were slow for ${sumOf(slow)} s ${period(slow)}: the leader waited up to ${longest(slow)} for a quorum. If no disk or process problem is reported, check for packet loss or insufficient bandwidth between the voters`;
  return [{ cause: 'commits-slow', nodes: [], what, command: null }];
}

function checkExpiryDelays(select: Select): readonly Finding[] {
  const reasons: string[] = [];
  const grace = select('lease-grace');
  if (longestMsOf(grace) >= threshold('expiryDelayMs')) {
    reasons.push(
      `lease expiry was delayed by up to ${longest(grace)} ${period(grace)}: the leader gave clients a grace period to reconnect after a node failure or leader change`,
    );
  }
  const pauses = select('cluster-time-pause');
  const pausedMs = longestMsOf(pauses) + (sumOf(pauses) - 1) * TIME_PAUSE_INCIDENT_MS;
  if (pausedMs >= threshold('expiryDelayMs')) {
    reasons.push(
      `leases, TTLs and job delays were paused for at least ${formatDuration(pausedMs)} ${period(pauses)}: the cluster had no leader, or its leader could not commit`,
    );
  }
  return reasons.map((what) => ({ cause: 'expiry-delayed', nodes: [], what, command: null }));
}

function checkPauses(select: Select): readonly Finding[] {
  return select('pause', threshold('repeats')).map((each) => ({
    cause: 'node-pauses',
    nodes: [each.by],
    what: `${each.by} paused ${times(each.count)} ${period([each])}, for up to ${longest([each])}: check for CPU throttling, swapping, a nearly full heap, or a suspended process or VM`,
    command: withHostComment(each.by, 'vmstat 1 5'),
  }));
}

function checkSyncs(select: Select): readonly Finding[] {
  return select('slow-sync', threshold('repeats')).map((each) => ({
    cause: 'disk-pauses',
    nodes: [each.by],
    what: `fsync on ${each.by} took at least ${INCIDENT_THRESHOLD_MS} ms ${times(each.count)} ${period([each])}, and up to ${longest([each])}: check for competing disk I/O or provider throttling`,
    command: withHostComment(each.by, 'iostat -x 1 5'),
  }));
}

function checkReconnects(select: Select): readonly Finding[] {
  const broken = select('reconnect', threshold('repeats'));
  if (broken.length === 0) return [];
  const pairs = broken.map(pairOf);
  const what = `the connection ${formatPairs(pairs)} dropped up to ${times(Math.max(...broken.map(({ count }) => count)))} ${period(broken)}, while the nodes were running: check for packet loss, or a firewall or proxy that closes connections`;
  return [{ cause: 'link-flapping', nodes: distinct(pairs.flat()), what, command: null }];
}

function checkLateMessages(select: Select): readonly Finding[] {
  const trips = select('slow-round-trip', threshold('slowSeconds'));
  const late = [...trips, ...select('late-heartbeats', threshold('lateHeartbeatSeconds'))];
  if (late.length === 0) return [];
  const pairs = late.map(pairOf);
  const worst = trips.length === 0 ? '' : `, and a round trip took up to ${longest(trips)}`;
  const what = `messages ${formatPairs(pairs)} were frequently delayed ${period(late)}${worst}: check for packet loss, insufficient bandwidth or CPU starvation`;
  return [{ cause: 'link-slow', nodes: distinct(pairs.flat()), what, command: null }];
}

function checkRejections(select: Select): readonly Finding[] {
  return [...select('port-full'), ...select('overload', threshold('slowSeconds'))].map((each) => ({
    cause: 'clients-rejected',
    nodes: [each.by],
    what:
      each.kind === 'overload'
        ? `${each.by} rejected requests with OVERLOADED for ${each.count} s ${period([each])}: check the console for the busiest clients`
        : `${each.by} reached its client connection limit ${period([each])}: check for connection leaks, or increase maxConnections and the open file limit`,
    command: null,
  }));
}

function checkWipes(select: Select): readonly Finding[] {
  const wipes = select('wipe');
  return distinct(wipes.flatMap(({ peer }) => peer ?? [])).map((id) => {
    const lastMsAgo = Math.min(...wipes.filter(({ peer }) => peer === id).map((each) => each.lastMsAgo));
    const what = `${id} restarted with an empty data directory ${formatDuration(lastMsAgo)} ago. Unless you replaced the node, check that its volume is persistent and mounted: the cluster loses quorum if a majority of nodes lose their data`;
    return { cause: 'node-wiped', nodes: [id], what, command: null };
  });
}

function repairFinding({ by, lastMsAgo }: Counted): Finding {
  const what = `${by} found corrupt or missing data ${formatDuration(lastMsAgo)} ago; see its log for details. Check whether the disk is failing:`;
  return {
    cause: 'node-repaired',
    nodes: [by],
    what,
    command: withHostComment(by, 'dmesg --level err,warn | tail'),
  };
}

/** Of incidents that every node counts, returns those of the node that has missed the fewest. */
function mostCompleteReport(all: readonly Counted[]): readonly Counted[] {
  const accounts = all.map(({ by }) => all.filter((each) => each.by === by));
  return accounts.toSorted((a, b) => sumOf(b) - sumOf(a))[0] ?? [];
}

function sumOf(all: readonly Counted[]): number {
  return all.reduce((sum, { count }) => sum + count, 0);
}

function pairOf({ by, peer }: Counted): readonly string[] {
  return [by, peer ?? by];
}

function distinct(ids: readonly string[]): readonly string[] {
  return [...new Set(ids)].toSorted();
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}

function longest(all: readonly Counted[]): string {
  return formatDuration(longestMsOf(all));
}

function longestMsOf(all: readonly Counted[]): number {
  return Math.max(0, ...all.map(({ longestMs }) => longestMs ?? 0));
}

function period(all: readonly Counted[]): string {
  const lastMsAgo = Math.min(...all.map((each) => each.lastMsAgo));
  return `in the last ${formatDuration(INCIDENT_WINDOW_MS)} (most recently ${formatDuration(lastMsAgo)} ago)`;
}
