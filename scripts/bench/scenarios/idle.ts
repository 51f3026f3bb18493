/** What a cluster costs while it gets no requests. */
import { setTimeout as sleep } from 'node:timers/promises';

import { watchDiskWrites } from '../disk-writes.ts';
import type { Figures } from '../figure-names.ts';
import { anonymousRssMib, exactCpuMs, peakRssMib, resetPeakRss } from '../processes.ts';
import type { Trial } from './contract.ts';

interface Usage {
  readonly idleCpuMs: number;
  readonly rssMib: number;
}

const AFTER_START_MS = 3_000;
const IDLE_MS = 10_000;
const SAMPLE_MS = 5_000;
/** Background work such as scrubbing runs at an even rate, so stable samples alone do not show its end. */
const MIN_SAMPLES = 6;
const MAX_SAMPLES = 18;
/** A cluster has settled when this many consecutive samples differ by at most the following ratios. */
const STABLE_SAMPLES = 3;
const MAX_CPU_RATIO = 1.3;
const MAX_RSS_RATIO = 1.05;
const LEASE_TTL_MS = 20_000;
/** Time for the writes that follow the grant, such as etcd's delayed commit of its database. */
const SETTLE_MS = 3_000;

/** Waits until the work that a load leaves behind has ended, and then measures a new window. */
export async function idle({ instance, scale }: Trial): Promise<Figures> {
  const pids = instance.servers.map((server) => server.pid);
  const begunAt = performance.now();
  const samples: Usage[] = [];
  while (samples.length < MAX_SAMPLES && !hasSettled(samples)) {
    samples.push(await usageOf(pids, SAMPLE_MS * scale));
  }
  const trace = samples.map(({ idleCpuMs, rssMib }) => `${Math.round(idleCpuMs)}/${Math.round(rssMib)}`);
  process.stderr.write(`  CPU ms per s/MiB while settling: ${trace.join(' ')}\n`);
  const settleSeconds = (performance.now() - begunAt) / 1_000;
  const usage = await usageOf(pids, IDLE_MS * scale);
  return { ...usage, anonymousMib: Math.max(...pids.map(anonymousRssMib)), settleSeconds };
}

function hasSettled(samples: readonly Usage[]) {
  const ratioOf = (name: keyof Usage) => {
    const values = samples.slice(-STABLE_SAMPLES).map((sample) => sample[name]);
    return Math.max(...values) / Math.min(...values);
  };
  return (
    samples.length >= MIN_SAMPLES &&
    ratioOf('idleCpuMs') <= MAX_CPU_RATIO &&
    ratioOf('rssMib') <= MAX_RSS_RATIO
  );
}

async function usageOf(pids: readonly number[], windowMs: number): Promise<Usage> {
  resetPeakRss(pids);
  const beforeMs = exactCpuMs(pids);
  const begunAt = performance.now();
  await sleep(windowMs);
  return {
    idleCpuMs: (1_000 * (exactCpuMs(pids) - beforeMs)) / (performance.now() - begunAt),
    rssMib: Math.max(...peakRssMib(pids)),
  };
}

/** Measures a cluster that has just started, with the cost of that start. */
export async function idleAfterStart({ instance }: Trial): Promise<Figures> {
  const pids = instance.servers.map((server) => server.pid);
  const startCpuMs = exactCpuMs(pids);
  return { startCpuMs, ...(await usageOf(pids, AFTER_START_MS)) };
}

/** Counts the bytes written during one lease's time, and scales them to a day. */
export async function idleWithLease({ instance }: Trial): Promise<Figures> {
  if (instance.keepLease === undefined) throw new Error('this contender has no leases');
  const release = await instance.keepLease(LEASE_TTL_MS);
  await sleep(SETTLE_MS);
  const diskWrites = await watchDiskWrites(instance.servers);
  await sleep(LEASE_TTL_MS);
  const figures = await diskWrites();
  if (!(await release())) throw new Error('the lease has expired');
  return figures;
}
