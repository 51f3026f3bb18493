/** Finds what has gone wrong repeatedly in the last quarter of an hour, although it may work at this moment. */
import { INCIDENT_WINDOW_MS, type IncidentKind, type Incidents, SLOW_MS } from '../admin/incidents.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import type { Finding } from './finding-causes.ts';
import { formatDuration } from './format.ts';
import { formatPairs } from './links.ts';
import { withHostComment } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

/** The incidents that the node `by` has counted. */
interface Counted extends Incidents {
  readonly by: string;
}

/** Returns the incidents of a kind, leaving out the counts below `minCount`. */
type Select = (kind: IncidentKind, minCount?: number) => readonly Counted[];

/** `present` has the findings about the present. A slow process or disk explains late messages, and is named instead. */
export function checkRecentIncidents(facts: ClusterFacts, present: readonly Finding[]): readonly Finding[] {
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
    ...pauses,
    ...syncs,
    ...checkReconnects(unexplainedBy(pauses)),
    ...checkLateMessages(unexplainedBy([...slow, ...pauses, ...syncs])),
    ...checkRejections(select),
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
  const what = `${each.join(', ')} ${period(found)}. Read the lines before each start in the node's log. If they name no error or signal, look for a lack of memory, or for a supervisor that kills it`;
  return [{ cause: 'node-restarts', nodes, what, command: null }];
}

function checkElections(select: Select): readonly Finding[] {
  const lost = mostCompleteReport(select('failover'));
  if (sumOf(lost) >= threshold('repeats')) {
    const leaders = lost.map(({ peer, count }) => `${peer} ${times(count)}`).join(', ');
    const what = `the leader was lost ${times(sumOf(lost))} ${period(lost)}: ${leaders}. The longest election took ${longest(lost)}. Unless another finding has the cause, look for lost packets, or election timeouts that are too short for this network`;
    return [{ cause: 'elections-frequent', nodes: [], what, command: 'quorate report' }];
  }
  const changes = mostCompleteReport(select('leader-change'));
  if (sumOf(changes) <= threshold('leaderChanges')) return [];
  const what = `the leader has changed ${times(sumOf(changes))} ${period(changes)}, mostly by transfers: if they were not planned, the audit trail shows who has asked for them`;
  return [{ cause: 'transfers-frequent', nodes: [], what, command: null }];
}

function checkCommitTimes(select: Select): readonly Finding[] {
  const slow = select('slow-commit');
  if (sumOf(slow) < threshold('slowSeconds')) return [];
  const what = `commits were slow for ${sumOf(slow)} s ${period(slow)}: the leader waited up to ${longest(slow)} for a majority. Unless another finding names a disk or a process, look for lost packets or too little bandwidth between the voters`;
  return [{ cause: 'commits-slow', nodes: [], what, command: null }];
}

function checkPauses(select: Select): readonly Finding[] {
  return select('pause', threshold('repeats')).map((each) => ({
    cause: 'node-pauses',
    nodes: [each.by],
    what: `the process of ${each.by} stood still ${times(each.count)} ${period([each])}, for up to ${longest([each])}: look for a CPU limit, swapping, a nearly full heap, or a program that freezes it or its machine`,
    command: withHostComment(each.by, 'vmstat 1 5'),
  }));
}

function checkSyncs(select: Select): readonly Finding[] {
  return select('slow-sync', threshold('repeats')).map((each) => ({
    cause: 'disk-pauses',
    nodes: [each.by],
    what: `the disk of ${each.by} took ${SLOW_MS} ms or more for a sync ${times(each.count)} ${period([each])}, and up to ${longest([each])}: find what else uses it, or whether its provider limits it`,
    command: withHostComment(each.by, 'iostat -x 1 5'),
  }));
}

function checkReconnects(select: Select): readonly Finding[] {
  const broken = select('reconnect', threshold('repeats'));
  if (broken.length === 0) return [];
  const pairs = broken.map(pairOf);
  const what = `the connection ${formatPairs(pairs)} broke up to ${times(Math.max(...broken.map(({ count }) => count)))} ${period(broken)}, while the nodes were running: look for lost packets, or a firewall or proxy that ends connections`;
  return [{ cause: 'link-flapping', nodes: distinct(pairs.flat()), what, command: null }];
}

function checkLateMessages(select: Select): readonly Finding[] {
  const trips = select('slow-round-trip', threshold('slowSeconds'));
  const late = [...trips, ...select('late-heartbeats', threshold('lateHeartbeatSeconds'))];
  if (late.length === 0) return [];
  const pairs = late.map(pairOf);
  const worst = trips.length === 0 ? '' : `, and a round trip took up to ${longest(trips)}`;
  const what = `messages ${formatPairs(pairs)} were often late ${period(late)}${worst}: look for lost packets, too little bandwidth, or a machine that is short of CPU`;
  return [{ cause: 'link-slow', nodes: distinct(pairs.flat()), what, command: null }];
}

function checkRejections(select: Select): readonly Finding[] {
  return [...select('port-full'), ...select('overload', threshold('slowSeconds'))].map((each) => ({
    cause: 'clients-rejected',
    nodes: [each.by],
    what:
      each.kind === 'overload'
        ? `${each.by} rejected requests with OVERLOADED for ${each.count} s ${period([each])}: the console shows which client sends the most`
        : `the client port of ${each.by} was full ${period([each])}: look for a client that leaks connections, or raise maxConnections and the limit of open files`,
    command: null,
  }));
}

function repairFinding({ by, lastMsAgo }: Counted): Finding {
  const what = `${by} found corrupt or missing data ${formatDuration(lastMsAgo)} ago, and its log says which. Check whether the disk is failing:`;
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
  return formatDuration(Math.max(...all.map(({ longestMs }) => longestMs ?? 0)));
}

function period(all: readonly Counted[]): string {
  const lastMsAgo = Math.min(...all.map((each) => each.lastMsAgo));
  return `in the last ${formatDuration(INCIDENT_WINDOW_MS)} (last ${formatDuration(lastMsAgo)} ago)`;
}
