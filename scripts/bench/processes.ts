/** Reads the processor time and memory of processes from /proc (Linux). */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import path from 'node:path';

/** The CPU time of the processes and of the machine, in milliseconds since each started. */
export interface CpuReading {
  readonly servers: readonly number[];
  readonly client: number;
  readonly busy: number;
  readonly all: number;
}

/** The CPU time that was used between two readings. */
export interface CpuShare {
  readonly serverMs: readonly number[];
  readonly serversMs: number;
  readonly clientMs: number;
  /** The share of all available CPU time that other processes used. */
  readonly othersPercent: number;
}

/** The unit of processor time in /proc. */
const TICK_MS = 10;
const MIB = 1_048_576;

/** Synchronous, so that all values are of the same moment. */
export function readCpu(serverPids: readonly number[], clientPid: number): CpuReading {
  const line = readFileSync('/proc/stat', 'utf8').split('\n')[0] ?? '';
  const ticks = line.trim().split(/\s+/u).slice(1, 9).map(Number);
  const all = ticks.reduce((sum, each) => sum + each, 0);
  const idle = (ticks[3] ?? 0) + (ticks[4] ?? 0);
  return {
    servers: serverPids.map((pid) => processMs(pid)),
    client: processMs(clientPid),
    busy: (all - idle) * TICK_MS,
    all: all * TICK_MS,
  };
}

export function cpuBetween(before: CpuReading, after: CpuReading): CpuShare {
  const serverMs = after.servers.map((ms, index) => ms - (before.servers[index] ?? ms));
  const serversMs = serverMs.reduce((sum, each) => sum + each, 0);
  const clientMs = after.client - before.client;
  const othersMs = after.busy - before.busy - serversMs - clientMs;
  // The ticks of the machine and of the processes are counted at different moments, so the difference can be
  // slightly negative.
  const othersPercent = Math.max(0, (100 * othersMs) / (after.all - before.all));
  return { serverMs, serversMs, clientMs, othersPercent };
}

/**
 * Returns a function. It returns the share of the process's processor time since now that its first thread
 * used: in Node, the event loop.
 */
export function watchLoopShare(pid: number): () => number {
  const loopMs = () => processMs(pid, `task/${pid}/stat`);
  const loopBefore = loopMs();
  const allBefore = processMs(pid);
  return () => (loopMs() - loopBefore) / (processMs(pid) - allBefore);
}

function processMs(pid: number, file = 'stat') {
  const text = readFileSync(`/proc/${pid}/${file}`, 'utf8');
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

/**
 * The processor time of the living threads of these processes. It is exact, where ticks are too coarse for an
 * idle one.
 */
export function exactCpuMs(pids: readonly number[]): number {
  const files = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
  );
  return files.reduce((sum, file) => sum + Number(readFileSync(file, 'utf8').split(' ')[0]) / 1e6, 0);
}

/** The peak memory of each process. */
export function peakRssMib(pids: readonly number[]): number[] {
  return pids.map((pid) => {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return Number(/VmHWM:\s+(\d+)/u.exec(status)?.[1]) / 1_024;
  });
}

/** Returns the resident memory of a process, excluding mapped files. */
export function anonymousRssMib(pid: number): number {
  return Number(/RssAnon:\s+(\d+)/u.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024;
}

/** The size of a directory on the disk. */
export async function diskMib(dir: string): Promise<number> {
  const names = await readdir(dir, { recursive: true });
  const blocks = await Promise.all(
    names.map(async (name) => (await stat(path.join(dir, name)).catch(() => null))?.blocks ?? 0),
  );
  return (blocks.reduce((sum, each) => sum + each, 0) * 512) / MIB;
}

/** Resets the peak. */
export function resetPeakRss(pids: readonly number[]): void {
  for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
}
