/**
 * Many connections to one node that each watch a few keys. They are in a separate process, so that their cost
 * does not delay the test:
 *
 *   node test/faults/audit/watcher-pool-process.ts \
 *     HOST:PORT CONNECTIONS WATCHES-EACH FROM
 *
 * Prints `{"standing":N}` when the node has accepted all watches. Answers each line on standard input with
 * the events since the last one: `{"heard":[[key, revision, at], …],"ended":[why, …]}`. `at` is in
 * milliseconds since 1970, measured with the monotonic clock.
 */
import { createInterface } from 'node:readline';
import { WebSocket } from 'ws';

import type * as Handshake from '../../../src/wire/http/handshake.ts';
import type * as ClientCodec from '../../../src/wire/messages/client-codec.ts';
import type { ClientMessage } from '../../../src/wire/messages/client-protocol.ts';
import type * as Versions from '../../../src/wire/versions.ts';

/** Loads from `dist`, because scripts/bench/many-clients.ts times this process, including its startup. */
const built = async (name: string) =>
  await import(new URL(`../../../dist/wire/${name}.js`, import.meta.url).href);
const { decodeServerFrame, encodeClientMessages }: typeof ClientCodec = await built('messages/client-codec');
const { CLIENT_SUBPROTOCOL }: typeof Handshake = await built('http/handshake');
const { CLIENT_PROTOCOL }: typeof Versions = await built('versions');

const [address = '', ...numbers] = process.argv.slice(2);
const [connections = 0, watchesEach = 0, from = 0] = numbers.map(Number);

/** The SDK's settings. */
const HOW = {
  filter: 'all',
  previous: false,
  progressMs: 5_000,
  creditBytes: 1024 * 1024,
} as const;
const LIMITS = { maxFrameBytes: 64 * 1024 * 1024 };
const DIALS_AT_A_TIME = 50;
const RETRY_MS = 500;
/**
 * A node closes a connection that has sent nothing for 30 s, and a busy machine needs longer to open all of
 * them.
 */
const PING_MS = 15_000;

let heard: [key: string, revision: number, at: number][] = [];
let ended: string[] = [];
let standing = 0;
let next = 0;

for (let dial = 0; dial < DIALS_AT_A_TIME; dial += 1) join();
createInterface({ input: process.stdin }).on('line', () => {
  say({ heard, ended });
  heard = [];
  ended = [];
});

function join() {
  if (next === connections) return;
  const connection = next;
  next += 1;
  const told = new Set<number>();
  /** The first revision that each watch has not received. */
  const due = Array.from({ length: watchesEach }, () => from);
  const socket = new WebSocket(`ws://${address}`, CLIENT_SUBPROTOCOL, { perMessageDeflate: false });
  socket.on('open', () => {
    const { min: minProtocol, max: maxProtocol } = CLIENT_PROTOCOL;
    const watches = Array.from({ length: watchesEach }, (_, watch) => watchOf(connection, watch, from));
    socket.send(
      encodeClientMessages([
        { type: 'hello', minProtocol, maxProtocol, client: 'crowd', clusterId: null },
        ...watches,
      ]),
    );
    setInterval(() => socket.send(encodeClientMessages([{ type: 'ping', nonce: 1 }])), PING_MS).unref();
  });
  socket.on('message', (data: Buffer) => {
    const frame = decodeServerFrame(data, LIMITS);
    if (!frame.ok) throw new Error(frame.reason);
    for (const message of frame.value) {
      if (message.type === 'failed' && message.code === 'NO_QUORUM') {
        // Always retries at the same node. Continuing at other nodes is tested elsewhere.
        const watch = message.id - 1;
        const again = () =>
          socket.send(encodeClientMessages([watchOf(connection, watch, due[watch] ?? from)]));
        setTimeout(again, RETRY_MS);
      } else if (message.type === 'failed') {
        ended.push(`watch ${connection}/${message.id}: ${message.code}`);
      } else if (message.type === 'events') {
        const at = performance.timeOrigin + performance.now();
        for (const id of message.ids) {
          due[id - 1] = message.revision + 1;
          heard.push([keyOf(connection, id - 1), message.revision, at]);
        }
      } else if (message.type === 'progress' && !told.has(message.id)) {
        told.add(message.id);
        standing += 1;
        if (told.size === watchesEach) join();
        if (standing === connections * watchesEach) say({ standing });
      }
    }
  });
  socket.on('error', (error) => ended.push(`connection ${connection}: ${error.message}`));
  socket.on('close', (code) => ended.push(`connection ${connection}: ${code}`));
}

function watchOf(connection: number, watch: number, begin: number): ClientMessage {
  const range = { start: Buffer.from(keyOf(connection, watch)), end: null };
  return { type: 'watch', id: watch + 1, range, from: begin, ...HOW };
}

function keyOf(connection: number, watch: number) {
  return `crowd/${connection}/${watch}`;
}

function say(line: object) {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}
