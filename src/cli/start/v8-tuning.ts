/**
 * Sets options of V8 for `quorate start`. V8's defaults suit programs that end soon or are always busy.
 *
 * **Compiling.** V8 11 (Node 20) optimises a function once it has run for long enough, and at 500 puts a second that
 * takes minutes. With a threshold of a seventh of the default, a node that was started half a minute ago handles a
 * quarter more puts. Newer versions have an additional compiler (Maglev), which starts early by itself, and no such
 * flag.
 *
 * **Garbage collection.** V8 collects the whole heap when it has grown by a percentage that V8 chooses. This blocks the
 * node for 10 to 40 ms. The percentage is small under light load, and the buffers of frames and values count as growth.
 * So a node with 500 puts a second was blocked every other second, and a leader that sent its log to a follower twice a
 * second. With these options the heap may grow by a fixed number of bytes instead, within the following limits:
 *
 *   in use    16 MiB   64 MiB   256 MiB   2 GiB
 *   grows by   700 %    200 %      50 %    25 %
 *
 * In a small container the heap may grow by fewer bytes (src/server/config/memory-shares.ts), because the kernel kills
 * a process that uses too much memory, garbage included.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** How much bytecode a function executes before V8 optimises it (`--interrupt-budget`). V8's default is 67,584. */
const OPTIMISED_AFTER = 10_000;
const PERCENT_MIN = 25;
const PERCENT_MAX = 700;

/** Sets the V8 options for this process. The heap may grow by `growsBytes` between two full garbage collections. */
export function tuneV8(growsBytes: number): void {
  // Set this flag only on V8 11. Other versions do not know it and would print a warning on standard error.
  if (process.versions.v8.startsWith('11.')) setFlagsFromString(`--interrupt-budget=${OPTIMISED_AFTER}`);
  setFlagsFromString('--always-sparkplug');
  // V8 would end the process after four slow collections above 80 % of the heap limit. Writes are refused from 75 % on
  // (server/space/heap-watch.ts), and those in progress may take the heap beyond 80 %.
  setFlagsFromString('--no-detect-ineffective-gcs-near-heap-limit');
  const letHeapGrow = (): void => {
    const percent = growingPercent(getHeapStatistics().used_heap_size, growsBytes);
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  };
  letHeapGrow();
  // Recompute the percentage after each garbage collection. Minor collections are frequent enough to keep it current.
  new PerformanceObserver(letHeapGrow).observe({ entryTypes: ['gc'] });
}

/** Returns by how many percent a heap of this size may grow before all of it is collected. */
export function growingPercent(usedBytes: number, growsBytes: number): number {
  return Math.round(Math.min(PERCENT_MAX, Math.max(PERCENT_MIN, (100 * growsBytes) / usedBytes)));
}
