/**
 * The lane for the work of protocol adapters: decoding requests, and encoding large responses. It runs
 * outside of `NodeLoop`, because it produces the loop's events and must also run while the node has no loop.
 * So it schedules its own turns. It also slows down principals that send too much: its budget shrinks while
 * several principals are active, and a principal with a persistent backlog is paused
 * (bulk-client-throttle.ts).
 */
import type { Cancel, Clock, Millis } from '../../base/clock.ts';
import type { Principal, PrincipalWeights } from '../../kv/contract/principal.ts';
import { BulkClientThrottle } from './bulk-client-throttle.ts';
import { Lane, type LaneBudget, type LaneTask } from './lane.ts';

/** A principal counts as active for this many turns after its last request, or its last task. */
const ACTIVE_TURNS = 100;

export interface IoLaneOptions {
  readonly clock: Clock & { endOfTurn(task: () => void): Cancel };
  readonly weights: PrincipalWeights | undefined;
  /** The budget while at most one principal is active, and while several are. */
  readonly alone: LaneBudget;
  readonly shared: LaneBudget;
}

export class IoLane extends Lane {
  readonly pauses: BulkClientThrottle;
  readonly #options: IoLaneOptions;
  #turn = 0;
  /** The active principals, each with the turn in which it was last active; the least recent first. */
  readonly #active = new Map<Principal, number>();
  #cancelTurn: Cancel | null = null;
  /** When the last turn with waiting tasks began, and the principals that it served. */
  #last: { readonly at: Millis; principals: readonly Principal[] } | null = null;

  constructor(options: IoLaneOptions) {
    const pauses = new BulkClientThrottle(options.clock, options.weights);
    super({
      budget: options.alone,
      weights: options.weights,
      isBlocked: (principal) => pauses.isPaused(principal),
    });
    this.pauses = pauses;
    this.#options = options;
  }

  get clock(): Pick<Clock, 'now'> {
    return this.#options.clock;
  }

  /** Records that a frame or a call of the principal has arrived. */
  recordArrival(principal: Principal): void {
    this.pauses.recordFrame(principal);
    this.#noteActive(principal);
  }

  override add(task: LaneTask, kind?: 'urgent'): void {
    super.add(task, kind);
    this.#scheduleTurn();
  }

  /** Continues a turn that a task has interrupted. Does nothing if there is none. */
  resume(): void {
    if (this.isInterrupted) this.#continueTurn();
  }

  /** Renews the budget. Called when the node has sent its responses. */
  onFlushed(): void {
    if (this.#cancelTurn === null) this.#last = null;
    this.#startBudgetPeriod();
  }

  #noteActive(principal: Principal): void {
    if (principal === 'node' || this.#active.get(principal) === this.#turn) return;
    this.#active.delete(principal);
    this.#active.set(principal, this.#turn);
  }

  #startBudgetPeriod(): void {
    this.#turn += 1;
    for (const [principal, turn] of this.#active) {
      if (this.#turn - turn <= ACTIVE_TURNS) break;
      if (!this.pauses.isPaused(principal)) this.#active.delete(principal);
    }
    this.resetBudget(this.#active.size > 1 ? this.#options.shared : this.#options.alone);
  }

  readonly #scheduleTurn = (): void => {
    this.wake();
    this.#cancelTurn ??= this.#options.clock.endOfTurn(this.#beginTurn);
  };

  readonly #beginTurn = (): void => {
    this.#cancelTurn = null;
    const now = this.#options.clock.now();
    const { principals = [], at = now } = this.#last ?? {};
    for (const principal of principals) {
      this.#noteActive(principal);
      // Work that is charged to `node` belongs to several clients, and a pause would delay all of them.
      if (principal !== 'node' && this.hasTasksOf(principal)) this.pauses.recordBacklog(principal, now - at);
    }
    this.#last = { at: now, principals: [] };
    this.#startBudgetPeriod();
    this.#continueTurn();
  };

  #continueTurn(): void {
    this.runTasks();
    if (this.isInterrupted) return;
    if (this.#last !== null) this.#last.principals = [...this.chargedPrincipals];
    if (this.hasWork) this.#scheduleTurn();
    else if (!this.isEmpty) this.pauses.afterPause(this.#scheduleTurn);
  }
}
