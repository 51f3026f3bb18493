/** Bytes in JSON, as the HTTP API, the commands and the SDK write them: a string, or `{ "b64": … }`. */
import { tryDecodeUtf8 } from './text-coders.ts';

export interface Base64Json {
  readonly b64: string;
}

/** Returns a string if the bytes are valid UTF-8. */
export function bytesToJson(bytes: Uint8Array): string | Base64Json {
  return tryDecodeUtf8(bytes) ?? toBase64Json(bytes);
}

export function toBase64Json(bytes: Uint8Array): Base64Json {
  return { b64: bytes.toBase64() };
}

/** Returns null unless `json` is an object whose only field is `b64`, with valid base64. */
export function fromBase64Json(json: unknown): Uint8Array | null {
  if (typeof json !== 'object' || json === null || Object.keys(json).length !== 1) return null;
  return 'b64' in json && typeof json.b64 === 'string' ? tryDecodeBase64(json.b64) : null;
}

/** Returns null if the text is not padded base64. Line breaks and spaces, as `base64` writes them, are valid. */
export function tryDecodeBase64(text: string): Uint8Array | null {
  try {
    return Uint8Array.fromBase64(text, { lastChunkHandling: 'strict' });
  } catch {
    return null;
  }
}
