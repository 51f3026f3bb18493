/**
 * Runs the model of health (src/health) on the statuses of the simulated nodes, and compares its verdict with
 * what the simulator knows. It only observes: it draws no random number and schedules no event.
 */

import { parseStatus } from '../../../../src/admin/status.ts';
import { type ClusterHealth, diagnose } from '../../../../src/health/diagnose.ts';
import { FINDING_CAUSES, type FindingCause, needsAction } from '../../../../src/health/finding-causes.ts';
import { buildClusterReport, NO_RESPONSE, type NodeReport } from '../../../../src/health/report.ts';
import { formatEndpoint } from '../../../../src/wire/names/endpoints.ts';
import { InvariantViolation } from '../../invariants/model/invariant.ts';
import type { NetworkConditions } from '../../network/network-conditions.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

const NO_FALSE_HEALTH = 'a cluster that cannot commit is not called healthy';
const NO_FALSE_ALARM = 'a fault-free cluster raises no alarm';

const OUTAGE_MS = 5_000;
/** Counts from the end of the last effect of a fault, and of the time that a membership change may take. */
const FAULT_FREE_MS = 8_000;
const DIAGNOSE_INTERVAL_MS = 1_000;

/**
 * Warnings that are true because of the plan's members, limits and clients, or that last until a person acts.
 */
const PERSISTENT: ReadonlySet<FindingCause> = new Set([
  'two-nodes',
  'quota-reached',
  'writes-fenced',
  'lost-writes',
]);
/** Warnings about the last minute, or about repairs that may take as long. */
const LINGERING: ReadonlySet<FindingCause> = new Set([
  'disk-slow',
  'event-loop-lag',
  'disk-corrupt',
  'snapshot-failing',
  'placement-pending',
]);
const LINGER_MS = 61_000;

export interface HealthAuditDeps {
  readonly nodes: readonly SimulatedNode[];
  readonly conditions: Pick<NetworkConditions, 'isBlocked'>;
  members(): readonly SimulatedNode[];
  /** Returns the highest log index that any node has applied, even if that node has crashed since. */
  highestAppliedIndex(): number;
  /**
   * Whether the node has its data and is a committed member. A node may find corruption long after the fault.
   */
  isIntact(this: void, node: SimulatedNode): boolean;
  /** By how much a slow clock may have fallen behind in this period. */
  clockLossMs(fromMs: number, toMs: number): number;
}

interface Verdict {
  /** The member that the observer cannot reach; null if it reaches all. */
  readonly hidden: string | null;
  readonly health: ClusterHealth;
}

export class HealthAudit {
  readonly #cluster: HealthAuditDeps;
  #committed = 0;
  /** The last time at which the cluster committed an entry, or could have. */
  #ableAtMs = 0;
  /** The last time at which a member was not intact. */
  #repairedAtMs = 0;
  #diagnosedAtMs = 0;
  #diagnoses = 0;
  /**
   * The false alarms of the last diagnosis. Like `doctor`, the audit ignores one that is gone a second later.
   */
  #suspected: readonly FindingCause[] = [];

  constructor(cluster: HealthAuditDeps) {
    this.#cluster = cluster;
  }

  /**
   * Call it regularly. `faultFreeSinceMs` is when the last fault ceased to have an effect; Infinity while
   * faults are injected.
   * @throws InvariantViolation
   */
  check(nowMs: number, faultFreeSinceMs: number): void {
    const { nodes } = this.#cluster;
    // A leader may start, commit and crash between two checks, so the running nodes do not show every commit.
    const commitIndexes = nodes.map(({ running }) => running?.runtime?.raft.commitIndex ?? 0);
    const committed = Math.max(this.#cluster.highestAppliedIndex(), ...commitIndexes);
    if (committed > this.#committed || nodes.some((node) => this.#isIdleLeader(node))) this.#ableAtMs = nowMs;
    this.#committed = Math.max(this.#committed, committed);
    if (!this.#cluster.members().every(this.#cluster.isIntact)) this.#repairedAtMs = nowMs;
    if (nowMs - this.#diagnosedAtMs < DIAGNOSE_INTERVAL_MS) return;
    this.#diagnosedAtMs = nowMs;
    const outageMs = nowMs - this.#ableAtMs;
    const faultFreeMs = nowMs - Math.max(faultFreeSinceMs, this.#repairedAtMs);
    // A node can measure the five seconds only by its own clock.
    const isDown =
      outageMs >= OUTAGE_MS && outageMs - this.#cluster.clockLossMs(this.#ableAtMs, nowMs) >= OUTAGE_MS;
    const verdicts = isDown || faultFreeMs >= FAULT_FREE_MS ? this.#diagnose() : [];
    const healthy = isDown ? verdicts.find(isHealthy) : undefined;
    if (healthy !== undefined) {
      throw new InvariantViolation(
        NO_FALSE_HEALTH,
        null,
        nowMs,
        `no majority could commit for ${outageMs} ms, and ${describe(healthy)}`,
      );
    }
    this.#checkAlarms(faultFreeMs >= FAULT_FREE_MS ? verdicts : [], faultFreeMs, nowMs);
  }

  #checkAlarms(verdicts: readonly Verdict[], faultFreeMs: number, nowMs: number): void {
    const falseAlarmsOf = (verdict: Verdict): readonly FindingCause[] =>
      alarmsOf(verdict).filter((cause) => faultFreeMs >= LINGER_MS || !LINGERING.has(cause));
    const alarmed = verdicts.find((each) =>
      falseAlarmsOf(each).some((cause) => this.#suspected.includes(cause)),
    );
    if (alarmed !== undefined) {
      throw new InvariantViolation(
        NO_FALSE_ALARM,
        null,
        nowMs,
        `there was no fault for ${faultFreeMs} ms, and ${describe(alarmed)}`,
      );
    }
    this.#suspected = verdicts.flatMap(falseAlarmsOf);
  }

  /**
   * Whether the node leads, has nothing to commit, and reaches a majority. A hanging disk counts from its
   * first write.
   */
  #isIdleLeader(leader: SimulatedNode): boolean {
    const { nodes, conditions } = this.#cluster;
    const status = leader.isLeader && isAwake(leader) ? leader.running?.runtime?.raft.status() : undefined;
    if (status === undefined || status.commitIndex < status.last.index) return false;
    const reached = nodes.filter(
      (node) =>
        isAwake(node) &&
        !conditions.isBlocked(leader.id, node.id) &&
        !conditions.isBlocked(node.id, leader.id),
    );
    const { voters } = status.membership;
    return 2 * reached.filter(({ member }) => voters.includes(member)).length > voters.length;
  }

  /**
   * Returns the verdicts of an observer that reaches every member, and of one that misses each member in
   * turn.
   */
  #diagnose(): readonly Verdict[] {
    const reports = this.#cluster.members().map(reportOf);
    const whole = { hidden: null, health: diagnose(buildClusterReport(reports)) };
    this.#diagnoses += 1;
    const hidden = reports[this.#diagnoses % reports.length];
    if (hidden === undefined || reports.length === 1) return [whole];
    const rest = reports.map((each) =>
      each === hidden ? { ...each, status: null, error: NO_RESPONSE } : each,
    );
    return [whole, { hidden: hidden.id, health: diagnose(buildClusterReport(rest)) }];
  }
}

/** Findings about the past neither excuse a missed outage, nor are they false once the faults have ended. */
function alarmsOf({ health }: Verdict): readonly FindingCause[] {
  return health.findings.flatMap((each) =>
    needsAction(each) && FINDING_CAUSES[each.cause].about !== 'past' && !PERSISTENT.has(each.cause)
      ? each.cause
      : [],
  );
}

/**
 * Whether `status --check` or `doctor` passes. Only the leader knows that its commits wait, so `doctor` must
 * reach it.
 */
function isHealthy(verdict: Verdict): boolean {
  const { hidden, health } = verdict;
  return health.failedChecks.length === 0 || (hidden === null && alarmsOf(verdict).length === 0);
}

function describe({ hidden, health }: Verdict): string {
  const said = health.findings.map(({ cause, what }) => `${cause} (${what})`).join('; ');
  return `doctor${hidden === null ? '' : `, which cannot reach ${hidden},`} finds: ${said || 'nothing'}`;
}

function isAwake({ isRunning, isPaused }: SimulatedNode): boolean {
  return isRunning && !isPaused;
}

/** Returns what a request for `/v1/status` would get. */
function reportOf({ id, settings, running, listening, isPaused }: SimulatedNode): NodeReport {
  const node = { id, client: formatEndpoint(settings.clientAdvertise) };
  if (running === null || listening === null) return { ...node, status: null, error: 'ECONNREFUSED' };
  if (isPaused) return { ...node, status: null, error: NO_RESPONSE };
  const status = parseStatus(JSON.parse(JSON.stringify(running.status())));
  if (status === null) throw new Error(`the status of ${id} does not match the schema of src/admin`);
  return { ...node, status, error: null };
}
