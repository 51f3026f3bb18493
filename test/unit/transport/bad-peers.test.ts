import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';

import { encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../../src/wire/names/endpoints.ts';
import { FakePeer } from './fake-peer.ts';
import { hello } from './hellos.ts';
import { ManualClock } from './manual-clock.ts';
import { append, endpointOf, forward, readIndexRequest } from './messages.ts';
import { drainSockets, HEARTBEAT_MS, MAX_FRAME_BYTES, TestNode, until } from './test-node.ts';

const ping: PeerMessage = { type: 'ping' };

interface Hostile {
  readonly what: string;
  readonly closedWith: number;
  readonly send: (peer: FakePeer) => void;
}

const piece = (bytes: Uint8Array, isLast = true): PeerMessage => ({ type: 'piece', bytes, isLast });

const HOSTILE: readonly Hostile[] = [
  { what: 'random bytes', closedWith: 1008, send: (peer) => peer.socket.send(randomBytes(512)) },
  { what: 'an empty frame', closedWith: 1008, send: (peer) => peer.socket.send(new Uint8Array(0)) },
  { what: 'a frame without a message', closedWith: 1008, send: (peer) => peer.send() },
  {
    what: 'a piece of nothing',
    closedWith: 1008,
    send: (peer) => peer.send(piece(new Uint8Array(0), false)),
  },
  {
    what: 'a crumb that is not the last',
    closedWith: 1008,
    send: (peer) => peer.send(piece(new Uint8Array(100), false)),
  },
  {
    what: 'a nested frame fragment',
    closedWith: 1008,
    send: (peer) => peer.send(piece(encodePeerMessages([piece(encodePeerMessages([ping]))]))),
  },
  { what: 'a text frame', closedWith: 1008, send: (peer) => peer.socket.send('hello') },
  {
    what: 'an oversized frame',
    closedWith: 1009,
    send: (peer) => peer.socket.send(new Uint8Array(MAX_FRAME_BYTES + 1)),
  },
  {
    what: 'a message in a thousand tiny fragments',
    closedWith: 1008,
    send: (peer) => {
      for (let part = 0; part < 1_000; part += 1) peer.socket.send('x', { fin: false, binary: true });
    },
  },
  {
    what: 'a frame without a mask',
    closedWith: 1002,
    send: (peer) => peer.socket.send('x', { mask: false }),
  },
];

test.each(HOSTILE)('$what closes only its own connection, before or after the hello', async (row) => {
  await using n2 = await TestNode.open('n2');
  await using n3 = await TestNode.open('n3');
  n3.join({});
  n2.join({ n3: n3.listener.address });
  await until('an honest link', () => n2.links.isUp('n3') && n3.links.isUp('n2'));
  using peer = await FakePeer.join(n2, 'n1');
  using stranger = await FakePeer.open(n2);
  row.send(stranger);
  row.send(peer);
  await until('both ends', () => stranger.isClosed && peer.isClosed);
  expect([stranger.closedWith, peer.closedWith]).toEqual([row.closedWith, row.closedWith]);
  expect(n2.eventSummaries).toEqual(['up n3', 'up n1', 'down n1 invalid']);
  expect(n2.warnings.map(({ peer: who, code }) => [who, code])).toContainEqual(['n1', 'FRAME_INVALID']);
  expect(n2.links.stats().invalidFrames).toBe(2);
  expect(n3.eventSummaries).toEqual(['up n2']);
});

test.each<[string, readonly PeerMessage[]]>([
  ['something before its hello', [ping, hello('n1', 'n2')]],
  ['a rejection before its hello', [{ type: 'reject', code: 'WRONG_NODE', message: 'x' }]],
  ['two hellos', [hello('n1', 'n2'), hello('n1', 'n2')]],
  ['a hello after the handshake', [hello('n1', 'n2'), ping, readIndexRequest(1), hello('n1', 'n2')]],
])('a peer that sends %s is disconnected', async (_, messages) => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using n1 = await FakePeer.open(n2);
  n1.send(...messages);
  await until('the end', () => n1.isClosed);
  expect(n1.closedWith).toBe(1008);
  expect(n2.links.isUp('n1')).toBe(false);
  expect(n2.links.stats().invalidFrames).toBe(1);
});

test('a hello that exceeds the maximum length is not read', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using stranger = await FakePeer.open(n2);
  stranger.send(hello('n1', 'n2', { voters: Array<string>(1_000_000).fill('') }));
  await until('its end', () => stranger.isClosed);
  expect(n2.warnings).toMatchObject([{ kind: 'invalidFrame', peer: null }]);
});

test('the error message for an unknown peer is short and contains no control characters, whatever its name is', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using one = await FakePeer.open(n2);
  one.send(hello('n1\u001b[2J', 'n2', { clusterName: '\u009b2J\u202e' }));
  using other = await FakePeer.open(n2);
  other.send(hello('n1', 'n2', { voters: Array<string>(200).fill('x'.repeat(256)) }));
  await until('their end', () => one.isClosed && other.isClosed);
  expect(n2.warnings.map(({ code }) => code)).toEqual(['WRONG_CLUSTER', 'WRONG_CLUSTER']);
  for (const { peer, message } of n2.warnings) {
    expect(`${peer} ${message}`).not.toMatch(/[\p{Cc}\p{Cf}]/u);
    expect(message.length).toBeLessThanOrEqual(4_096);
  }
});

test('an unresponsive peer is disconnected after 10 heartbeats', async () => {
  const clock = new ManualClock();
  await using n2 = await TestNode.open('n2', { clock });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  for (let beat = 0; beat < 10; beat += 1) clock.advance(HEARTBEAT_MS);
  expect(n2.eventSummaries).toEqual(['up n1']);
  clock.advance(HEARTBEAT_MS);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 silent']);
  await until('the end', () => n1.isClosed);
});

test('with a timeout multiplier of 3, an unresponsive peer is disconnected after 30 heartbeats instead of 10', async () => {
  const clock = new ManualClock();
  await using n2 = await TestNode.open('n2', { clock, timeoutMultiplier: () => 3 });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  for (let beat = 0; beat < 30; beat += 1) clock.advance(HEARTBEAT_MS);
  expect(n2.eventSummaries).toEqual(['up n1']);
  clock.advance(HEARTBEAT_MS);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 silent']);
  await until('the end', () => n1.isClosed);
});

test('a peer that becomes unresponsive during the handshake is disconnected too', async () => {
  const clock = new ManualClock();
  await using n2 = await TestNode.open('n2', { clock });
  n2.join({});
  using n1 = await FakePeer.open(n2);
  n1.send(hello('n1', 'n2'));
  await until('its hello', () => n1.received.length === 1);
  clock.advance(11 * HEARTBEAT_MS);
  await until('the end', () => n1.isClosed);
  expect(n2.eventSummaries).toEqual([]);
});

test('a pause of this process does not count as a silence of the others', async () => {
  const clock = new ManualClock();
  await using n2 = await TestNode.open('n2', { clock });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  // As after SIGSTOP and SIGCONT: time has passed, one timer runs, and only then the received data is read.
  clock.jump(10_000);
  expect(n2.eventSummaries).toEqual(['up n1']);
  expect(n1.isClosed).toBe(false);
});

/** A server that accepts connections and never sends anything. */
async function muteServer(): Promise<Disposable & { readonly address: Endpoint; readonly taken: number }> {
  let taken = 0;
  const server = createServer((socket) => {
    taken += 1;
    socket.on('error', () => {}).resume();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: endpointOf(server),
    get taken() {
      return taken;
    },
    [Symbol.dispose]: () => void server.close(),
  };
}

test('an address that accepts connections and never responds is tried again every few hundred milliseconds', async () => {
  const clock = new ManualClock();
  using mute = await muteServer();
  await using n1 = await TestNode.open('n1', { clock });
  n1.join({ n2: mute.address });
  await until('an attempt', () => mute.taken === 1);
  clock.advance(299);
  await drainSockets();
  expect(mute.taken).toBe(1);
  for (const attempts of [2, 3, 4, 5, 6]) {
    // At most 300 ms for the attempt and 100 ms for the pause.
    for (let step = 0; step < 4; step += 1) {
      clock.advance(100);
      await drainSockets();
    }
    expect(mute.taken).toBeGreaterThanOrEqual(attempts);
  }
  expect(n1.eventSummaries).toEqual([]);
});

test('the timeout of a connection attempt restarts after each step, because each step takes a round trip', async () => {
  const clock = new ManualClock();
  using mute = await muteServer();
  await using n1 = await TestNode.open('n1', { clock });
  n1.join({ n2: mute.address });
  // Before any socket event: TCP takes that long.
  clock.advance(299);
  await until('an attempt', () => mute.taken === 1);
  await drainSockets();
  clock.advance(250);
  await drainSockets();
  // Longer than the first pause, if that had already ended.
  clock.advance(45);
  await drainSockets();
  expect(mute.taken).toBe(1);
  clock.advance(10);
  await drainSockets();
  clock.advance(45);
  await until('the next attempt', () => mute.taken === 2);
});

test('a peer that was slow to accept the connection still has only 50 heartbeats to send its hello', async () => {
  const clock = new ManualClock();
  const server = createHttpServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const greeted = new Promise<WebSocket>((resolve) => {
    server.once('upgrade', (request, socket, head) => {
      // The peer is paused for 2 s, which looks like a very long round trip.
      clock.advance(2_000);
      new WebSocketServer({ noServer: true }).handleUpgrade(request, socket, head, (accepted) => {
        accepted.once('message', () => resolve(accepted));
      });
    });
  });
  await using n1 = await TestNode.open('n1', { clock });
  n1.join({ n2: endpointOf(server) });
  const peer = await greeted;
  clock.advance(50 * HEARTBEAT_MS);
  await drainSockets();
  expect(peer.readyState).toBe(WebSocket.OPEN);
  clock.advance(HEARTBEAT_MS);
  await until('the end of the connection', () => peer.readyState === WebSocket.CLOSED);
});

test('a new connection of a peer replaces its old link, which may be half-open', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using old = await FakePeer.join(n2, 'n1');
  using young = await FakePeer.join(n2, 'n1');
  await until('the end of the old one', () => old.isClosed);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 replaced', 'up n1']);
  young.send(readIndexRequest(7));
  await until('its message', () => n2.received.length === 1);
  expect(n2.warnings).toEqual([]);
});

test('when a peer reconnects, its old link closes as soon as this node responds to the hello, and delivers nothing more', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using old = await FakePeer.join(n2, 'n1');
  using young = await FakePeer.open(n2);
  young.send(hello('n1', 'n2'));
  await until('our hello', () => young.received.length === 1);
  old.send(readIndexRequest(7));
  await until('the end of the old one', () => old.isClosed);
  await drainSockets();
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 replaced']);
});

test('an unknown peer with a wrong hello does not replace a link', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  using stranger = await FakePeer.open(n2);
  stranger.send(hello('n1', 'n2', { clusterName: 'other' }));
  await until('its end', () => stranger.isClosed);
  expect(n2.eventSummaries).toEqual(['up n1']);
  expect(n1.isClosed).toBe(false);
});

const DUPLICATE = { kind: 'duplicate', peer: 'n1', code: 'WRONG_NODE' };

test.each([
  ['two processes that alternately use the same identity are reported', 'ababa', [DUPLICATE]],
  ['three processes that use the same identity in turn are reported', 'abcabc', [DUPLICATE]],
  ['a peer that restarts again and again is not reported', 'abcdef', []],
  ['a process that reconnects again and again is not reported', 'aaaaaa', []],
  ['a delayed hello of a process that has ended is not reported', 'abab', []],
])('%s', async (_title, processes, warnings) => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock() });
  n2.join({});
  for (const digit of processes) await FakePeer.join(n2, 'n1', { processId: digit.repeat(32) });
  expect(n2.warnings).toMatchObject(warnings);
});

const TIGHT = { bufferedBytesSoft: 1_000_000, bufferedBytesHard: 2_000_000, maxStalledHeartbeats: 3 };

/** Sends entries to a peer that has stopped reading until the first is dropped. */
async function fill(n2: TestNode, n1: FakePeer): Promise<void> {
  n1.socket.pause();
  let queued = true;
  while (queued) {
    queued = n2.links.send('n1', append(100_000));
    n2.links.flush();
    await drainSockets();
  }
}

test('a peer that does not read uses limited memory: entries are dropped and counted, and heartbeats are not', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock(), tuning: TIGHT });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  await fill(n2, n1);
  for (let more = 0; more < 100; more += 1) expect(n2.links.send('n1', append(100_000))).toBe(false);
  expect(n2.links.send('n1', append(null))).toBe(true);
  n2.links.flush();
  const { bufferedBytes } = n2.stats('n1');
  expect(bufferedBytes).toBeGreaterThan(TIGHT.bufferedBytesSoft);
  expect(bufferedBytes).toBeLessThan(TIGHT.bufferedBytesSoft + 200_000);
  expect(n2.links.stats().messagesDropped).toBe(101);

  // The peer reads again: everything that was not dropped arrives completely and in order.
  const sentMessages = n2.stats('n1').link?.messagesSent ?? 0;
  n1.socket.resume();
  await until('the rest', () => n1.received.length === sentMessages);
  await until('room', () => n2.stats('n1').bufferedBytes === 0);
  expect(n2.links.send('n1', append(100_000))).toBe(true);
  expect(n2.eventSummaries).toEqual(['up n1']);
});

test('a message that must not be dropped closes the link if there is no room for it', async () => {
  await using n2 = await TestNode.open('n2', { clock: new ManualClock(), tuning: TIGHT });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  await fill(n2, n1);
  let batch = 0;
  while (n2.links.send('n1', forward(batch, 300_000))) batch += 1;
  expect(batch).toBeLessThanOrEqual(4);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 overflow']);
});

test('a link that stays above the hard limit is closed, even if the peer still sends data', async () => {
  const clock = new ManualClock();
  await using n2 = await TestNode.open('n2', { clock, tuning: TIGHT });
  n2.join({});
  using n1 = await FakePeer.join(n2, 'n1');
  await fill(n2, n1);
  n2.links.send('n1', forward(1, 1_100_000));
  n2.links.flush();
  for (let beat = 0; beat < 3; beat += 1) {
    n1.send(ping);
    await drainSockets();
    clock.advance(HEARTBEAT_MS);
  }
  expect(n2.links.isUp('n1')).toBe(true);
  clock.advance(HEARTBEAT_MS);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 stalled']);
});
