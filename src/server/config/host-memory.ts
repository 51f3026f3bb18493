/** Fits the settings to the memory of this machine. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

import { errorWithHint } from '../../wire/errors.ts';
import { cgroupMemoryBytes } from './cgroup-memory.ts';
import { minMemoryFor } from './memory-allocation.ts';
import { resolveSettings } from './resolve.ts';
import type { NodeSettings } from './settings.ts';
import type { SettingsInput } from './sources.ts';

const MIB = 1_024 * 1_024;

/** Returns the settings of a node that runs on this machine. Throws CONFIG_INVALID. */
export function resolveForHost(input: SettingsInput): NodeSettings {
  const heapBytes = getHeapStatistics().heap_size_limit;
  const settings = resolveSettings({ ...input, memoryBytes: hostMemoryBytes(), heapBytes });
  assertEnoughMemory(settings);
  return settings;
}

/** Returns the memory of this machine, or the limit of its container or control group if that is lower. */
export function hostMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, cgroupMemoryBytes());
}

/** Fails to start with too little memory, because the kernel would kill the process under load. */
function assertEnoughMemory({ memoryBytes, limits: { maxValueBytes } }: NodeSettings): void {
  const neededBytes = minMemoryFor(maxValueBytes);
  if (memoryBytes >= neededBytes) return;
  const [has, needs] = [memoryBytes, neededBytes].map((bytes) => Math.floor(bytes / MIB));
  const message = `this host or container has ${has} MiB of memory; with values up to ${maxValueBytes} bytes a node requires ${needs} MiB`;
  const least = Math.floor(minMemoryFor(0) / MIB);
  const hint = `add memory, or lower maxValueBytes on all nodes: 65536 requires only ${least} MiB`;
  throw errorWithHint('CONFIG_INVALID', message, hint);
}
