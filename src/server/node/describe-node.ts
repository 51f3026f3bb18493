/** Builds the status of a node (`/v1/status`). */
import { createHash } from 'node:crypto';

import type {
  LoopbackName,
  MemberStatus,
  NodeCondition,
  NodeStatus,
  TablesStatus,
} from '../../admin/status.ts';
import type { Millis } from '../../base/clock.ts';
import type { ValueStorageStats } from '../../kv/rows/value-blocks.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { NodeRun } from '../../storage/index.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import { releaseForFeatureLevel } from '../../wire/versions.ts';
import type { Authenticator } from '../access/authentication/authenticator.ts';
import type { NodeAccess } from '../access/authentication/node-access.ts';
import type { RecentEvents } from '../activity/recent-events.ts';
import type { BackupRecords } from '../admin/backup-records.ts';
import { sharedSettings } from '../cluster/members/link-options.ts';
import { configuredMembers, type MemberInfo } from '../cluster/members/member-list.ts';
import type { Peers } from '../cluster/peers.ts';
import { stallTimeoutMs } from '../config/runtime-tuning.ts';
import type { NodeSettings } from '../config/settings.ts';
import { knownClusterTimeOf } from '../contract/active-runtime.ts';
import { hasLogArchive, parseBackupSchedule } from '../event-log/backup-schedule.ts';
import { storedIncidents } from '../event-log/stored-incidents.ts';
import type { NodeDirectory, NodeHost } from '../host/node-host.ts';
import { PACKAGE_VERSION } from '../host/package-files.ts';
import { NEVER_SCRUBBED } from '../maintenance/integrity/scrubber.ts';
import type { HeapStatus } from '../maintenance/space/heap-monitor.ts';
import { NodeMetrics } from '../metrics/node-metrics.ts';
import { replicationProgressOf } from '../status/readiness.ts';
import type { NodeRuntime } from './node-runtime.ts';

/** The objects from which the node's status is built. */
export interface StatusSources extends NodeCondition {
  readonly settings: NodeSettings;
  readonly directory: NodeDirectory | null;
  /** Null while the node does not serve. */
  readonly runtime: NodeRuntime | null;
  /** null until the data directory is open. */
  readonly peers: Peers | null;
  readonly recentEvents: Pick<RecentEvents, 'links' | 'leaders' | 'incidents'>;
  readonly restarts: NodeRun['restarts'];
  readonly loopbackNames: readonly LoopbackName[];
  readonly startProblems: NodeStatus['startProblems'];
  readonly authenticator: Pick<Authenticator, 'expiringCredentials' | 'failures'>;
  readonly connections: number;
  readonly disk: Pick<NodeStatus, 'freeBytes' | 'projectedFreeBytes'>;
  readonly heap: HeapStatus | null;
  readonly access: Pick<NodeAccess, 'state' | 'needsLogin'>;
  readonly backups: BackupRecords;
  readonly started: StartTime;
}

/** When the node started, by the monotonic clock (`at`) and by the wall clock (`wallAt`). */
export interface StartTime {
  readonly machine: NodeHost;
  readonly at: Millis;
  readonly wallAt: Millis;
}

export function captureStartTime(machine: StartTime['machine']): StartTime {
  return { machine, at: machine.clock.now(), wallAt: machine.wallNow?.() ?? 0 };
}

const EMPTY_METERS = new NodeMetrics();

const NO_VALUES: ValueStorageStats = { memoryBytes: 0, coldBytes: 0, memoryReads: 0, coldReads: 0 };

export function describeNode(sources: StatusSources): NodeStatus {
  const { settings, directory, started, runtime } = sources;
  const identity = directory?.identity;
  const { syncs, wakes } = runtime?.meters ?? EMPTY_METERS;
  const now = started.machine.clock.now();
  const wall = wallClock(started, now);
  const copies = sources.peers?.joinResponder.copies ?? [];
  const { members, invited, registrations, placement } =
    sources.peers?.members.list(runtime?.raft ?? null) ?? configuredMembers(settings);
  return {
    id: settings.id,
    zone: settings.zone,
    version: PACKAGE_VERSION,
    nodejs: started.machine.nodejs ?? null,
    brokenHooks: started.machine.brokenHooks ?? [],
    level: featureLevelOf(sources),
    phase: sources.phase,
    waitingFor: sources.waitingFor,
    awaitsInit: sources.peers?.bootstrapping.awaitsInit ?? false,
    cluster: settings.clusterName,
    clusterId: identity?.genesis?.clusterId ?? null,
    originalClusters: identity?.genesis?.recoveryOrigin?.originalClusters ?? [],
    incarnation: identity?.incarnation ?? '',
    ...consensusStatus(runtime, now),
    integrity: {
      agreedIndex: sources.peers?.states.agreedIndex ?? 0,
      undecided: sources.peers?.states.undecided ?? null,
      ...(runtime?.scrubber.status ?? NEVER_SCRUBBED),
    },
    retainedDirectories: directory?.retainedDirectories ?? [],
    oldNodesWithLostWrites: sources.peers?.peerPoller.oldNodesWithLostWrites ?? [],
    freeBytes: sources.disk.freeBytes,
    projectedFreeBytes: sources.disk.projectedFreeBytes,
    reserveBytes: settings.diskReserveBytes,
    lowDiskMembers: runtime?.loop.space.membersLowOn('disk').map(nodeNameOf) ?? [],
    isDiskDegraded: runtime?.raft.isDiskDegraded ?? false,
    residentBytes: started.machine.residentBytes?.() ?? null,
    heap: sources.heap,
    lowMemoryMembers: runtime?.loop.space.membersLowOn('memory').map(nodeNameOf) ?? [],
    rejectsGrowth: (runtime?.loop.space.rejection ?? null) !== null,
    values: { budgetBytes: settings.memoryBudgetBytes, ...(runtime?.machine.values ?? NO_VALUES) },
    tables: runtime === null ? null : tablesStatus(runtime),
    openRequests: runtime?.loop.openRequests ?? 0,
    connections: sources.connections,
    members: members.map((member) => memberStatus(member, sources, now)),
    invited,
    registrations,
    placement,
    recent: { syncs: syncs.status(now), timerDelays: wakes.status(now) },
    utilization: runtime?.load.utilization(now) ?? null,
    leaderChanges: sources.recentEvents.leaders.changes(now),
    ...recentPast(sources, now),
    ...(sources.startProblems === undefined ? {} : { startProblems: sources.startProblems }),
    expiringCredentials: sources.authenticator.expiringCredentials,
    settings: { preserveTtls: 'false', ...sharedSettings(settings), ...trustSettings(sources) },
    settingMismatches: sources.peers?.links.settingMismatches ?? [],
    rejectedPeers: sources.peers?.rejectedPeers ?? [],
    duplicateIds: [
      ...new Set([...sources.recentEvents.links.duplicateIds(now), ...copies.map(({ id }) => id)]),
    ],
    copies,
    forks: sources.peers === null ? [] : [...sources.peers.forks.list, ...sources.peers.peerPoller.alarms],
    insecure: settings.insecure,
    loopbackNames: sources.loopbackNames,
    access: accessStatus(sources.access),
    certificateValidMs: started.machine.certificateValidMs?.() ?? null,
    unauthenticated: Object.fromEntries(sources.authenticator.failures.counts),
    uptimeMs: now - started.at,
    ...backupStatus(sources, now - started.at, wall?.nowMs),
    wallClock: wall,
  };
}

function backupStatus(
  { backups: { last: lastBackup, jobs } }: StatusSources,
  uptimeMs: Millis,
  timeOfDayMs: number | undefined,
): Pick<NodeStatus, 'backupMsAgo' | 'backupIntervalMs' | 'backupFailure' | 'archiveMsAgo'> {
  const isKnown = timeOfDayMs !== undefined && lastBackup !== undefined;
  const backupMsAgo = isKnown ? Math.max(0, timeOfDayMs - lastBackup.atMs) : null;
  return {
    backupMsAgo,
    backupIntervalMs: parseBackupSchedule(lastBackup).everyMs,
    ...jobs.status(uptimeMs, hasLogArchive(lastBackup) ? backupMsAgo : null),
  };
}

function recentPast(
  { runtime, recentEvents, restarts, started }: StatusSources,
  now: Millis,
): Pick<NodeStatus, 'incidents' | 'drillMsAgo'> {
  const incidents = recentEvents.incidents.summarize(now);
  const nowMs = started.machine.wallNow?.();
  if (nowMs === undefined) return { incidents, drillMsAgo: null };
  const { failover = [], drill = [] } = runtime?.machine.eventLog ?? {};
  const lastDrill = drill.at(-1);
  return {
    incidents: [...incidents, ...storedIncidents(failover, restarts, nowMs)],
    drillMsAgo: lastDrill === undefined ? null : Math.max(0, nowMs - lastDrill.atMs),
  };
}

function featureLevelOf({ directory, peers }: StatusSources): string | null {
  const isMember = (directory?.identity.genesis ?? null) !== null;
  return isMember && peers !== null ? releaseForFeatureLevel(peers.members.level) : null;
}

function accessStatus({ state, needsLogin }: Pick<NodeAccess, 'state' | 'needsLogin'>): NodeStatus['access'] {
  return state === null ? null : { revision: state.revision, isEnabled: state.rules.isEnabled, needsLogin };
}

/**
 * Hashes the state digest again before it is shown in the status. The raw digest would leak data: from its
 * values before and after a write, a client could compute the record that was written.
 */
function maskDigest(digest: string): string {
  return createHash('sha256').update(digest).digest('hex').slice(0, 32);
}

function tablesStatus(runtime: NodeRuntime): TablesStatus {
  const { lastFencedWrite, ...uses } = runtime.machine.tableOccupancies;
  if (lastFencedWrite === null) return { ...uses, lastFencedWrite };
  const { prefix, principal, atMs } = lastFencedWrite;
  const clusterTimeMs = knownClusterTimeOf(runtime);
  return {
    ...uses,
    lastFencedWrite: { prefix: Buffer.from(prefix).toString(), principal, msAgo: clusterTimeMs - atMs },
  };
}

function wallClock({ machine, at, wallAt }: StartTime, now: Millis): NodeStatus['wallClock'] {
  if (machine.wallNow === undefined) return null;
  const nowMs = machine.wallNow();
  return { nowMs, adjustedByMs: nowMs - wallAt - (now - at) };
}

type ConsensusStatus = Pick<
  NodeStatus,
  | 'role'
  | 'term'
  | 'leader'
  | 'leaderUptimeMs'
  | 'leaderContactMsAgo'
  | 'leaderlessMs'
  | 'commitWaitMs'
  | 'stalenessMs'
  | 'timeoutMultiplier'
  | 'logBaseIndex'
  | 'lastIndex'
  | 'durableIndex'
  | 'commitIndex'
  | 'appliedIndex'
  | 'snapshotIndex'
  | 'snapshotFailure'
  | 'membersIndex'
  | 'latestVoters'
  | 'isCatchingUp'
  | 'hasVote'
  | 'isVoter'
  | 'isReplica'
  | 'revision'
  | 'clusterTimeMs'
  | 'keyCount'
  | 'isImporting'
  | 'digest'
>;

function consensusStatus(runtime: NodeRuntime | null, now: Millis): ConsensusStatus {
  const raft = runtime?.raft.status();
  const machine = runtime?.machine;
  return {
    ...replicationProgressOf(runtime),
    // The pre-vote is an internal step of an election.
    role: raft?.role === 'preCandidate' ? 'candidate' : (raft?.role ?? 'follower'),
    term: raft?.term ?? 0,
    isVoter: raft !== undefined && countsForMajority(raft),
    leaderUptimeMs: runtime?.loop.view.leaderUptimeMs(now) ?? -1,
    leaderContactMsAgo: raft === undefined || raft.leader === null ? -1 : msSinceLeaderContact(raft, now),
    leaderlessMs: runtime?.loop.view.leaderlessMs(now) ?? 0,
    commitWaitMs: runtime?.raft.commitWaitMs(now) ?? null,
    stalenessMs: runtime?.loop.stalenessMs(now) ?? null,
    timeoutMultiplier: runtime?.raft.timeoutMultiplier(now) ?? 1,
    logBaseIndex: raft?.base.index ?? 0,
    lastIndex: raft?.last.index ?? 0,
    durableIndex: raft?.durableIndex ?? 0,
    appliedIndex: machine?.appliedIndex ?? 0,
    snapshotIndex: runtime?.snapshotIndex ?? 0,
    snapshotFailure: runtime?.snapshots.failure ?? null,
    membersIndex: runtime?.raft.membershipAt(raft?.commitIndex ?? 0).index ?? 0,
    latestVoters: raft?.membership.voters.map(nodeNameOf) ?? null,
    revision: machine?.revision ?? 0,
    clusterTimeMs: machine?.clusterTimeMs ?? 0,
    keyCount: machine?.keyCount ?? 0,
    isImporting: machine?.lastImport?.phase === 'running',
    digest: machine?.isUnfinished === false ? maskDigest(machine.digest()) : '',
  };
}

function countsForMajority({ id, membership: { voters, outgoing } }: RaftStatus): boolean {
  return voters.includes(id) && (outgoing.length === 0 || outgoing.includes(id));
}

function msSinceLeaderContact(raft: RaftStatus, now: Millis): Millis {
  return raft.role === 'leader' ? 0 : Math.max(0, now - raft.leaderHeardAt);
}

function memberStatus(
  { id, member, peer, zone, role }: MemberInfo,
  { settings, peers, runtime }: StatusSources,
  now: Millis,
): MemberStatus {
  const progress = runtime?.raft.status().peers.find((each) => each.id === member);
  const self = id === settings.id;
  const client = peers?.table.clientAddressOf(id) ?? null;
  const lastClient = peers?.table.lastClients.get(id);
  return {
    id,
    role,
    zone,
    peer,
    client: self ? formatEndpoint(settings.clientAdvertise) : (client ?? ''),
    ...(client === null && lastClient !== undefined ? { lastClient } : {}),
    linked: self || (member === null ? client !== null : peers?.linked.has(member) === true),
    isStalled: client !== null && now - (progress?.progressAt ?? now) >= stallTimeoutMs(settings),
  };
}

/** Returns the part of access that is local to a node with TLS, so that `quorate doctor` can compare it. */
function trustSettings({ settings, started }: StatusSources): Readonly<Record<string, string>> {
  const caFingerprints = started.machine.caFingerprints?.();
  if (caFingerprints === undefined) return {};
  return { ...caFingerprints, requireClientCertificate: String(settings.requireClientCertificate) };
}
