/** What a cluster costs while it gets no requests. */
import { setTimeout as sleep } from 'node:timers/promises';

import { exactCpuMs, peakRssMib, resetPeakRss, watchGibPerDay } from '../processes.mjs';

const IDLE_MS = 3_000;
const LEASE_TTL_MS = 20_000;
/** Time for the writes that follow the grant, such as etcd's delayed commit of its database. */
const SETTLE_MS = 3_000;

/** @type {import('../workloads.mjs').Workload['run']} */
export async function idle({ instance }) {
  const pids = instance.servers.map((server) => server.pid);
  resetPeakRss(pids);
  const beforeMs = exactCpuMs(pids);
  const begunAt = performance.now();
  await sleep(IDLE_MS);
  return {
    idleCpuMs: (1_000 * (exactCpuMs(pids) - beforeMs)) / (performance.now() - begunAt),
    rssMib: Math.max(...peakRssMib(pids)),
  };
}

/**
 * The same for a cluster that has just started, with the cost of that start.
 * @type {import('../workloads.mjs').Workload['run']}
 */
export async function idleAfterStart(trial) {
  const startCpuMs = exactCpuMs(trial.instance.servers.map((server) => server.pid));
  return { startCpuMs, ...(await idle(trial)) };
}

/**
 * Counts the bytes written during one lease's time, and scales them to a day.
 * @type {import('../workloads.mjs').Workload['run']}
 */
export async function idleWithLease({ instance }) {
  if (instance.keepLease === undefined) throw new Error('this contender has no leases');
  const pids = instance.servers.map((server) => server.pid);
  const release = await instance.keepLease(LEASE_TTL_MS);
  await sleep(SETTLE_MS);
  const gibPerDayNow = watchGibPerDay(pids);
  await sleep(LEASE_TTL_MS);
  const gibPerDay = gibPerDayNow();
  if (!(await release())) throw new Error('the lease has expired');
  return { gibPerDay };
}
