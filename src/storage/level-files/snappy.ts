/**
 * Decompresses Google's Snappy format, which consists of literals and of back-references to earlier output.
 */
import { ByteCursor, MalformedBytesError } from './byte-cursor.ts';

/**
 * Limit for the size of a decompressed block, in bytes. LevelDB's blocks have about 4 KiB, or one large
 * value.
 */
const MAX_BYTES = 64 * 1024 * 1024;

/** Returns the decompressed bytes. Throws `MalformedBytesError` for invalid input. */
export function decompressSnappy(compressed: Uint8Array): Uint8Array {
  const input = new ByteCursor(compressed);
  const length = input.varint();
  if (length > MAX_BYTES) throw new MalformedBytesError('a compressed block is too large');
  const output = new Uint8Array(length);
  let at = 0;
  while (!input.isAtEnd) {
    const tag = input.byte();
    const kind = tag & 3;
    const size =
      kind === 0 ? literalLength(tag >> 2, input) : kind === 1 ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1;
    if (at + size > length) {
      throw new MalformedBytesError('a compressed block is longer than its declared length');
    }
    if (kind === 0) {
      output.set(input.bytes(size), at);
    } else {
      copyBackReference(
        output,
        at,
        kind === 1 ? (tag >> 5) * 256 + input.byte() : input.littleEndianUint(kind === 2 ? 2 : 4),
        size,
      );
    }
    at += size;
  }
  if (at < length) throw new MalformedBytesError('a compressed block is shorter than its declared length');
  return output;
}

/**
 * Returns the length of a literal. Lengths up to 60 are encoded in the tag itself. For longer literals, the
 * tag gives the number of length bytes that follow.
 */
function literalLength(tag: number, input: ByteCursor): number {
  return tag < 60 ? tag + 1 : input.littleEndianUint(tag - 59) + 1;
}

/** Copies byte by byte, because source and target may overlap. */
function copyBackReference(output: Uint8Array, at: number, distance: number, size: number): void {
  if (distance === 0 || distance > at) {
    throw new MalformedBytesError('invalid copy offset in compressed block');
  }
  for (let target = at; target < at + size; target += 1) output[target] = output[target - distance] ?? 0;
}
