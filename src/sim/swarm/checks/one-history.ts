/**
 * The checks that assume one history: the laws of Raft, liveness, and the judgement of the clients' answers. They apply
 * as long as the run stays within what Raft tolerates.
 *
 *   intact majority ──► no majority: safety holds, but the cluster need not serve
 *          └────────────────┴──► over: a second history is possible, and the answers so far are judged
 */
import type { MemberId } from '../../../raft/index.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { Laws } from '../../laws/all-laws.ts';
import { LawBroken, type Observation } from '../../laws/model/law.ts';
import { BoundedAge } from '../../laws/service/bounded-age.ts';
import type { LeaseTimes } from '../../laws/service/lease-times.ts';
import { Liveness, livenessOptions } from '../../laws/service/liveness.ts';
import type { ClientOperation, History } from '../../linearizability/index.ts';
import { SERVED } from '../../workload/bulk-client.ts';
import { BY_DEADLINE } from '../../workload/recording/recorded-caller.ts';
import { behindMs } from '../plan/clock-grace.ts';
import type { Plan } from '../plan/plan.ts';
import { Archive } from './archive.ts';
import { type Calm, judgeRun, type Story } from './judge-run.ts';

export type Standing =
  | { readonly type: 'intact majority' | 'no majority' }
  | { readonly type: 'over'; readonly leases: LeaseTimes };

export class OneHistory {
  readonly archive = new Archive();
  readonly liveness: Liveness;
  readonly #plan: Plan;
  readonly #laws: Laws;
  readonly #history: ClientOperation[] = [];
  /** The requests without an answer, by their call id. */
  readonly #open = new Map<number, ClientOperation>();
  readonly #calms: Calm[] = [];
  #standing: Standing = { type: 'intact majority' };

  constructor(plan: Plan, founders: readonly MemberId[]) {
    this.#plan = plan;
    const boundedAge = new BoundedAge((fromMs, toMs) => behindMs(plan, fromMs, toMs));
    this.#laws = new Laws(founders, { ...plan.timing, others: plan.spares }, [boundedAge]);
    this.liveness = new Liveness(livenessOptions(plan.timing.electionTimeoutMaxMs));
  }

  get standing(): Standing['type'] {
    return this.#standing.type;
  }

  /** All requests that have ended, including those after the checks were over. */
  get history(): History {
    return this.#history;
  }

  /** Takes an event that `archive.completed` has returned. @throws LawBroken */
  observe(observation: Observation, nowMs: number): void {
    this.#laws.observe(observation, nowMs);
    this.liveness.observe(observation, nowMs);
    if (observation.type === 'applied') this.archive.keep(observation.entry, nowMs);
  }

  sent(operation: ClientOperation): void {
    this.#open.set(operation.callId, operation);
  }

  record(operation: ClientOperation): void {
    this.#open.delete(operation.callId);
    this.#history.push(operation);
  }

  /** Whether a client's complaint is expected by now: no answer without a majority, a lost update with two histories. */
  excuses(error: unknown): boolean {
    const law = error instanceof LawBroken ? error.law : null;
    if (this.standing !== 'over') return this.standing === 'no majority' && law === SERVED;
    if (law !== null) return law !== BY_DEADLINE;
    return QuorateError.is(error) && (error.code === 'WRONG_CLUSTER' || error.code === 'HISTORY_FORKED');
  }

  /** Reports that no fault has an effect from `fromMs` on. */
  calmFrom(fromMs: number): void {
    if (this.standing === 'intact majority') this.#calms.push({ fromMs, untilMs: Number.POSITIVE_INFINITY });
  }

  disturbed(nowMs: number): void {
    const calm = this.#calms.pop();
    if (calm !== undefined) this.#calms.push({ ...calm, untilMs: Math.min(calm.untilMs, nowMs) });
    this.liveness.disturbed();
  }

  lostMajority(nowMs: number): void {
    this.disturbed(nowMs);
    this.#standing = { type: 'no majority' };
  }

  /** Ends the checks and judges the answers so far. Later calls return the same result. @throws LawBroken */
  end(state: Pick<Story, 'nodes' | 'watchers' | 'hasRecovered'>, nowMs: number): LeaseTimes {
    if (this.#standing.type === 'over') return this.#standing.leases;
    this.disturbed(nowMs);
    const history = [...this.#history, ...this.#open.values()];
    const story = { ...state, history, committed: this.archive.committed, calm: this.#calms };
    this.#standing = { type: 'over', leases: judgeRun(this.#plan, story, nowMs) };
    return this.#standing.leases;
  }
}
