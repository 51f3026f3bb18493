/** Prometheus cannot call `diagnose`, so these tests keep its rules in step with the findings. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

import { FINDING_CAUSES, type FindingCause } from '../../../src/health/finding-causes.ts';
import { threshold } from '../../../src/health/thresholds.ts';
import {
  FORECAST_HORIZON_MS,
  FORECAST_WINDOW_MS,
} from '../../../src/server/maintenance/space/disk-forecast.ts';

const DAY_MS = 86_400_000;
const RULES = readFileSync(new URL('../../../cluster/prometheus/quorate.rules.yml', import.meta.url), 'utf8');
const ALERTS = new Map(
  RULES.split('- alert: Quorate')
    .slice(1)
    .map((rule) => [rule.slice(0, rule.indexOf('\n')), rule]),
);

/** The findings that explain each alert. */
const EXPLAINED_BY: Readonly<Record<string, readonly FindingCause[]>> = {
  NoLeader: ['no-quorum', 'no-leader', 'writes-stalled', 'not-bootstrapped', 'peer-mismatch'],
  WritesRejected: ['disk-full', 'memory-full'],
  ImportUnfinished: ['importing'],
  HistoryForked: ['history-forked'],
  StateDiverged: ['state-diverged', 'node-duplicate'],
  WritesFailing: ['writes-stalled', 'commits-slow', 'node-isolated'],
  NodeDown: ['node-down', 'node-unresponsive', 'node-unreachable', 'node-isolated'],
  NodeRestarting: ['node-restarts'],
  QuorumAtRisk: ['quorum-at-risk', 'two-nodes', 'single-node'],
  ReplicationLag: ['replication-lag', 'node-isolated', 'node-starting', 'node-repairing'],
  StateStale: ['replica-stale'],
  NodeRepaired: ['disk-corrupt', 'node-repairing', 'node-repaired'],
  NodeWiped: ['node-wiped'],
  FrequentLeaderChanges: ['elections-frequent', 'transfers-frequent'],
  DiskSlow: ['disk-slow', 'disk-pauses', 'disk-stalled'],
  EventLoopLag: ['event-loop-lag', 'capacity-low'],
  CapacityLow: ['capacity-low'],
  LeaseExpiryDelayed: ['expiry-delayed'],
  DiskFilling: ['disk-filling', 'disk-low'],
  SnapshotFailing: ['snapshot-failing'],
  MemoryHigh: ['memory-high', 'memory-pressure'],
  ClockSkew: ['clock-skew'],
  CertificateExpiring: ['certificate-expiring'],
  CertificateExpiringSoon: ['certificate-expiring', 'certificate-expired'],
  BackupOverdue: ['backup-stopped', 'backup-overdue'],
  ArchiveStalled: ['backup-failing'],
  QueuePaused: ['queue-paused'],
  DrillOverdue: ['drill-overdue'],
  VersionSkew: ['version-skew'],
};

/** These report problems of applications, whereas `quorate doctor` checks the cluster. */
const QUEUE_ALERTS = ['QueueStalled', 'QueueBacklog', 'QueueDeadLetters', 'QueueMetricsIncomplete'];

test('every alert about the cluster is listed with the findings that explain it', () => {
  expect([...ALERTS.keys()].filter((name) => !QUEUE_ALERTS.includes(name))).toEqual(
    Object.keys(EXPLAINED_BY),
  );
  expect(Object.values(EXPLAINED_BY)).not.toContainEqual([]);
});

test('every critical finding has a critical alert, except split-brain, and every critical alert a critical finding', () => {
  const paging = [...ALERTS].flatMap(([name, rule]) => (rule.includes('severity: critical') ? name : []));
  const explaining = paging.map(
    (name) => EXPLAINED_BY[name]?.filter((cause) => FINDING_CAUSES[cause].level === 'critical') ?? [],
  );
  expect(explaining).not.toContainEqual([]);
  const covered = new Set<string>(explaining.flat());
  const uncovered = Object.entries(FINDING_CAUSES).filter(
    ([cause, { level }]) => level === 'critical' && !covered.has(cause),
  );
  // The missing member raises QuorumAtRisk or NoLeader, as in any other case.
  expect(uncovered.map(([cause]) => cause)).toEqual(['split-brain']);
});

test.each([
  ['ReplicationLag', `quorate_applied_index > ${threshold('replicationLagEntries')}\n`],
  ['StateStale', `staleness_seconds > ${threshold('stalenessMs') / 1_000}\n`],
  ['EventLoopLag', `delay_seconds > ${threshold('eventLoopLagMs') / 1_000}\n`],
  ['CapacityLow', `> ${threshold('utilization')}\n`],
  ['DiskFilling', `< ${threshold('fillingReserves')} * quorate_disk_reserve_bytes`],
  [
    'DiskFilling',
    `[${FORECAST_WINDOW_MS / 3_600_000}h], ${FORECAST_HORIZON_MS / 1_000}) < quorate_disk_reserve_bytes`,
  ],
  ['FrequentLeaderChanges', `[15m])) > ${threshold('leaderChanges')}\n`],
  ['EventLoopLag', `[5m]) > ${threshold('saturatedUtilization')}\n`],
  ['NodeRestarting', `[15m]) >= ${threshold('restarts')}\n`],
  ['MemoryHigh', `> ${threshold('heapShare')}\n`],
  ['DrillOverdue', `> ${threshold('drillMs') / DAY_MS} * 86400`],
  ['ClockSkew', `> ${threshold('clockSkewMs') / 1_000}\n`],
  ['CertificateExpiring', `< ${threshold('certificateMs') / DAY_MS} * 86400`],
  ['BackupOverdue', `> ${threshold('missedBackups')} * max by (job) (quorate_backup_interval_seconds`],
  ['BackupOverdue', `> ${threshold('backupMs') / DAY_MS} * 86400`],
])('the alert %s has the threshold of its finding', (name, comparison) => {
  expect(ALERTS.get(name)).toContain(comparison);
});
