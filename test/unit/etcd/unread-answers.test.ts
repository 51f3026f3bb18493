import { Writable } from 'node:stream';

import { expect, test, vi } from 'vitest';

import { type LocalSocket, PENDING_BYTES } from '../../../src/etcd/link/local-socket.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import { ClientPort } from '../../../src/server/clients/client-port.ts';
import type { LoopEvent } from '../../../src/server/contract/loop-io.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/defaults.ts';
import { encodeClientMessages } from '../../../src/wire/messages/client-codec.ts';
import { clientMemory } from '../../support/client-memory.ts';
import { stoppedClock } from '../../support/stopped-clock.ts';

const MIB = 1024 * 1024;
const WRITE = { type: 'write', timeoutMs: 5_000, session: 0n, sequence: 0 } as const;

/** An etcd client of a node in which clients may use this much memory. */
function clientWithin(bytesMax: number): {
  readonly socket: LocalSocket;
  readonly port: ClientPort;
  /** The number of frames that have reached the adapter. */
  readonly frames: () => number;
  readonly events: readonly LoopEvent[];
  readonly terminated: () => boolean;
} {
  const events: LoopEvent[] = [];
  const port = new ClientPort({
    post: (event) => events.push(event),
    limits: DEFAULT_LIMITS,
    nextId: () => 1,
    clock: stoppedClock(),
    memory: clientMemory(bytesMax),
  });
  const { socket } = new NodeLink(
    () => {},
    async () => {},
  );
  const sent = vi.spyOn(socket, 'send');
  let isTerminated = false;
  socket.once('terminated', () => {
    isTerminated = true;
  });
  port.accept(socket, 'address:10.0.0.1');
  return { socket, port, frames: () => sent.mock.calls.length, events, terminated: () => isTerminated };
}

test('a client is marked as slow while it has too many unread answers, and no longer once it has read them', () => {
  const { socket, events } = clientWithin(64 * MIB);
  const taken = socket.hold(2 * MIB);
  expect(events.at(-1)).toMatchObject({ type: 'clientSlow', isSlow: true });
  taken();
  expect(events.at(-1)).toMatchObject({ type: 'clientSlow', isSlow: false });
});

test('incomplete requests and waiting frames of a client count together towards its memory limit', () => {
  const { socket, terminated } = clientWithin(16 * MIB);
  socket.request()(7 * MIB);
  const frame = encodeClientMessages([{ ...WRITE, id: 1, operation: new Uint8Array(MIB) }]);
  for (let count = 0; count < 2; count += 1) socket.deliver(frame);
  expect(terminated()).toBe(false);
  for (let count = 0; count < 2; count += 1) socket.deliver(frame);
  expect(terminated()).toBe(true);
});

test('a client whose unread answers use too much memory is disconnected', () => {
  const { socket, terminated } = clientWithin(8 * MIB);
  for (let count = 0; count < 8; count += 1) socket.hold(MIB);
  expect(terminated()).toBe(false);
  socket.hold(MIB);
  expect(terminated()).toBe(true);
});

test('a client whose incomplete requests use too much memory is disconnected', () => {
  const { socket, terminated } = clientWithin(8 * MIB);
  const requests = [socket.request(), socket.request()];
  for (const received of requests) received(2 * MIB);
  expect(terminated()).toBe(false);
  requests[0]?.(3 * MIB);
  expect(terminated()).toBe(true);
});

test('a message that was held back for a slow client is sent once when the client has caught up', () => {
  const { socket, port, frames } = clientWithin(64 * MIB);
  const taken = socket.hold(2 * MIB);
  port.send(1, { type: 'progress', id: 1, revision: 7 });
  port.flush();
  expect(frames()).toBe(0);
  taken();
  expect(frames()).toBe(1);
});

test('the parts of a long answer are written one at a time, and later answers wait behind them', async () => {
  const { socket } = clientWithin(64 * MIB);
  const seen: string[] = [];
  const stream = new Writable({
    write(chunk, _encoding, done) {
      seen.push(`${String(chunk)} with ${stream.writableLength} waiting`);
      setImmediate(done);
    },
  });
  const long = socket.writeTo(stream, [Buffer.from('a'), Buffer.from('b'), Buffer.from('c')]);
  const short = socket.writeTo(stream, [Buffer.from('d')]);
  expect(socket.bufferedAmount).toBe(4 * (1 + PENDING_BYTES));
  await Promise.all([long, short]);
  expect(seen).toEqual(['a', 'b', 'c', 'd'].map((each) => `${each} with 1 waiting`));
  expect(socket.bufferedAmount).toBe(0);
});

test('an answer to a stream that has ended is dropped', async () => {
  const { socket } = clientWithin(64 * MIB);
  const stream = new Writable({ write: () => {} }).end('never taken');
  await socket.writeTo(stream, [Buffer.from('late')]);
  expect([stream.errored, socket.bufferedAmount]).toEqual([null, 0]);
});
