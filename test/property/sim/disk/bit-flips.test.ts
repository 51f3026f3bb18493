import { describe, expect, it } from 'vitest';

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import { type DataDirectory, type LogStore, openDataDirectory } from '../../../../src/storage/index.ts';
import { firstIndexOf } from '../../../../src/storage/log/keys.ts';
import { SLOT_BYTES, WATERMARK_FILE } from '../../../../src/storage/log/watermark-slots.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { type DiskImage, SimulatedDisk } from '../../../simulator/disk/index.ts';
import { Kernel } from '../../../simulator/kernel/kernel.ts';
import { MEMBERS } from '../../../unit/storage/log-calls.ts';
import { type Model, modelOf } from '../../storage/model.ts';
import { SnapshotFixture } from './snapshot-fixture.ts';
import { CHUNK_BYTES, StorageFixture } from './storage-fixture.ts';

/** The used part of a slot. The rest is zeros. */
const USED_BYTES = 64;

/** Everything in the directory on which a node bases its behavior. */
interface Memory {
  readonly identity: DataDirectory['identity'];
  readonly log: Model;
}

/**
 * A directory with blocks of several terms, one of which was rewritten by a truncation, a genesis, and a
 * final watermark.
 */
async function smallDirectory(): Promise<DiskImage> {
  const storage = new StorageFixture(1);
  await storage.open();
  await storage.saveGenesis();
  await storage.write({ cut: 0, sizes: [7, 3], newTerm: true });
  await storage.write({ cut: 0, sizes: [2, 5, 11], newTerm: false });
  await storage.write({ cut: 1, sizes: [4], newTerm: true });
  await storage.close();
  return storage.disk.snapshot();
}

/** Returns `harmless` if the directory has its original content, otherwise the code of the rejection. */
async function outcome(image: DiskImage, sound: Memory | null): Promise<string> {
  try {
    const found = await memoryOf(image);
    if (sound !== null) expect(found).toEqual(sound);
    return 'harmless';
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

function memoryOf(image: DiskImage): Promise<Memory> {
  return openedOn(image, async ({ identity }, log) => ({ identity, log: await modelOf(log) }));
}

/** Opens a directory with these bytes and returns the result of `look`. */
async function openedOn<T>(
  image: DiskImage,
  look: (directory: DataDirectory, log: LogStore) => Promise<T>,
): Promise<T> {
  const kernel = new Kernel();
  const disk = new SimulatedDisk('n1', new RandomSource(1));
  disk.restore(image);
  const opening = (async (): Promise<T> => {
    const directory = await openDataDirectory({
      path: '/n1',
      nodeId: 'n1',
      randomBytes: (count) => new Uint8Array(count),
      schedule: () => () => {},
      disk: disk.attach(kernel),
      snapshotChunkBytes: CHUNK_BYTES,
    });
    return look(directory, await directory.openLog(MEMBERS));
  })();
  // Prevents an unhandled rejection. The principal gets the error from the promise itself.
  opening.catch(() => {});
  await kernel.run(1_000);
  return opening;
}

async function outcomes(
  sound: DiskImage,
  bits: Iterable<number>,
  flip: (image: DiskImage, bit: number) => void,
): Promise<ReadonlySet<string>> {
  const memory = await memoryOf(sound);
  const seen = new Set<string>();
  for (const bit of bits) {
    const image = sound.copy();
    flip(image, bit);
    seen.add(await outcome(image, memory));
  }
  return seen;
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

// Guarantees: SAFETY-8
describe('every single flipped bit of a directory', () => {
  it('in the log is rejected with a specific error, except in keys of obsolete data', async () => {
    const image = await smallDirectory();
    expect(image.records.size).toBe(5);
    for (const position of range(image.records.size)) {
      const { key, value } = image.records.at(position) ?? {
        key: new Uint8Array(0),
        value: new Uint8Array(0),
      };
      const isOver = firstIndexOf(key) < 0 && position < image.records.size - 1;
      const bits = range((key.length + value.length) * 8).slice(isOver ? key.length * 8 : 0);
      const seen = await outcomes(image, bits, (copy, bit) => copy.flipRecordBit(position, bit));
      expect([...seen].filter((each) => each !== 'CORRUPT' && each !== 'REPAIRING')).toEqual([]);
    }
  });

  it('in the identity is rejected as corrupt', async () => {
    const image = await smallDirectory();
    const bits = range((image.files.get('quorate.identity')?.length ?? 0) * 8);
    const seen = await outcomes(image, bits, (copy, bit) => copy.flipFileBit('quorate.identity', bit));
    expect([...seen]).toEqual(['CORRUPT']);
  });

  it('in the watermark is harmless, because the other slot is valid', async () => {
    const image = await smallDirectory();
    // All bits of the used part and a sample of the zeros after it. The CRC covers both in the same way.
    const bits = range(2 * SLOT_BYTES * 8).filter(
      (bit) => (bit >> 3) % SLOT_BYTES < USED_BYTES || bit % 101 === 0,
    );
    const seen = await outcomes(image, bits, (copy, bit) => copy.flipFileBit(WATERMARK_FILE, bit));
    expect([...seen]).toEqual(['harmless']);
  });
});

interface Snapshotted {
  readonly image: DiskImage;
  /** The ids of two snapshots, newest first. */
  readonly ids: readonly string[];
}

/** The log begins where the older snapshot ends. */
async function directoryWithSnapshots(): Promise<Snapshotted> {
  const storage = new SnapshotFixture(1);
  await storage.open();
  for (const size of [3, 4, 5]) {
    await storage.write({ cut: 0, sizes: [size, size], newTerm: true });
    if (size < 5) await storage.perform({ type: 'make' });
    await storage.waitForWatermark();
  }
  expect(storage.log.baseIndex).toBe(2);
  const ids = storage.directory.snapshots.manifests.map(({ id }) => id);
  expect(ids).toHaveLength(2);
  await storage.close();
  return { image: storage.disk.snapshot(), ids };
}

// Guarantees: SAFETY-8
describe('every single flipped bit of a snapshot', () => {
  it('in its manifest makes the snapshot invalid, and the other one is used', {
    tags: ['long'],
  }, async () => {
    const { image, ids } = await directoryWithSnapshots();
    const { log } = await memoryOf(image);
    for (const id of ids) {
      const name = `snapshots/${id}.manifest`;
      for (const bit of range((image.files.get(name)?.length ?? 0) * 8)) {
        const copy = image.copy();
        copy.flipFileBit(name, bit);
        const left = await openedOn(copy, async ({ snapshots }, found) => {
          expect(await modelOf(found)).toEqual(log);
          return snapshots.manifests.map((manifest) => manifest.id);
        });
        expect(left).toEqual(ids.filter((each) => each !== id));
      }
    }
  });

  it('in both manifests makes opening fail with REPAIRING, because the start of the log is missing', async () => {
    const { image, ids } = await directoryWithSnapshots();
    for (const id of ids) image.flipFileBit(`snapshots/${id}.manifest`, 99);
    expect(await outcome(image, null)).toBe('REPAIRING');
  });

  it('in its data makes only the affected chunk unreadable', async () => {
    const { image, ids } = await directoryWithSnapshots();
    const [id = ''] = ids;
    const bits = (image.files.get(`snapshots/${id}`)?.length ?? 0) * 8;
    for (const bit of range(bits).filter((each) => each % 101 === 0)) {
      const copy = image.copy();
      copy.flipFileBit(`snapshots/${id}`, bit);
      const read = await openedOn(copy, ({ snapshots }) =>
        Promise.all([0, 1].map((chunk) => snapshots.read(id, chunk).then(() => 'sound', codeOf))),
      );
      expect(read).toEqual(bit < CHUNK_BYTES * 8 ? ['CORRUPT', 'sound'] : ['sound', 'CORRUPT']);
    }
  });
});

function codeOf(error: unknown): string {
  if (QuorateError.is(error)) return error.code;
  throw error;
}
