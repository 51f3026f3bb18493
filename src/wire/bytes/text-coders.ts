/** Converts between text and UTF-8. */

/** Jest's jsdom environment removes these two globals, but not the module of Node.js that has them. */
// oxlint-disable-next-line no-restricted-globals -- only to find the two classes
const host = globalThis;
const { TextDecoder, TextEncoder } =
  host.TextDecoder === undefined ? host.process.getBuiltinModule('node:util') : host;

export const encoder: { encode(text: string): Uint8Array<ArrayBuffer> } = new TextEncoder();

interface Decoder {
  decode(bytes: Uint8Array): string;
}

/** A UTF-8 decoder that throws for invalid bytes. It does not strip a leading byte order mark. */
export const strictDecoder: Decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** A UTF-8 decoder that replaces invalid bytes with U+FFFD. It does not strip a leading byte order mark. */
export const lenientDecoder: Decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Decodes the bytes as UTF-8. Returns null if they are not valid UTF-8. */
export function tryDecodeUtf8(bytes: Uint8Array): string | null {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return null;
  }
}
