/**
 * Reads what the processes of the long run use, from /proc, from their directories and from the nodes'
 * status.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';

import type { LocalNode } from '../../../support/harness/local-node.ts';
import type { SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import type { Deployment } from './deployment.ts';
import { RETAINED_REVISIONS } from './resources.ts';
import { MIB, type Results } from './results.ts';

const STATUS_TIMEOUT_MS = 3_000;
/** From the memory table of docs/reference/limits.md, and the default of `snapshotLogBytes`. */
const DOCUMENTED = {
  busyNodeMib: 370,
  keyBytes: 700,
  changeBytes: 2 * 120,
  snapshotsOnDisk: 2 + 6,
  logMib: 2 * 64,
};

/** Leaves out a process that is down or does not respond. `evaluate` notices if that lasts. */
export async function sample(
  { cluster, programs, archive, archiveDirectory }: Deployment,
  results: Results,
): Promise<void> {
  await Promise.allSettled([
    ...cluster.alive.map((node) => sampleNode(node, results)),
    ...[...programs, archive].map((each) => sampleProcess(each, results)),
    sizeOf(archiveDirectory).then(({ totalMib }) => results.sample(archive.id, 'disk', totalMib)),
  ]);
}

async function sampleNode(node: LocalNode, results: Results): Promise<void> {
  const { id, dataDir } = node;
  const { phase, integrity, revision, keyCount, values, heap } = await node.status(STATUS_TIMEOUT_MS);
  if (phase === 'repairing' || phase === 'forked') results.violation(id, `is ${phase}`);
  if (integrity.corrupt.length > 0) results.violation(id, `has corrupted files: ${integrity.corrupt.join()}`);
  if (phase !== 'serving') return;
  if (revision >= RETAINED_REVISIONS) results.historyFullAtMs ??= results.nowMs;
  results.sample(id, 'keys', keyCount);
  if (heap !== null) results.sample(id, 'heap', heap.liveBytes / MIB);
  const changes = Math.min(revision, RETAINED_REVISIONS);
  const dataBytes =
    keyCount * DOCUMENTED.keyBytes + changes * DOCUMENTED.changeBytes + 2 * values.memoryBytes;
  await sampleProcess(node, results, DOCUMENTED.busyNodeMib + dataBytes / MIB);
  const { totalMib, snapshotMib } = await sizeOf(dataDir);
  results.sample(id, 'disk', totalMib, DOCUMENTED.snapshotsOnDisk * snapshotMib + DOCUMENTED.logMib);
}

async function sampleProcess(
  { id, pid }: SupervisedProcess,
  results: Results,
  boundMib?: number,
): Promise<void> {
  const kib = /VmRSS:\s+(\d+)/u.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1];
  if (kib === undefined) return;
  results.sample(id, 'memory', Number(kib) / 1_024, boundMib);
  results.sample(id, 'descriptors', (await readdir(`/proc/${pid}/fd`)).length);
}

/** `snapshotMib` is the size of the largest snapshot. */
async function sizeOf(dir: string) {
  const size = { totalMib: 0, snapshotMib: 0 };
  for (const name of await readdir(dir, { recursive: true })) {
    const mib = ((await stat(path.join(dir, name)).catch(() => null))?.size ?? 0) / MIB;
    size.totalMib += mib;
    if (name.includes('snapshot')) size.snapshotMib = Math.max(size.snapshotMib, mib);
  }
  return size;
}
