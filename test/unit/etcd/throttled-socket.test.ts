import { once } from 'node:events';
import {
  connect as connectHttp2,
  createServer as createHttp2Server,
  type ServerHttp2Stream,
} from 'node:http2';
import { createServer, Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, type MockInstance, onTestFinished, test, vi } from 'vitest';

import { ThrottledSocket } from '../../../src/etcd/grpc/throttled-socket.ts';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
/** A DATA frame without data. */
const FRAME = Buffer.alloc(9);

/**
 * Returns a socket that has received the preface, and the number of frames in each piece that it passes on.
 */
async function throttled(remainingUs: () => number): Promise<{
  readonly paced: ThrottledSocket;
  readonly receive: (frames: number) => void;
  readonly pieces: readonly number[];
}> {
  const socket = new Socket();
  const paced = new ThrottledSocket(socket, {
    turn: async () => {},
    remainingUs,
    isClosed: () => false,
  });
  socket.emit('data', PREFACE);
  await once(paced, 'data');
  const pieces: number[] = [];
  paced.on('data', (piece: Buffer) => pieces.push(piece.length / FRAME.length));
  const receive = (frames: number): void => void socket.emit('data', Buffer.alloc(frames * FRAME.length));
  return { paced, receive, pieces };
}

test('a piece has as many frames as the remaining time allows, at least 16 and at most 128', async () => {
  const budgetsUs = [0, 1_000_000, 5_000, 0];
  const { receive, pieces } = await throttled(() => budgetsUs.shift() ?? 0);
  receive(200);
  await setImmediate();
  expect(pieces).toEqual([128, 50, 16, 6]);
});

test('no piece is prepared while the HTTP/2 server does not read, because it would be parsed outside of a turn', async () => {
  const { paced, receive, pieces } = await throttled(() => 0);
  await setImmediate();
  receive(20);
  paced.pause();
  await setImmediate();
  expect(paced.readableLength).toBe(0);
  paced.resume();
  await setImmediate();
  expect(pieces).toEqual([16, 4]);
});

test('a stream that is reset with NO_ERROR counts as canceled, even if the frame arrives in two parts', async () => {
  const socket = new Socket();
  const paced = new ThrottledSocket(socket, {
    turn: async () => {},
    remainingUs: () => 0,
    isClosed: () => false,
  });
  socket.emit('data', PREFACE);
  await once(paced, 'data');
  const header = [0, 0, 4, 3, 0, 0, 0, 0, 1];
  const passedOn = once(paced, 'data');
  socket.emit('data', Buffer.of(...header, 0));
  await setImmediate();
  socket.emit('data', Buffer.of(0, 0, 0));
  expect(await passedOn).toEqual([Buffer.of(...header, 0, 0, 0, 8)]);
});

test('a response and its status are sent in one write', async () => {
  const http2 = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
    stream.resume().respond({}, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end('response');
  });
  const spies: MockInstance[] = [];
  const countWrites = (): number => spies.reduce((count, spy) => count + spy.mock.calls.length, 0);
  const server = createServer((socket) => {
    spies.push(vi.spyOn(socket, '_write'), vi.spyOn(socket, '_writev'));
    socket.on('error', () => {});
    http2.emit(
      'connection',
      new ThrottledSocket(socket, {
        turn: async () => {},
        remainingUs: () => 0,
        isClosed: () => false,
      }),
    );
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const client = connectHttp2(`http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`);
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  const call = async (): Promise<unknown> => await once(client.request().resume(), 'trailers');
  // The first call shares its writes with the connection's settings.
  await call();
  const before = countWrites();
  await call();
  expect(countWrites() - before).toBe(1);
});
