/**
 * Measures how full the heap of this process is. Half of the used heap may be garbage, so the measure is the
 * size that survived the last full garbage collection. The caller can request a full collection, which V8
 * runs incrementally.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

import { hostMemoryBytes } from '../../config/host-memory.ts';
import type { FullGcStats, HeapMeter } from '../../host/node-host.ts';

/**
 * The share of the machine's or container's memory that the heap may use. V8's own limit can be far higher:
 * V8 ignores container limits below 512 MiB, and the image and the systemd unit lift its limit on purpose.
 */
const HEAP_SHARE = 1 / 2;
/**
 * The share with less than `SMALL_MEMORY_BYTES`, where Node.js itself takes much of the other half. With half
 * of 128 MiB, a node runs out of memory before it rejects writes.
 */
const SMALL_HEAP_SHARE = 3 / 8;
const SMALL_MEMORY_BYTES = 1_024 ** 3;
/**
 * The size of V8's young generation. It is subtracted from V8's heap limit, because long-lived objects cannot
 * use it.
 */
const YOUNG_BYTES = 48 * 1_024 * 1_024;
/**
 * The most bytes that one minor garbage collection moves to V8's old generation. The heap limit leaves this
 * much free. With less room, V8 stops the process for each whole full collection, which takes over 100 ms
 * with a 64 MiB heap.
 */
const MAX_PROMOTED_BYTES = YOUNG_BYTES / 3;
/**
 * V8 flags that set when incremental marking starts, in percent of the space left until the next full
 * collection.
 */
const TRIGGERS = ['--incremental-marking-soft-trigger', '--incremental-marking-hard-trigger'];
const IMMEDIATE_TRIGGER = 1;
const DEFAULT_TRIGGER = 0;

export class V8HeapMeter implements HeapMeter {
  readonly limitBytes: number;
  readonly limitedBy: HeapMeter['limitedBy'];
  readonly #observer = new PerformanceObserver((list) => {
    const kinds = list.getEntries().map(gcKindOf);
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) this.#onMajorGc();
  });
  /** A quiet node may run for long without a full collection. Until then, the size at the start counts. */
  #survived: FullGcStats = { bytes: this.usedBytes(), collections: 0 };
  #isGcRequested = false;

  constructor() {
    const flags = `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`;
    const v8Bytes = oldGenerationBytes(getHeapStatistics().heap_size_limit, flags) - MAX_PROMOTED_BYTES;
    const memoryBytes = hostMemoryBytes();
    const shareBytes = memoryBytes * (memoryBytes < SMALL_MEMORY_BYTES ? SMALL_HEAP_SHARE : HEAP_SHARE);
    this.limitBytes = Math.min(v8Bytes, shareBytes);
    this.limitedBy = v8Bytes < shareBytes ? 'v8' : 'memory';
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  usedBytes(): number {
    return getHeapStatistics().used_heap_size;
  }

  lastFullGc(): FullGcStats {
    return this.#survived;
  }

  collect(): void {
    if (this.#isGcRequested) return;
    this.#isGcRequested = true;
    setMarkingTriggers(IMMEDIATE_TRIGGER);
  }

  stop(): void {
    this.#observer.disconnect();
    if (this.#isGcRequested) setMarkingTriggers(DEFAULT_TRIGGER);
  }

  #onMajorGc(): void {
    this.#survived = { bytes: this.usedBytes(), collections: this.#survived.collections + 1 };
    if (this.#isGcRequested) setMarkingTriggers(DEFAULT_TRIGGER);
    this.#isGcRequested = false;
  }
}

/**
 * Returns the most bytes that V8's old generation can hold. V8 reports only the limit of both generations
 * together, and the young generation is up to four times `YOUNG_BYTES`. That error is dangerous for small
 * heaps, so each `--max-old-space-size` in `flags` is read directly. V8 uses the last one, but here the
 * smallest counts. So `NODE_OPTIONS` can still lower the limit of a node in the image or the unit.
 */
export function oldGenerationBytes(heapLimitBytes: number, flags: string): number {
  const sizes = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=0*([1-9]\d*)/gu)];
  return Math.min(heapLimitBytes - YOUNG_BYTES, ...sizes.map(([, mib]) => Number(mib) * 1_024 * 1_024));
}

function setMarkingTriggers(percent: number): void {
  for (const trigger of TRIGGERS) setFlagsFromString(`${trigger}=${percent}`);
}

/**
 * Returns the kind of garbage collection in a performance entry. The entry's TypeScript type lacks that
 * field.
 */
function gcKindOf(entry: object): unknown {
  const detail = 'detail' in entry ? entry.detail : null;
  return typeof detail === 'object' && detail !== null && 'kind' in detail ? detail.kind : null;
}
