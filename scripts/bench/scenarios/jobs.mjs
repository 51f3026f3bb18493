/** Measures how many jobs of a queue its workers finish in a second. The workers run in this process. */
import { setTimeout as sleep } from 'node:timers/promises';

import { sdkOf } from '../checkout.mjs';

const JOB_MS = 20;
const PUSHES_AT_ONCE = 250;

/** @type {import('../workloads.mjs').Workload['run']} */
export async function jobs({ contender: { checkout }, instance, measureMs }) {
  if (checkout === undefined) throw new Error('this contender is not Quorate');
  const { connect } = await sdkOf(checkout);
  const url = `quorate://${instance.addressOf(await instance.leader())}`;
  const clients = await Promise.all(Array.from({ length: 8 }, () => connect(url)));
  const one = clients.slice(0, 1);
  /** The number of jobs that keeps one worker busy for a quarter of the time. */
  const few = Math.ceil(measureMs / 4 / JOB_MS);
  try {
    return {
      emptyJobsPerSecond: await drain(one, { concurrency: 64, jobMs: 0, count: 40 * few }),
      oneWorkerPerSecond: await drain(one, { concurrency: 1, jobMs: JOB_MS, count: few }),
      jobsPerSecond: await drain(clients, { concurrency: 1, jobMs: JOB_MS, count: 8 * few }),
      oneClientPerSecond: await drain(one, { concurrency: 8, jobMs: JOB_MS, count: 8 * few }),
    };
  } finally {
    await Promise.all(clients.map((db) => db.close()));
  }
}

/**
 * Fills a queue, lets the clients empty it, and returns the jobs a second.
 * @param {readonly import('quorate').Db[]} clients
 * @param {{ concurrency: number, jobMs: number, count: number }} load
 */
async function drain(clients, { concurrency, jobMs, count }) {
  const queues = clients.map((db) => db.queue('bench'));
  for (let left = count; left > 0; left -= PUSHES_AT_ONCE)
    await Promise.all(
      Array.from({ length: Math.min(left, PUSHES_AT_ONCE) }, async () => queues[0]?.push('job')),
    );
  const stop = new AbortController();
  let handled = 0;
  const handle = async () => {
    if (jobMs > 0) await sleep(jobMs);
    handled += 1;
    if (handled === count) stop.abort();
  };
  const begunAt = performance.now();
  await Promise.all(queues.map((queue) => queue.work(handle, { concurrency, signal: stop.signal })));
  return (1_000 * count) / (performance.now() - begunAt);
}
