import { PassThrough, Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import {
  LENGTH_PREFIX_BYTES,
  readMessages,
  readUnaryMessage,
  writeLengthPrefix,
} from '../../../src/etcd/grpc/framing.ts';
import { gzipFrame } from '../../support/etcd/connection.ts';

function framed(message: Uint8Array): Uint8Array {
  return writeLengthPrefix(Buffer.concat([new Uint8Array(LENGTH_PREFIX_BYTES), message]));
}

/** Cuts the data after every `size` bytes. */
function* chunksOf(data: Uint8Array, size: number): Generator<Uint8Array> {
  for (let start = 0; start < data.length; start += size) yield data.subarray(start, start + size);
}

test('messages arrive whole, wherever the connection divides them', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(fc.uint8Array()), fc.integer({ min: 1, max: 60 }), async (messages, size) => {
      const stream = Readable.from(chunksOf(Buffer.concat(messages.map(framed)), size));
      const received: Uint8Array[] = [];
      for await (const message of readMessages(stream, 1_000)) received.push(message);
      expect(received.map((each) => [...each])).toEqual(messages.map((each) => [...each]));
    }),
  );
});

test('a stream fails with "too many requests" if its client sends far more data than the server has read', async () => {
  const stream = new PassThrough();
  const messages = readMessages(stream, 1_000);
  stream.write(new Uint8Array(LENGTH_PREFIX_BYTES));
  await messages.next();
  stream.write(new Uint8Array(17 * 1024 * 1024));
  await setImmediate();
  await expect(messages.next()).rejects.toThrow('too many requests');
});

test.each(['unary', 'stream'])(
  'a compressed %s message is limited and counted by its decompressed size',
  async (kind) => {
    const maxBytes = 100_000;
    let heldBytes = 0;
    const meter = {
      setHeldBytes: (bytes: number): void => {
        heldBytes = bytes;
      },
      onPartialMessage: () => {},
      onMessageComplete: () => {},
      exclusiveTurn: async () => {},
    };
    const read = async (frame: Uint8Array): Promise<unknown> => {
      const stream = new PassThrough();
      stream.write(frame);
      if (kind === 'unary') return await readUnaryMessage(stream, maxBytes, meter);
      return (await readMessages(stream, maxBytes, meter).next()).value;
    };
    expect(await read(gzipFrame(new Uint8Array(maxBytes)))).toHaveLength(maxBytes);
    expect(heldBytes).toBeGreaterThanOrEqual(maxBytes);
    await expect(read(gzipFrame(new Uint8Array(maxBytes + 1)))).rejects.toThrow('request is too large');
    await expect(read(Buffer.of(1, 0, 0, 0, 2, 7, 7))).rejects.toThrow('failed to decompress');
  },
);
