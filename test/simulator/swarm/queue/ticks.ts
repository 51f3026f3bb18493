/**
 * Runs a schedule of every second on all workers of a queue run, whose clocks differ. Each worker declares it
 * at startup, with one of two values. Some runs fail, and an operator purges the queue or removes the
 * schedule.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { Db } from '../../../../src/client/db.ts';
import type { Job } from '../../../../src/client/queues/job.ts';
import { resultOf } from './producer.ts';
import { type QueueInvariants, SCHEDULE_CONTINUES } from './queue-invariants.ts';

const QUEUE = 'ticks';
const NAME = 'every second';
/** This key outlasts the schedule by ten minutes. */
export const LAST_TICK_KEY = `~queue/${QUEUE}#lastRun/${NAME}`;
/** The errors of the hosts' clocks, each of which spans several occurrences. */
export const CLOCK_SKEWS_MS = [0, 0, -4_000, 4_000];

interface TicksContext {
  readonly invariants: QueueInvariants;
  readonly draws: RandomStream;
  readonly eventually: (invariant: string, missing: () => Promise<string | null>) => Promise<void>;
  readonly fail: (error: unknown) => void;
}

export class Ticks {
  readonly #run: TicksContext;

  constructor(run: TicksContext) {
    this.#run = run;
  }

  async work(db: Db, options: { readonly ttlMs: number; readonly signal: AbortSignal }): Promise<void> {
    const working = db.queue(QUEUE).work((job) => this.#handle(job), { ...options, onError: () => {} });
    await Promise.all([working, resultOf(this.#declare(db))]);
  }

  /** Removes the schedule's jobs, or removes the schedule and creates it again. */
  async disturb(db: Db): Promise<void> {
    const queue = db.queue(QUEUE);
    if (this.#run.draws.chance(50)) await resultOf(queue.purge().then(() => true));
    else await resultOf(queue.unschedule(NAME).then(() => this.#declare(db)));
  }

  /** Call it after the faults. Checks that the workers alone revive the schedule, and then removes it. */
  async checkAndRemove(db: Db): Promise<void> {
    const { invariants, eventually } = this.#run;
    const queue = db.queue(QUEUE);
    await eventually(SCHEDULE_CONTINUES, async () =>
      (await resultOf(this.#declare(db))) === true ? null : 'no commit',
    );
    await resultOf(queue.purge().then(() => true));
    const expected = invariants.occurrenceCount + 3;
    await eventually(SCHEDULE_CONTINUES, async () =>
      invariants.occurrenceCount >= expected ? null : 'it has stopped',
    );
    await eventually('a removed schedule adds no job', async () => {
      await queue.unschedule(NAME);
      await queue.purge();
      const jobs = Object.values(await queue.counts());
      return jobs.every((count) => count === 0) ? null : 'the queue has not become empty';
    });
    invariants.count('schedules that outlasted their faults');
  }

  async #declare(db: Db): Promise<true> {
    const { draws } = this.#run;
    const retry = { maxAttempts: draws.pick([1, 2]), backoffMs: 1_500 };
    const schedule = [NAME, { cron: '* * * * * *' }, draws.pick(['old', 'new']), retry] as const;
    if (draws.chance(50)) await db.queue(QUEUE).schedule(...schedule);
    else await db.transact((tx) => tx.schedule(db.queue(QUEUE), ...schedule));
    return true;
  }

  async #handle(job: Job): Promise<void> {
    const { invariants, draws, fail } = this.#run;
    try {
      invariants.onScheduledStart(job);
    } catch (violation) {
      // The worker would take it for an error of the job.
      fail(violation);
    }
    if (draws.chance(30)) await job.fail('the run failed');
  }
}
