/**
 * Returns the free memory of glibc's `malloc` to the operating system. By itself, glibc releases only the top
 * of each heap, so a node would keep most of what its largest burst has needed.
 *
 * `malloc_trim` blocks the event loop, and cannot be interrupted. It usually takes tens of milliseconds, and
 * 1 ms per MiB if the free memory is in very small pieces. The following constants bound that pause.
 */
import { readFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';

import { countMallocTrim } from '../../../server/metrics/process-stats.ts';
import { withoutWarnings } from './without-warnings.ts';

/** A busier node would delay its clients, only to take the memory back at once. */
const MAX_UTILIZATION = 0.1;
/** The most anonymous memory outside of V8's heap and buffers, which is the most that can be free. */
const MAX_NATIVE_BYTES = 256 * 1024 * 1024;
/** Each call visits the pieces that are already released again, so no call follows one of more CPU time. */
const MAX_CPU_MS = 100;

export class MallocTrimmer {
  #trim = findMallocTrim();
  #loop = performance.eventLoopUtilization();

  /** Trims if the node has been idle since the previous call. */
  trimIfIdle(): void {
    const { utilization } = performance.eventLoopUtilization(this.#loop);
    this.#loop = performance.eventLoopUtilization();
    if (this.#trim === null || utilization > MAX_UTILIZATION || nativeBytes() > MAX_NATIVE_BYTES) return;
    const cpu = process.threadCpuUsage();
    const startedAtMs = performance.now();
    this.#trim();
    countMallocTrim(performance.now() - startedAtMs);
    const { user, system } = process.threadCpuUsage(cpu);
    if ((user + system) / 1_000 > MAX_CPU_MS) this.#trim = null;
  }
}

/** Returns null without glibc, without the experimental `node:ffi`, and without the permission to use it. */
function findMallocTrim(): (() => void) | null {
  try {
    const { functions } = withoutWarnings(() =>
      process
        .getBuiltinModule('node:ffi')
        .dlopen(null, { malloc_trim: { arguments: ['uint64'], return: 'int32' } }),
    );
    return () => void functions.malloc_trim(0n);
  } catch {
    return null;
  }
}

/** Returns infinity if the system does not tell. */
function nativeBytes(): number {
  try {
    const anonymousKib = /^RssAnon:\s*(\d+) kB$/mu.exec(readFileSync('/proc/self/status', 'latin1'))?.[1];
    const { heapTotal, external } = process.memoryUsage();
    return Number(anonymousKib ?? Infinity) * 1024 - heapTotal - external;
  } catch {
    return Infinity;
  }
}
