/**
 * The fault matrix (docs/internals/fault-matrix.md): each row is a scenario, or contains the reason why there
 * is none.
 */

import {
  compactionUnderReads,
  corruptedLog,
  corruptedSnapshot,
  corruptedVote,
  directoryDeleted,
  lyingDisk,
  olderCopy,
  snapshotInterrupted,
  tornWrite,
} from '../scenarios/directories.ts';
import { combinedFaults, malformedInput, overload } from '../scenarios/hostile-clients.ts';
import { clockDrifts, leasesAcrossFailover, leasesTogether, leasesUnderAll } from '../scenarios/leases.ts';
import { cutMidFrame, flapping, halfOpen, late, lossy, narrow, slow } from '../scenarios/links.ts';
import { holderPaused } from '../scenarios/locks.ts';
import {
  clocksJump,
  disksFill,
  powerCutAll,
  slowFollower,
  suspended,
  syncFails,
  syncStalls,
} from '../scenarios/machines.ts';
import { idleWatchers, stalledWatcher } from '../scenarios/many-watches.ts';
import { directoryTwice, nodeTwice, settingMismatches, wrongCluster } from '../scenarios/operators.ts';
import {
  bridged,
  chained,
  constrainedElection,
  inRing,
  leaderInboundBlocked,
  leaderInMinority,
  leaderIsolated,
  leaderOutboundBlocked,
  noMajority,
  quorumLost,
  rejoined,
} from '../scenarios/partitions.ts';
import {
  allKilled,
  crashedAtEachSync,
  crashLoop,
  followerKilled,
  leaderBusy,
  leaderKilled,
  leaderPaused,
  leaderPausedLong,
  majorityPaused,
  rollingRestart,
} from '../scenarios/processes.ts';
import type { ClusterKind } from '../scenarios/results.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { exactlyOnce } from '../scenarios/sessions.ts';
import { lorises } from '../scenarios/slowloris.ts';
import { restored, wrongState } from '../scenarios/states.ts';

export interface ScenarioRow {
  readonly type: 'scenario';
  readonly scenario: Scenario;
  /**
   * Where and why the row runs on only one kind of cluster. If it is missing, the row runs on every cluster
   * that supports its faults.
   */
  readonly only?: { readonly on: ClusterKind; readonly why: string };
}

export type Row =
  | ScenarioRow
  | { readonly type: 'waits'; readonly row: number; readonly name: string; readonly waitsFor: string };

const LATE = 'packet filters cannot delay data';
const PEER_PORTS = 'needs peer port access';
const BESIDE = 'needs custom node startup';
const MEMORY = 'needs process access';
const OWN_FILES = 'needs file access';

export const ROWS: readonly Row[] = [
  both(followerKilled),
  both(leaderKilled),
  both(allKilled),
  both(crashedAtEachSync),
  both(crashLoop),
  both(leaderPaused),
  both(leaderPausedLong),
  both(majorityPaused),
  both(leaderBusy),
  waits(9, 'OOM kill under load', 'containers with a memory limit'),
  both(leaderIsolated),
  both(leaderInMinority),
  both(noMajority),
  both(leaderInboundBlocked),
  both(leaderOutboundBlocked),
  both(bridged),
  both(inRing),
  both(quorumLost),
  both(constrainedElection),
  both(chained),
  both(rejoined),
  both(flapping),
  both(lossy),
  both(slow),
  both(narrow),
  processes(late, LATE),
  both(cutMidFrame),
  both(halfOpen),
  both(clocksJump),
  both(clockDrifts),
  both(suspended),
  both(leasesAcrossFailover),
  both(holderPaused),
  both(disksFill),
  both(syncFails),
  both(syncStalls),
  both(slowFollower),
  both(powerCutAll),
  both(lyingDisk),
  processes(tornWrite, OWN_FILES),
  processes(corruptedLog, OWN_FILES),
  processes(wrongState, MEMORY),
  processes(corruptedSnapshot, OWN_FILES),
  processes(corruptedVote, OWN_FILES),
  processes(directoryDeleted, OWN_FILES),
  processes(olderCopy, OWN_FILES),
  processes(restored, BESIDE),
  processes(directoryTwice, BESIDE),
  processes(nodeTwice, BESIDE),
  processes(wrongCluster, BESIDE),
  processes(settingMismatches, BESIDE),
  waits(49, 'a membership change during a partition', 'a scenario'),
  waits(50, 'removing the leader, a failed member, or every member in turn', 'a scenario'),
  both(rollingRestart),
  waits(
    52,
    'faults in a mixed-version cluster',
    'a scenario; [the upgrade tests](../../test/process/upgrade/README.md) cover rolling upgrades and rollbacks under load',
  ),
  processes(snapshotInterrupted, OWN_FILES),
  processes(compactionUnderReads, OWN_FILES),
  processes(stalledWatcher, MEMORY),
  processes(idleWatchers, MEMORY),
  waits(
    57,
    'overload at five times capacity, then normal load',
    'a scenario; `npm run bench` measures it as workload O1',
  ),
  waits(58, 'a retry storm after an outage', 'a scenario'),
  both(overload),
  processes(malformedInput, PEER_PORTS),
  processes(lorises, PEER_PORTS),
  both(combinedFaults),
  // Additional rows. The original list ends at 62.
  both(exactlyOnce(10_000)),
  both(leasesUnderAll),
  both(leasesTogether),
];

function both(scenario: Scenario): Row {
  return { type: 'scenario', scenario };
}

function processes(scenario: Scenario, why: string): Row {
  return { type: 'scenario', scenario, only: { on: 'processes', why } };
}

function waits(row: number, name: string, waitsFor: string): Row {
  return { type: 'waits', row, name, waitsFor };
}
