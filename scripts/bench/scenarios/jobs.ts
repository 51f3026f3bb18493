/** Measures a queue with jobs that do nothing. Its clients run in this process, and connect to the leader. */
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Db } from 'quorate-kv';

import type { Figures } from '../figure-names.ts';
import { keyOf } from '../keys.ts';
import { cpuBetween, readCpu } from '../processes.ts';
import { withClients } from './clients.ts';
import type { Trial } from './contract.ts';

export interface Workers {
  readonly clients: number;
  /** The number of workers in each client. */
  readonly concurrency: number;
}

const QUEUE = 'bench';
/** The payload of each job, and the value of each put. */
const VALUE = new Uint8Array(randomBytes(256));
const PUSHES_AT_ONCE = 500;
/** The warm-up alternates between jobs and puts in windows of this length. */
const WARM_UP_WINDOW_MS = 500;
/** Sizes the first window of jobs. Each later one is sized by the rate of the one before. */
const GUESSED_JOBS_PER_SECOND = 200;
const IDLE_WORKERS = 50;
/** The time between two jobs for idle workers, in which all of them become idle again. */
const IDLE_MS = 50;
const MAX_PICK_UP_MS = 30_000;

/**
 * Compares the rate at which workers empty a queue with that of puts, of which each worker has one in flight.
 */
export function jobs({ clients, concurrency }: Workers): (trial: Trial) => Promise<Figures> {
  return (trial) =>
    withClients(trial, clients, async (dbs) => {
      let jobsPerSecond = GUESSED_JOBS_PER_SECOND;
      const round = async (windowMs: number) => {
        jobsPerSecond = await drain(dbs, concurrency, Math.ceil((jobsPerSecond * windowMs) / 1_000));
        const putsPerSecond = await putFor(dbs, concurrency, windowMs);
        return { jobsPerSecond, putsPerSecond, jobsPerPut: jobsPerSecond / putsPerSecond };
      };
      const warmAt = performance.now() + trial.warmupMs;
      while (performance.now() < warmAt) await round(WARM_UP_WINDOW_MS);
      const pids = trial.instance.servers.map(({ pid }) => pid);
      const before = readCpu(pids, process.pid);
      const figures = await round(trial.measureMs);
      return { ...figures, othersPercent: cpuBetween(before, readCpu(pids, process.pid)).othersPercent };
    });
}

/**
 * Counts the reads and writes that the nodes answer for each job, including its push and the renewals of
 * leases. Each worker has a client of its own. A count needs no compiled code, so the warm-up only lets the
 * workers start.
 */
export function idleWorkers(trial: Trial): Promise<Figures> {
  return withClients(trial, 1 + IDLE_WORKERS, async ([producer, ...dbs]) => {
    const stop = new AbortController();
    const handled = new EventEmitter();
    const pushFor = async (forMs: number) => {
      let count = 0;
      for (const endAt = performance.now() + forMs; performance.now() < endAt; count += 1) {
        const signal = AbortSignal.timeout(MAX_PICK_UP_MS);
        await Promise.all([once(handled, 'job', { signal }), producer?.queue(QUEUE).push(VALUE)]);
        await sleep(IDLE_MS);
      }
      return count;
    };
    const measure = async () => {
      await pushFor(2 * WARM_UP_WINDOW_MS);
      const before = await answeredRequests(trial);
      const count = await pushFor(trial.measureMs);
      return { requestsPerJob: ((await answeredRequests(trial)) - before) / count };
    };
    const working = work(dbs, () => void handled.emit('job'), { concurrency: 1, signal: stop.signal });
    const [figures] = await Promise.all([measure().finally(() => stop.abort()), working]);
    return figures;
  });
}

/**
 * Fills the queue, lets the clients empty it, and returns the jobs a second. The time includes the start and
 * the end of the workers, but not the pushes.
 */
async function drain(dbs: readonly Db[], concurrency: number, count: number) {
  const queue = dbs[0]?.queue(QUEUE);
  for (let left = count; left > 0; left -= PUSHES_AT_ONCE) {
    await Promise.all(Array.from({ length: Math.min(left, PUSHES_AT_ONCE) }, async () => queue?.push(VALUE)));
  }
  const stop = new AbortController();
  let handled = 0;
  const handle = () => {
    handled += 1;
    if (handled === count) stop.abort();
  };
  const begunAt = performance.now();
  await work(dbs, handle, { concurrency, signal: stop.signal });
  const elapsedMs = performance.now() - begunAt;
  const counts = await queue?.counts();
  if (handled !== count || counts?.waiting !== 0 || counts.running !== 0) {
    throw new Error(`${count} jobs ran ${handled} times, and left ${JSON.stringify(counts)}`);
  }
  return (1_000 * count) / elapsedMs;
}

async function work(
  dbs: readonly Db[],
  handle: () => void,
  { concurrency, signal }: { concurrency: number; signal: AbortSignal },
) {
  // Node.js warns about more than ten listeners of one signal.
  await Promise.all(
    dbs.map((db) => db.queue(QUEUE).work(handle, { concurrency, signal: AbortSignal.any([signal]) })),
  );
}

/** Returns the puts a second. */
async function putFor(dbs: readonly Db[], concurrency: number, forMs: number) {
  const lanes = dbs.flatMap((db) => Array.from({ length: concurrency }, () => db));
  const begunAt = performance.now();
  let count = 0;
  await Promise.all(
    lanes.map(async (db, lane) => {
      for (; performance.now() < begunAt + forMs; count += 1) await db.put(keyOf(lane), VALUE);
    }),
  );
  return (1_000 * count) / (performance.now() - begunAt);
}

async function answeredRequests({ instance }: Trial) {
  const pages = await Promise.all(
    instance.servers.map(async (server) =>
      (await fetch(`http://${instance.addressOf(server)}/metrics`)).text(),
    ),
  );
  const samples = [...pages.join('\n').matchAll(/^quorate_request_duration_seconds_count\S* (\d+)$/gmu)];
  if (samples.length === 0) throw new Error('the nodes have no metric quorate_request_duration_seconds');
  return samples.reduce((sum, [, count]) => sum + Number(count), 0);
}
