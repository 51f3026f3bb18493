import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, request } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { connect } from 'node:net';
import { PassThrough } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';

import { connect as connectToCluster } from '../../../src/client/index.ts';
import { checkUpgradeHeaders } from '../../../src/transport/listener/header-checks.ts';
import type { Listener } from '../../../src/transport/listener/listener.ts';
import { listen } from '../../../src/transport/listener/listener.ts';
import type { AnyRequest, ListenerOptions } from '../../../src/transport/listener/listener-options.ts';
import { formatRawRejection } from '../../../src/transport/listener/rejections.ts';
import { MAX_SMALL_CHUNKS } from '../../../src/transport/listener/small-chunk-guard.ts';
import type { FrameSocket } from '../../../src/transport/sockets/frame-socket.ts';
import { CLIENT_SUBPROTOCOL, PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { ManualClock } from './manual-clock.ts';
import { drainSockets, until } from './test-node.ts';

const UPGRADE = [
  'GET / HTTP/1.1',
  'Host: 127.0.0.1',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==',
  `Sec-WebSocket-Protocol: ${CLIENT_SUBPROTOCOL}`,
  '\r\n',
].join('\r\n');

const NOBODY = { allowedOrigins: [], allowedHosts: [] };

interface Port extends AsyncDisposable {
  readonly listener: Listener;
  readonly opened: FrameSocket[];
}

async function open(change: Partial<ListenerOptions> = {}): Promise<Port> {
  const opened: FrameSocket[] = [];
  const listener = await listen({
    host: '127.0.0.1',
    port: 0,
    subprotocol: CLIENT_SUBPROTOCOL,
    maxFrameBytes: 64 * 1024,
    maxConnections: 8,
    allowedOrigins: ['https://console.example.org'],
    allowedHosts: ['node.example.org'],
    onConnection: (socket) => opened.push(socket),
    ...change,
  });
  return { listener, opened, [Symbol.asyncDispose]: () => listener.close(0) };
}

const lengthOf = (frame: unknown): number => (Buffer.isBuffer(frame) ? frame.length : Number.NaN);

interface Try {
  readonly subprotocols?: readonly string[];
  readonly origin?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

function dial(
  port: Port,
  { subprotocols = [CLIENT_SUBPROTOCOL], origin, headers = {} }: Try = {},
): WebSocket {
  const { host, port: number } = port.listener.address;
  const options = {
    perMessageDeflate: false,
    headers: { ...headers },
    ...(origin === undefined ? {} : { origin }),
  };
  const socket = new WebSocket(`ws://${host}:${number}`, [...subprotocols], options);
  socket.on('error', () => {});
  return socket;
}

/** Returns the result of a handshake: 101, or the status of the rejection. */
async function statusOf(socket: WebSocket): Promise<number> {
  return await new Promise((resolve) => {
    socket.on('open', () => resolve(101));
    socket.on('unexpected-response', (_, response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    socket.on('close', () => resolve(0));
  });
}

async function raw(port: Port, text: string | Buffer): Promise<Socket & { said: string }> {
  const { host, port: number } = port.listener.address;
  const socket = Object.assign(connect(number, host), { said: '' });
  socket.on('error', () => {});
  socket.on('data', (bytes) => {
    socket.said += bytes.toString();
  });
  await once(socket, 'connect');
  socket.write(text);
  return socket;
}

function idleFrom(localAddress: string, port: Port): Socket {
  const socket = connect({ ...port.listener.address, localAddress });
  return socket.on('error', () => {});
}

async function get(
  port: Port,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ status: number; body: string }> {
  const { host, port: number } = port.listener.address;
  return await new Promise((resolve, reject) => {
    const asked = request({ host, port: number, path: '/livez', headers, agent: false }, (response) => {
      let body = '';
      response.on('data', (bytes) => {
        body += String(bytes);
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
    });
    asked.on('error', reject);
    asked.end();
  });
}

test('listening on a port that is in use fails with ADDRESS_IN_USE, the address and a hint', async () => {
  await using port = await open();
  const { host, port: number } = port.listener.address;
  await expect(open({ port: number })).rejects.toMatchObject({
    code: 'ADDRESS_IN_USE',
    message: `address ${host}:${number} is already in use`,
    details: { hint: expect.stringContaining('another port') },
  });
});

test('an address of another host is rejected with RESOURCE_UNAVAILABLE', async () => {
  await expect(open({ host: '192.0.2.1' })).rejects.toMatchObject({ code: 'RESOURCE_UNAVAILABLE' });
});

test.each<[string, Try, number]>([
  ['the subprotocol', {}, 101],
  ['another subprotocol', { subprotocols: [PEER_SUBPROTOCOL] }, 400],
  ['no subprotocol', { subprotocols: [] }, 400],
  ['an allowed Origin', { origin: 'https://console.example.org' }, 101],
  ['another Origin', { origin: 'https://evil.example.org' }, 403],
  ['a configured Host', { headers: { host: 'node.example.org:7400' } }, 101],
  ['another Host', { headers: { host: 'rebound.example.org:7400' } }, 403],
])('an upgrade with %s (%j) returns %i', async (_, attempt, status) => {
  await using port = await open();
  const socket = dial(port, attempt);
  expect(await statusOf(socket)).toBe(status);
  expect(port.opened).toHaveLength(status === 101 ? 1 : 0);
  expect(port.listener.stats().rejected).toBe(status === 101 ? 0 : 1);
  if (status === 101) expect(socket.protocol).toBe(CLIENT_SUBPROTOCOL);
  socket.terminate();
});

test('plain HTTP requests reach the handler, unless their Origin or Host is rejected with 403', async () => {
  await using port = await open({ onRequest: (asked, response) => response.end(`you asked ${asked.url}`) });
  expect(await get(port)).toEqual({ status: 200, body: 'you asked /livez' });
  const rejected = await get(port, { origin: 'https://evil.example.org' });
  expect(rejected.status).toBe(403);
  expect(JSON.parse(rejected.body)).toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect((await get(port, { host: 'rebound.example.org' })).status).toBe(403);
});

test('a request with two Host headers is rejected, and so is an upgrade', async () => {
  await using port = await open({ onRequest: (_, response) => response.end('here') });
  const two = 'Host: 127.0.0.1\r\nhost: rebound.example.org\r\n';
  for (const text of [`GET / HTTP/1.1\r\n${two}\r\n`, UPGRADE.replace('Host: 127.0.0.1\r\n', two)]) {
    const socket = await raw(port, text);
    await until('the end', () => socket.closed);
    expect(socket.said).toMatch(/^HTTP\/1\.1 400 /u);
    expect(socket.said).toContain('the request has more than one Host header');
  }
});

test('the SDK reports immediately that the host name in its URL is rejected', async () => {
  const server = createServer().on('upgrade', (_request, socket) => {
    const rejection = checkUpgradeHeaders(
      { host: 'quorate.internal' },
      { ...NOBODY, subprotocol: CLIENT_SUBPROTOCOL },
    );
    socket.end(rejection === null ? '' : formatRawRejection(rejection));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port }: AddressInfo = Object(server.address());
  await expect(connectToCluster(`quorate://127.0.0.1:${port}`, { timeoutMs: 60_000 })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('"quorate.internal" is neither an IP address nor an allowed host'),
  });
  server.close();
});

test('a connection has one request at a time, so that unread responses do not accumulate', async () => {
  const held: ServerResponse[] = [];
  await using port = await open({ onRequest: (_, response) => void held.push(response) });
  const ask = 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n';
  const socket = await raw(port, ask.repeat(3));
  await until('the first', () => held.length > 0);
  held[0]?.end('first');
  await until('the others', () => socket.said.includes('first') && socket.closed);
  expect(socket.said.match(/HTTP\/1.1 \d+/gu)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 429']);
  expect(held).toHaveLength(1);
});

test('one pipelined request may wait behind a response that is already written, and the next one gets 429', async () => {
  await using port = await open({ onRequest: (_, response) => void response.end() });
  const socket = await raw(port, 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n'.repeat(4));
  await until('the rejection', () => socket.closed);
  expect(socket.said.match(/HTTP\/1.1 \d+/gu)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 200', 'HTTP/1.1 429']);
});

test('of thousands of requests behind a pending one, one is rejected and the others are not parsed', async () => {
  await using port = await open({ onRequest: () => {} });
  await raw(port, 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n'.repeat(1_500));
  await until('the rejection', () => port.listener.stats().rejected > 0);
  expect(port.listener.stats().rejected).toBe(1);
});

test('a chunked body without credentials is rejected with 411, and its chunks are not parsed', async () => {
  const requests: AnyRequest[] = [];
  const isAnonymous = (sent: AnyRequest): boolean => requests.push(sent) > 0;
  await using port = await open({ isAnonymous, onRequest: (_, response) => void response.end() });
  const head = 'POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n';
  const socket = await raw(port, `${head}${'1\r\nx\r\n'.repeat(1_000)}0\r\nTrailer-Field: seen\r\n\r\n`);
  await until('the end', () => socket.closed);
  expect(socket.said.match(/HTTP\/1.1 \d+/gu)).toEqual(['HTTP/1.1 411']);
  expect(requests).toMatchObject([{ rawTrailers: [] }]);
});

test.each([
  ['an unknown Expect header', 'POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nExpect: x\r\n', 417],
  ['no Host header', 'POST / HTTP/1.1\r\n', 400],
])('a request with %s is the last one that is parsed', async (_fault, head, status) => {
  await using port = await open({ onRequest: () => {} });
  const socket = await raw(port, `${head}\r\n`.repeat(1_000));
  await until('the response', () => socket.said !== '');
  expect(port.listener.stats().rejected).toBe(1);
  await until('the end', () => socket.closed);
  expect(socket.said.match(/HTTP\/1.1 \d+/gu)).toEqual([`HTTP/1.1 ${status}`]);
});

const CHUNKED = 'POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n';

/**
 * Whether Node.js joins the chunks of one read, as 26.15 does. The listener then sees no small ones to
 * reject.
 */
async function nodeJoinsChunks(): Promise<boolean> {
  const connection = new PassThrough();
  const bytes = await new Promise<number>((resolve) => {
    const server = createServer((sent) => sent.once('data', ({ length }: Buffer) => resolve(length)));
    server.emit('connection', connection);
    connection.write(`${CHUNKED}1\r\nx\r\n1\r\nx\r\n0\r\n\r\n`);
  });
  connection.destroy();
  return bytes === 2;
}

if (await nodeJoinsChunks()) {
  test('a body of one-byte chunks arrives whole, in a few pieces', async () => {
    const pieces: Buffer[] = [];
    const onRequest = (sent: IncomingMessage, response: ServerResponse): void =>
      void sent.on('data', (piece: Buffer) => pieces.push(piece)).on('end', () => response.end());
    await using port = await open({ onRequest });
    const socket = await raw(port, `${CHUNKED}${'1\r\nx\r\n'.repeat(50_000)}0\r\n\r\n`);
    await until('the response', () => socket.said.startsWith('HTTP/1.1 200'));
    expect(Buffer.concat(pieces).toString()).toBe('x'.repeat(50_000));
    expect(pieces.length).toBeLessThan(100);
  });
} else {
  test('a body of one-byte chunks is rejected, and the rest of its chunks is not parsed', async () => {
    const requests: IncomingMessage[] = [];
    await using port = await open({ onRequest: (sent) => void requests.push(sent.on('error', () => {})) });
    const socket = await raw(port, `${CHUNKED}${'1\r\nx\r\n'.repeat(5_000)}0\r\n\r\n`);
    await until('the request', () => requests.length > 0);
    expect(requests[0]?.readableLength).toBeLessThanOrEqual(MAX_SMALL_CHUNKS.chunks + 1);
    await expect(textOf(requests[0] ?? expect.unreachable())).rejects.toThrow(/Premature close/u);
    await until('the end', () => socket.closed);
    expect(socket.said).toMatch(/^HTTP\/1.1 400 the body has too many small chunks/u);
    // The next connection gets the same parser.
    await raw(port, `${CHUNKED}2\r\nok\r\n0\r\n\r\n`);
    await until('the next request', () => requests.length > 1);
    expect(await textOf(requests[1] ?? expect.unreachable())).toBe('ok');
  });

  test('one-byte chunks end a connection also if their request already has a response', async () => {
    await using port = await open({ onRequest: (_, response) => void response.end() });
    const socket = await raw(port, CHUNKED);
    await until('the response', () => socket.said !== '');
    socket.write('1\r\nx\r\n'.repeat(5_000));
    await until('the end', () => socket.closed);
  });

  test('connections with one-byte chunks are closed one in each turn, and other connections are served', async () => {
    const clock = new ManualClock();
    let requests = 0;
    const onRequest = (sent: IncomingMessage, response: ServerResponse): void => {
      requests += 1;
      sent.on('error', () => {}).on('end', () => response.end());
      sent.resume();
    };
    await using port = await open({ clock, onRequest });
    const sockets = await Promise.all([1, 2, 3, 4].map(() => raw(port, CHUNKED)));
    await until('the requests', () => requests === 4);
    for (const socket of sockets.slice(1)) socket.write('1\r\nx\r\n'.repeat(5_000));
    for (let turn = 1; turn <= 3; turn += 1) {
      await until('a connection is closed', () => port.listener.stats().invalidRequests >= turn);
      await drainSockets();
      expect(port.listener.stats().invalidRequests).toBe(turn);
      clock.advance(1);
    }
    sockets[0]?.write('0\r\n\r\n');
    await until('the response', () => sockets[0]?.said.startsWith('HTTP/1.1 200') === true);
  });
}

test('small chunks are accepted in any number if they arrive in different turns', async () => {
  const clock = new ManualClock();
  let bytes = 0;
  const onRequest = (sent: IncomingMessage): void =>
    void sent.on('error', () => {}).on('data', ({ length }: Buffer) => (bytes += length));
  await using port = await open({ clock, onRequest });
  const socket = await raw(port, CHUNKED);
  for (let turn = 1; turn <= 3; turn += 1) {
    socket.write('1\r\nx\r\n'.repeat(MAX_SMALL_CHUNKS.chunks));
    await until('the chunks', () => bytes === turn * MAX_SMALL_CHUNKS.chunks);
    clock.advance(1);
  }
  expect(port.listener.stats().invalidRequests).toBe(0);
  socket.destroy();
});

test('an idle HTTP connection still serves after six seconds', { tags: ['long'] }, async () => {
  await using port = await open({ onRequest: (_, response) => void response.end() });
  const ask = 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n';
  const socket = await raw(port, ask);
  await until('the response', () => socket.said !== '');
  // Node.js has real timers for this. By default it closes an idle connection after 6 s.
  await pause(7_000);
  expect(socket.closed).toBe(false);
  socket.said = '';
  socket.write(ask);
  await until('the second answer', () => socket.said.startsWith('HTTP/1.1 200'));
});

test('an idle HTTP connection is kept longer than a load balancer keeps it', async () => {
  const accepted: Socket[] = [];
  await using port = await open({
    onRequest: (sent, response) => void (accepted.push(sent.socket), response.end()),
  });
  const socket = await raw(port, 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  await until('the response', () => socket.said.includes('\r\n\r\n'));
  expect(socket.said).toContain('Keep-Alive: timeout=130\r\n');
  expect(accepted[0]?.timeout).toBeGreaterThanOrEqual(130_000);
});

test('requests without credentials displace no other connection, and end at their deadline', async () => {
  const clock = new ManualClock();
  let requests = 0;
  await using port = await open({
    clock,
    maxConnections: 1,
    isAnonymous: ({ url }) => url === '/anonymous',
    onRequest: () => void (requests += 1),
  });
  const known = await raw(port, 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  const anonymous = await raw(port, 'GET /anonymous HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  await until('both requests', () => requests === 2);
  clock.advance(10_000);
  await until('the deadline', () => anonymous.closed);
  expect([known.closed, port.listener.stats().displaced]).toEqual([false, 0]);
  known.destroy();
});

test('a WebSocket that floods the port with pings is closed', async () => {
  await using port = await open({ clock: new ManualClock() });
  const socket = await raw(
    port,
    Buffer.concat([Buffer.from(UPGRADE), Buffer.alloc(6_000, '898000000000', 'hex')]),
  );
  await until('the end', () => socket.closed);
  expect(port.listener.stats().invalidFrames).toBe(1);
});

test('a web page without credentials cannot send a large message while it is told why it is rejected', async () => {
  const rejection = { status: 401, code: 'UNAUTHENTICATED', message: 'no token' } as const;
  await using port = await open({ clock: new ManualClock(), reject: () => rejection });
  const upgrade = UPGRADE.replace('Host:', 'Origin: https://console.example.org\r\nHost:');
  const frame = Buffer.concat([Buffer.from('82feffff00000000', 'hex'), Buffer.alloc(8_000)]);
  const socket = await raw(port, Buffer.concat([Buffer.from(upgrade), frame]));
  await until('the end', () => socket.closed);
  expect(port.listener.stats().invalidFrames).toBe(1);
});

test('a port without an HTTP handler returns 426 and names its WebSocket subprotocol', async () => {
  await using port = await open();
  const { status, body } = await get(port);
  expect(status).toBe(426);
  expect(body).toContain(CLIENT_SUBPROTOCOL);
});

test('endless headers close the connection, and others are served in the meantime', async () => {
  await using port = await open({
    limits: { headersTimeoutMs: 200 },
    onRequest: (_, response) => response.end('here'),
  });
  const drip = await raw(port, 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nX-');
  const mute = await raw(port, '');
  expect((await get(port)).status).toBe(200);
  await until('the end of both', () => drip.closed && mute.closed);
  expect(drip.said).toContain('408');
  expect(port.listener.stats()).toMatchObject({ silent: 0, invalidRequests: 2 });
});

test('a slow body is accepted, and an interrupted one is answered with 408', async () => {
  const bodyTimeoutMs = 1_000;
  await using port = await open({
    limits: { headersTimeoutMs: 100, bodyTimeoutMs },
    onRequest: (asked, response) =>
      void textOf(asked).then(
        (body) => response.end(`took ${body}`),
        () => {},
      ),
  });
  const head = 'PUT / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 30\r\n\r\n';
  const sendSlowly = async (): Promise<string> => {
    let sentAt = performance.now();
    let longestPauseMs = 0;
    const slow = await raw(port, head);
    for (let sent = 0; sent < 30; sent += 1) {
      await pause(bodyTimeoutMs / 20);
      slow.write('x');
      await drainSockets();
      longestPauseMs = Math.max(longestPauseMs, performance.now() - sentAt);
      sentAt = performance.now();
    }
    await until('the response', () => slow.said.includes('took') || slow.closed);
    // If the host stalled, the body was interrupted, so its rejection proves nothing.
    return slow.closed && longestPauseMs >= bodyTimeoutMs / 2 ? await sendSlowly() : slow.said;
  };
  const stopped = await raw(port, `${head}1234`);
  expect(await sendSlowly()).toContain(`took ${'x'.repeat(30)}`);
  await until('the interrupted request is closed', () => stopped.closed);
  expect(stopped.said).toContain('408');
});

test('an endless body closes the connection, however steadily it arrives', async () => {
  await using port = await open({
    limits: { headersTimeoutMs: 100, requestTimeoutMs: 300 },
    onRequest: (asked) => void textOf(asked).catch(() => {}),
  });
  const drip = await raw(port, 'PUT / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1000000\r\n\r\n');
  await until('its end', () => {
    if (!drip.closed) drip.write('x');
    return drip.closed;
  });
});

test('the number of received bytes of an incomplete message is reported, and 0 when it is complete', async () => {
  const told: number[] = [];
  await using port = await open({
    onConnection: (socket) => void socket.on('unfinished', (bytes) => void told.push(bytes)),
  });
  const socket = dial(port);
  await once(socket, 'open');
  const message = Buffer.alloc(40_000);
  socket.send('small');
  socket.ping('small');
  socket.send(message.subarray(0, 20_000), { fin: false });
  await until('the first half', () => (told.at(-1) ?? 0) > 20_000);
  expect(told.at(-1)).toBeLessThan(30_000);
  socket.send(message.subarray(20_000));
  await until('the end', () => told.at(-1) === 0);
  socket.terminate();
});

test('a message may arrive in fragments of 16 KiB, whose headers do not count as an incomplete message', async () => {
  const fragmentBytes = 16 * 1_024;
  const maxFrameBytes = 100 * fragmentBytes;
  let unfinishedBytes = 0;
  const received: number[] = [];
  await using port = await open({
    maxFrameBytes,
    onConnection(socket) {
      socket.on('unfinished', (bytes) => void (unfinishedBytes = bytes));
      socket.on('message', (data) => void received.push(Buffer.isBuffer(data) ? data.length : 0));
    },
  });
  const socket = dial(port);
  await once(socket, 'open');
  for (let part = 1; part <= 100; part += 1) socket.send(Buffer.alloc(fragmentBytes), { fin: part === 100 });
  await until('the message', () => received.length > 0 || socket.readyState === socket.CLOSED);
  expect({ received, unfinishedBytes }).toEqual({ received: [maxFrameBytes], unfinishedBytes: 0 });
  socket.terminate();
});

test('tiny fragments count as an incomplete message, with the pings that share their buffers', async () => {
  let unfinishedBytes = 0;
  await using port = await open({
    onConnection: (socket) => void socket.on('unfinished', (bytes) => void (unfinishedBytes = bytes)),
  });
  const socket = dial(port);
  await once(socket, 'open');
  socket.send('x', { fin: false });
  for (let count = 0; count < 50; count += 1) {
    socket.ping(Buffer.alloc(125));
    await once(socket, 'pong');
  }
  expect(unfinishedBytes).toBeGreaterThan(50 * 125);
  socket.terminate();
});

test.each([
  ['what is not HTTP', `${'\u0001'.repeat(100)}\r\n\r\n`, '400'],
  ['headers of 16 KiB', `GET / HTTP/1.1\r\nHost: a\r\nX: ${'x'.repeat(16 * 1024)}\r\n\r\n`, '431'],
])('%s causes an error status and closes that connection', async (_, text, status) => {
  await using port = await open();
  const socket = await raw(port, text);
  await until('the end', () => socket.closed);
  expect(socket.said).toMatch(new RegExp(`^HTTP/1.1 ${status} `, 'u'));
  expect(port.listener.stats().invalidRequests).toBe(1);
});

test('connections without a first frame are limited in number', async () => {
  const clock = new ManualClock();
  await using port = await open({ clock, limits: { maxPendingConnections: 3 } });
  const mute = [await raw(port, ''), await raw(port, '')];
  await until('both', () => port.listener.stats().silent === 2);
  const socket = dial(port);
  expect(await statusOf(socket)).toBe(101);
  expect(port.listener.stats().silent).toBe(3);
  clock.advance(1_000);
  mute.push(await raw(port, ''));
  await until('the end of the oldest', () => mute[0]?.closed === true);
  expect(port.listener.stats()).toMatchObject({ silent: 3, displaced: 1 });
  socket.send('a first frame');
  await until('a word', () => port.listener.stats().silent === 2);
  for (const each of mute) each.destroy();
  socket.terminate();
});

test('idle connections from one address do not block new ones, and do not close those of another address', {
  tags: ['linux'],
}, async () => {
  await using port = await open({
    limits: { maxPendingConnections: 8 },
    onRequest: (_, response) => response.end('here'),
  });
  const quietOne = await raw(port, '');
  await until('it is there', () => port.listener.stats().silent === 1);
  const idle: Socket[] = [];
  for (let round = 0; round < 5; round += 1) {
    idle.push(...Array.from({ length: 8 }, () => idleFrom('127.0.0.2', port)));
    await Promise.all(idle.slice(-8).map((socket) => once(socket, 'connect')));
    expect((await get(port)).status).toBe(200);
  }
  expect(quietOne.closed).toBe(false);
  expect(port.listener.stats().silent).toBeLessThanOrEqual(8);
  for (const socket of [quietOne, ...idle]) socket.destroy();
});

test('when too many keep-alive connections are open, the least recently used one is closed', async () => {
  await using port = await open({ maxConnections: 2, onRequest: (_, response) => response.end('here') });
  const ask = 'GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n';
  const sockets: Awaited<ReturnType<typeof raw>>[] = [];
  for (let count = 0; count < 2; count += 1) {
    const socket = await raw(port, ask);
    await until('the response', () => socket.said.includes('here'));
    sockets.push(socket);
  }
  sockets[0]?.write(ask);
  await until('its second answer', () => sockets[0]?.said.match(/here/gu)?.length === 2);
  const third = await raw(port, ask);
  await until('the response to a third one', () => third.said.includes('here'));
  await until('the end of the one that asked least lately', () => sockets[1]?.closed === true);
  expect(sockets[0]?.closed).toBe(false);
  for (const socket of [...sockets, third]) socket.destroy();
});

test('a connection without a first frame is closed after 5 s, and one with a frame is not', async () => {
  const clock = new ManualClock();
  await using port = await open({ clock });
  const mute = dial(port);
  const speaking = dial(port);
  expect([await statusOf(mute), await statusOf(speaking)]).toEqual([101, 101]);
  const closed = once(mute, 'close');
  speaking.send('a first frame');
  await until('the frame', () => port.listener.stats().silent === 1);
  clock.advance(4_999);
  await drainSockets();
  expect(port.listener.stats().webSockets).toBe(2);
  clock.advance(1);
  expect((await closed)[0]).toBe(1008);
  await until('one left', () => port.listener.stats().webSockets === 1);
  expect(port.listener.stats().firstFrameTimeouts).toBe(1);
  speaking.terminate();
});

test('the response timeout disconnects a client with unread data, but not an idle one', async () => {
  await using port = await open({ limits: { responseTimeoutMs: 1_000 }, clock: new ManualClock() });
  // The idle client connects first, so its timeout passes first.
  const idle = dial(port);
  expect(await statusOf(idle)).toBe(101);
  const deaf = dial(port);
  expect(await statusOf(deaf)).toBe(101);
  deaf.pause();
  port.opened[1]?.send(Buffer.alloc(64 * 1024 * 1024));
  await until('a client is disconnected', () => port.listener.stats().webSockets < 2);
  await drainSockets();
  expect(idle.readyState).toBe(WebSocket.OPEN);
  for (const socket of [idle, deaf]) socket.terminate();
  await until('both clients are disconnected', () => port.listener.stats().webSockets === 0);
});

testOverTrials(
  'a client that reads nothing is disconnected, but not one that reads slowly or gets no data',
  {},
  async (bound) => {
    // The client does not read while this process is paused, which can take 200 ms on a busy machine.
    await using port = await open({ limits: { responseTimeoutMs: 1_000 } });
    const deaf = dial(port);
    const slow = dial(port);
    const idle = dial(port);
    for (const socket of [deaf, slow, idle]) {
      expect(await statusOf(socket)).toBe(101);
      socket.send('a first frame');
    }
    const read = new Promise<number>((resolve) => {
      slow.on('message', (frame) => resolve(lengthOf(frame)));
      slow.on('close', () => resolve(0));
    });
    const frame = Buffer.alloc(64 * 1024 * 1024);
    for (const socket of port.opened.slice(0, 2)) socket.send(frame);
    deaf.pause();
    // The client repeatedly reads a part, long before the time limit for one that does not read.
    let isReading = false;
    const reading = setInterval(() => {
      isReading = !isReading;
      if (isReading) slow.resume();
      else slow.pause();
    }, 40);
    await until('the end of the deaf one', () => port.listener.stats().webSockets <= 2);
    const readBytes = await read;
    clearInterval(reading);
    bound(() => expect(readBytes).toBe(frame.length));
    bound(() => expect(port.listener.stats().webSockets).toBe(2));
    for (const socket of [deaf, slow, idle]) socket.terminate();
  },
);

test('a port with the maximum number of connections returns 503, and accepts a new one when another has closed', async () => {
  await using port = await open({ maxConnections: 2 });
  const sockets = [dial(port), dial(port)];
  for (const socket of sockets) expect(await statusOf(socket)).toBe(101);
  expect(await statusOf(dial(port))).toBe(503);
  sockets[0]?.terminate();
  await until('room', () => port.listener.stats().webSockets === 1);
  const next = dial(port);
  expect(await statusOf(next)).toBe(101);
  for (const socket of [...sockets, next]) socket.terminate();
});

test('an oversized frame closes its connection, is counted, and is never delivered', async () => {
  await using port = await open();
  const large = dial(port);
  const small = dial(port);
  await Promise.all([statusOf(large), statusOf(small)]);
  const frames: number[] = [];
  for (const socket of port.opened) socket.on('message', (data) => frames.push(lengthOf(data)));
  const closed = once(large, 'close');
  large.send(new Uint8Array(64 * 1024 + 1));
  small.send(new Uint8Array(64 * 1024));
  expect((await closed)[0]).toBe(1009);
  await until('the small one', () => frames.length > 0);
  expect(frames).toEqual([64 * 1024]);
  // The client can see the close before the listener does.
  await until('the listener has let the large one go', () => port.listener.stats().webSockets < 2);
  expect(port.listener.stats()).toMatchObject({ invalidFrames: 1, webSockets: 1 });
  small.terminate();
});

test('the largest frame arrives even in the smallest pieces', async () => {
  await using port = await open({ maxFrameBytes: 4 * 1024 * 1024 });
  const socket = await raw(port, UPGRADE);
  await until('the handshake', () => port.opened.length === 1);
  const frames: number[] = [];
  port.opened[0]?.on('message', (data) => frames.push(lengthOf(data)));
  socket.setNoDelay();
  // A final binary frame, masked with zeros, with a length of 8 bytes.
  socket.write(Uint8Array.of(0x82, 0xff, 0, 0, 0, 0, 0, 0x40, 0, 0, 0, 0, 0, 0));
  for (let left = 4 * 1024 * 1024; left > 0; left -= 536) {
    socket.write(Buffer.alloc(Math.min(536, left)));
    await nextTurn();
  }
  await until('the frame', () => frames.length > 0);
  expect(frames).toEqual([4 * 1024 * 1024]);
  socket.destroy();
});

test('closing notifies the clients, rejects new ones, and completes within its time limit', async () => {
  const clock = new ManualClock();
  const port = await open({ clock });
  const polite = dial(port);
  const deaf = dial(port);
  await Promise.all([statusOf(polite), statusOf(deaf)]);
  for (const socket of [polite, deaf]) socket.send('a first frame');
  await raw(port, '');
  await until('one stranger', () => port.listener.stats().silent === 1);
  deaf.pause();
  const goodbye = once(polite, 'close');
  let over = false;
  const closing = port.listener.close(1_000).finally(() => {
    over = true;
  });
  expect((await goodbye)[0]).toBe(1001);
  expect(await statusOf(dial(port))).toBe(0);
  await drainSockets();
  expect(over).toBe(false);
  clock.advance(1_000);
  await drainSockets();
  expect(over).toBe(true);
  await closing;
  expect(clock.pending).toBe(0);
  deaf.terminate();
});
