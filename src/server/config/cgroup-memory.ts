/**
 * Reads the memory limit of this process's control group. The limits of its ancestors, such as a systemd
 * slice, apply too, but `process.constrainedMemory` ignores them.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';

/** The lines of /proc/self/cgroup that name the group, and its limits, in cgroups version 2 and version 1. */
const HIERARCHIES = [
  { line: /^0::(\/.*)$/mu, mount: 'sys/fs/cgroup', limits: ['memory.max', 'memory.high'] },
  {
    line: /^\d+:[^:]*\bmemory\b[^:]*:(\/.*)$/mu,
    mount: 'sys/fs/cgroup/memory',
    limits: ['memory.limit_in_bytes'],
  },
] as const;

/** Returns the lowest limit of the group and its ancestors in bytes; Infinity if there is none. */
export function cgroupMemoryBytes(root = '/'): number {
  const groups = readIfPresent(path.join(root, 'proc/self/cgroup'));
  const limits = HIERARCHIES.flatMap(({ line, mount, limits: files }) =>
    withAncestors(line.exec(groups)?.[1]).flatMap((group) =>
      files.map((file) => Number(readIfPresent(path.join(root, mount, group, file)))),
    ),
  );
  // A missing file reads as 0, and "max" as NaN.
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

function withAncestors(group: string | undefined): readonly string[] {
  if (group === undefined) return [];
  return group === '/' ? [group] : [group, ...withAncestors(path.posix.dirname(group))];
}

/** The files are absent on other systems than Linux, and a container may hide them. */
function readIfPresent(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
