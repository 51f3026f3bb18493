/**
 * The checks at the end of a run. They examine the clients' responses, the committed log, and every node's
 * state.
 */

import type { KvRecord, ScanQuery } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { batchOf } from '../../../../src/wire/log/envelope.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import { checkByteLimits, type LimitRejections } from '../../invariants/service/byte-limits.ts';
import { checkKeyExpiry, KEY_EXPIRES_ON_TIME } from '../../invariants/service/key-expiry.ts';
import type { LeaseExpiryStats, ProposedEntry } from '../../invariants/service/lease-expiry.ts';
import { checkLeaseExpiry, type ObservedClients } from '../../invariants/service/lease-expiry.ts';
import type { LockChecker } from '../../invariants/service/locks.ts';
import type { ReplicaState } from '../../invariants/service/replicas.ts';
import { checkReplicas } from '../../invariants/service/replicas.ts';
import type { WatchHistory } from '../../invariants/service/watches.ts';
import { checkWatches } from '../../invariants/service/watches.ts';
import type { History } from '../../linearizability/index.ts';
import { checkLinearizability } from '../../linearizability/index.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { parseCount } from '../../workload/lock-holder.ts';
import { COUNT_KEY, WAIT_QUEUE_RANGE } from '../../workload/requests/lock-keys.ts';
import { maxClockLossMs } from '../plan/clock-drift.ts';
import type { RunPlan } from '../plan/plan.ts';

/** An entry of the log with the times at which it was first written and first applied. */
export interface EntryWithTimes {
  readonly entry: Entry;
  readonly proposedAtMs: number;
  readonly atMs: number;
}

export interface RunRecord {
  readonly history: History;
  /** All committed entries, from index 1 on. */
  readonly committed: readonly EntryWithTimes[];
  readonly nodes: readonly SimulatedNode[];
  /** The periods without faults and without after-effects of earlier faults. */
  readonly faultFree: readonly FaultFreePeriod[];
  readonly clients: ObservedClients;
  readonly watchers: readonly WatchHistory[];
  /** False if the cluster has not recovered from its faults, so that watchers may still lack changes. */
  readonly hasRecovered: boolean;
}

/**
 * A watcher must have received every change that was committed at least this long before the end of the run.
 */
const NOTIFIED_WITHIN_MS = 3_000;

export interface FaultFreePeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface FinalStats {
  readonly leases: LeaseExpiryStats;
  readonly limitEvents: LimitRejections['counts'];
}

/** Runs the final checks: limits, linearizability, replicas, watches, expiry. @throws InvariantViolation */
export function runFinalChecks(
  plan: RunPlan,
  { history, committed, nodes, faultFree, clients, watchers, hasRecovered }: RunRecord,
  nowMs: number,
): FinalStats {
  const entries = committed.map(
    ({ entry, ...times }): ProposedEntry => ({
      index: entry.index,
      term: entry.term,
      ...times,
      ...batchOf(entry),
    }),
  );
  const log = entries.filter((_, place) => committed[place]?.entry.kind === 'command');
  checkClusterTime(log, nowMs);
  const { stateLimits } = plan;
  const { rejectionAt, counts } = checkByteLimits(log, stateLimits, nowMs);
  const { verdict, report } = checkLinearizability(history, log, {
    maxSessions: stateLimits.maxSessions,
    rejectionAt,
  });
  // Guarantees: SAFETY-1, READ-1, WRITE-1, WRITE-2
  if (verdict !== 'legal') throw new InvariantViolation(`linearizability (${verdict})`, null, nowMs, report);
  const replicas = nodes.flatMap(({ id, running }): ReplicaState[] => {
    const machine = running?.runtime?.machine;
    return machine === undefined ? [] : [{ node: id, machine }];
  });
  checkReplicas(log, replicas, nowMs, { stateLimits });
  checkWatches(log, watchers, { nowMs, dueMs: hasRecovered ? nowMs - NOTIFIED_WITHIN_MS : 0, stateLimits });
  const faultFreeMs = (fromMs: number, toMs: number): number =>
    faultFree.reduce((sum, each) => sum + overlapMs(each, fromMs, toMs), 0);
  if (plan.hasExpiringKeys) checkKeyExpiry(entries, stateLimits, faultFreeMs);
  const behindMs = (fromMs: number, toMs: number): number => maxClockLossMs(plan, fromMs, toMs);
  const leases = checkLeaseExpiry(entries, faultFreeMs, behindMs, clients);
  return { leases, limitEvents: counts };
}

function checkClusterTime(log: readonly ProposedEntry[], nowMs: number): void {
  const early = log.find(({ clusterTimeMs }, at) => clusterTimeMs < (log[at - 1]?.clusterTimeMs ?? 0));
  if (early === undefined) return;
  const detail = `entry ${early.index} has an earlier time than the entry before it`;
  throw new InvariantViolation('cluster time never goes back', null, nowMs, detail);
}

function overlapMs(faultFree: FaultFreePeriod, fromMs: number, toMs: number): number {
  return Math.max(0, Math.min(toMs, faultFree.untilMs) - Math.max(fromMs, faultFree.fromMs));
}

/**
 * Checks that no node has a lease or a key with a time to live left. Call this long after the last renewal
 * and the last fault.
 */
export function checkNoLeasesRemain(nodes: readonly SimulatedNode[], nowMs: number): void {
  for (const { id, running } of nodes) {
    const left = running?.runtime?.machine.leaseCount ?? 0;
    if (left > 0) {
      // Guarantees: LEASE-3
      throw new InvariantViolation('a lease expires on time', id, nowMs, `${left} leases have not ended`);
    }
    const keys = running?.runtime?.machine.expiringKeyCount ?? 0;
    if (keys > 0) {
      throw new InvariantViolation(KEY_EXPIRES_ON_TIME, id, nowMs, `${keys} keys have not expired`);
    }
  }
}

/**
 * Checks that every node has been idle since its clients stopped at `sinceMs`. It need not be idle now,
 * because nodes make requests of their own. A distant replica asks for read indexes without a pause, so those
 * only have to be recent.
 */
export function checkNothingPending(nodes: readonly SimulatedNode[], sinceMs: number, nowMs: number): void {
  for (const { id, running, idleAtMs, readIndexAgeMs } of nodes) {
    const loop = running?.runtime?.loop;
    if (loop === undefined) continue;
    if (idleAtMs >= sinceMs && readIndexAgeMs < nowMs - sinceMs) continue;
    const detail = `${loop.openRequests} requests are open, ${loop.pendingCount} proposals or reads are in progress, and a read index is awaited for ${readIndexAgeMs} ms`;
    throw new InvariantViolation('nothing is pending at rest', id, nowMs, detail);
  }
}

/** Checks the state of locks at the end of a run. Other checks are in workload/lock-holder.ts. */
const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };
const WAIT_QUEUE_SCAN: ScanQuery = {
  type: 'scan',
  range: WAIT_QUEUE_RANGE,
  limit: 0,
  reverse: false,
  keysOnly: true,
  countOnly: false,
};

/**
 * Checks on every node that the lock-protected counter is correct, and that no key of a lock holder or waiter
 * is left. Call this after all leases have expired. @throws InvariantViolation
 */
export function checkLocksReleased(nodes: readonly SimulatedNode[], checker: LockChecker): void {
  for (const { running } of nodes) {
    const machine = running?.runtime?.machine;
    if (machine === undefined) continue;
    const read = (query: Parameters<typeof machine.query>[0]): readonly (KvRecord | null)[] => {
      const result = machine.query(query, PAGE);
      return result.type === 'get' || result.type === 'scan' ? result.records : [];
    };
    checker.checkFinalState(
      parseCount(read({ type: 'get', keys: [COUNT_KEY] })),
      read(WAIT_QUEUE_SCAN).length,
    );
  }
}
