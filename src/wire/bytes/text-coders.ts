/**
 * Converts between text and UTF-8. Jest's simulated browser (jsdom) lacks TextEncoder and TextDecoder, so
 * there is a slow fallback based on percent-encoding.
 */
interface Encoder {
  encode(text: string): Uint8Array<ArrayBuffer>;
}

interface Decoder {
  decode(bytes: Uint8Array): string;
}

const REPLACEMENT = '\uFFFD';
/**
 * Matches the percent-encoded bytes of one UTF-8 character: a sequence of two to four bytes, or a single
 * byte.
 */
const SEQUENCE = /%[cd].%[89ab].|%e.(?:%[89ab].){2}|%f.(?:%[89ab].){3}|%../gu;
const needsFallback = typeof TextDecoder === 'undefined';

export const encoder: Encoder = needsFallback ? { encode: encodeFallback } : new TextEncoder();

/** A UTF-8 decoder that throws for invalid bytes. It does not strip a leading byte order mark. */
export const strictDecoder: Decoder = needsFallback
  ? { decode: (bytes) => decodeURIComponent(percentEncode(bytes)) }
  : new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** A UTF-8 decoder that replaces invalid bytes with U+FFFD. It does not strip a leading byte order mark. */
export const lenientDecoder: Decoder = needsFallback
  ? { decode: (bytes) => percentEncode(bytes).replaceAll(SEQUENCE, percentDecode) }
  : new TextDecoder('utf-8', { ignoreBOM: true });

function encodeFallback(text: string): Uint8Array<ArrayBuffer> {
  const units = encodeURIComponent(text.replaceAll(/\p{Surrogate}/gu, REPLACEMENT)).match(/%..|./gu) ?? [];
  return Uint8Array.from(units, (unit) =>
    unit.length === 1 ? unit.charCodeAt(0) : Number.parseInt(unit.slice(1), 16),
  );
}

function percentEncode(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');
}

function percentDecode(sequence: string): string {
  try {
    return decodeURIComponent(sequence);
  } catch {
    return REPLACEMENT;
  }
}
