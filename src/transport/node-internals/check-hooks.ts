/**
 * The other files of this directory use private parts of Node.js, and silently do nothing if those change. So
 * this file tries each hook on a real connection over the loopback interface, and looks at its effect. A new
 * hook needs a probe.
 */
import { once } from 'node:events';
import { createServer as createHttpServer, type Server } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Clock } from '../../base/clock.ts';
import {
  abortRequestAndSkipBody,
  observeBodyChunks,
  observeParserReads,
  stopParserAfterLastRequest,
} from './http-parser.ts';
import { detachFromHttpServer, extractHttp2Preface, PREFACE } from './http2-preface.ts';
import { bufferedChunksOf, makeNonBlocking, observeStreamReads, suspendReads } from './streams.ts';

/** A probe ends when its connection closes. This limit is for a hook that makes the connection hang. */
const TIMEOUT_MS = 5_000;
const HOST = '127.0.0.1';
const GET = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';
const THREE_CHUNKS = `POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n${'1\r\na\r\n'.repeat(3)}0\r\n\r\n`;

/**
 * Returns true if the hook works. `socket` is the server's end of a new connection. `send` makes the client
 * write the text and end; it resolves when the connection has closed.
 */
type Probe = (socket: Socket, send: (text: string) => Promise<void>) => boolean | Promise<boolean>;

/** The keys appear in the log and in `quorate doctor`. */
const PROBES: Readonly<Record<string, Probe>> = {
  'stopping the HTTP parser': async (socket, send) => {
    let requests = 0;
    let asked = 0;
    serveHttp(socket).on('request', () => (requests += 1));
    stopParserAfterLastRequest(socket, () => {
      asked += 1;
      return requests > 0;
    });
    await send(GET.repeat(10));
    return requests === 1 && asked < 10;
  },
  'limiting small HTTP chunks': async (socket, send) => {
    let chunks = 0;
    serveHttp(socket);
    observeBodyChunks(socket, () => {
      chunks += 1;
      abortRequestAndSkipBody(socket);
    });
    await send(THREE_CHUNKS);
    // Node.js 26 joins the chunks of a read, which leaves none to skip.
    return chunks === 1;
  },
  'limiting small TLS records of HTTP/1.1': async (socket, send) => {
    let total = 0;
    serveHttp(socket);
    observeParserReads(socket, (bytes) => (total += bytes));
    await send(GET);
    return total === GET.length;
  },
  'limiting small TLS records of WebSocket and gRPC': async (socket, send) => {
    let total = 0;
    observeStreamReads(socket.resume(), (bytes) => (total += bytes));
    await send(GET);
    return total === GET.length;
  },
  'denial-of-service protection': async (socket, send) => {
    serveHttp(socket);
    await nextTurn();
    const resume = suspendReads([socket]);
    const closed = send(GET);
    // Node.js polls its sockets between two turns.
    await nextTurn();
    await nextTurn();
    const earlyBytes = socket.bytesRead;
    resume();
    await closed;
    return earlyBytes === 0 && socket.bytesRead === GET.length;
  },
  'accepting gRPC without TLS': async (socket, send) => {
    const text = `${PREFACE.toString()}frames`;
    let received = '';
    serveHttp(socket).on('clientError', (error) => {
      const sent = extractHttp2Preface(error);
      if (sent === null) return void socket.destroy();
      detachFromHttpServer(socket, sent);
      socket.on('error', () => {});
      socket.on('data', (data) => (received += data.toString())).resume();
    });
    await send(text);
    return received === text;
  },
  // The handles of terminals and of sockets inherit the same method.
  'logging to a blocked terminal': (socket) => makeNonBlocking(socket),
  'writing the last log lines after a crash': () => {
    const stream = new Writable({ write: () => {} });
    for (const line of ['in progress', 'waiting']) stream.write(line);
    return bufferedChunksOf(stream).join() === 'waiting';
  },
};

/**
 * Returns the purposes of the hooks that do not work in this Node.js. Rejects if it gets no loopback
 * connection.
 */
export async function findBrokenHooks(clock: Clock): Promise<readonly string[]> {
  const passes = (probe: Probe): Promise<boolean> => {
    const timeout = new AbortController();
    const cancel = clock.schedule(TIMEOUT_MS, () => timeout.abort());
    return runProbe(probe, timeout.signal).finally(cancel);
  };
  const broken: string[] = [];
  for (const [purpose, probe] of Object.entries(PROBES)) {
    // A pause of the process can make one attempt time out.
    if (!(await passes(probe)) && !(await passes(probe))) broken.push(purpose);
  }
  return broken;
}

async function runProbe(probe: Probe, signal: AbortSignal): Promise<boolean> {
  const { client, socket } = await connectToSelf(signal);
  const closed = new Promise<void>((resolve) => client.resume().once('close', () => resolve()));
  try {
    return await probe(socket, async (text) => {
      client.end(text);
      await closed;
    });
  } catch {
    return false;
  } finally {
    client.destroy();
    socket.destroy();
  }
}

/** Returns both ends of a new connection. `signal` destroys the client's end. */
async function connectToSelf(signal: AbortSignal): Promise<{ client: Socket; socket: Socket }> {
  const accepted: Socket[] = [];
  const server = createServer((each) => accepted.push(each.on('error', () => {}))).on('error', () => {});
  let socket: Socket | undefined;
  try {
    await once(server.listen({ host: HOST, port: 0, exclusive: true }), 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('the server has no TCP address');
    const client = connect({ host: HOST, port: address.port, signal }).on('error', () => {});
    await once(client, 'connect');
    // Another process may have connected too.
    for (;;) {
      socket = accepted.find(({ remotePort }) => remotePort === client.localPort);
      if (socket !== undefined) return { client, socket };
      await once(server, 'connection', { signal });
    }
  } finally {
    server.close();
    for (const each of accepted) if (each !== socket) each.destroy();
  }
}

function serveHttp(socket: Socket): Server {
  const server = createHttpServer();
  server.emit('connection', socket);
  return server;
}
