import { expect, test } from 'vitest';

import { FrameAssembler, splitFrame } from '../../../src/transport/peers/frame-pieces.ts';
import {
  decodePeerFrame,
  encodeFragment,
  encodePeerMessages,
} from '../../../src/wire/messages/peer-codec.ts';
import { forward, readIndexRequest } from './messages.ts';
import { addressesOf, TestNode, until } from './test-node.ts';

const FRAME = Uint8Array.from({ length: 100_000 }, (_, i) => i % 251);

test('a frame that arrives in pieces reports progress after each piece, and is returned with the last one', () => {
  const partial = new FrameAssembler(FRAME.length);
  for (const round of [1, 2]) {
    const pieces = splitFrame(FRAME);
    expect(pieces.length, `round ${round}`).toBe(7);
    const found = pieces.map((piece) => [
      partial.add(piece),
      partial.hasGrownSinceLastCall(),
      partial.hasGrownSinceLastCall(),
    ]);
    expect(found.slice(0, -1)).toEqual(pieces.slice(1).map(() => ['incomplete', true, false]));
    expect(found.at(-1)).toEqual([Buffer.from(FRAME), false, false]);
  }
});

test('a frame in several pieces has the same size limit as any other', () => {
  const partial = new FrameAssembler(FRAME.length - 1);
  expect(
    splitFrame(FRAME)
      .map((piece) => partial.add(piece))
      .at(-1),
  ).toBe('too large');
});

test('a large message arrives unchanged and before later ones', async () => {
  await using n1 = await TestNode.open('n1');
  await using n2 = await TestNode.open('n2');
  n2.join({});
  n1.join(addressesOf(n2));
  await until('a link', () => n1.links.isUp('n2') && n2.links.isUp('n1'));
  const sent = [forward(1, 3_000_000), readIndexRequest(2), forward(3, 200_000)];
  for (const message of sent) n1.links.send('n2', message);
  n1.links.flush();
  await until('all three', () => n2.received.filter(({ type }) => type !== 'arriving').length === 3);
  const received = n2.received.filter(({ type }) => type !== 'arriving');
  // Compares the bytes, because there are millions of them.
  expect(Buffer.compare(encodePeerMessages(received), encodePeerMessages(sent))).toBe(0);
  expect(n2.warnings).toEqual([]);
});

test.each([1, 255, 256, 16_384])(
  'a frame whose last piece has %i bytes is decoded as it was split',
  (bytes) => {
    for (const piece of splitFrame(Uint8Array.from({ length: 16_384 + bytes }, (_, at) => at % 251))) {
      expect(decodePeerFrame(encodeFragment(piece), { maxFrameBytes: 20_000 })).toEqual({
        ok: true,
        value: [piece],
      });
    }
  },
);
