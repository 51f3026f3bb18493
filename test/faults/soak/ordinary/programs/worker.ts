/**
 * A worker that is also a candidate. The leader pushes jobs with random amounts, and adds them to `owed`. A
 * worker subtracts the amount in the transaction that ends the job. So `owed` ends at 0 if each job took
 * effect once.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Job, Leadership } from 'quorate-kv';

import { check, done, failed, Program } from './program.ts';

const JOBS_PER_SECOND = 5;
const JOB_MS = 100;

const program = new Program();
const { name } = program.settings;
await using db = await program.connect();
const queue = db.queue('jobs/payments', { maxAttempts: 100, maxBackoffMs: 2_000 });
const drained = new AbortController();
await Promise.all([
  queue.work(pay, { concurrency: 2, signal: drained.signal, onError: failed }),
  leadAndDrain(),
]);

async function pay(job: Job): Promise<void> {
  const amount = Number(job.entry.text());
  await sleep(JOB_MS);
  if (job.attempt === 1 && amount % 20 === 0) {
    await job.fail(new Error('a planned failure'));
    return;
  }
  await db.transact((tx) => {
    tx.increment('jobs/owed', -amount);
    tx.complete(job);
  });
  done(`jobs of ${name}`);
}

async function leadAndDrain(): Promise<void> {
  await db.election('jobs/scheduler').lead(name, schedule, { signal: program.signal });
  check(program.signal.aborted, '`lead` returned before the end');
  for (let open = 1; open > 0; await sleep(JOB_MS)) {
    const { waiting, delayed, running } = await queue.counts({ timeoutMs: 60_000 });
    open = waiting + delayed + running;
  }
  drained.abort();
}

async function schedule(fence: Leadership, signal: AbortSignal): Promise<void> {
  process.stderr.write(`leading with token ${fence.token}\n`);
  while (!signal.aborted) {
    const { previous } = await db.put('jobs/token', String(fence.token), { fence, returnPrevious: true });
    const before = Number(previous?.text() ?? 0);
    check(before <= fence.token, `the leader with token ${fence.token} wrote after the one with ${before}`);
    const amounts = Array.from({ length: JOBS_PER_SECOND }, () => randomInt(1, 1e9));
    await db.txn({
      do: [
        { increment: 'jobs/owed', by: amounts.reduce((sum, each) => sum + each), fence },
        ...amounts.map((amount) => ({ push: queue, value: String(amount) })),
      ],
    });
    done('rounds of the leader');
    await sleep(1_000);
  }
}
