import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';

import type { Principal } from '../../../../../src/kv/contract/principal.ts';
import { ClientPort } from '../../../../../src/server/loop/clients/client-port.ts';
import { ReconnectDelays } from '../../../../../src/server/loop/clients/reconnect-delays.ts';
import { interruptionError } from '../../../../../src/server/node/node-errors.ts';
import { FrameReceiver } from '../../../../../src/server/protocols/websocket/frame-receiver.ts';
import { serveWebSocket } from '../../../../../src/server/protocols/websocket/websocket-adapter.ts';
import type { FrameSocket } from '../../../../../src/transport/index.ts';
import { QuorateError } from '../../../../../src/wire/errors.ts';
import { decodeServerFrame, encodeClientMessages } from '../../../../../src/wire/messages/client-codec.ts';
import type { ClientMessage, ReceivedMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/node-defaults.ts';
import { clientMemory } from '../../../../support/client-memory.ts';
import { newScheduler } from '../../../../support/scheduler.ts';
import { stoppedClock } from '../../../../support/stopped-clock.ts';

const MIB = 1024 * 1024;

/** A port with the adapter for WebSockets. */
class WebSocketPort extends ClientPort {
  readonly #intake: FrameReceiver;

  constructor(parts: ConstructorParameters<typeof ClientPort>[0]) {
    super(parts);
    this.#intake = new FrameReceiver({ maxFrameBytes: 2 * MIB }, newScheduler({ clock: parts.clock }).io);
  }

  accept(socket: FrameSocket, principal: Principal): void {
    serveWebSocket(
      socket,
      { principal, protocol: 'websocket' },
      (...ends) => this.open(...ends),
      this.#intake,
    );
  }
}

/** A port that ignores the messages of clients. */
function portAlone(): WebSocketPort {
  return new WebSocketPort({
    post: () => {},
    limits: DEFAULT_LIMITS,
    clock: stoppedClock(endOfTurn),
    memory: clientMemory(),
  });
}

/** Accepts frames, and never reports that one was sent. */
class FullSocket extends EventEmitter implements FrameSocket {
  get bufferedAmount(): number {
    return 0;
  }

  readonly frames: Uint8Array[] = [];

  send(frame: Uint8Array): void {
    this.frames.push(frame);
  }

  close(): void {}
  terminate(): void {}
  pause(): void {}
  resume(): void {}
}

/** Keeps all data that it gets in its buffer. */
class StuckSocket extends FullSocket {
  isOpen = true;

  override get bufferedAmount(): number {
    return this.frames.reduce((bytes, { length }) => bytes + length, 0);
  }

  override terminate(): void {
    this.isOpen = false;
  }
}

/** Pretends that each frame had eight mebibytes, without using the memory. */
class CountingSocket extends FullSocket {
  isOpen = true;
  bytes = 0;
  readonly #sent: (() => void)[] = [];

  override get bufferedAmount(): number {
    return this.bytes;
  }

  override send(_frame: Uint8Array, sent: () => void = () => {}): void {
    this.bytes += 8 * 1024 * 1024;
    this.#sent.push(sent);
  }

  take(): void {
    this.bytes = 0;
    for (const sent of this.#sent.splice(0)) sent();
  }

  override terminate(): void {
    this.isOpen = false;
    this.take();
    this.emit('close');
  }
}

/** For ports that send too little to need another turn. */
function endOfTurn(): never {
  throw new Error('nothing is put off');
}

test('a small waiting request does not keep its large frame in memory, and a large request is not copied', () => {
  const heard: ReceivedMessage[] = [];
  const port = new WebSocketPort({
    post: (event) => event.type === 'clientMessages' && heard.push(...event.messages),
    limits: DEFAULT_LIMITS,
    clock: stoppedClock(endOfTurn),
    memory: clientMemory(),
  });
  const socket = new FullSocket();
  port.accept(socket, 'user:ci');
  const wait = { timeoutMs: 60_000, level: 'local', minRevision: 2 ** 50 } as const;
  const write = { timeoutMs: 60_000, session: 1n, sequence: 7 };
  const messages: readonly ClientMessage[] = [
    { type: 'read', id: 1, ...wait, query: { type: 'get', keys: [Uint8Array.of(1), Uint8Array.of(2)] } },
    { type: 'write', id: 2, ...write, operation: Uint8Array.of(3) },
    { type: 'write', id: 3, ...write, operation: new Uint8Array(1024 * 1024) },
  ];
  const frame = encodeClientMessages(messages);
  socket.emit('message', frame, true);
  expect(heard.slice(0, 2)).toEqual(messages.slice(0, 2));
  const [read, small, large] = heard;
  if (read?.type !== 'read' || read.query.type !== 'get') throw new Error('no read');
  if (small?.type !== 'write' || large?.type !== 'write') throw new Error('no writes');
  const held = [...read.query.keys, small.operation].map(({ buffer }) => buffer.byteLength);
  expect(Math.max(...held)).toBeLessThan(64 * 1024);
  expect(large.operation.buffer).toBe(frame.buffer);
});

test('small unread responses use little memory, whatever other clients get in the same turn', () => {
  const port = portAlone();
  const slow = new FullSocket();
  const busy = new FullSocket();
  for (const socket of [slow, busy]) port.accept(socket, 'user:ci');
  const message = 'x'.repeat(100_000);
  for (let turn = 0; turn < 100; turn += 1) {
    port.send(1, { type: 'pong', nonce: turn, revision: 0 });
    port.send(2, { type: 'failed', id: 1, code: 'TIMEOUT', message, outcome: 'unknown', details: {} });
    port.flush();
  }
  const held = new Set(slow.frames.map(({ buffer }) => buffer));
  const bytes = [...held].reduce((sum, { byteLength }) => sum + byteLength, 0);
  expect(slow.frames).toHaveLength(100);
  expect(bytes).toBeLessThan(100_000);
});

test('the header that a socket allocates for a waiting frame keeps no block of the pool', () => {
  const port = portAlone();
  const socket = new FullSocket();
  socket.send = () => void socket.frames.push(Buffer.allocUnsafe(2));
  port.accept(socket, 'user:ci');
  for (const nonce of [1, 2]) {
    port.send(1, { type: 'pong', nonce, revision: 0 });
    port.flush();
  }
  expect(socket.frames[1]?.buffer.byteLength).toBe(2);
  expect(Buffer.allocUnsafe(2).buffer.byteLength).toBeGreaterThan(2);
});

test('tiny unread frames count with their overhead, so a socket holds only a few thousand', () => {
  const port = portAlone();
  const socket = new StuckSocket();
  port.accept(socket, 'user:ci');
  for (let nonce = 0; nonce < 2_500; nonce += 1) {
    port.send(1, { type: 'pong', nonce, revision: 0 });
    port.flush();
  }
  expect(socket.frames.length).toBeLessThan(2_100);
});

test('conflict responses that contain large records are split over frames that fit the frame limit of clients', () => {
  const port = portAlone();
  const socket = new FullSocket();
  port.accept(socket, 'user:ci');
  const value = new Uint8Array(1024 * 1024);
  const numbers = { createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const cause = { code: 'CONFLICT', current: { key: Uint8Array.of(1), value, ...numbers } } as const;
  const failures = [cause, { code: 'TXN_FAILED', at: 'do[0]', cause }] as const;
  for (let id = 1; id <= 20; id += 1) {
    for (const failure of failures) {
      port.send(1, {
        type: 'writeResponse',
        id,
        term: 1,
        response: { type: 'failure', revision: 2, failure },
      });
    }
  }
  port.flush();
  expect(Math.max(...socket.frames.map(({ length }) => length))).toBeLessThan(5 * value.length);
});

test('a client that does not read the results of its writes is disconnected before they use too much memory', () => {
  const port = portAlone();
  const socket = new StuckSocket();
  port.accept(socket, 'user:ci');
  const value = new Uint8Array(8 * 1024 * 1024);
  const numbers = { createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const previous = { key: Uint8Array.of(1), value, ...numbers };
  for (let id = 1; id <= 9; id += 1) {
    expect(socket.isOpen).toBe(true);
    port.send(1, { type: 'writeResponse', id, term: 1, response: { type: 'put', revision: 2, previous } });
    port.flush();
  }
  expect(socket.isOpen).toBe(false);
  expect(socket.frames).toHaveLength(1);
});

test('of many clients that do not read, those that stopped reading first are disconnected first', () => {
  const port = portAlone();
  const reader = new CountingSocket();
  const idle = new CountingSocket();
  const deaf = Array.from({ length: 80 }, () => new CountingSocket());
  for (const socket of [reader, idle, ...deaf]) port.accept(socket, 'user:ci');
  let most = 0;
  for (const [at] of deaf.entries()) {
    for (const connection of [1, at + 3]) port.send(connection, { type: 'pong', nonce: at, revision: 0 });
    port.flush();
    reader.take();
    most = Math.max(
      most,
      deaf.reduce((sum, { bytes }) => sum + bytes, 0),
    );
  }
  expect(most).toBeLessThanOrEqual(512 * 1024 * 1024);
  expect([reader.isOpen, idle.isOpen]).toEqual([true, true]);
  const open = deaf.map(({ isOpen }) => isOpen);
  expect(open.indexOf(true)).toBeGreaterThan(15);
  expect(open.lastIndexOf(false)).toBeLessThan(open.indexOf(true));
});

test('the port tells the loop when a client stops reading, and when it has caught up', () => {
  const told: boolean[] = [];
  const port = new WebSocketPort({
    post: (event) => event.type === 'clientSlow' && told.push(event.isSlow),
    limits: DEFAULT_LIMITS,
    clock: stoppedClock(endOfTurn),
    memory: clientMemory(),
  });
  const socket = new CountingSocket();
  port.accept(socket, 'user:ci');
  for (const nonce of [1, 2, 3]) {
    port.send(1, { type: 'pong', nonce, revision: 0 });
    port.flush();
  }
  expect(told).toEqual([true]);
  while (socket.bytes > 0) socket.take();
  expect(told).toEqual([true, false]);
});

test('clients that connect before the node is ready get staggered retry-after times', () => {
  const delays = new ReconnectDelays();
  const intake = new FrameReceiver({ maxFrameBytes: MIB }, newScheduler({ clock: stoppedClock() }).io);
  const toldMs = (now: number): unknown => {
    const socket = new FullSocket();
    const connect = (): never => {
      throw new QuorateError('NO_QUORUM', 'starting', { details: { retryAfterMs: delays.nextDelayMs(now) } });
    };
    serveWebSocket(socket, { principal: 'user:ci', protocol: 'websocket' }, connect, intake);
    const told = decodeServerFrame(socket.frames[0] ?? new Uint8Array(), { maxFrameBytes: 1_000 });
    return told.ok && told.value[0]?.type === 'failed' ? told.value[0].details.retryAfterMs : told;
  };
  expect([toldMs(1_000), toldMs(1_000), toldMs(1_007)]).toEqual([5, 10, 8]);
  for (let crowd = 0; crowd < 5_000; crowd += 1) toldMs(2_000);
  expect(toldMs(2_000)).toBe(10_000);
  expect(toldMs(60_000)).toBe(5);
});

/** A port with its deferred work, and groups of new clients that each receive a message. */
class Crowds {
  readonly turns = new Set<() => void>();
  readonly port = new WebSocketPort({
    post: () => {},
    limits: DEFAULT_LIMITS,
    clock: stoppedClock((task) => {
      this.turns.add(task);
      return () => this.turns.delete(task);
    }),
    memory: clientMemory(),
  });
  last = 0;

  told(count: number): readonly FullSocket[] {
    return Array.from({ length: count }, () => {
      const socket = new FullSocket();
      this.port.accept(socket, 'user:ci');
      this.last += 1;
      this.port.send(this.last, { type: 'goodbye' });
      return socket;
    });
  }

  turn(): void {
    const [task] = this.turns;
    if (task === undefined) throw new Error('nothing is put off');
    this.turns.delete(task);
    task();
  }
}

function framesOf(sockets: readonly FullSocket[]): number {
  return sockets.reduce((sum, { frames }) => sum + frames.length, 0);
}

test('messages to ten thousand clients are sent in parts, without delaying responses, votes and heartbeats', () => {
  const crowds = new Crowds();
  const sockets = crowds.told(250);
  crowds.port.send(crowds.last, { type: 'pong', nonce: 1, revision: 0 });
  const events = { revision: 2, more: false, events: new Uint8Array(10) };
  crowds.port.send(crowds.last - 1, { type: 'events', ids: [1], ...events });
  crowds.port.flush();
  expect([framesOf(sockets), framesOf(sockets.slice(-2))]).toEqual([102, 2]);
  // This flush does not request another turn.
  crowds.port.flush();
  expect([framesOf(sockets), crowds.turns.size]).toEqual([202, 1]);
  crowds.turn();
  expect([framesOf(sockets), crowds.turns.size]).toEqual([250, 0]);
});

test('a port that closed all connections in the middle of a broadcast still serves new clients', () => {
  const crowds = new Crowds();
  const before = crowds.told(250);
  crowds.port.flush();
  crowds.port.closeAll(interruptionError('behind'));
  for (const socket of before) socket.emit('close');
  const after = crowds.told(250);
  crowds.port.flush();
  while (crowds.turns.size > 0) crowds.turn();
  expect([framesOf(before), framesOf(after)]).toEqual([250, 250]);
});

test('a response that cannot be encoded fails its request, and the other responses of its frame are sent', () => {
  const port = portAlone();
  const socket = new FullSocket();
  port.accept(socket, 'node');
  const response = { type: 'put', revision: 2, previous: null } as const;
  port.send(1, {
    type: 'writeResponse',
    id: 1,
    term: 1,
    response: { type: 'increment', revision: 2, value: 2n ** 70n },
  });
  port.send(1, { type: 'writeResponse', id: 2, term: 1, response });
  port.flush();
  expect(socket.frames.map((frame) => decodeServerFrame(frame, { maxFrameBytes: 1_000 }))).toMatchObject([
    {
      value: [
        { id: 1, code: 'INTERNAL', outcome: 'unknown' },
        { id: 2, response },
      ],
    },
  ]);
});

test('incomplete requests and waiting frames of a client count together toward its memory limit', () => {
  const port = new WebSocketPort({
    post: () => {},
    limits: DEFAULT_LIMITS,
    clock: stoppedClock(() => () => {}),
    memory: clientMemory(16 * MIB),
  });
  const socket = new StuckSocket();
  port.accept(socket, 'user:ci');
  socket.emit('unfinished', 7 * MIB);
  const write = { type: 'write', id: 1, timeoutMs: 5_000, session: 0n, sequence: 0 } as const;
  const frame = encodeClientMessages([{ ...write, operation: new Uint8Array(MIB) }]);
  for (let count = 0; count < 2; count += 1) socket.emit('message', frame, true);
  expect(socket.isOpen).toBe(true);
  for (let count = 0; count < 2; count += 1) socket.emit('message', frame, true);
  expect(socket.isOpen).toBe(false);
});
