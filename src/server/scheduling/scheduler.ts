/**
 * Divides the CPU time of a node. All work whose amount depends on clients runs in a lane, and
 * `TURN_BUDGETS` gives each lane its part of an event-loop turn. So a turn is bounded, and no kind of work
 * can starve another. Raft needs no lane: its messages, heartbeats and votes are handled in full in every
 * turn.
 *
 *   Node.js event loop ─► io ─► events ─► NodeLoop.turn: background, timers, Raft, apply, notify, reads, catchUp, longReads
 */
import type { Millis } from '../../base/clock.ts';
import type { Principal, PrincipalWeights } from '../../kv/contract/principal.ts';
import { IoLane, type IoLaneOptions } from './io-lane.ts';
import { Lane, type LaneBudget, type LaneObserver } from './lane.ts';

type LaneName = 'io' | 'background' | 'apply' | 'notify' | 'reads' | 'catchUp' | 'longReads';

/** The budget of one event-loop turn: 39 ms if every lane is full. */
export const TURN_BUDGETS: Readonly<Record<LaneName, LaneBudget>> = {
  /**
   * Decodes requests, and encodes large responses of HTTP and etcd. A principal's part covers all small
   * requests that one connection may have in flight, so that many writes share one log entry. The rest leaves
   * room for a second principal that arrives in the same turn.
   */
  io: { maxUs: 14_750, maxPrincipalUs: 10_650 },
  /** Removes watches and rechecks their permissions. Blocking the loop for longer could delay an election. */
  background: { maxUs: 4_000 },
  /**
   * Applies entries. A deletion that takes seconds is spread over many turns, with heartbeats and votes in
   * between.
   */
  apply: { maxUs: 4_096 },
  /** Sends new changes to the watches that are up to date. */
  notify: { maxUs: 1_600 },
  /**
   * Serves reads. A principal's part is 1 MiB of responses. It must be small, because a slow connection shows
   * its backpressure only after the turn.
   */
  reads: { maxUs: 8_192, maxPrincipalUs: 4_096 },
  /**
   * Sends history to watches that are behind. In `reads`, a thousand such watches would delay their client's
   * gets.
   */
  catchUp: { maxUs: 1_600 },
  /** Continues the one read that keeps the state from changing (reads/long-reads.ts). */
  longReads: { maxUs: 4_096 },
};

/**
 * Replaces `TURN_BUDGETS.io` while several principals are active, so that one of them cannot delay the others
 * for long.
 */
const SHARED_IO: LaneBudget = { maxUs: 3_280, maxPrincipalUs: 1_640 };
/** A turn that is later than this reduces the budgets in proportion, down to `MIN_BUDGET_SCALE`. */
const MAX_TURN_DELAY_MS = 50;
const MIN_BUDGET_SCALE = 1 / 8;
/**
 * Reduced budgets grow by this fraction of what a turn has used. Idle time says nothing about the node's
 * speed.
 */
const BUDGET_GROWTH = 1 / 16;
/** The most that one request is charged for blocking, so that its principal's next one does not time out. */
const MAX_BLOCKING_CHARGE_MS: Millis = 1_000;
/** Encoding and sending this many bytes of a response takes a microsecond. */
export const RESPONSE_BYTES_PER_US = 256;

export interface SchedulerOptions {
  readonly clock: IoLaneOptions['clock'];
  readonly weights?: PrincipalWeights | undefined;
  /**
   * Returns false while the responses that a principal has not read use too much memory. See `memoryFreed`.
   */
  readonly hasMemoryFor: (principal: Principal) => boolean;
  /**
   * Overrides parts of `TURN_BUDGETS`. The simulator uses tiny budgets, so that small histories reach every
   * pause.
   */
  readonly budgets?: Partial<Record<LaneName, LaneBudget>> | undefined;
}

export class Scheduler {
  readonly io: IoLane;
  readonly background: Lane;
  readonly apply: Lane;
  readonly notify: Lane;
  readonly reads: Lane;
  readonly catchUp: Lane;
  readonly longReads: Lane;
  /** The lanes of `NodeLoop` that queue tasks. */
  readonly #queuing: readonly Lane[];
  /** True if a lane of `NodeLoop` was charged since its budget was renewed. */
  #hasCharges = false;
  /** False while no lane of `NodeLoop` has a task. A turn then looks at none of them. */
  #mayHaveTasks = false;
  #hasRenewedReads = false;
  #now: Millis = 0;
  /** When the debt of each principal ends (`chargeBlocking`). */
  readonly #debtEndsAt = new Map<Principal, Millis>();

  constructor({ clock, weights, hasMemoryFor, budgets }: SchedulerOptions) {
    const turn = { ...TURN_BUDGETS, ...budgets };
    this.io = new IoLane({ clock, weights, alone: turn.io, shared: SHARED_IO });
    const observer: LaneObserver = {
      onCharged: () => void (this.#hasCharges = true),
      onTaskAdded: () => void (this.#mayHaveTasks = true),
    };
    this.background = new Lane({ budget: turn.background, observer });
    this.apply = new Lane({ budget: turn.apply, observer });
    this.notify = new Lane({ budget: turn.notify, observer });
    const isBlocked = (principal: Principal): boolean => !hasMemoryFor(principal);
    this.reads = new Lane({ budget: turn.reads, weights, isBlocked, observer });
    this.catchUp = new Lane({ budget: turn.catchUp, weights, isBlocked, observer });
    this.longReads = new Lane({ budget: turn.longReads, weights, isBlocked: this.isInDebt, observer });
    this.#queuing = [this.background, this.notify, this.reads, this.catchUp, this.longReads];
    this.setBudgetScale(MIN_BUDGET_SCALE);
  }

  /** The time at which the current turn of `NodeLoop` began. Its tasks use no other clock. */
  get now(): Millis {
    return this.#now;
  }

  /** True if a task of `NodeLoop` could run, so that the loop should run again immediately. */
  get hasWork(): boolean {
    return this.#mayHaveTasks && this.#queuing.some(({ hasWork }) => hasWork);
  }

  /** When the next debt ends, so that the loop must run again; infinite if no principal is in debt. */
  get nextAt(): Millis {
    return Math.min(...this.#debtEndsAt.values());
  }

  /**
   * Charges a principal for a long read or long write that has kept entries from being applied from `since`
   * until now. The principal is then in debt for the same time, which leaves half of the time to the others.
   */
  chargeBlocking(principal: Principal, since: Millis): void {
    const chargeMs = Math.min(this.#now - since, MAX_BLOCKING_CHARGE_MS);
    if (chargeMs > 0) {
      this.#debtEndsAt.set(principal, (this.#debtEndsAt.get(principal) ?? this.#now) + chargeMs);
    }
  }

  /** Whether the principal's long reads and long writes must wait. Its other requests need not. */
  readonly isInDebt = (principal: Principal): boolean => this.#debtEndsAt.has(principal);

  /** Begins a turn of `NodeLoop`, and runs the tasks that do not read the state machine. */
  beginTurn(now: Millis, pausedMs: Millis = 0): void {
    this.#adaptBudgets(pausedMs);
    this.#now = now;
    for (const [principal, endsAt] of this.#debtEndsAt) {
      if (endsAt > now) continue;
      this.#debtEndsAt.delete(principal);
      this.longReads.wake();
    }
    this.#mayHaveTasks &&= this.#queuing.some(({ isEmpty }) => !isEmpty);
    this.#hasRenewedReads = !this.#mayHaveTasks;
    if (!this.#hasCharges && !this.#mayHaveTasks) return;
    this.background.resetBudget();
    this.apply.resetBudget();
    this.notify.resetBudget();
    this.catchUp.resetBudget();
    this.longReads.resetBudget();
    // If tasks wait, `runStateTasks` renews `reads`, so that waiting reads use the budget before new ones do.
    if (this.#mayHaveTasks) return this.background.runTasks();
    this.reads.resetBudget();
    this.#hasCharges = false;
  }

  /**
   * Runs the tasks that read the state machine. Call it only while no entry is partly applied. Returns false
   * if there was certainly none.
   */
  runStateTasks(): boolean {
    if (!this.#mayHaveTasks) return false;
    if (!this.#hasRenewedReads) this.reads.resetBudget();
    this.#hasRenewedReads = true;
    this.notify.runTasks();
    this.reads.runTasks();
    this.catchUp.runTasks();
    return true;
  }

  /** Called when clients have read responses, so that tasks that wait for memory are tried again. */
  memoryFreed(): void {
    this.reads.wake();
    this.catchUp.wake();
  }

  /** Drops the tasks of a `NodeLoop` that has stopped. */
  dropLoopTasks(): void {
    for (const lane of this.#queuing) lane.clear();
  }

  /** Sets the available fraction of the budgets of the lanes that serve requests; clamped to 1/8 to 1. */
  setBudgetScale(scale: number): void {
    const clamped = Math.min(1, Math.max(MIN_BUDGET_SCALE, scale));
    for (const lane of [this.io, this.apply, this.reads]) lane.budgetScale = clamped;
  }

  /**
   * Adapts the budgets to the node's speed, like TCP slow start. Estimated costs assume optimized code and a
   * whole core. On a newly started node with a CPU quota, one turn with full budgets can outlast the election
   * timeout.
   */
  #adaptBudgets(pausedMs: Millis): void {
    const scale = this.io.budgetScale;
    if (pausedMs > MAX_TURN_DELAY_MS) return this.setBudgetScale((scale * MAX_TURN_DELAY_MS) / pausedMs);
    if (scale === 1) return;
    const utilization = Math.max(this.io.utilization, this.apply.utilization, this.reads.utilization);
    this.setBudgetScale(scale + BUDGET_GROWTH * utilization);
  }
}
