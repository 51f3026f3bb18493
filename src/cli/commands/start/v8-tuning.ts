/**
 * Sets V8 options for `quorate start`. V8's defaults suit programs that are short-lived or always busy.
 *
 * V8 runs a full garbage collection whenever the heap has grown by a percentage that V8 chooses. Each full
 * collection blocks the node for 10 to 40 ms. Under light load the percentage is small, and buffers for
 * network frames and values count as growth. With the defaults, a node is blocked every two seconds at 500
 * puts per second, and twice per second while it sends its log to a follower. This file instead lets the heap
 * grow by a fixed number of bytes, with a lower and an upper limit on the percentage:
 *
 *   in use    16 MiB   64 MiB   256 MiB   2 GiB
 *   grows by   700 %    200 %      50 %    25 %
 *
 * In a small container the allowed growth is smaller (src/server/config/memory-allocation.ts), because the
 * kernel kills a process that uses too much memory, even if that memory is garbage.
 *
 * Only allocation makes V8 collect, so a quiet node would keep the memory of compacted history indefinitely.
 * This file therefore also starts a collection periodically, as the Go runtime does, and then releases the
 * memory that `malloc` has free.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import vm from 'node:vm';

import { MallocTrimmer } from './malloc-trimmer.ts';
import { withoutWarnings } from './without-warnings.ts';

const MIN_PERCENT = 25;
const MAX_PERCENT = 700;
/**
 * Longer than the 100 s without a collection after which V8's memory reducer shrinks a heap that has grown.
 */
const COLLECTION_INTERVAL_MS = 120_000;
/**
 * One collection per 20,000 gRPC calls with a heap of 30 MB. A larger heap takes longer to collect, so it
 * waits longer.
 */
const HEAP_BYTES_PER_CALL = 1_500;

/**
 * Sets the V8 options for this process. The heap may grow by `growthBytes` between two full garbage
 * collections.
 */
export function tuneV8(growthBytes: number): void {
  setFlagsFromString('--always-sparkplug');
  // By default, V8 aborts the process after four slow garbage collections with the heap more than 80 % full.
  // Disable that check. The node rejects new writes when the heap is 75 % full
  // (server/maintenance/space/heap-monitor.ts), but writes in progress may still push it above 80 %.
  setFlagsFromString('--no-detect-ineffective-gcs-near-heap-limit');
  const letHeapGrow = (): void => {
    const percent = heapGrowthPercent(getHeapStatistics().used_heap_size, growthBytes);
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  };
  letHeapGrow();
  // Recompute the percentage after each garbage collection. Minor collections are frequent enough to keep it
  // current.
  new PerformanceObserver(letHeapGrow).observe({ entryTypes: ['gc'] });
  const trimmer = new MallocTrimmer();
  const releaseMemory = (): void => void collectIncrementally().then(() => trimmer.trimIfIdle());
  setInterval(releaseMemory, COLLECTION_INTERVAL_MS).unref();
}

/**
 * Starts full garbage collections in proportion to the number of gRPC calls. For each call, `node:http2`
 * leaves about 600 bytes of header strings in malloc's heap. V8 does not count them, and frees them only in a
 * full collection. By then a burst would have grown that heap, which does not shrink again
 * (base/mapped-bytes.ts).
 */
export function collectGrpcGarbage(countCalls: () => number): void {
  let collectedCalls = 0;
  let minHeapBytes = Infinity;
  new PerformanceObserver(() => {
    minHeapBytes = Math.min(minHeapBytes, getHeapStatistics().used_heap_size);
    if (countCalls() - collectedCalls < minHeapBytes / HEAP_BYTES_PER_CALL) return;
    collectedCalls = countCalls();
    minHeapBytes = Infinity;
    void collectIncrementally();
  }).observe({ entryTypes: ['gc'] });
}

/**
 * Runs a full garbage collection that marks the heap concurrently. Node.js offers that only as a side
 * effect of `measureMemory`; `gc()` would block the event loop for the whole collection. That function is
 * experimental, so a later Node.js may lack it.
 */
async function collectIncrementally(): Promise<void> {
  await withoutWarnings(() => vm.measureMemory?.({ execution: 'eager' }).catch(() => {}));
}

/** Returns the percentage by which a heap of `usedBytes` may grow before the next full garbage collection. */
export function heapGrowthPercent(usedBytes: number, growthBytes: number): number {
  return Math.round(Math.min(MAX_PERCENT, Math.max(MIN_PERCENT, (100 * growthBytes) / usedBytes)));
}
