import { PassThrough, Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { LENGTH_PREFIX_BYTES, readMessages, writeLengthPrefix } from '../../../src/etcd/grpc/framing.ts';

function framed(message: Uint8Array): Uint8Array {
  return writeLengthPrefix(Buffer.concat([new Uint8Array(LENGTH_PREFIX_BYTES), message]));
}

/** Cuts the data after every `size` bytes. */
function* chunksOf(data: Uint8Array, size: number): Generator<Uint8Array> {
  for (let start = 0; start < data.length; start += size) yield data.subarray(start, start + size);
}

test('messages arrive whole, wherever the connection divides them', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array()), fc.integer({ min: 1, max: 60 }), async (messages, size) => {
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

test('a compressed message is rejected as soon as its prefix arrives', async () => {
  const stream = new PassThrough();
  stream.write(Buffer.of(1, 0, 0, 0, 2));
  await expect(readMessages(stream, 1_000).next()).rejects.toThrow('compressed requests are not supported');
});
