/**
 * The limits and the result of decoding a frame. The SDK's type declarations need these, but not the decoder.
 */

export type DecodeResult<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

export interface FrameLimits {
  readonly maxFrameBytes: number;
  /** Maximum total number of elements in all lists of a frame. Defaults to the frame's size in bytes. */
  readonly maxElements?: number;
}
