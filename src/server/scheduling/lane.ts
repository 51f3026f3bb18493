/**
 * One kind of work, with its part of the budget of an event-loop turn. Work that fits into the budget runs
 * immediately. Other work waits as a task, and `runTasks` runs the tasks round-robin by principal:
 *
 *   if (lane.mayRun(principal)) lane.charge(principal, work());
 *   else lane.add(task);
 */
import { type Principal, type PrincipalWeights, quotaWeightOf } from '../../kv/contract/principal.ts';
import { RoundRobin } from './round-robin.ts';

/** CPU time in microseconds. It is estimated from the work, so that a simulated run is repeatable. */
export type Micros = number;

/** The time for one event-loop turn. The last piece of work may exceed it. */
export interface LaneBudget {
  readonly maxUs: Micros;
  /** The part of `maxUs` that a principal of weight 1 may use. @default maxUs */
  readonly maxPrincipalUs?: Micros;
}

export interface LaneTask {
  /** `node` for work that belongs to no single client. */
  readonly principal: Principal;
  /**
   * Works for about `sliceUs`, or for one piece that cannot be divided, and calls `Lane.charge` for it.
   * Returns `more` to run again as soon as the budget allows, and `nextTurn` if it cannot continue in this
   * turn.
   */
  run(sliceUs: Micros): 'done' | 'more' | 'nextTurn';
}

/** Is told when a lane is used, so that it need not look at the lane in every turn. */
export interface LaneObserver {
  onCharged(): void;
  onTaskAdded(): void;
}

export interface LaneOptions {
  readonly budget: LaneBudget;
  readonly weights?: PrincipalWeights | undefined;
  /**
   * Returns true if the tasks of a principal must not run now. The owner calls `wake` when that may have
   * changed.
   */
  readonly isBlocked?: (principal: Principal) => boolean;
  readonly observer?: LaneObserver;
}

/**
 * A principal's part of a turn is served in this many slices, so that waiting principals alternate within a
 * turn.
 */
const SLICES = 8;
/** The cost of running a task, apart from its work. It also ends a turn whose tasks report no cost. */
const RUN_US: Micros = 2;

export class Lane {
  /** The fraction of the budget that is available; above 0, and at most 1. */
  budgetScale = 1;
  readonly #options: LaneOptions;
  readonly #sliceUs: Micros;
  readonly #tasks: RoundRobin<Principal, LaneTask>;
  /** The tasks that have returned `nextTurn` during the current call of `runTasks`. */
  readonly #deferred = new Set<LaneTask>();
  /**
   * What each task has used of its current slice. It keeps its place and its urgency until the slice is
   * spent.
   */
  readonly #usedUs = new WeakMap<LaneTask, Micros>();
  #budget: LaneBudget;
  #spentUs: Micros = 0;
  #spentBy = new Map<Principal, Micros>();
  #running: Principal | null = null;
  #isInterrupted = false;
  /** True if `runTasks` has found all waiting principals blocked. */
  #isIdle = false;

  constructor(options: LaneOptions) {
    const { maxUs, maxPrincipalUs = maxUs } = options.budget;
    this.#options = options;
    this.#budget = options.budget;
    this.#sliceUs = Math.max(RUN_US, maxPrincipalUs / SLICES);
    this.#tasks = new RoundRobin(this.#sliceUs);
  }

  get maxUs(): Micros {
    return this.#budget.maxUs * this.budgetScale;
  }

  /** The fraction of the unscaled budget that this turn has used; at most `budgetScale`. */
  get utilization(): number {
    return Math.min(this.budgetScale, this.#spentUs / this.#budget.maxUs);
  }

  get isEmpty(): boolean {
    return this.#tasks.size === 0;
  }

  /** True if a task could run, so that the next turn should follow immediately. */
  get hasWork(): boolean {
    return this.#tasks.size > 0 && !this.#isIdle;
  }

  /** True from `interrupt` until the next call of `runTasks`. */
  get isInterrupted(): boolean {
    return this.#isInterrupted;
  }

  /** The principals that have been charged since `resetBudget`. */
  get chargedPrincipals(): Iterable<Principal> {
    return this.#spentBy.keys();
  }

  hasTasksOf(principal: Principal): boolean {
    return this.#tasks.hasFlows(principal);
  }

  /** Returns the time that the principal may still use in this turn. */
  remainingUs(principal: Principal): Micros {
    const { maxUs, maxPrincipalUs = maxUs } = this.#budget;
    const shareUs = maxPrincipalUs * this.budgetScale * quotaWeightOf(this.#options.weights, principal);
    const ownUs = shareUs - (this.#spentBy.get(principal) ?? 0);
    return Math.max(0, Math.min(ownUs, this.maxUs - this.#spentUs));
  }

  /**
   * Whether work may run immediately. It may not overtake waiting tasks of its principal, unless one of them
   * asks.
   */
  mayRun(principal: Principal): boolean {
    if (this.#tasks.size > 0 && this.#running !== principal && this.#tasks.hasFlows(principal)) return false;
    return this.remainingUs(principal) > 0 && this.#options.isBlocked?.(principal) !== true;
  }

  charge(principal: Principal, costUs: Micros): void {
    this.#options.observer?.onCharged();
    this.#spentUs += costUs;
    this.#spentBy.set(principal, (this.#spentBy.get(principal) ?? 0) + costUs);
    if (this.#tasks.size > 0) this.#tasks.charge(principal, costUs);
  }

  /**
   * Queues a task, unless it is queued already. An `urgent` task runs for one slice ahead of its principal's
   * other tasks.
   */
  add(task: LaneTask, kind?: 'urgent'): void {
    this.#tasks.add(task.principal, quotaWeightOf(this.#options.weights, task.principal), task, kind);
    this.#options.observer?.onTaskAdded();
    this.#isIdle = false;
  }

  delete(task: LaneTask): void {
    this.#tasks.delete(task.principal, task);
    this.#deferred.delete(task);
  }

  clear(): void {
    this.#tasks.clear();
    this.#deferred.clear();
  }

  wake(): void {
    this.#isIdle = false;
  }

  /**
   * Makes `runTasks` return after the running task, whose work follows later. The task must get `runTasks`
   * called again.
   */
  interrupt(): void {
    this.#isInterrupted = true;
  }

  /** Begins a new turn. */
  resetBudget(budget = this.#budget): void {
    this.#budget = budget;
    this.#spentUs = 0;
    // Replace the map instead of clearing it: clearing a long-lived map is slower in V8.
    if (this.#spentBy.size > 0) this.#spentBy = new Map();
  }

  /** Runs tasks until the budget is used up, or none of them can continue. */
  runTasks(): void {
    this.#isInterrupted = false;
    if (!this.hasWork) return;
    let isIdle = true;
    for (let task = this.#tasks.next(); task !== undefined; task = this.#tasks.next()) {
      const remainingUs = this.remainingUs(task.principal);
      const isBlocked = this.#options.isBlocked?.(task.principal) === true;
      isIdle &&= isBlocked && this.#spentUs < this.maxUs;
      if (this.#spentUs >= this.maxUs) break;
      if (isBlocked || remainingUs === 0) this.#tasks.suspend(task.principal);
      else this.#run(task, Math.min(remainingUs, this.#sliceUs));
      if (this.#isInterrupted) break;
    }
    this.#tasks.resumeAll();
    this.#isIdle = isIdle;
    if (this.#deferred.size === 0) return;
    for (const task of this.#deferred) this.add(task);
    this.#deferred.clear();
  }

  #run(task: LaneTask, sliceUs: Micros): void {
    const beforeUs = this.#spentUs;
    this.#running = task.principal;
    const result = task.run(sliceUs);
    this.#running = null;
    this.charge(task.principal, RUN_US);
    const usedUs = (this.#usedUs.get(task) ?? 0) + this.#spentUs - beforeUs;
    if (result === 'more' && usedUs < this.#sliceUs) return void this.#usedUs.set(task, usedUs);
    this.#usedUs.delete(task);
    if (result === 'more') return this.#tasks.rotate(task.principal, task);
    this.#tasks.delete(task.principal, task);
    if (result === 'nextTurn') this.#deferred.add(task);
  }
}
