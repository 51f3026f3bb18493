import { expect, test } from 'vitest';

import type { Principal, PrincipalWeights } from '../../../../src/kv/contract/principal.ts';
import {
  FrameReceiver,
  type FrameSource,
} from '../../../../src/server/protocols/websocket/frame-receiver.ts';
import type { IoLane } from '../../../../src/server/scheduling/io-lane.ts';
import { MAX_CLIENT_FRAME_ELEMENTS, maxClientFrameBytes } from '../../../../src/wire/defaults.ts';
import { encodeClientMessages } from '../../../../src/wire/messages/client-codec.ts';
import type { ClientMessage, Compare } from '../../../../src/wire/messages/client-protocol.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { newScheduler } from '../../../support/scheduler.ts';
import { put } from '../../kv/store.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const READ = { type: 'read', timeoutMs: 5_000, level: 'linearizable', minRevision: 0 } as const;

function listOf<T>(length: number, item: (at: number) => T): readonly T[] {
  return Array.from({ length }, (_, at) => item(at));
}

/** An intake, and the turns that it has requested. */
class Intake {
  readonly #turns = new Set<() => void>();
  readonly clock = new ManualClock();
  readonly frames: FrameReceiver;
  readonly lane: IoLane;

  constructor(weights?: PrincipalWeights) {
    this.lane = newScheduler({
      weights,
      clock: {
        now: () => this.clock.now(),
        schedule: (delayMs, task) => this.clock.schedule(delayMs, task),
        endOfTurn: (task) => {
          this.#turns.add(task);
          return () => this.#turns.delete(task);
        },
      },
    }).io;
    this.frames = new FrameReceiver(
      { maxFrameBytes: maxClientFrameBytes(DEFAULT_LIMITS.maxRequestBytes) },
      this.lane,
    );
  }

  /** Returns false if no turn was requested. */
  turn(): boolean {
    const [task] = this.#turns;
    if (task === undefined) return false;
    this.#turns.delete(task);
    task();
    return true;
  }
}

class Client implements FrameSource {
  readonly principal: Principal;
  readonly heard: ClientMessage[] = [];
  readonly closeReasons: string[] = [];
  isRead = true;
  waitingBytes = 0;

  constructor(principal: Principal = 'address:10.0.0.1') {
    this.principal = principal;
  }

  receive(messages: readonly ClientMessage[]): void {
    this.heard.push(...messages);
  }

  reject(reason: string): void {
    this.closeReasons.push(reason);
  }

  setBacklogBytes(bytes: number): void {
    this.isRead = bytes === 0;
    this.waitingBytes = bytes;
  }
}

const compare: Compare = {
  target: { start: Uint8Array.of(97), end: null },
  operator: '=',
  operand: { type: 'version', number: 0 },
};

/** Two megabytes whose decoding takes a second. */
const costly = encodeClientMessages(
  listOf(1_000, (id) => ({
    ...READ,
    id: id + 1,
    query: { type: 'txn', when: listOf(128, () => compare), do: [], otherwise: [] },
  })),
);
const cheap = encodeClientMessages([{ type: 'ping', nonce: 1 }]);

test('a costly frame is decoded over many turns, and messages of a new client are read in the next one', () => {
  const intake = new Intake();
  const greedy = new Client();
  const other = new Client('address:10.0.0.2');
  intake.frames.receive(greedy, costly);
  const first = greedy.heard.length;
  expect(first).toBeGreaterThan(0);
  expect(first).toBeLessThan(100);
  expect(greedy.isRead).toBe(false);
  intake.frames.receive(other, cheap);
  expect(other.heard).toHaveLength(1);
  let turns = 0;
  for (; intake.turn(); turns += 1) {
    expect(greedy.heard.length - first * turns).toBeLessThanOrEqual(2 * first);
  }
  expect(turns).toBeGreaterThan(10);
  expect(greedy.heard.map((message) => 'id' in message && message.id)).toEqual(listOf(1_000, (at) => at + 1));
  expect(greedy.isRead).toBe(true);
});

test('with many costly frames, the work per turn is limited, and a small frame is read next', () => {
  const intake = new Intake();
  const greedy = listOf(20, () => new Client());
  for (const client of greedy) intake.frames.receive(client, costly);
  const heard = (): number => greedy.reduce((sum, client) => sum + client.heard.length, 0);
  const first = heard();
  expect(first).toBeLessThan(200);
  const newcomer = new Client();
  intake.frames.receive(newcomer, cheap);
  expect(newcomer.heard).toHaveLength(0);
  intake.turn();
  expect(newcomer.heard).toHaveLength(1);
  expect(heard()).toBeLessThanOrEqual(3 * first);
});

test('all small requests that a connection may have in flight are read in one turn', () => {
  const intake = new Intake();
  const client = new Client();
  const requests = listOf(DEFAULT_LIMITS.maxInFlightPerConnection, (id) => ({
    ...READ,
    id: id + 1,
    query: { type: 'get', keys: [new Uint8Array(16)] } as const,
  }));
  intake.frames.receive(client, encodeClientMessages(requests));
  expect(client.heard).toHaveLength(requests.length);
  expect(client.isRead).toBe(true);
});

/** A frame with this many writes. */
function writes(count: number, valueBytes = 100): Uint8Array {
  const operation = encodeOperation(put('greedy/1', 'v'.repeat(valueBytes)));
  const write = { type: 'write', timeoutMs: 5_000, session: 0n, sequence: 0, operation } as const;
  return encodeClientMessages(listOf(count, (id) => ({ ...write, id: id + 1 })));
}

function heardBy(clients: readonly Client[]): number {
  return clients.reduce((sum, client) => sum + client.heard.length, 0);
}

test('of ten thousand small writes of a hundred clients, a turn reads less than a fifth', () => {
  const intake = new Intake();
  const clients = listOf(100, () => new Client());
  for (const client of clients) intake.frames.receive(client, writes(100));
  expect(heardBy(clients)).toBeLessThan(2_000);
  while (intake.turn());
  expect(heardBy(clients)).toBe(10_000);
});

test('a principal with a hundred connections delays a second principal by one turn at most, and then gets less per turn', () => {
  const intake = new Intake();
  const greedy = listOf(100, () => new Client());
  const modest = listOf(4, () => new Client('address:10.0.0.2'));
  for (const client of greedy) intake.frames.receive(client, writes(30));
  const alone = heardBy(greedy);
  for (const client of modest) intake.frames.receive(client, writes(1));
  intake.turn();
  expect(heardBy(modest)).toBe(4);
  expect(heardBy(greedy) - alone).toBeLessThan(alone / 3);
});

test('a principal with weight 3 gets three shares of a turn', () => {
  const weights = new Map([['address:10.0.0.3', 3]] as const);
  const intake = new Intake(weights);
  const one = new Client();
  const three = new Client('address:10.0.0.3');
  for (const client of [one, three]) intake.frames.receive(client, costly);
  const before = [one.heard.length, three.heard.length] as const;
  for (let turns = 0; turns < 6; turns += 1) intake.turn();
  // A turn has room for only two such costly requests.
  expect(three.heard.length - before[1]).toBeGreaterThan(1.5 * (one.heard.length - before[0]));
});

/**
 * Runs the intake for a second, at one turn per millisecond, with one bulk principal that always has a
 * backlog and another principal that sends a ping every `everyMs`. Returns the milliseconds in which the bulk
 * principal was served.
 */
function servedMsBeside(everyMs: number, weights?: PrincipalWeights): number {
  const intake = new Intake(weights);
  const bulk = new Client('user:bulk');
  const other = new Client('user:other');
  const frame = writes(8, 200_000);
  let servedMs = 0;
  let pings = 0;
  for (let ms = 1; ms <= 1_000; ms += 1) {
    bulk.heard.length = 0;
    if (bulk.isRead) for (let count = 0; count < 5; count += 1) intake.frames.receive(bulk, frame);
    if (ms % everyMs === 0) {
      intake.frames.receive(other, cheap);
      pings += 1;
    }
    intake.clock.advance(1);
    if (!intake.turn()) intake.lane.onFlushed();
    if (bulk.heard.length > 0) servedMs += 1;
    expect(pings - other.heard.length).toBeLessThanOrEqual(1);
  }
  intake.frames.close();
  expect(intake.clock.pending).toBe(0);
  return servedMs;
}

test.each([
  ['is never paused if it is the only principal', Number.POSITIVE_INFINITY, 1_000, 1_000],
  ['is rarely paused if another principal sends 20 frames a second', 50, 950, 990],
  ['is served half of the time if another principal is busy', 2, 490, 550],
])('a principal with a persistent backlog %s', (_title, everyMs, leastMs, mostMs) => {
  const servedMs = servedMsBeside(everyMs);
  expect(servedMs).toBeGreaterThanOrEqual(leastMs);
  expect(servedMs).toBeLessThanOrEqual(mostMs);
});

test('a principal with weight 4 and a persistent backlog is paused for a fifth of the time', () => {
  expect(servedMsBeside(2, new Map([['user:bulk', 4]])) / 1_000).toBeCloseTo(0.8, 1);
});

test('a connection is told how many of its bytes wait to be decoded, until none are left', () => {
  const intake = new Intake();
  const client = new Client();
  const frame = writes(16, 120_000);
  for (let count = 0; count < 5; count += 1) intake.frames.receive(client, frame);
  const reported = new Set<number>();
  do reported.add(client.waitingBytes / frame.length);
  while (intake.turn());
  expect([...reported]).toEqual([5, 4, 3, 2, 1, 0]);
});

test('closing the frame intake ends the pause of a principal and runs the callbacks that waited for it', () => {
  const { frames, lane, clock } = new Intake();
  lane.pauses.recordBacklog('user:bulk', 50);
  clock.advance(50);
  lane.pauses.recordFrame('user:other');
  const seen = [lane.pauses.isPaused('user:bulk')];
  lane.pauses.afterPause(() => seen.push(lane.pauses.isPaused('user:bulk')));
  frames.close();
  expect([seen, clock.pending]).toEqual([[true, false], 0]);
});

test('a short burst does not pause its principal', () => {
  const intake = new Intake();
  const burst = new Client('user:burst');
  const other = new Client('user:other');
  const frame = writes(8, 200_000);
  for (let ms = 0; ms < 1_000; ms += 1) {
    intake.frames.receive(other, cheap);
    if (ms % 50 === 10) intake.frames.receive(burst, frame);
    intake.clock.advance(1);
    if (!intake.turn()) intake.lane.onFlushed();
    expect(intake.lane.pauses.isPaused(burst.principal)).toBe(false);
  }
  expect(burst.heard).toHaveLength(20 * 8);
});

test('only the beginning of a list of keys that is too long is decoded', () => {
  const intake = new Intake();
  const client = new Client();
  const keys = listOf(MAX_CLIENT_FRAME_ELEMENTS - 100, () => new Uint8Array(0));
  intake.frames.receive(client, encodeClientMessages([{ ...READ, id: 1, query: { type: 'get', keys } }]));
  const [read] = client.heard;
  expect(read?.type === 'read' && read.query.type === 'get' && read.query.keys.length).toBe(10_001);
});

test('a frame with an invalid part is rejected before any of its messages is processed', () => {
  const intake = new Intake();
  const client = new Client();
  const flawed = costly.slice(0, -1);
  intake.frames.receive(client, flawed);
  expect(client.closeReasons).toEqual(['the frame is truncated']);
  expect(client.heard).toHaveLength(0);
});

test('messages of a client that has disconnected are not read', () => {
  const intake = new Intake();
  const client = new Client();
  intake.frames.receive(client, costly);
  const before = client.heard.length;
  intake.frames.removeSource(client);
  while (intake.turn());
  expect(client.heard).toHaveLength(before);
});
