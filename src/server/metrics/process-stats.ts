import { readdirSync } from 'node:fs';
import { performance } from 'node:perf_hooks';

export interface ProcessStats {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly heapBytes: number;
  readonly loopBusySeconds: number;
  readonly mallocTrimSeconds: number;
  readonly startedAtSeconds: number;
  /** null if the system does not tell. */
  readonly openFiles: number | null;
}

let mallocTrimMs = 0;

/** Counts a pause in which `quorate start` has released free memory. */
export function countMallocTrim(durationMs: number): void {
  mallocTrimMs += durationMs;
}

export function readProcessStats(): ProcessStats {
  const { user, system } = process.cpuUsage();
  const { rss, heapUsed } = process.memoryUsage();
  return {
    cpuSeconds: (user + system) / 1e6,
    residentBytes: rss,
    heapBytes: heapUsed,
    loopBusySeconds: performance.eventLoopUtilization().active / 1_000,
    mallocTrimSeconds: mallocTrimMs / 1_000,
    startedAtSeconds: performance.timeOrigin / 1_000,
    openFiles: countOpenFiles(),
  };
}

function countOpenFiles(): number | null {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    // The system is not Linux, or no descriptor is left for reading the directory.
    return null;
  }
}
