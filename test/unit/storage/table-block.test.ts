import { expect, test } from 'vitest';

import { maskedCrc } from '../../../src/storage/level-files/masked-crc.ts';
import { readBlock } from '../../../src/storage/level-files/table-block.ts';

/** The record a=b, and one restart point. */
const CONTENT = [0, 1, 1, 0x61, 0x62, 0, 0, 0, 0, 1, 0, 0, 0];
const LITERAL = [(CONTENT.length - 1) << 2, ...CONTENT];

/** Reads a block that is compressed with Snappy and has the right checksum. */
function readCompressed(compressed: readonly number[]) {
  const file = Buffer.of(...compressed, 1, 0, 0, 0, 0);
  file.writeUInt32LE(maskedCrc(file.subarray(0, -4)), file.length - 4);
  return readBlock(file, { offset: 0, bytes: compressed.length });
}

test.each([
  ['is shorter than its declared length', [CONTENT.length + 1, ...LITERAL]],
  ['is longer than its declared length', [CONTENT.length - 1, ...LITERAL]],
  ['ends within a literal', [CONTENT.length, ...LITERAL.slice(0, -1)]],
  ['copies from before its start', [CONTENT.length + 4, ...LITERAL, 1, CONTENT.length + 1]],
  ['copies from a distance of zero', [CONTENT.length + 4, ...LITERAL, 1, 0]],
  ['declares 2 GiB', [0x80, 0x80, 0x80, 0x80, 0x08, ...LITERAL]],
])('a compressed block that %s is invalid, and the next block is still read', (_, compressed) => {
  expect(readCompressed(compressed)).toEqual({ records: [], corruption: 'is invalid' });
  const { records, corruption } = readCompressed([CONTENT.length, ...LITERAL]);
  expect([records.flat().map((bytes) => Buffer.from(bytes).toString()), corruption]).toEqual([
    ['a', 'b'],
    null,
  ]);
});
