/** Formats durations and sizes for findings and for the tables of the commands. */
import type { NodeStatus } from '../admin/status.ts';

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Formats a duration, such as `90 s` or `3 h`. Uses the largest unit in which the number is at least 2. */
export function formatDuration(ms: number): string {
  const [unit, each] = UNITS.find(([, length]) => ms >= 2 * length) ?? ['ms', 1];
  return `${Math.round(ms / each)} ${unit}`;
}

const KIB = 1_024;
const MIB = 1_024 * KIB;
const GIB = 1_024 * MIB;

/** Formats a node's free disk space, rounded down; `-` if it is unknown. */
export function formatFreeSpace({ freeBytes }: NodeStatus): string {
  return freeBytes === null ? '-' : formatSize(freeBytes);
}

/** Formats a size, rounded down: `640 KiB`, `512 MiB`, `1.5 GiB` or `78 GiB`. */
export function formatSize(bytes: number): string {
  if (bytes < MIB) return `${Math.floor(bytes / KIB)} KiB`;
  if (bytes < GIB) return `${Math.floor(bytes / MIB)} MiB`;
  if (bytes < 10 * GIB) return `${(Math.floor((10 * bytes) / GIB) / 10).toFixed(1)} GiB`;
  return `${Math.floor(bytes / GIB)} GiB`;
}
