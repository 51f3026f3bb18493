import { statSync, symlinkSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { ScratchFile } from '../../../src/storage/index.ts';
import { temporaryDirectory } from './fixtures.ts';

/** Returns content in which all pages are different. */
function content(seed: number, bytes: number): Uint8Array {
  return Uint8Array.from({ length: bytes }, (_, at) => (seed * 31 + at * 7 + (at >>> 8) * 13) & 0xff);
}

const SIZES = [1, 4_095, 4_096, 4_097, 65_536, 65_537, 300_000];

/** Returns ranges that begin and end at the boundaries of values, pages and slots, and across them. */
function* partsOf(bytes: number): Generator<readonly [number, number]> {
  for (const from of [0, 1, 4_095, 4_096, 65_000, 65_536, 131_072, bytes - 1]) {
    for (const length of [1, 256, 5_000, 70_000, bytes]) {
      if (from >= 0 && from + length <= bytes) yield [from, length];
    }
  }
}

function expectAllOf(file: ScratchFile, block: number, written: Uint8Array): void {
  for (const [from, length] of partsOf(written.length)) {
    expect(Buffer.compare(file.read(block, from, length), written.subarray(from, from + length))).toBe(0);
  }
}

test('any range of a block in the scratch file reads back as written, even after other blocks were freed', async () => {
  const dir = await temporaryDirectory();
  const file = new ScratchFile(path.join(dir, 'scratch'));
  const blocks = new Map<number, Uint8Array>();
  for (let round = 0; round < 3; round += 1) {
    for (const [place, size] of SIZES.entries()) {
      const written = content(round * 10 + place, size);
      const block = file.write(written);
      expect(block).not.toBeNull();
      blocks.set(block ?? -1, written);
    }
    for (const [block, written] of blocks) expectAllOf(file, block, written);
    for (const block of [...blocks.keys()].filter((_, place) => place % 2 === round % 2)) {
      file.free(block);
      blocks.delete(block);
    }
  }
  expect(await readdir(dir)).toEqual([]);
  file.close();
});

test('the scratch file is never visible in its directory, and a file left by a crash causes no error', async () => {
  const dir = await temporaryDirectory();
  const place = path.join(dir, 'scratch');
  const file = new ScratchFile(place);
  expect(await readdir(dir)).toEqual([]);
  writeFileSync(place, 'of another life');
  const block = file.write(content(1, 10)) ?? -1;
  expect(file.read(block, 0, 10)).toEqual(content(1, 10));
  expect(await readdir(dir)).toEqual([]);
  file.close();
});

test('reading changed or missing bytes of the scratch file fails with IO_FAILED', async () => {
  const dir = await temporaryDirectory();
  const place = path.join(dir, 'scratch');
  // The file keeps this second name after its original one is removed.
  const target = path.join(dir, 'target');
  symlinkSync(target, place);
  const file = new ScratchFile(place);
  const written = content(1, 20_000);
  const block = file.write(written) ?? -1;
  const altered = Uint8Array.from(written);
  altered[9_000] = (altered[9_000] ?? 0) ^ 1;
  writeFileSync(target, altered, { flag: 'r+' });
  expect(file.read(block, 0, 8_192)).toEqual(written.subarray(0, 8_192));
  expect(() => file.read(block, 8_999, 1)).toThrow(expect.objectContaining({ code: 'IO_FAILED' }));
  writeFileSync(target, written.subarray(0, 10_000));
  expect(() => file.read(block, 19_000, 10)).toThrow(expect.objectContaining({ code: 'IO_FAILED' }));
  file.close();
});

test.each<[string, (place: number) => boolean]>([
  ['none', () => false],
  ['the last ones', (place) => place >= 130],
  ['every tenth', (place) => place % 10 === 9],
])('the scratch file shrinks in steps to the blocks that remain: %s', async (_, remains) => {
  const dir = await temporaryDirectory();
  const target = path.join(dir, 'target');
  symlinkSync(target, path.join(dir, 'scratch'));
  const file = new ScratchFile(path.join(dir, 'scratch'));
  const source = content(1, 301_000);
  const write = (place: number) => {
    const written = source.subarray(place, place + (SIZES[place % SIZES.length] ?? 0));
    return { written, block: file.write(written) ?? -1 };
  };
  const all = Array.from({ length: 140 }, (_each, place) => write(place));
  const kept = all.filter((_each, place) => remains(place));
  for (const each of all) if (!kept.includes(each)) file.free(each.block);
  file.shrink();
  expect(file.canShrink).toBe(true);
  for (let place = 140; file.canShrink; place += 1) {
    kept.push(write(place));
    file.shrink();
  }
  const slots = kept.reduce((sum, { written }) => sum + Math.ceil(written.length / 65_536), 0);
  expect(statSync(target).size).toBeLessThanOrEqual((slots + 16) * 65_536);
  for (const { block, written } of kept) expectAllOf(file, block, written);
  file.close();
});
