/**
 * The first page: the health of the cluster, its last minutes, and the buttons for a transfer and a backup.
 */
import type { VNode } from 'preact';
import { useLayoutEffect, useReducer, useRef, useState } from 'preact/hooks';

import { ROUTES } from '../../admin/routes.ts';
import { describeLeaderReturn } from '../../admin/status.ts';
import { formatDuration, formatSize } from '../../base/format.ts';
import { type ClusterReport, statusesOf } from '../../health/report.ts';
import { mergeEvents } from '../data/events.ts';
import { summarizeHealth } from '../data/health-summary.ts';
import { type LeaderPeriod, toLeaderPeriods } from '../data/leader-periods.ts';
import { nodeClock } from '../data/node-clock.ts';
import { useFeedback } from '../parts/feedback.tsx';
import { useSession } from '../parts/live.ts';
import { downloadValue } from '../parts/value.tsx';
import { linkTo } from '../store/address.ts';
import { Charts, recentAverage } from '../views/charts.ts';
import { LinksTable, NodesTable } from '../views/nodes-view.tsx';
import { FindingList, SummaryView } from '../views/summary-view.tsx';
import {
  buildTimeline,
  EventList,
  LeaderTimeline,
  type TimelineData,
  timeAxisMinutes,
} from '../views/timeline-view.tsx';
import { ZonesTable } from '../views/zones-view.tsx';

const EVENTS_SHOWN = 40;
/** A page cannot see the interim responses that a node sends while it writes a snapshot. */
const BACKUP_WAIT_MS = 3_600_000;

export function HealthPage(): VNode {
  const { health, permissions } = useSession();
  const { cluster, history } = health;
  const now = performance.now();
  const { members } = cluster;
  const summary = summarizeHealth(cluster);
  const { leader, term, zones, findings, leaderUptimeMs } = summary;
  const present =
    leader === null || leaderUptimeMs === null ? null : { leader, term, from: now - leaderUptimeMs };
  const periods = toLeaderPeriods(history.events, present);
  const timeline = buildTimeline(history, periods, now);
  if (cluster.needsToken) {
    return (
      <p class="empty">
        {summary.headline}. Go to <a href={linkTo('keys')}>your keys</a>.
      </p>
    );
  }
  return (
    <>
      <SummaryView
        summary={summary}
        members={members}
        errorsPerSecond={recentAverage(timeline.errorsPerSecond) ?? 0}
      />
      <FindingList findings={findings} />
      {zones.length > 0 && (
        <section class="wide">
          <h2>Zones</h2>
          <ZonesTable zones={zones} />
        </section>
      )}
      <div class="beside">
        <section class="wide">
          <div class="row heading">
            <h2>Nodes</h2>
            <span class="quiet">{describeLastBackup(cluster.report)}</span>
            {permissions.has('snapshot') && <BackupButton />}
            {permissions.has('all') && <TransferButton leader={leader} />}
          </div>
          <NodesTable members={members} cluster={cluster.report} leader={leader} now={now} />
        </section>
        <section>
          <h2>Connectivity</h2>
          <LinksTable members={members} />
        </section>
      </div>
      <div class="beside past">
        <Timeline timeline={timeline} periods={periods} now={now} />
        <section>
          <h2>Events</h2>
          <EventList events={mergeEvents(history.events).slice(0, EVENTS_SHOWN)} />
        </section>
      </div>
    </>
  );
}

function describeLastBackup({ nodes }: ClusterReport): string {
  const serving = statusesOf(nodes).filter(({ phase }) => phase === 'serving');
  if (serving.length === 0) return '';
  const ages = serving.flatMap(({ backupMsAgo }) => backupMsAgo ?? []);
  return ages.length === 0 ? 'No backup yet' : `Last backup ${formatDuration(Math.min(...ages))} ago`;
}

interface TimelineProps {
  readonly timeline: TimelineData;
  readonly periods: readonly LeaderPeriod[];
  readonly now: number;
}

function Timeline({ timeline, periods, now }: TimelineProps): VNode {
  const { cluster, history } = useSession().health;
  const parent = useRef<HTMLDivElement>(null);
  const [charts, setCharts] = useState<Charts | null>(null);
  const [, redraw] = useReducer<number, void>((count) => count + 1, 0);
  useLayoutEffect(() => {
    const created = parent.current && new Charts(parent.current, () => redraw());
    setCharts(created);
    return () => created?.destroy();
  }, []);
  // A forked or retired node closes its connections itself.
  const linkable = cluster.members.filter(
    ({ report }) => !['forked', 'retired'].includes(report?.phase ?? ''),
  );
  const partitions = history.partitions.periodsAmong(linkable.map(({ id }) => id));
  const span = charts?.drawTimeline(timeline) ?? timeline.span;
  const minutes = timeAxisMinutes(history.knownSince, now);
  return (
    <section>
      <h2>Last {minutes === 1 ? 'minute' : `${minutes} minutes`}</h2>
      <LeaderTimeline periods={periods} now={now} partitions={partitions} span={span} />
      <div ref={parent} />
    </section>
  );
}

function TransferButton({ leader }: { readonly leader: string | null }): VNode {
  const { nodes, health } = useSession();
  const { ask } = useFeedback();
  const voters = health.cluster.members.filter(
    ({ id, role, condition }) => id !== leader && role === 'voter' && condition !== 'down',
  );
  const onClick = (): void => {
    let to = '';
    ask({
      title: 'Transfer leadership?',
      body: (
        <div class="fields">
          <p>{leader} will transfer leadership to another node. Requests will pause briefly.</p>
          <label>
            New leader
            <select onChange={(event) => (to = event.currentTarget.value)}>
              <option value="">Select automatically</option>
              {voters.map(({ id }) => (
                <option value={id}>{id}</option>
              ))}
            </select>
          </label>
        </div>
      ),
      verb: 'Transfer',
      act: async () => {
        const read = await health.read(leader, 'status', {});
        const status = 'json' in read ? read.json : null;
        const current = status?.leader ?? health.cluster.report.leader;
        // After an unknown outcome, a second transfer would move leadership once more.
        if (to === '' && current !== null && current !== leader) return `${current} is already the leader.`;
        const response = await health.sendAction((node, timeoutMs) =>
          nodes.admin.call('transfer', { to: to || undefined, timeoutMs }, { node }),
        );
        const when = response.leader === response.previous ? 'already' : 'now';
        return `${response.leader} is ${when} the leader${describeLeaderReturn(status, response.leader)}.`;
      },
    });
  };
  return (
    <button type="button" disabled={leader === null || voters.length === 0} onClick={onClick}>
      Transfer leadership
    </button>
  );
}

function BackupButton(): VNode {
  const { nodes, health } = useSession();
  const { ask } = useFeedback();
  const act = async (): Promise<string> => {
    const pieces = await health.sendAction((node, timeoutMs) =>
      Array.fromAsync(
        nodes.admin.download('snapshot', { timeoutMs }, { node, timeoutMs: BACKUP_WAIT_MS }),
        (piece) => new Blob([piece.slice()]),
      ),
    );
    const backup = new Blob(pieces, { type: ROUTES.snapshot.response });
    const name = `quorate-${new Date(nodeClock.timeMs()).toISOString().slice(0, 19).replaceAll(':', '')}Z.snapshot`;
    downloadValue(backup, name);
    return `Downloaded ${name} (${formatSize(backup.size)}).`;
  };
  const body = (
    <p>
      The backup contains all keys, as well as password and token hashes. Verify it with{' '}
      <code>quorate snapshot verify</code>.
    </p>
  );
  return (
    <button type="button" onClick={() => ask({ title: 'Download a backup?', body, verb: 'Download', act })}>
      Back up
    </button>
  );
}
