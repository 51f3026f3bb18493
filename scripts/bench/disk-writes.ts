/**
 * Counts what the block devices of some servers receive, including the file system's journal. The
 * `write_bytes` of a process cannot replace that: it counts a whole folio of the page cache for each small
 * write to it, and the folios of a preallocated log have 128 KiB or more.
 */
import { readFile } from 'node:fs/promises';

import { run } from '../../test/support/engine/command.ts';
import type { Server } from './contenders/contract.ts';
import type { Figures } from './figure-names.ts';

const GIB = 2 ** 30;
const DAY_MS = 86_400_000;
/** The position of the written sectors in a device's `stat`, and their size on any device. */
const WRITTEN_SECTORS_FIELD = 6;
const SECTOR_BYTES = 512;

/**
 * Returns a function that gives the mean rate for one server since now. It gives no figure for a file system
 * without a block device, such as tmpfs, whose major number is 0.
 */
export async function watchDiskWrites(servers: readonly Server[]): Promise<() => Promise<Figures>> {
  const devices = [...new Set(await Promise.all(servers.map(deviceOf)))];
  if (devices.some((device) => device.startsWith('0:'))) return () => Promise.resolve({});
  // What earlier workloads have left in the page cache must not count.
  await run('sync', []);
  const before = await writtenBytes(devices);
  const begunAt = performance.now();
  return async () => {
    const bytesPerMs = ((await writtenBytes(devices)) - before) / (performance.now() - begunAt);
    return { gibPerDay: (bytesPerMs * DAY_MS) / servers.length / GIB };
  };
}

/** Returns `MAJOR:MINOR`. */
async function deviceOf({ dataDir }: Server) {
  return (await run('stat', ['--format=%Hd:%Ld', dataDir])).trim();
}

async function writtenBytes(devices: readonly string[]) {
  const stats = await Promise.all(devices.map((device) => readFile(`/sys/dev/block/${device}/stat`, 'utf8')));
  const sectors = stats.map((stat) => Number(stat.trim().split(/\s+/u)[WRITTEN_SECTORS_FIELD]));
  return sectors.reduce((sum, each) => sum + each, 0) * SECTOR_BYTES;
}
