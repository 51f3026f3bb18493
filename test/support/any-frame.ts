/** Generates frames with arbitrary values that no real message has. */

import type { DecodeResult, FrameLimits } from '../../src/wire/frames/decoding.ts';
import * as frames from '../../src/wire/frames/frame.ts';
import type { Shape } from '../../src/wire/frames/shape.ts';
import type { WireValue } from '../../src/wire/frames/wire-value.ts';

const anything: Shape<WireValue> = { toWire: (value) => value, read: (from) => from.read() };

export function packFrame(values: readonly WireValue[]): Uint8Array {
  return frames.packFrame(values, anything);
}

export function unpackFrame(frame: Uint8Array, limits: FrameLimits): DecodeResult<WireValue[]> {
  return frames.unpackFrame(frame, anything, limits);
}

/** Array.isArray does not narrow a readonly union. */
export function isList(wire: WireValue): wire is readonly WireValue[] {
  return Array.isArray(wire);
}
