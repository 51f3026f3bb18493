import { once } from 'node:events';
import { connect as connectPlain } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { connect } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';

import type { Listener } from '../../../src/transport/listener/listener.ts';
import { listen } from '../../../src/transport/listener/listener.ts';
import type { ListenerOptions } from '../../../src/transport/listener/listener-options.ts';
import { MAX_SMALL_CHUNKS } from '../../../src/transport/listener/small-chunk-guard.ts';
import type { FrameSocket } from '../../../src/transport/sockets/frame-socket.ts';
import { certificateOf, type TlsKeys } from '../../../src/transport/sockets/tls-keys.ts';
import { PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { TestAuthority } from '../../support/test-authority.ts';
import { ManualClock } from './manual-clock.ts';
import { until } from './test-node.ts';

const authority = new TestAuthority();
const { ca } = authority.keys('n1');

interface Port extends AsyncDisposable {
  readonly listener: Listener;
  readonly opened: FrameSocket[];
}

async function open(
  clock: ManualClock,
  maxSilent = 4,
  reject: NonNullable<ListenerOptions['reject']> = () => null,
  more: Partial<ListenerOptions> = {},
): Promise<Port> {
  const opened: FrameSocket[] = [];
  const listener = await listen({
    host: '127.0.0.1',
    port: 0,
    subprotocol: PEER_SUBPROTOCOL,
    maxFrameBytes: 64 * 1_024,
    maxConnections: 8,
    allowedOrigins: [],
    allowedHosts: [],
    onConnection: (socket) => opened.push(socket),
    limits: { maxPendingConnections: maxSilent },
    reject,
    clock,
    tls: { keys: authority.keys('n1'), minVersion: 'TLSv1.3' },
    ...more,
  });
  return { listener, opened, [Symbol.asyncDispose]: () => listener.close(0) };
}

async function greeted({ listener }: Port, keys: TlsKeys): Promise<TLSSocket> {
  const socket = connect({ ...listener.address, ...keys });
  await once(socket, 'secureConnect');
  return socket;
}

test('a client that delays the TLS handshake is disconnected after 20 s, whatever it sends, and does not delay others', async () => {
  const clock = new ManualClock();
  await using port = await open(clock);
  const { host, port: number } = port.listener.address;
  const lorises = [0, 1, 2].map(() => connectPlain(number, host));
  const gone = lorises.map((socket) => once(socket, 'close'));
  await until('all are there', () => port.listener.stats().silent === lorises.length);
  for (let second = 1; second < 5; second += 1) {
    // The beginning of a ClientHello (RFC 8446, 5.1), sent with one byte per second.
    for (const socket of lorises) socket.write(Buffer.of([0x16, 0x03, 0x01, 0x02][second - 1] ?? 0));
    clock.advance(1_000);
  }
  clock.advance(15_000);
  const socket = new WebSocket(`wss://${host}:${number}`, PEER_SUBPROTOCOL, { ca });
  await once(socket, 'open');
  expect(port.listener.stats()).toMatchObject({ webSockets: 1, silent: 4 });
  clock.advance(1_000);
  await Promise.all(gone);
  await until('their places are free', () => port.listener.stats().silent === 1);
  socket.terminate();
});

test('a TLS connection counts as one silent connection after the handshake, until it sends its first frame', async () => {
  await using port = await open(new ManualClock(), 2);
  const { host, port: number } = port.listener.address;
  const sockets = [0, 1].map(() => new WebSocket(`wss://${host}:${number}`, PEER_SUBPROTOCOL, { ca }));
  await Promise.all(sockets.map((socket) => once(socket, 'open')));
  expect(port.listener.stats()).toMatchObject({ webSockets: 2, silent: 2 });
  for (const socket of sockets) socket.send(Buffer.of(1));
  await until('they are known', () => port.listener.stats().silent === 0);
  for (const socket of sockets) socket.terminate();
});

test('a renewed certificate is used for new connections, and existing ones stay open', async () => {
  await using port = await open(new ManualClock());
  const before = await greeted(port, authority.keys('n2'));
  const renewed = authority.keys('n1');
  port.listener.updateTlsKeys(renewed);
  const after = await greeted(port, authority.keys('n2'));
  expect(after.getPeerX509Certificate()?.toString()).toBe(renewed.cert);
  expect(before.getPeerX509Certificate()?.toString()).not.toBe(renewed.cert);
  expect(before.destroyed).toBe(false);
  for (const socket of [before, after]) socket.destroy();
});

test('a client that disconnects while a certificate is renewed causes no error', async () => {
  const shown: string[] = [];
  await using port = await open(new ManualClock(), 4, (request) => {
    shown.push(certificateOf(request).kind);
    return null;
  });
  const { host, port: number } = port.listener.address;
  const socket = new WebSocket(`wss://${host}:${number}`, PEER_SUBPROTOCOL, { ...authority.keys('n2') });
  await once(socket, 'open');
  port.opened[0]?.terminate();
  port.listener.updateTlsKeys(authority.keys('n1'));
  expect(shown).toEqual(['valid', 'none']);
  await once(socket, 'close');
});

/** Sends each byte in a TLS record of its own. */
async function sendByteByByte(socket: TLSSocket, count: number): Promise<void> {
  for (let sent = 0; sent < count && !socket.destroyed; sent += 1) {
    await new Promise((resolve) => {
      socket.write('\n', resolve);
    });
  }
}

// The clock of these tests stands still, so all records count as one turn.
test.each(['http/1.1', 'h2'])(
  'small TLS records end a connection without credentials: %s',
  async (protocol) => {
    await using port = await open(new ManualClock(), 4, () => null, {
      onHttp2: (socket) => void socket.resume(),
    });
    const socket = connect({
      ...port.listener.address,
      rejectUnauthorized: false,
      ALPNProtocols: [protocol],
    });
    await once(socket.on('error', () => {}).resume(), 'secureConnect');
    await sendByteByByte(socket, MAX_SMALL_CHUNKS.anonymousRecords + 1);
    await until('the end', () => socket.closed);
    expect(port.listener.stats().invalidRequests).toBe(1);
  },
);

test('a client with credentials may send more small TLS records', async () => {
  await using port = await open(new ManualClock(), 4, () => null, {
    onRequest: (_, response) => void response.end(),
  });
  const socket = (await greeted(port, authority.keys('n2'))).on('error', () => {});
  for (let round = 0; round < 2; round += 1) {
    socket.write('GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
    await once(socket, 'data');
    await sendByteByByte(socket, MAX_SMALL_CHUNKS.identifiedRecords / 2);
  }
  await until('the end', () => socket.closed);
});

test('HTTP/2 that was not negotiated in the TLS handshake is rejected, however much data follows', async () => {
  const onHttp2 = vi.fn();
  await using port = await open(new ManualClock(), 4, () => null, { onRequest: vi.fn(), onHttp2 });
  const socket = (await greeted(port, authority.keys('n2'))).on('error', () => {});
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 400/u);
  socket.write(new Uint8Array(1_024 * 1_024));
  await until('the end', () => socket.closed);
  expect(onHttp2).not.toHaveBeenCalled();
});

test('TLS sessions are not resumed, so a client must show its certificate each time', async () => {
  await using port = await open(new ManualClock());
  const sessions: Buffer[] = [];
  const first = await greeted(port, authority.keys('n2'));
  first.resume();
  first.on('session', (session: Buffer) => sessions.push(session));
  first.write('GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  await once(first, 'close');
  const [session] = sessions;
  const again = connect({
    ...port.listener.address,
    ...authority.keys('n2'),
    ...(session === undefined ? {} : { session }),
  });
  await once(again, 'secureConnect');
  expect(again.isSessionReused()).toBe(false);
  again.destroy();
});

test('a client without TLS gets an error message and is disconnected, even if it never closes the connection', async () => {
  await using port = await open(new ManualClock());
  const { host, port: number } = port.listener.address;
  const socket = connectPlain({ host, port: number, allowHalfOpen: true });
  const response = once(socket, 'data');
  socket.write('GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  expect(String(await response)).toMatch(/^HTTP\/1.1 426 this port requires TLS/u);
  await until('his place is free', () => port.listener.stats().silent === 0);
  socket.destroy();
});
