import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';

type Coders = typeof import('../../../src/wire/bytes/text-coders.ts');

let plain: Coders;

beforeAll(async () => {
  vi.stubGlobal('TextDecoder', undefined);
  vi.stubGlobal('TextEncoder', undefined);
  plain = await import('../../../src/wire/bytes/text-coders.ts');
  vi.unstubAllGlobals();
});

afterAll(() => vi.resetModules());

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function decoded(decoder: Coders['strictDecoder'], bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

test('without the text functions of the platform, text is encoded as the same bytes', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.boolean(), (text, isCut) => {
      // Such a cut can leave half of a surrogate pair.
      const written = isCut ? text.slice(1) : text;
      const bytes = new TextEncoder().encode(written);
      expect(plain.encoder.encode(written)).toEqual(bytes);
      expect(plain.lenientDecoder.decode(bytes)).toBe(strict.decode(bytes));
    }),
  );
});

test('the fallback decoder rejects the same invalid UTF-8 as the decoder of the platform', () => {
  const byte = fc.constantFrom(0x41, 0x80, 0xa9, 0xbf, 0xc0, 0xc3, 0xe0, 0xe2, 0xed, 0xef, 0xf0, 0xf4, 0xf8);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 4 }), fc.array(byte, { maxLength: 5 }), (some, others) => {
      const bytes = Uint8Array.from([...some, ...others]);
      const text = decoded(strict, bytes);
      expect(decoded(plain.strictDecoder, bytes)).toBe(text);
      expect(plain.lenientDecoder.decode(bytes).includes('\uFFFD')).toBe(text === null);
    }),
    { numRuns: 1_000 },
  );
});

test('the lenient fallback decoder replaces only the invalid bytes with U+FFFD', () => {
  const bytes = Uint8Array.from([0x61, 0xe9, 0x62, 0xc3, 0xa9, 0x80]);
  expect(plain.lenientDecoder.decode(bytes)).toBe('a\uFFFDbé\uFFFD');
});
