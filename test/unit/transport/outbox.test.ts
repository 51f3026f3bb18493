import { expect, test } from 'vitest';

import { Outbox } from '../../../src/transport/peers/outbox.ts';
import { append, readIndexRequest } from './messages.ts';

const LIMITS = { frameBytesTarget: 1_000, bufferedBytesSoft: 4_000, bufferedBytesHard: 8_000 };
test('messages that fit in one frame are sent in one frame and in order', () => {
  const outbox = new Outbox(LIMITS);
  const messages = [readIndexRequest(1), append(100), readIndexRequest(2)];
  for (const message of messages) expect(outbox.push(message, 0)).toBe('queued');
  expect(outbox.takeFrames()).toEqual([messages]);
  expect(outbox.takeFrames()).toEqual([]);
  expect(outbox.bytes).toBe(0);
});

test('messages are split into frames of at most the target size, and a larger message gets its own frame', () => {
  const outbox = new Outbox(LIMITS);
  const messages = [
    readIndexRequest(1),
    append(700),
    append(700),
    append(3_000),
    readIndexRequest(2),
    readIndexRequest(3),
  ];
  for (const message of messages) outbox.push(message, 0);
  const frames = outbox.takeFrames();
  expect(frames.flat()).toEqual(messages);
  expect(frames.map((frame) => frame.length)).toEqual([2, 1, 1, 2]);
});

test.each([
  // waiting in the socket | entries | heartbeat | anything else
  { inSocket: 4_000, bulk: 'queued', heartbeat: 'queued', other: 'queued' },
  { inSocket: 4_001, bulk: 'dropped', heartbeat: 'queued', other: 'queued' },
  { inSocket: 8_000, bulk: 'dropped', heartbeat: 'queued', other: 'queued' },
  { inSocket: 8_001, bulk: 'dropped', heartbeat: 'dropped', other: 'overflow' },
])('with $inSocket bytes waiting: entries $bulk, heartbeats $heartbeat, other $other', (row) => {
  expect(new Outbox(LIMITS).push(append(1), row.inSocket)).toBe(row.bulk);
  expect(new Outbox(LIMITS).push(append(null), row.inSocket)).toBe(row.heartbeat);
  expect(new Outbox(LIMITS).push(readIndexRequest(1), row.inSocket)).toBe(row.other);
});

test('messages that wait in the outbox count toward the limits, like the bytes that wait in the socket', () => {
  const outbox = new Outbox(LIMITS);
  outbox.push(append(5_000), 0);
  expect(outbox.push(append(1), 0)).toBe('dropped');
  expect(outbox.push(readIndexRequest(1), 4_000)).toBe('overflow');
});
