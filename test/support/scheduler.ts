import { systemClock } from '../../src/base/system-clock.ts';
import { MIN_STEP_US } from '../../src/kv/cost/meter.ts';
import { Scheduler, type SchedulerOptions } from '../../src/server/scheduling/scheduler.ts';

export const hostClock: SchedulerOptions['clock'] = {
  now: systemClock.now,
  schedule: systemClock.schedule,
  endOfTurn: (task) => {
    const immediate = setImmediate(task);
    return () => clearImmediate(immediate);
  },
};

/**
 * Returns the scheduler of a warmed-up node whose memory is never full. Only its lane `io` uses the clock.
 */
export function newScheduler(options: Partial<SchedulerOptions> = {}): Scheduler {
  const scheduler = new Scheduler({ clock: hostClock, hasMemoryFor: () => true, ...options });
  scheduler.setBudgetScale(1);
  return scheduler;
}

/** Returns budgets with which the state machine executes this many steps in a turn. */
export function stepBudgets(stepsPerTurn: number): SchedulerOptions['budgets'] {
  const budget = { maxUs: stepsPerTurn * MIN_STEP_US };
  return { apply: budget, longReads: budget };
}
