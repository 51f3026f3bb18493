/**
 * Flips every single bit in 64 KiB of a data directory on the simulated disk: log, hard state, identity,
 * watermark, snapshots and their manifests. After each flip, the real storage code opens the directory and
 * reads everything. A full run takes some minutes:
 * `node scripts/campaigns/bit-flips.ts`
 *
 *   --every N   flips only every Nth bit; default 1
 *   --from N    the first bit to flip, counted from 0; default 0
 *
 * Allowed outcomes: the data is unchanged; the directory is rejected with an error code; or the log is
 * unchanged, and a snapshot is missing or one of its chunks is rejected. Exits with 1 for any other outcome,
 * such as a wrong value or an unreported loss.
 */
import { isDeepStrictEqual, parseArgs } from 'node:util';

import { RandomSource } from '../../src/base/seeded-random.ts';
import type { Entry } from '../../src/raft/contract/entry.ts';
import type { MemberId } from '../../src/raft/contract/types.ts';
import { type DataDirectory, type LogStore, openDataDirectory } from '../../src/storage/index.ts';
import { QuorateError } from '../../src/wire/errors.ts';
import { type DiskImage, SimulatedDisk } from '../../test/simulator/disk/index.ts';
import { Kernel } from '../../test/simulator/kernel/kernel.ts';

interface Target {
  readonly name: string;
  readonly bits: number;
  readonly flip: (image: DiskImage, bit: number) => void;
}

interface Found {
  readonly log: unknown;
  readonly snapshots: readonly string[];
}

const CHUNK_BYTES = 4_096;
const ENTRY_BYTES = 1_000;
const ENTRIES = 40;
const REJECTIONS = ['CORRUPT', 'REPAIRING', 'FORMAT_UNSUPPORTED'];
const voters = ['n1', 'n2', 'n3'].filter(isNodeId);
const membership = { voters, outgoing: [], learners: [] };

const { values } = parseArgs({
  options: { every: { type: 'string', default: '1' }, from: { type: 'string', default: '0' } },
});
const every = Number(values.every);
const image = await intactImage();
const before = await found(image);
const outcomes = new Map<string, number>();
const startedAt = Date.now();
let flipped = 0;
for (const { name, bits, flip } of targets(image)) {
  for (let bit = Number(values.from); bit < bits; bit += every) {
    const copy = image.copy();
    flip(copy, bit);
    const outcome = `${name}: ${await classify(copy)}`;
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    flipped += 1;
    if (outcome.includes('WRONG')) {
      process.stdout.write(`${outcome}, bit ${bit}\n`);
      process.exitCode = 1;
    }
  }
}
const seconds = Math.round((Date.now() - startedAt) / 1_000);
process.stdout.write(`${flipped} bits flipped in ${seconds} s\n`);
for (const [outcome, count] of outcomes) process.stdout.write(`${outcome}: ${count}\n`);

/**
 * A directory with a genesis record, several terms, two snapshots and a log that begins after the older one.
 */
async function intactImage() {
  const disk = new SimulatedDisk('n1', new RandomSource(1));
  await inDirectory(disk, async (directory, log) => {
    const { incarnation } = directory.identity;
    const genesis = { clusterId: 'c'.repeat(32), clusterName: 'orders' };
    await directory.saveGenesis({ ...genesis, voters: [{ id: 'n1', incarnation }] });
    for (let seq = 1; seq <= ENTRIES / 4; seq += 1) {
      await written(log, seq);
      if (seq === 1 || seq === 2) await snapshot(directory, 4 * seq, seq);
    }
  });
  return disk.snapshot();
}

function isNodeId(id: string): id is MemberId {
  return id !== '';
}

function written(log: LogStore, seq: number): Promise<void> {
  const term = Math.ceil(seq / 3);
  const first = 4 * (seq - 1) + 1;
  const append: Entry[] = Array.from({ length: 4 }, (_, i) => ({
    kind: 'command',
    index: first + i,
    term,
    data: new Uint8Array(ENTRY_BYTES).fill(first + i),
  }));
  const hardState = { term, votedFor: voters[1] ?? null };
  return new Promise((resolve, reject) => {
    log.write({ seq, hardState, truncateFrom: null, append, commitHint: first - 1 }, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

async function snapshot({ snapshots }: DataDirectory, index: number, term: number) {
  const writer = snapshots.begin(`${index}-0000000${term}`);
  for (const fill of [1, 2]) {
    await new Promise((resolve) => {
      writer.write(new Uint8Array(CHUNK_BYTES).fill(index + fill), resolve);
    });
  }
  const last = { index, term: 1 };
  const more = {
    membershipIndex: 0,
    terms: [],
    clusterTimeMs: 1,
    revision: index,
    compactRevision: 0,
    digest: 'd'.repeat(32),
  };
  await writer.finish({ clusterId: 'c'.repeat(32), last, term: 1, membership, ...more });
}

function targets({ records, files }: DiskImage): readonly Target[] {
  const ofRecords = Array.from({ length: records.size }, (_, position) => {
    const record = records.at(position);
    const bits = 8 * ((record?.key.length ?? 0) + (record?.value.length ?? 0));
    const name = position === records.size - 1 ? 'hard state' : 'log';
    return {
      name,
      bits,
      flip: (copy: DiskImage, bit: number) => copy.flipRecordBit(position, bit),
    };
  });
  const ofFiles = [...files].map(([file, content]) => ({
    name: file.replace(/\d+-\d+/u, 'a snapshot'),
    bits: 8 * content.length,
    flip: (copy: DiskImage, bit: number) => copy.flipFileBit(file, bit),
  }));
  return [...ofRecords, ...ofFiles];
}

async function classify(copy: DiskImage): Promise<string> {
  try {
    const { log, snapshots } = await found(copy);
    if (!isDeepStrictEqual(log, before.log)) return 'WRONG, another log';
    if (isDeepStrictEqual(snapshots, before.snapshots)) return 'harmless';
    const isLess = snapshots.every((each) => each.endsWith('CORRUPT') || before.snapshots.includes(each));
    return isLess ? 'a snapshot is rejected, the log is intact' : 'WRONG, another snapshot';
  } catch (error) {
    if (QuorateError.is(error) && REJECTIONS.includes(error.code)) return error.code;
    return `WRONG, ${String(error)}`;
  }
}

async function found(copy: DiskImage): Promise<Found> {
  const disk = new SimulatedDisk('n1', new RandomSource(1));
  disk.restore(copy);
  return await inDirectory(disk, async ({ identity, snapshots }, log) => {
    const { recovered } = log;
    const entries = await new Promise((resolve, reject) => {
      log.read(log.baseIndex + 1, recovered.last.index, Infinity, (error, read) => {
        if (error === null) resolve(read);
        else reject(error);
      });
    });
    const chunks = snapshots.manifests.flatMap(({ id, chunks: crcs }) =>
      crcs.map(async (_, chunk) => {
        const bytes = await snapshots.read(id, chunk).catch((error: unknown) => {
          if (QuorateError.is(error)) return error.code;
          throw error;
        });
        return `${id} ${chunk} ${typeof bytes === 'string' ? bytes : Buffer.from(bytes ?? []).toString('latin1')}`;
      }),
    );
    return { log: { identity, recovered, entries }, snapshots: await Promise.all(chunks) };
  });
}

async function inDirectory<T>(
  disk: SimulatedDisk,
  look: (directory: DataDirectory, log: LogStore) => Promise<T>,
): Promise<T> {
  const kernel = new Kernel();
  const opening = (async () => {
    const directory = await openDataDirectory({
      path: '/n1',
      nodeId: 'n1',
      randomBytes: (count) => new Uint8Array(count),
      schedule: (delayMs, task) => kernel.schedule(delayMs, task),
      disk: disk.attach(kernel),
      snapshotChunkBytes: CHUNK_BYTES,
    });
    return await look(directory, await directory.openLog(membership));
  })();
  // Prevents an unhandled rejection. The caller gets the error from the promise itself.
  opening.catch(() => {});
  await kernel.run(2_000);
  return await opening;
}
