/**
 * Corrupts one file of a real data directory, and checks the outcome when it is opened again. Uses the real
 * LevelDB.
 */
import { createHash, randomBytes } from 'node:crypto';
import { cp, mkdtemp, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';

import type { Entry } from '../../../src/raft/contract/entry.ts';
import { type LogStore, openDataDirectory } from '../../../src/storage/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { usedBytes } from '../../../test/support/wal-files.ts';
import type { LeftDirectory } from './two-directories.ts';

export interface CorruptionOptions extends LeftDirectory {
  readonly times: number;
  readonly seed: string;
}

interface Found {
  readonly writes: number;
  readonly digests: ReadonlyMap<number, string>;
  readonly snapshots: ReadonlyMap<string, string>;
}

/** Returns a random non-negative integer below `count`. */
type Draw = (count: number) => number;

interface Corruption {
  readonly name: string;
  readonly inflict: (file: string, others: readonly string[], draw: Draw) => Promise<void>;
}

/**
 * The number of batches that the watermark may miss when a node crashes. The other nodes detect their loss.
 */
const WINDOW_WRITES = 2;
const REJECTIONS = ['CORRUPT', 'REPAIRING', 'FORMAT_UNSUPPORTED'];

const CORRUPTIONS: readonly Corruption[] = [
  ...Array.from({ length: 6 }, () => ({ name: 'a flipped bit', inflict: flip })),
  {
    name: 'a cut file',
    inflict: async (file, _, draw) => await truncate(file, draw(usedBytes(file, await readFile(file)) + 1)),
  },
  { name: 'a deleted file', inflict: async (file) => await rm(file) },
  { name: 'two swapped files', inflict: swap },
];

/**
 * Applies each corruption to a fresh copy, and returns how often each outcome occurred. An outcome that
 * begins with WRONG violates a guarantee.
 */
export async function corruptFiles({
  dir,
  id,
  isClosed,
  times,
  seed,
}: CorruptionOptions): Promise<ReadonlyMap<string, number>> {
  const before = await inCopy(dir, async (copy) => await look(copy, id));
  const files = await filesIn(dir);
  const outcomes = new Map<string, number>();
  for (let time = 0; time < times; time += 1) {
    const draw = dice(`${seed} ${time}`);
    const corruption = CORRUPTIONS[draw(CORRUPTIONS.length)];
    const file = files[draw(files.length)];
    if (corruption === undefined || file === undefined) throw new Error(`no file in ${dir}`);
    const outcome = await inCopy(dir, async (copy) => {
      const others = files.filter((each) => each !== file).map((each) => path.join(copy, each));
      await corruption.inflict(path.join(copy, file), others, draw);
      return await classify(copy, id, before, isClosed ? 0 : WINDOW_WRITES);
    });
    const key = outcome.startsWith('WRONG')
      ? `${outcome}: ${corruption.name}, ${file}, time ${time}`
      : `${corruption.name}: ${outcome}`;
    outcomes.set(key, (outcomes.get(key) ?? 0) + 1);
  }
  return outcomes;
}

async function classify(copy: string, id: string, before: Found, maxLost: number): Promise<string> {
  try {
    const after = await look(copy, id);
    const lost = before.writes - after.writes;
    if (lost > maxLost) return `WRONG, ${lost} writes are missing without an error`;
    for (const [index, digest] of after.digests) {
      if (before.digests.get(index) !== digest) return `WRONG, another entry ${index}`;
    }
    if (lost <= 0 && after.digests.size !== before.digests.size) return 'WRONG, entries are missing';
    for (const [chunk, digest] of after.snapshots) {
      if (digest !== 'CORRUPT' && before.snapshots.get(chunk) !== digest) {
        return `WRONG, another chunk ${chunk}`;
      }
    }
    return lost > 0
      ? 'the last writes before the kill are missing, which other nodes detect'
      : 'the same log';
  } catch (error) {
    if (QuorateError.is(error) && REJECTIONS.includes(error.code)) return error.code;
    return `WRONG, ${String(error)}`;
  }
}

function schedule(delayMs: number, task: () => void) {
  const timer = setTimeout(task, delayMs);
  return () => clearTimeout(timer);
}

/** Reads everything that a node reads when it starts. */
async function look(dir: string, id: string): Promise<Found> {
  const directory = await openDataDirectory({ path: dir, nodeId: id, randomBytes, schedule });
  try {
    const log = await directory.openLog({ voters: [], outgoing: [], learners: [] });
    const { snapshots } = directory;
    const chunks = new Map<string, string>();
    for (const { id: name, chunks: crcs } of snapshots.manifests) {
      for (const chunk of crcs.keys()) {
        const bytes = await snapshots.read(name, chunk).catch(() => null);
        chunks.set(`${name} ${chunk}`, bytes === null ? 'CORRUPT' : digestOf(bytes));
      }
    }
    const entries = log.recovered.last.index === log.baseIndex ? [] : await readAll(log);
    const digests = new Map(entries.map((entry) => [entry.index, digestOf(JSON.stringify(entry))]));
    return { writes: log.writes, digests, snapshots: chunks };
  } finally {
    await directory.close();
  }
}

function readAll(log: LogStore): Promise<readonly Entry[]> {
  return new Promise((resolve, reject) => {
    log.read(log.baseIndex + 1, log.recovered.last.index, Infinity, (error, entries) => {
      if (error === null) resolve(entries);
      else reject(error);
    });
  });
}

async function flip(file: string, _: readonly string[], draw: Draw) {
  const bytes = await readFile(file);
  const used = usedBytes(file, bytes);
  if (used === 0) return;
  const at = draw(used);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << draw(8));
  await writeFile(file, bytes);
}

async function swap(file: string, others: readonly string[], draw: Draw) {
  const other = others[draw(others.length)];
  if (other === undefined) return;
  await rename(file, `${file}.aside`);
  await rename(other, file);
  await rename(`${file}.aside`, other);
}

/** All files except LevelDB's lock and its info log. */
async function filesIn(dir: string): Promise<readonly string[]> {
  const found = await readdir(dir, { recursive: true, withFileTypes: true });
  return found
    .filter((each) => each.isFile() && !each.name.startsWith('LO'))
    .map((each) => path.relative(dir, path.join(each.parentPath, each.name)))
    .toSorted();
}

async function inCopy<T>(dir: string, use: (copy: string) => Promise<T>): Promise<T> {
  const copy = await mkdtemp(`${dir}-`);
  try {
    await cp(dir, copy, { recursive: true });
    return await use(copy);
  } finally {
    await rm(copy, { recursive: true });
  }
}

/** Returns the same sequence for the same seed. */
function dice(seed: string): Draw {
  let drawn = 0;
  return (count) => {
    drawn += 1;
    return createHash('sha256').update(`${seed} ${drawn}`).digest().readUInt32BE() % count;
  };
}

function digestOf(bytes: string | Uint8Array) {
  return createHash('sha256').update(bytes).digest('hex');
}
