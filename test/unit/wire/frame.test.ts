import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';

import { isBytes } from '../../../src/wire/bytes/is-bytes.ts';
import { MAX_CLIENT_FRAME_ELEMENTS, maxClientFrameBytes } from '../../../src/wire/defaults.ts';
import type { WireValue } from '../../../src/wire/frames/wire-value.ts';
import { decodeClientFrame, encodeClientMessages } from '../../../src/wire/messages/client-codec.ts';
import { packFrame, unpackFrame } from '../../support/any-frame.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { testOverTrials } from '../../support/trials/trials.ts';

const LIMITS = { maxFrameBytes: 4 * 1024 * 1024 };

function reasonFor(bytes: Uint8Array): string {
  const frame = unpackFrame(bytes, LIMITS);
  return frame.ok ? 'accepted' : frame.reason;
}

function hex(digits: string): Uint8Array {
  return Buffer.from(digits.replaceAll(' ', ''), 'hex');
}

/** Returns `count` nested headers, each of which announces more data than there is. */
function nested(header: string, count: number): Uint8Array {
  return Buffer.concat(Array.from({ length: count }, () => hex(header)));
}

/** Returns a list with `count` copies of `element`. */
function listOf(count: number, element: string): Uint8Array {
  const head = Buffer.alloc(5, 0xdd);
  head.writeUInt32BE(count, 1);
  return Buffer.concat([head, nested(element, count)]);
}

describe('a frame', () => {
  const integers = [
    0,
    127,
    128,
    -1,
    -32,
    -33,
    65_535,
    65_536,
    2 ** 32 - 1,
    2 ** 32,
    -(2 ** 31),
    -(2 ** 31) - 1,
  ];
  const bigints = [0n, -(2n ** 63n), 2n ** 63n - 1n, 2n ** 64n - 1n];
  const strings = ['', 'a', 'ä'.repeat(20), '€'.repeat(30), '𝄞'.repeat(300), 'x'.repeat(70_000)];
  const lists = [20, 70_000].map((length) => Array.from({ length }, () => 0));
  const safest = [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER];
  const others = [null, true, false, [], [[], [1, [2]]]];
  const values: readonly WireValue[] = [...integers, ...safest, ...bigints, ...strings, ...lists, ...others];

  it.each(values.map((value) => [describeWire(value), value] as const))('round-trips %s', (_, value) => {
    expect(unpackFrame(packFrame([value]), LIMITS)).toEqual({ ok: true, value: [value] });
  });

  it.each([0, 1, 255, 256, 65_535, 65_536, 3_000_000])('returns %d bytes without a copy', (length) => {
    const frame = packFrame([new Uint8Array(length).fill(7)]);
    const unpacked = unpackFrame(frame, LIMITS);
    const [bytes] = unpacked.ok ? unpacked.value : [];
    if (!(bytes instanceof Uint8Array)) throw new Error('no bytes came back');
    expect(bytes.length).toBe(length);
    expect(bytes.every((byte) => byte === 7)).toBe(true);
    expect(bytes.buffer).toBe(frame.buffer);
  });

  it('can be read at its position in a larger buffer, and not beyond it', () => {
    const frame = packFrame([1, 'two']);
    const around = Buffer.concat([Buffer.of(0xdd, 0xff), frame, Buffer.of(0xdd, 0xff)]);
    const inside = around.subarray(2, 2 + frame.length);
    expect(unpackFrame(inside, LIMITS)).toEqual({ ok: true, value: [1, 'two'] });
    expect(reasonFor(around.subarray(2, 3 + frame.length))).toBe('unexpected bytes after the frame');
  });
});

describe('the memory for encoding frames', () => {
  it('keeps each frame unchanged, however many follow', () => {
    const sizes = [1, 100, 5_000, 60_000, 70_000, 300_000];
    const values = Array.from({ length: 60 }, (_, fill) =>
      new Uint8Array(sizes[fill % sizes.length] ?? 0).fill(fill),
    );
    const frames = values.map((value) => packFrame([value]));
    const changed = values.filter((value, at) => {
      const frame = frames[at] ?? new Uint8Array();
      return Buffer.compare(frame.subarray(frame.length - value.length), value) !== 0;
    });
    expect(changed).toEqual([]);
  });

  it('does not stay at the size of the largest frame', () => {
    expect(packFrame([new Uint8Array(3_000_000)]).length).toBe(3_000_005 + 1);
    expect(packFrame([new Uint8Array(40_000)]).buffer.byteLength).toBeLessThan(50_000);
    expect(packFrame([1]).buffer.byteLength).toBeLessThanOrEqual(Buffer.allocUnsafe(1).buffer.byteLength);
  });
});

it('bytes of another JavaScript realm are encoded as bytes', () => {
  const foreign: unknown = runInNewContext('Uint8Array.of(1, 2, 3)');
  if (!isBytes(foreign)) throw new Error('no bytes');
  expect(foreign).not.toBeInstanceOf(Uint8Array);
  const operation = encodeClientMessages([
    { type: 'write', id: 1, timeoutMs: 0, session: 0n, sequence: 0, operation: foreign },
  ]);
  expect(plainBytes(decodeClientFrame(operation, LIMITS))).toMatchObject({
    value: [{ operation: Uint8Array.of(1, 2, 3) }],
  });
});

describe('a frame is rejected with the reason if', () => {
  it.each([
    ['it is empty', '', 'the frame is truncated'],
    ['it is no list', '01', 'a frame must be a list of messages'],
    ['it holds a small map', '91 80', 'unexpected map in a frame'],
    ['it holds a map', '91 de 0001 01 01', 'unexpected type 0xde in a frame'],
    ['it holds a large map', '91 df 00000001 01 01', 'unexpected type 0xdf in a frame'],
    ['it holds a record definition', '91 d4 72 40', 'unexpected type 0xd4 in a frame'],
    ['it holds a timestamp', '91 d6 ff 00000000', 'unexpected type 0xd6 in a frame'],
    ['it holds a regular expression', '91 c7 02 78 a0 a0', 'unexpected type 0xc7 in a frame'],
    ['it holds the type that never is', '91 c1', 'unexpected type 0xc1 in a frame'],
    ['it holds a float32', '91 ca 3f800000', 'unexpected type 0xca in a frame'],
    ['it holds a fraction', '91 cb 3ff8000000000000', 'unexpected float in a frame'],
    ['it holds infinity', '91 cb 7ff0000000000000', 'unexpected float in a frame'],
    ['it holds NaN', '91 cb 7ff8000000000000', 'unexpected float in a frame'],
    ['it holds negative zero', '91 cb 8000000000000000', 'unexpected float in a frame'],
    ['it holds 2^53 as a float', '91 cb 4340000000000000', 'unexpected float in a frame'],
    ['a string is longer than the rest', '91 a2 61', 'the frame is truncated'],
    ['bytes are longer than the rest', '91 c6 ffffffff 00', 'the frame is truncated'],
    ['a number is cut', '91 cf 00000000', 'the frame is truncated'],
    ['something follows it', '90 90', 'unexpected bytes after the frame'],
  ])('%s', (_, digits, reason) => {
    expect(reasonFor(hex(digits))).toBe(reason);
  });

  it('it exceeds the size limit, whatever it contains', () => {
    const reason = 'frame is too large: 3 bytes; the limit is 2';
    expect(unpackFrame(hex('92 01 01'), { maxFrameBytes: 2 })).toEqual({ ok: false, reason });
  });

  it('it has more than 272 nested lists', () => {
    expect(unpackFrame(hex(`${'91'.repeat(272)} 01`), LIMITS).ok).toBe(true);
    expect(reasonFor(hex(`${'91'.repeat(273)} 01`))).toBe('nested deeper than 272');
  });

  it('it is truncated anywhere', () => {
    const frame = packFrame([
      [1, 70_000, 2 ** 40, 'name', 'x'.repeat(300), new Uint8Array(300), -7n, null, true],
    ]);
    for (let length = 0; length < frame.length; length += 1) {
      expect(reasonFor(frame.subarray(0, length))).toMatch(
        /^the frame is truncated$|^more than \d elements$/u,
      );
    }
  });
});

/** Sizes in headers must not be trusted, because decoders would allocate memory for them. */
describe('a frame with false sizes is rejected before memory is allocated for it:', () => {
  const bombs = [
    ['5 bytes that promise 4 billion elements', hex('dd ffffffff')],
    ['6 bytes that promise 16 million', hex('91 dd 00ffffff')],
    ['72 KB of nested array16 headers', nested('dc ffff', 24_000)],
    ['1,500 bytes of nested array16 headers', nested('dc ffff', 500)],
    ['a thousand nested array32 headers', nested('dd 00010000', 1_000)],
    ['nested lists of one', nested('91', 200_000)],
    ['nested lists of fifteen', nested('9f', 200_000)],
  ] as const;
  for (const [name, bomb] of bombs) {
    testOverTrials(`${name}, within 100 ms of CPU time`, {}, (bound) => {
      const started = process.cpuUsage();
      reasonFor(bomb);
      bound(() => expect(process.cpuUsage(started).user).toBeLessThan(100_000));
    });

    it(name, () => {
      const before = process.memoryUsage();
      expect(reasonFor(bomb)).toMatch(/^(?:more than \d+ elements|nested deeper than 272)$/u);
      const after = process.memoryUsage();
      expect(after.heapUsed + after.arrayBuffers - before.heapUsed - before.arrayBuffers).toBeLessThan(
        1024 * 1024,
      );
    });
  }

  it.each([
    ['empty lists', listOf(1_000_000, '90')],
    ['cancellations', listOf(690_000, '92 03 01')],
    ['empty keys', Buffer.concat([hex('91 96 02 01 00 00 00 92 01'), listOf(1_000_000, 'c4 00')])],
  ])('a full client frame of %s', (_, bomb) => {
    const limits = { maxFrameBytes: maxClientFrameBytes(1.5 * 1024 * 1024) };
    expect(bomb.length).toBeLessThanOrEqual(limits.maxFrameBytes);
    const reason = `more than ${MAX_CLIENT_FRAME_ELEMENTS} elements`;
    expect(decodeClientFrame(bomb, limits)).toEqual({ ok: false, reason });
  });
});

function describeWire(value: WireValue): string {
  if (typeof value === 'string') return `a string of ${value.length}`;
  if (typeof value === 'object' && value !== null) return `a list of ${value.length}`;
  return typeof value === 'bigint' ? `${value}n` : String(value);
}
