/**
 * Checks a worker whose client sends a burst of writes that outlasts its timeout, and that stops gracefully
 * meanwhile. No fault is injected, so no call may fail and no job may run twice.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { Db } from '../../../../src/client/db.ts';
import type { Job } from '../../../../src/client/queues/job.ts';
import type { QueueInvariants } from './queue-invariants.ts';

/** With this limit per connection and this latency, the burst takes at least ten seconds. */
export const MAX_IN_FLIGHT = 16;
export const BURST_LATENCY_MS = 250;
const BURST_PUTS = 40 * MAX_IN_FLIGHT;
const QUEUE = 'bursts';
const JOBS = 24;
const RUNS_ONCE = 'without a fault, no finished job runs again';

interface Program {
  readonly db: Db;
  readonly stop: AbortController;
}

interface BurstContext {
  readonly invariants: QueueInvariants;
  readonly draws: RandomStream;
  /** The client that sends the burst, and the one that takes over its queue. */
  readonly busy: Program;
  readonly other: Program;
  readonly pause: (ms: number) => Promise<void>;
  readonly eventually: (invariant: string, missing: () => Promise<string | null>) => Promise<void>;
}

export async function checkStopDuringBurst(context: BurstContext): Promise<void> {
  const { invariants, draws, busy, other, pause, eventually } = context;
  const queue = other.db.queue(QUEUE, { backoffMs: 0 });
  await other.db.txn({ do: Array.from({ length: JOBS }, () => ({ push: queue, value: '' })) });

  let runs = 0;
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const handle = async (job: Job): Promise<void> => {
    runs += 1;
    await pause(draws.pick([1, 300, 600, 2_000]));
    if (draws.chance(50)) await job.done();
  };
  const work = ({ db, stop }: Program, concurrency: number): Promise<void> =>
    db.queue(QUEUE).work(handle, { concurrency, signal: stop.signal, onError }).catch(onError);

  const busyWorker = work(busy, draws.pick([2, 8, 20]));
  await eventually('a worker takes a waiting job', async () => (runs > 0 ? null : 'none has started'));
  const burst = Array.from({ length: BURST_PUTS }, (_, at) =>
    busy.db.put(`burst/${at % 50}`, '').catch(onError),
  );
  await pause(draws.pick([0, 500, 3_000]));
  busy.stop.abort();
  const otherWorker = work(other, JOBS);
  await Promise.all([busyWorker, ...burst]);
  await eventually(RUNS_ONCE, async () => {
    const { waiting, delayed, running } = await queue.counts();
    return waiting + delayed + running === 0 ? null : 'the queue has not become empty';
  });
  other.stop.abort();
  await otherWorker;

  if (runs !== JOBS) invariants.violated(RUNS_ONCE, `${JOBS} jobs ran ${runs} times`);
  if (errors.length > 0) invariants.violated('without a fault, a burst fails no call', String(errors[0]));
  invariants.count('graceful stops during a burst');
}
