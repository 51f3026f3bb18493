import { describe, expect, it } from 'vitest';

import { writeChecksumHeader } from '../../../src/storage/contract/checksum-header.ts';
import { encodeManifest } from '../../../src/storage/snapshots/manifest.ts';
import type { SnapshotFiles } from '../../../src/storage/snapshots/snapshot-files.ts';
import { rejection } from './fixtures.ts';
import { MemoryDisk, turn } from './memory-disk.ts';
import { CHUNK_BYTES, snapshotsOn } from './memory-log.ts';
import {
  chunksOf,
  contentOf,
  fetchSnapshot,
  idAt,
  makeSnapshot,
  metadataAt,
  readSnapshot,
  skipStoredChunks,
  snapshotAt,
  writeChunk,
} from './snapshot-calls.ts';

const AT_20 = { index: 20, term: 3 };
const AT_40 = { index: 40, term: 3 };

function emptyDisk(): MemoryDisk {
  const disk = new MemoryDisk();
  disk.instant = true;
  return disk;
}

/** Returns the snapshots that the next process finds. */
async function foundOn(disk: MemoryDisk, warnings: string[] = []): Promise<SnapshotFiles> {
  const store = snapshotsOn(disk, (message) => warnings.push(message));
  await store.load(true);
  return store;
}

function flip(bytes: Uint8Array | undefined, bit: number): void {
  if (bytes === undefined) throw new Error('nothing to flip');
  bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
}

describe('a snapshot', () => {
  it('can be read completely once it is finished, also after a restart, and is listed newest first', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const made = [await makeSnapshot(store, AT_40), await makeSnapshot(store, AT_20, { chunks: 1 })];
    for (const each of [store, await foundOn(disk)]) {
      expect(each.manifests).toEqual(made.map(({ manifest }) => manifest));
      for (const { manifest, content } of made) {
        expect(await readSnapshot(each, manifest.id, manifest.chunks.length)).toEqual(Buffer.from(content));
      }
    }
  });

  it('is not listed until its manifest is written, however many chunks are on disk', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const writer = store.begin(idAt(20));
    for (const chunk of chunksOf(contentOf('x', 3, CHUNK_BYTES), CHUNK_BYTES)) {
      await writeChunk(writer, chunk);
      expect(store.manifests).toEqual([]);
      expect((await foundOn(disk)).manifests).toEqual([]);
    }
    await writer.finish(metadataAt(AT_20));
    expect((await foundOn(disk)).manifests).toHaveLength(1);
  });

  it('accepts a chunk again after its write has failed, and counts the chunk once', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const [first, second] = chunksOf(contentOf('x', 2, CHUNK_BYTES), CHUNK_BYTES);
    if (first === undefined || second === undefined) throw new Error('two chunks');
    const writer = store.begin(idAt(20));
    await writeChunk(writer, first);
    disk.instant = false;
    const rejected = writeChunk(writer, second);
    disk.complete('file', new Error('ENOSPC'));
    expect(await rejection(rejected)).toBe('IO_FAILED');
    disk.instant = true;
    await writeChunk(writer, second);
    const { id, bytes, chunks } = await writer.finish(metadataAt(AT_20));
    expect([bytes, chunks.length]).toEqual([first.length + second.length, 2]);
    expect(await store.read(id, 1)).toEqual(second);
  });

  it('throws on a chunk that is empty or follows a short chunk', async () => {
    const writer = (await foundOn(emptyDisk())).begin(idAt(20));
    expect(() => writer.write(new Uint8Array(0), () => {})).toThrow('must not be empty');
    await writeChunk(writer, new Uint8Array(CHUNK_BYTES - 1));
    expect(() => writer.write(new Uint8Array(1), () => {})).toThrow('only the last chunk');
  });

  it('is ignored with a warning if any bit of its manifest is flipped, and an older snapshot is still listed', async () => {
    const disk = emptyDisk();
    const older = await makeSnapshot(await foundOn(disk), AT_20);
    const { manifest } = await makeSnapshot(await foundOn(disk), AT_40);
    const file = disk.files.get(`snapshots/${manifest.id}.manifest`);
    for (let bit = 0; bit < (file?.length ?? 0) * 8; bit += 1) {
      flip(file, bit);
      const warnings: string[] = [];
      expect((await foundOn(disk, warnings)).manifests).toEqual([older.manifest]);
      expect(warnings).toEqual([`the manifest of snapshot ${manifest.id} is corrupt`]);
      flip(file, bit);
    }
  });

  it('fails with CORRUPT on reading a chunk that is corrupt, too short or missing', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const { manifest, content } = await makeSnapshot(store, AT_20);
    const [first] = chunksOf(content, CHUNK_BYTES);
    const name = `snapshots/${manifest.id}`;
    flip(disk.files.get(name), CHUNK_BYTES * 8);
    expect(await store.read(manifest.id, 0)).toEqual(first);
    expect(await rejection(store.read(manifest.id, 1))).toBe('CORRUPT');
    disk.files.set(name, content.subarray(0, content.length - 1));
    expect(await rejection(store.read(manifest.id, 2))).toBe('CORRUPT');
    disk.files.delete(name);
    expect(await rejection(store.read(manifest.id, 0))).toBe('CORRUPT');
    const warnings: string[] = [];
    expect((await foundOn(disk, warnings)).manifests).toEqual([]);
    expect(warnings).toEqual([`the data file for snapshot ${manifest.id} is missing`]);
  });

  it('with an unknown format is rejected with a specific error, and nothing is deleted', async () => {
    const disk = emptyDisk();
    const { manifest } = await makeSnapshot(await foundOn(disk), AT_20);
    writeChecksumHeader(disk.files.get(`snapshots/${manifest.id}.manifest`) ?? new Uint8Array(5), 9);
    const names = [...disk.files.keys()];
    expect(await rejection(foundOn(disk))).toBe('FORMAT_UNSUPPORTED');
    expect([...disk.files.keys()]).toEqual(names);
  });

  it('of another cluster is ignored', async () => {
    const disk = emptyDisk();
    const { manifest } = await makeSnapshot(await foundOn(disk), AT_20);
    const foreign = encodeManifest({ ...manifest, clusterId: 'd'.repeat(32) });
    disk.files.set(`snapshots/${manifest.id}.manifest`, foreign);
    const warnings: string[] = [];
    expect((await foundOn(disk, warnings)).manifests).toEqual([]);
    expect(warnings.join()).toContain('another cluster');
  });
});

describe('a snapshot from another node', () => {
  it('resumes its download after a restart at the first missing or corrupt chunk', async () => {
    const { manifest, content } = snapshotAt(AT_20, CHUNK_BYTES, { chunks: 5 });
    const chunks = chunksOf(content, CHUNK_BYTES);
    const disk = emptyDisk();
    const first = await (await foundOn(disk)).receive(manifest);
    expect(first.next).toBe(0);
    for (const chunk of chunks.slice(0, 4)) await writeChunk(first, chunk);
    expect((await skipStoredChunks(await (await foundOn(disk)).receive(manifest))).next).toBe(4);

    flip(disk.files.get(`snapshots/${manifest.id}`), 2 * CHUNK_BYTES * 8);
    const store = await foundOn(disk);
    expect((await skipStoredChunks(await store.receive(manifest))).next).toBe(2);
    await fetchSnapshot(store, { manifest, content });
    for (const each of [store, await foundOn(disk)]) {
      expect(each.manifests).toEqual([manifest]);
      expect(await readSnapshot(each, manifest.id, 5)).toEqual(Buffer.from(content));
    }
  });

  it('stores several chunks in one write, and none of them if a later one is corrupt', async () => {
    const { manifest, content } = snapshotAt(AT_20, CHUNK_BYTES, { chunks: 5 });
    const store = await foundOn(emptyDisk());
    const incoming = await store.receive(manifest);
    const corrupt = Uint8Array.from(content);
    flip(corrupt, 3 * CHUNK_BYTES * 8);
    await expect(writeChunk(incoming, corrupt)).rejects.toMatchObject({ code: 'CORRUPT' });
    expect(incoming.next).toBe(0);
    await writeChunk(incoming, content);
    await incoming.finish();
    expect(await readSnapshot(store, manifest.id, 5)).toEqual(Buffer.from(content));
  });

  it('can be fetched again while the manifest of an abandoned attempt is being written', async () => {
    const { manifest, content } = snapshotAt(AT_20, CHUNK_BYTES);
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const first = await store.receive(manifest);
    for (const chunk of chunksOf(content, CHUNK_BYTES)) await writeChunk(first, chunk);
    const landing = Promise.withResolvers<void>();
    const replace = disk.fileEngine.replace.bind(disk.fileEngine);
    disk.fileEngine.replace = async (name, bytes) => {
      await landing.promise;
      await replace(name, bytes);
    };
    const finishing = first.finish();
    const receiving = store.receive(manifest);
    landing.resolve();
    await finishing;
    await (await skipStoredChunks(await receiving)).finish();
    expect(store.manifests).toEqual([manifest]);
  });

  it('leaves no file behind if it is discarded while a chunk is being written', async () => {
    const { manifest, content } = snapshotAt(AT_20, CHUNK_BYTES);
    const [first, second] = chunksOf(content, CHUNK_BYTES);
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const incoming = await store.receive(manifest);
    await writeChunk(incoming, first ?? new Uint8Array(0));
    disk.instant = false;
    const writing = writeChunk(incoming, second ?? new Uint8Array(0));
    const discarding = store.discard(manifest.id);
    await turn();
    disk.complete('file');
    await Promise.all([writing, discarding]);
    expect([...disk.files.keys()]).toEqual([]);
  });

  it('rejects a chunk that does not match its manifest, without any change', async () => {
    const { manifest, content } = snapshotAt(AT_20, CHUNK_BYTES);
    const [first, second] = chunksOf(content, CHUNK_BYTES);
    const disk = emptyDisk();
    const incoming = await (await foundOn(disk)).receive(manifest);
    await writeChunk(incoming, first ?? new Uint8Array(0));
    const before = disk.clone();
    for (const wrong of [first, second?.subarray(1), new Uint8Array(0)]) {
      await expect(writeChunk(incoming, wrong ?? new Uint8Array(0))).rejects.toMatchObject({
        code: 'CORRUPT',
      });
    }
    expect(incoming.next).toBe(1);
    expect(disk.files).toEqual(before.files);
    await expect(incoming.finish()).rejects.toThrow(
      'all chunks must be written before the snapshot is finished',
    );
  });

  it('is rejected if its manifest is invalid, before any file is changed', async () => {
    const { manifest } = snapshotAt(AT_20, CHUNK_BYTES);
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const lies = [
      { id: '../../etc/passwd' },
      { id: idAt(21) },
      { bytes: manifest.bytes + CHUNK_BYTES },
      { bytes: 0, chunks: [] },
      { chunks: [...manifest.chunks.slice(1), -1] },
      { last: { index: 20.5, term: 3 } },
    ];
    for (const lie of lies) {
      await expect(store.receive({ ...manifest, ...lie })).rejects.toMatchObject({ code: 'CORRUPT' });
    }
    expect(disk.files.size).toBe(0);
  });
});

describe('keeping only some snapshots', () => {
  it('deletes the other snapshots and abandoned files, but not snapshots in progress or unrelated files', async () => {
    const disk = emptyDisk();
    const earlier = await foundOn(disk);
    for (const index of [1, 2, 3]) await makeSnapshot(earlier, { index, term: 1 });
    await writeChunk(earlier.begin(idAt(4)), new Uint8Array(1));
    disk.files.set(`snapshots/${idAt(5)}.manifest.new`, new Uint8Array(1));
    disk.files.set('snapshots/notes.txt', new Uint8Array(1));

    const store = await foundOn(disk);
    await writeChunk(store.begin(idAt(6)), new Uint8Array(1));
    const { manifest, content } = snapshotAt({ index: 7, term: 1 }, CHUNK_BYTES);
    await writeChunk(await store.receive(manifest), content.slice(0, CHUNK_BYTES));
    await store.deleteAllExcept(new Set([idAt(2), idAt(3)]));
    expect(store.manifests.map(({ id }) => id)).toEqual([idAt(3), idAt(2)]);
    expect([...disk.files.keys()].toSorted()).toEqual([
      ...[2, 3].flatMap((index) => [`snapshots/${idAt(index)}`, `snapshots/${idAt(index)}.manifest`]),
      `snapshots/${idAt(6)}`,
      `snapshots/${idAt(7)}`,
      'snapshots/notes.txt',
    ]);
    expect(await store.read(idAt(1), 0)).toBeNull();
  });

  it('deletes the manifest before the data, so that a manifest never exists without its data', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    await makeSnapshot(store, AT_20);
    const removed: string[] = [];
    const remove = disk.fileEngine.remove.bind(disk.fileEngine);
    disk.fileEngine.remove = (name) => {
      removed.push(name);
      return remove(name);
    };
    await store.deleteAllExcept(new Set());
    expect(removed).toEqual([`snapshots/${idAt(20)}.manifest`, `snapshots/${idAt(20)}`]);
  });

  it('makes a concurrent read of a deleted snapshot return null instead of an error', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const { manifest } = await makeSnapshot(store, AT_20);
    disk.files.delete(`snapshots/${manifest.id}`);
    const overtaken = store.read(manifest.id, 0);
    const kept = store.deleteAllExcept(new Set());
    expect(await overtaken).toBeNull();
    await kept;
  });

  it('does not delete a snapshot that is finished after the deletion was requested', async () => {
    const disk = emptyDisk();
    const store = await foundOn(disk);
    const writer = store.begin(idAt(20));
    await writeChunk(writer, new Uint8Array(1));
    const asked = store.deleteAllExcept(new Set());
    await writer.finish(metadataAt(AT_20));
    await asked;
    await turn();
    expect((await foundOn(disk)).manifests).toEqual(store.manifests);
    expect(store.manifests).toHaveLength(1);
  });
});
