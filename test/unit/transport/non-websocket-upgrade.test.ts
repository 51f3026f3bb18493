import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

import { type Listener, listen } from '../../../src/transport/listener/listener.ts';
import { CLIENT_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';

/** Answers with the request, and with the number of listeners for the end of the connection. */
async function listenHere(): Promise<Listener> {
  return await listen({
    host: '127.0.0.1',
    port: 0,
    subprotocol: CLIENT_SUBPROTOCOL,
    maxFrameBytes: 1024,
    maxConnections: 8,
    allowedOrigins: [],
    allowedHosts: [],
    onConnection: (socket) => socket.terminate(),
    onRequest: (request, response) => {
      response.setHeader('waiting', request.socket.listenerCount('close'));
      void text(request).then((body) => response.end(`${request.method} ${request.url} ${body}`));
    },
  });
}

/** Returns Node's response to this data. */
async function responseTo(...said: readonly string[]): Promise<string> {
  const listener = await listenHere();
  const socket = connect(listener.address.port, '127.0.0.1');
  await once(socket, 'connect');
  for (const part of said) {
    await new Promise((resolve) => {
      socket.write(part, resolve);
    });
  }
  const response = await text(socket);
  await listener.close(0);
  return response;
}

/** Java's HTTP client and `curl --http2` send these headers. */
const OFFER = [
  'Connection: close, Upgrade, HTTP2-Settings',
  'Upgrade: h2c',
  'HTTP2-Settings: AAMAAABkAAQAAP__',
];

test('a request that offers HTTP/2 is served in HTTP/1.1', async () => {
  const response = await responseTo(
    ['GET /livez HTTP/1.1', 'Host: 127.0.0.1', ...OFFER, '\r\n'].join('\r\n'),
  );
  expect(response).toMatch(/^HTTP\/1\.1 200 OK\r\n/u);
  expect(response).toContain('GET /livez ');
});

test('the body of a request that offers HTTP/2 is read completely, even if a part of it arrives later', async () => {
  const put = ['PUT /v1/kv/%ff HTTP/1.1', 'Host: 127.0.0.1', ...OFFER, 'Content-Length: 10', '\r\n'].join(
    '\r\n',
  );
  expect(await responseTo(`${put}first`, ' late')).toContain('PUT /v1/kv/%ff first late');
});

test('an offer of a protocol that does not exist is ignored', async () => {
  const put = ['PUT / HTTP/1.1', 'Host: 127.0.0.1', 'Connection: close, Upgrade', 'Upgrade: foo'];
  expect(await responseTo([...put, 'Content-Length: 4', '\r\n'].join('\r\n'), 'body')).toContain(
    'PUT / body',
  );
});

test('a pipelined request that offers HTTP/2 is rejected only after the request before it', async () => {
  const first = ['GET /first HTTP/1.1', 'Host: 127.0.0.1', '\r\n'].join('\r\n');
  const second = ['GET /second HTTP/1.1', 'Host: 127.0.0.1', ...OFFER, '\r\n'].join('\r\n');
  expect(await responseTo(first + second)).toMatch(/GET \/first [^]*HTTP\/1\.1 429 /u);
});

test('a request that offers HTTP/2 is rejected with 403 if its Host is not allowed', async () => {
  const foreign = ['GET /livez HTTP/1.1', 'Host: rebound.example.org', ...OFFER, '\r\n'].join('\r\n');
  expect(await responseTo(foreign)).toMatch(/^HTTP\/1\.1 403 /u);
});

test('a connection that offers HTTP/2 with every request does not accumulate event listeners', async () => {
  const listener = await listenHere();
  const socket = connect(listener.address.port, '127.0.0.1');
  const waiting = new Set<string | undefined>();
  for (let requests = 0; requests < 3; requests += 1) {
    const offer = OFFER.join('\r\n').replace('close, ', '');
    socket.write(`GET /livez HTTP/1.1\r\nHost: 127.0.0.1\r\n${offer}\r\n\r\n`);
    const [response] = await once(socket, 'data');
    waiting.add(/waiting: (\d+)/u.exec(String(response))?.[1]);
  }
  socket.destroy();
  await listener.close(0);
  expect(waiting.size).toBe(1);
  expect(waiting).not.toContain(undefined);
});
