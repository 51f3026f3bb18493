/**
 * Asserts the relations between timing constants that their comments state. Most of them span directories that
 * may not import each other, and a top-level `invariant` would keep bundlers from dropping unused SDK code.
 */
import { expect, test } from 'vitest';

import * as adminClient from '../../src/admin/client.ts';
import * as faults from '../../src/admin/faults.ts';
import * as drillProbe from '../../src/cli/commands/drill/probe-client.ts';
import * as init from '../../src/cli/commands/init/command.ts';
import * as lockCommand from '../../src/cli/commands/lock/run-under-lock.ts';
import * as memberCommand from '../../src/cli/commands/member/actions.ts';
import * as download from '../../src/cli/commands/snapshot/download.ts';
import * as watchCluster from '../../src/cli/commands/snapshot/watch-cluster.ts';
import * as lock from '../../src/client/coordination/lock-handle.ts';
import * as registration from '../../src/client/coordination/registration.ts';
import * as sdk from '../../src/client/engine/rules/timeouts-and-limits.ts';
import * as serviceListeners from '../../src/client/requests/service-listeners.ts';
import * as watchOptions from '../../src/client/watch/watch-options.ts';
import * as clusterTracker from '../../src/console/data/cluster-tracker.ts';
import * as healthMonitor from '../../src/console/data/health-monitor.ts';
import * as sessions from '../../src/kv/sessions/session-table.ts';
import * as diskLatency from '../../src/raft/state/disk-latency.ts';
import * as heartbeatGaps from '../../src/raft/state/heartbeat-gaps.ts';
import * as linkWarnings from '../../src/server/activity/link-warning-log.ts';
import * as backupJobs from '../../src/server/admin/backup-jobs.ts';
import * as drills from '../../src/server/admin/drills.ts';
import * as copyDetector from '../../src/server/cluster/divergence/copy-detector.ts';
import * as joinScheduler from '../../src/server/cluster/members/join-scheduler.ts';
import { resolveSettings } from '../../src/server/config/resolve.ts';
import * as connections from '../../src/server/loop/clients/connections.ts';
import * as fetcher from '../../src/server/maintenance/snapshots/fetcher.ts';
import * as transferParts from '../../src/server/maintenance/snapshots/transfer-parts.ts';
import * as serveBackup from '../../src/server/protocols/http/serve-backup.ts';
import * as joinRequester from '../../src/transport/peers/join-requester.ts';
import * as links from '../../src/transport/peers/link-tuning.ts';
import * as peerLinks from '../../src/transport/peers/peer-links.ts';
import * as warnings from '../../src/transport/peers/warnings.ts';
import * as defaults from '../../src/wire/defaults.ts';
import * as nodeDefaults from '../../src/wire/node-defaults.ts';
import * as writePriority from '../../src/wire/operations/write-priority.ts';

const { heartbeatMs, maxElectionTimeoutMs } = resolveSettings({
  flags: { id: 'n1', data: '/data', cluster: 'test', peers: 'n1=127.0.0.1:7401' },
});
const FAILOVER_MS = 2 * maxElectionTimeoutMs;

test('an idle watch or a default lock needs no ping', () => {
  expect(sdk.QUIET_PING_INTERVAL_MS).toBeGreaterThan(sdk.WATCH_PROGRESS_INTERVAL_MS);
  expect(sdk.QUIET_PING_INTERVAL_MS).toBeGreaterThan(lock.DEFAULT_LOCK_TTL_MS / sdk.RENEWALS_PER_TTL);
});

test('an idle client pings before the node disconnects it', () => {
  expect(connections.IDLE_TIMEOUT_MS).toBeGreaterThan(sdk.MAX_PING_INTERVAL_MS);
});

test('a connection becomes stale only after a missed ping, and before the node closes it', () => {
  expect(sdk.STALE_CONNECTION_MS).toBeGreaterThan(sdk.MAX_PING_INTERVAL_MS + sdk.DEAD_TIMEOUT_MS);
  expect(sdk.STALE_CONNECTION_MS).toBeLessThan(connections.IDLE_TIMEOUT_MS);
});

test('an idle watch resumes within the default history retention', () => {
  expect(nodeDefaults.DEFAULT_HISTORY.softLimit.minAgeMs).toBeGreaterThan(watchOptions.MAX_PROGRESS_MS);
});

test('what must outlast a call exceeds the default timeout', () => {
  expect(serviceListeners.WARN_AFTER_MS).toBeGreaterThan(defaults.DEFAULT_TIMEOUT_MS);
  expect(init.TIMEOUT_MS).toBeGreaterThan(defaults.DEFAULT_TIMEOUT_MS);
});

test('what must outlast an election exceeds the default election timeout', () => {
  expect(sdk.ACTIVE_REDIAL_DELAY_MS / 2).toBeGreaterThan(maxElectionTimeoutMs);
  expect(sdk.LEADERLESS_REDIAL_DELAY_MS).toBeGreaterThan(maxElectionTimeoutMs);
  expect(sdk.MIN_RESEND_DELAY_MS).toBeGreaterThan(maxElectionTimeoutMs);
  expect(faults.FAULT_DURATION_MS.default).toBeGreaterThan(maxElectionTimeoutMs);
});

test('what must outlast a failover allows for a second election', () => {
  expect(sdk.SESSION_TTL_MS).toBeGreaterThan(FAILOVER_MS);
  expect(serviceListeners.WARN_AFTER_MS).toBeGreaterThan(FAILOVER_MS);
  expect(writePriority.URGENT_RENEWAL_MS).toBeGreaterThan(FAILOVER_MS);
  expect(lockCommand.POLL_INTERVAL_MS).toBeGreaterThan(FAILOVER_MS);
  expect(drillProbe.TTL_MS).toBeGreaterThan(FAILOVER_MS);
  expect(drills.MIN_DRILL_INTERVAL_MS).toBeGreaterThan(faults.FAULT_DURATION_MS.max + FAILOVER_MS);
});

test('the cluster accepts the TTL of an SDK session, and does not delay its acknowledgments', () => {
  expect(sessions.MAX_SESSION_TTL_MS).toBeGreaterThan(sdk.SESSION_TTL_MS);
  expect(writePriority.maxRenewalDelayMs(sdk.ACK_TIMEOUT_MS)).toBe(0);
});

test('a registration outlasts two syncs of the slowest disk', () => {
  expect(registration.SLOW_TIMEOUT_MS).toBeGreaterThan(2 * diskLatency.MAX_WRITE_LATENCY_MS);
});

test('a backup does not time out between two interim responses', () => {
  expect(adminClient.LIVENESS_POLL_MS).toBeGreaterThan(serveBackup.KEEP_ALIVE_MS);
  expect(download.MIN_IDLE_TIMEOUT_MS).toBeGreaterThanOrEqual(2 * adminClient.LIVENESS_POLL_MS);
});

test('a snapshot transfer leaves time for heartbeats', () => {
  expect(heartbeatMs).toBeGreaterThanOrEqual(2 * transferParts.MAX_QUEUE_DELAY_MS);
});

test('a repeated report does not expire before its next repetition', () => {
  expect(linkWarnings.DUPLICATE_EXPIRY_MS).toBeGreaterThan(warnings.REPEAT_MS);
  expect(copyDetector.FORGET_MS).toBeGreaterThan(joinRequester.PAUSE_MS);
  expect(joinScheduler.REJECTION_REPORT_MS).toBeGreaterThan(joinRequester.PAUSE_MS);
  expect(peerLinks.REJECTION_REPORT_MS).toBeGreaterThan(links.LINK_TUNING.maxBackoffMs);
  expect(backupJobs.FAILURE_RETENTION_MS).toBeGreaterThan(watchCluster.CHECK_INTERVAL_MS);
  expect(fetcher.BEHIND_EXPIRY_MS).toBeGreaterThan(heartbeatMs);
});

test('`init` and `member add` wait for the next request of a running node', () => {
  expect(defaults.INIT_MIN_UPTIME_MS).toBeGreaterThan(joinRequester.PAUSE_MS);
  expect(memberCommand.JOIN_WAIT_MS).toBeGreaterThan(joinRequester.PAUSE_MS);
});

test('a dead connection closes before it counts as a duplicate node', () => {
  const heartbeats = links.LINK_TUNING.maxMissedHeartbeats * heartbeatGaps.MAX_TIMEOUT_MULTIPLIER;
  expect(joinScheduler.DUPLICATE_CONFIRM_MS).toBeGreaterThan(heartbeats * heartbeatMs);
});

test('the console waits for a second round of polls after a leader change', () => {
  expect(clusterTracker.LEADER_CHANGE_GRACE_MS).toBeGreaterThan(healthMonitor.POLL_INTERVAL_MS);
});
