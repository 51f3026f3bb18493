import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';

import type { WireValue } from '../../../src/wire/frames/wire-value.ts';
import { packFrame, unpackFrame } from '../../support/any-frame.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';

/** Another implementation, configured for the types that a frame can contain. */
const other = new Packr({
  useRecords: false,
  variableMapSize: true,
  moreTypes: false,
  int64AsType: 'bigint',
});
const LIMITS = { maxFrameBytes: 1024 * 1024 };

const EDGES = [0, 32, 128, 256, 2 ** 15, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 53];
const edge = fc
  .tuple(fc.constantFrom(...EDGES), fc.integer({ min: -2, max: 2 }), fc.constantFrom(1, -1))
  .map(([near, by, sign]) => (near + by) * sign + 0)
  .filter(Number.isSafeInteger);

function text(unit: string, maxLength: number): fc.Arbitrary<string> {
  return fc.nat({ max: maxLength }).map((length) => unit.repeat(length));
}

const leaf = fc.oneof(
  fc.constantFrom(null, true, false),
  fc.maxSafeInteger(),
  edge,
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
  fc.string({ unit: 'grapheme' }),
  fc.constantFrom('a', 'ä', '€', '𝄞').chain((unit) => text(unit, 300)),
  fc.uint8Array({ maxLength: 300 }),
);
const { wire } = fc.letrec<{ wire: WireValue }>((tie) => ({
  wire: fc.oneof({ maxDepth: 4 }, leaf, fc.array(tie('wire'), { maxLength: 20 })),
}));

it('values are encoded exactly as by another implementation, and can be read back', async () => {
  await fc.assert(
    fc.property(fc.array(wire, { maxLength: 20 }), (messages) => {
      const frame = packFrame(messages);
      expect(Buffer.from(frame).toString('hex')).toBe(Buffer.from(other.pack(messages)).toString('hex'));
      expect(plainBytes(unpackFrame(frame, LIMITS))).toEqual({ ok: true, value: messages });
    }),
    { numRuns: runs(5_000) },
  );
});
