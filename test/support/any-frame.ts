/** Generates frames with arbitrary values that no real message has. */
import * as frames from '../../src/wire/frames/frame.ts';
import type { FrameLimits, Result } from '../../src/wire/frames/frame.ts';
import type { Shape } from '../../src/wire/frames/shape.ts';
import type { Wire } from '../../src/wire/frames/wire.ts';

const anything: Shape<Wire> = { toWire: (value) => value, read: (from) => from.read() };

export function packFrame(values: readonly Wire[]): Uint8Array {
  return frames.packFrame(values, anything);
}

export function unpackFrame(frame: Uint8Array, limits: FrameLimits): Result<Wire[]> {
  return frames.unpackFrame(frame, anything, limits);
}

/** Array.isArray does not narrow a readonly union. */
export function isList(wire: Wire): wire is readonly Wire[] {
  return Array.isArray(wire);
}
