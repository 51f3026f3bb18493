/**
 * Encodes and decodes frames. A frame is a MessagePack list of messages, and each message is a list (a tuple)
 * that begins with its type. A received frame is checked against size limits, and each message against its
 * schema (`Shape`).
 */
import { Packr, RESET_BUFFER_MODE } from 'msgpackr/pack';

import { allocateUnsafe } from '../bytes/allocate.ts';
import type { DecodeResult, FrameLimits } from './decoding.ts';
import { SchemaMismatchError, type Shape } from './shape.ts';
import { InvalidFrameError, WireReader } from './wire-reader.ts';

const packr = new Packr({ useRecords: false, useToJSON: false });

/**
 * The largest buffer that msgpackr reuses for encoding frames. A full frame of a client is a little above
 * 256 KiB, and must fit: for a larger frame, msgpackr allocates four times its size.
 */
const PACK_BUFFER_BYTES = 320 * 1024;

export function packFrame<T>(messages: readonly T[], shape: Shape<T>): Uint8Array {
  return copyFrame(packTransientFrame(messages, shape));
}

export function copyFrame(transient: Uint8Array): Uint8Array {
  const frame = allocateUnsafe(transient.length);
  frame.set(transient);
  return frame;
}

/** Like `packFrame`, without a copy. The result is valid only until the next frame of any kind is packed. */
export function packTransientFrame<T>(messages: readonly T[], shape: Shape<T>): Uint8Array {
  const packed = packr.pack(
    messages.map((message) => shape.toWire(message)),
    RESET_BUFFER_MODE,
  );
  // Replace msgpackr's buffer if it has grown. Otherwise msgpackr would retain a buffer of up to four times
  // the frame's size.
  if (packed.buffer.byteLength > PACK_BUFFER_BYTES) packr.useBuffer(allocateUnsafe(PACK_BUFFER_BYTES));
  return packed;
}

/**
 * Decodes all messages of a frame. One invalid message fails the whole frame, because the sender must be
 * faulty or hostile.
 */
export function unpackFrame<T>(frame: Uint8Array, shape: Shape<T>, limits: FrameLimits): DecodeResult<T[]> {
  return tryDecode(() => {
    const { reader, count } = readFrameHeader(frame, limits);
    const messages: T[] = [];
    while (messages.length < count) messages.push(shape.read(reader));
    reader.expectEnd();
    return messages;
  });
}

/**
 * Checks a frame's size and reads how many messages it contains. Throws for an invalid frame, so call it
 * within `tryDecode`, which turns the exception into a failed result.
 */
export function readFrameHeader(
  frame: Uint8Array,
  { maxFrameBytes, maxElements = frame.length }: FrameLimits,
): { readonly reader: WireReader; readonly count: number } {
  if (frame.length > maxFrameBytes) {
    throw new SchemaMismatchError(`frame is too large: ${frame.length} bytes; the limit is ${maxFrameBytes}`);
  }
  const reader = new WireReader(frame, Math.min(maxElements, frame.length));
  const count = reader.enterList();
  if (count >= 0) return { reader, count };
  // The frame is not a list. Parse it anyway, so that invalid MessagePack is reported with a more precise
  // error.
  reader.read();
  throw new SchemaMismatchError('a frame must be a list of messages');
}

export function tryDecode<T>(read: () => T): DecodeResult<T> {
  try {
    return { ok: true, value: read() };
  } catch (error) {
    if (error instanceof InvalidFrameError || error instanceof SchemaMismatchError) {
      return { ok: false, reason: error.message };
    }
    throw error;
  }
}
