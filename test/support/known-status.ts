import * as v from 'valibot';

import { type MemberStatus, type NodeStatus, statusSchema } from '../../src/admin/status.ts';

const NO_SAMPLES = { count: 0, medianMs: 0, slowestMs: 0 };

/** A status that leads to no finding. */
const HEALTHY: NodeStatus = {
  id: 'n1',
  zone: null,
  version: '1.2.0',
  nodejs: null,
  brokenHooks: [],
  level: null,
  phase: 'serving',
  waitingFor: '',
  awaitsInit: false,
  cluster: 'test',
  clusterId: 'c',
  originalClusters: [],
  incarnation: 'i',
  role: 'leader',
  term: 4,
  leader: 'n1',
  leaderUptimeMs: -1,
  leaderContactMsAgo: 0,
  leaderlessMs: 0,
  commitWaitMs: null,
  stalenessMs: null,
  timeoutMultiplier: 1,
  logBaseIndex: 0,
  lastIndex: 9,
  durableIndex: 9,
  commitIndex: 9,
  appliedIndex: 9,
  snapshotIndex: 0,
  snapshotFailure: null,
  isCatchingUp: false,
  hasVote: true,
  isVoter: true,
  isReplica: false,
  revision: 5,
  clusterTimeMs: 0,
  keyCount: 3,
  isImporting: false,
  digest: '',
  integrity: { agreedIndex: 0, undecided: null, scrubbedMsAgo: -1, scrubbedBytes: 0, corrupt: [] },
  retainedDirectories: [],
  oldNodesWithLostWrites: [],
  freeBytes: null,
  projectedFreeBytes: null,
  reserveBytes: 0,
  lowDiskMembers: [],
  residentBytes: null,
  heap: null,
  isDiskDegraded: false,
  lowMemoryMembers: [],
  rejectsGrowth: false,
  values: { memoryBytes: 0, coldBytes: 0, memoryReads: 0, coldReads: 0, budgetBytes: 0 },
  tables: null,
  openRequests: 0,
  connections: 0,
  members: [],
  membersIndex: 0,
  latestVoters: null,
  invited: [],
  registrations: [],
  placement: null,
  recent: { syncs: NO_SAMPLES, timerDelays: NO_SAMPLES },
  utilization: null,
  leaderChanges: [],
  incidents: [],
  expiringCredentials: [],
  drillMsAgo: null,
  settings: {},
  settingMismatches: [],
  rejectedPeers: [],
  duplicateIds: [],
  copies: [],
  forks: [],
  insecure: false,
  access: null,
  certificateValidMs: null,
  unauthenticated: {},
  uptimeMs: 0,
  backupMsAgo: null,
  backupIntervalMs: null,
  backupFailure: null,
  archiveMsAgo: null,
  wallClock: null,
};

const VOTER: Partial<MemberStatus> = { role: 'voter', zone: null, peer: '', linked: true, isStalled: false };

/** The fields that are listed here may be given in part. */
export interface StatusChanges {
  readonly [field: string]: unknown;
  readonly integrity?: object;
  readonly values?: object;
  readonly members?: readonly object[];
  readonly forks?: readonly object[];
  readonly retainedDirectories?: readonly object[];
}

/** Returns the status of a healthy node with n1 as the leader, with these changes. */
export function knownStatus(id: string, changes: StatusChanges = {}): NodeStatus {
  const { integrity, values, members = [], forks = [], retainedDirectories = [] } = changes;
  return v.parse(statusSchema, {
    ...HEALTHY,
    id,
    role: id === 'n1' ? 'leader' : 'follower',
    ...changes,
    integrity: { ...HEALTHY.integrity, ...integrity },
    values: { ...HEALTHY.values, ...values },
    members: members.map((member) => ({ ...VOTER, ...member })),
    forks: forks.map((fork) => ({ peer: '', index: 1, ...fork })),
    retainedDirectories: retainedDirectories.map((dir) => ({ clusterId: null, fromIndex: null, ...dir })),
  });
}
