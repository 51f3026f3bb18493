/**
 * The checks that assume one history: the invariants of Raft, liveness, and the validation of the clients'
 * responses. They apply as long as the run stays within what Raft tolerates.
 *
 *   intact majority ──► no majority: safety holds, but the cluster need not serve
 *          └────────────────┴──► over: a second history is possible, and the responses so far are checked
 */
import type { MemberId } from '../../../../src/raft/index.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { Invariants } from '../../invariants/all-invariants.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { BoundedStaleness } from '../../invariants/service/bounded-staleness.ts';
import { ClaimedRegistrations } from '../../invariants/service/claimed-registrations.ts';
import { Liveness, livenessOptions } from '../../invariants/service/liveness.ts';
import { VoterPlacementInvariant } from '../../invariants/service/voter-placement-invariant.ts';
import type { ClientOperation, History } from '../../linearizability/index.ts';
import { CLIENTS_SERVED_INVARIANT } from '../../workload/bulk-client.ts';
import { CALL_DEADLINE_INVARIANT } from '../../workload/recording/call-recorder.ts';
import { maxClockLossMs } from '../plan/clock-drift.ts';
import { removesMembers } from '../plan/faults.ts';
import { zonesOf } from '../plan/node-settings.ts';
import type { RunPlan } from '../plan/plan.ts';
import { CommittedArchive } from './committed-archive.ts';
import { type FaultFreePeriod, type FinalStats, type RunRecord, runFinalChecks } from './final-checks.ts';

export type FaultToleranceState =
  | { readonly type: 'intact majority' | 'no majority' }
  | { readonly type: 'over'; readonly stats: FinalStats };

export class SingleHistoryChecks {
  readonly archive = new CommittedArchive();
  readonly liveness: Liveness;
  readonly #plan: RunPlan;
  readonly #invariants: Invariants;
  readonly #history: ClientOperation[] = [];
  /** The requests without a response, by their call id. */
  readonly #open = new Map<number, ClientOperation>();
  readonly #faultFreePeriods: FaultFreePeriod[] = [];
  #tolerance: FaultToleranceState = { type: 'intact majority' };

  constructor(plan: RunPlan, initialMembers: readonly MemberId[]) {
    this.#plan = plan;
    const boundedAge = new BoundedStaleness((fromMs, toMs) => maxClockLossMs(plan, fromMs, toMs));
    const hasRemovals = plan.faults.some(removesMembers);
    const placed = new VoterPlacementInvariant({ zones: zonesOf(plan), hasRemovals });
    this.#invariants = new Invariants(initialMembers, { ...plan.timing, others: plan.spares }, [
      new ClaimedRegistrations(),
      boundedAge,
      placed,
    ]);
    this.liveness = new Liveness(livenessOptions(plan.timing.maxElectionTimeoutMs));
  }

  get tolerance(): FaultToleranceState['type'] {
    return this.#tolerance.type;
  }

  /** All requests that have ended, including those after the checks were over. */
  get history(): History {
    return this.#history;
  }

  /** Takes an event that `archive.completed` has returned. @throws InvariantViolation */
  observe(observation: Observation, nowMs: number): void {
    this.#invariants.observe(observation, nowMs);
    this.liveness.observe(observation, nowMs);
    if (observation.type === 'persist') this.archive.recordWritten(observation.write.append, nowMs);
    if (observation.type === 'applied') this.archive.add(observation.entry, nowMs);
  }

  sent(operation: ClientOperation): void {
    this.#open.set(operation.callId, operation);
  }

  record(operation: ClientOperation): void {
    this.#open.delete(operation.callId);
    this.#history.push(operation);
  }

  /**
   * Whether a client's complaint is expected by now: no response without a majority, a lost update with two
   * histories.
   */
  isExpectedError(error: unknown): boolean {
    const invariant = error instanceof InvariantViolation ? error.invariant : null;
    if (this.tolerance !== 'over') {
      return this.tolerance === 'no majority' && invariant === CLIENTS_SERVED_INVARIANT;
    }
    if (invariant !== null) return invariant !== CALL_DEADLINE_INVARIANT;
    return QuorateError.is(error) && (error.code === 'WRONG_CLUSTER' || error.code === 'HISTORY_FORKED');
  }

  /** Reports that no fault has an effect from `fromMs` on. */
  markFaultFreeFrom(fromMs: number): void {
    if (this.tolerance === 'intact majority') {
      this.#faultFreePeriods.push({ fromMs, untilMs: Number.POSITIVE_INFINITY });
    }
  }

  onFaultsBegin(nowMs: number): void {
    const lastPeriod = this.#faultFreePeriods.pop();
    if (lastPeriod !== undefined) {
      this.#faultFreePeriods.push({ ...lastPeriod, untilMs: Math.min(lastPeriod.untilMs, nowMs) });
    }
    this.liveness.onFaultsBegin();
  }

  onMajorityLost(nowMs: number): void {
    this.onFaultsBegin(nowMs);
    this.#tolerance = { type: 'no majority' };
  }

  /**
   * Ends the checks and checks the responses so far. Later calls return the same result.
   * @throws InvariantViolation
   */
  finishAndRunFinalChecks(
    state: Pick<RunRecord, 'nodes' | 'clients' | 'watchers' | 'hasRecovered'>,
    nowMs: number,
  ): FinalStats {
    if (this.#tolerance.type === 'over') return this.#tolerance.stats;
    this.onFaultsBegin(nowMs);
    const history = [...this.#history, ...this.#open.values()];
    const runRecord = {
      ...state,
      history,
      committed: this.archive.committed,
      faultFree: this.#faultFreePeriods,
    };
    this.#tolerance = { type: 'over', stats: runFinalChecks(this.#plan, runRecord, nowMs) };
    return this.#tolerance.stats;
  }
}
