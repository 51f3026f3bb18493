import { Readable } from 'node:stream';
import { expect, test } from 'vitest';

import { sortIncrementally } from '../../../src/etcd/calls/kv/incremental-map-sort.ts';
import { readJsonMessages } from '../../../src/etcd/gateway/json-messages.ts';
import { NodeLink } from '../../../src/etcd/link/node-link.ts';
import {
  encodeIncrementally,
  isSmallMessage,
  stringifyIncrementally,
} from '../../../src/etcd/protobuf/large-message.ts';
import { TooManyFields } from '../../../src/etcd/protobuf/wire.ts';
import { TxnRequest, TxnResponse } from '../../../src/etcd/schema/kv.ts';
import { AsyncWorkMeter } from '../../../src/server/scheduling/async-work-meter.ts';
import { isBytes } from '../../../src/wire/bytes/is-bytes.ts';
import { clientPort } from '../../support/client-port.ts';
import { hostClock, newScheduler } from '../../support/scheduler.ts';
import { stoppedClock } from '../../support/stopped-clock.ts';
import { ManualClock } from '../transport/manual-clock.ts';

const small = Array.from({ length: 5_000 }, (_, at) => ({ key: Buffer.from(`k${at}`), version: at }));
const large = { key: Buffer.from('large'), value: Buffer.alloc(1024 * 1024, 1) };
const LONG = {
  header: { revision: 7 },
  succeeded: true,
  responses: [
    { response_put: {} },
    { response_range: { kvs: [...small, large, ...small], count: 10_001 } },
    { response_txn: { responses: [{ response_put: { prev_kv: large } }] } },
    { response_put: {} },
  ],
};

test('a long response that is encoded in steps has the same bytes as one that is encoded in one step', async () => {
  let steps = 0;
  const pause = async (): Promise<void> => void (steps += 1);
  expect([isSmallMessage(LONG), isSmallMessage({ responses: [{ response_put: {} }] })]).toEqual([
    false,
    true,
  ]);
  const bytes = Buffer.concat((await encodeIncrementally(TxnResponse, LONG, pause)).filter(isBytes));
  expect(bytes.equals(TxnResponse.encode(LONG))).toBe(true);
  expect(steps).toBeGreaterThan(15);
  const text = Buffer.concat(
    (await stringifyIncrementally(TxnResponse, LONG, pause)).filter(isBytes),
  ).toString();
  expect(text === JSON.stringify(TxnResponse.toJson(LONG))).toBe(true);
});

function compare(one: { version: number }, other: { version: number }): number {
  return ((one.version * 7) % 100) - ((other.version * 7) % 100);
}

test('a long list is sorted in steps, and equal items keep their order', async () => {
  let steps = 0;
  const link = new NodeLink({
    connect: (adapter) => clientPort().open({ principal: 'node', protocol: 'etcd' }, adapter),
    turn: async () => void (steps += 1),
  });
  expect(await sortIncrementally(small, compare, { link })).toEqual(small.toSorted(compare));
  expect(steps).toBeGreaterThan(20);
});

test('a transaction that is nested a thousand times is rejected', () => {
  let nested: Parameters<typeof TxnRequest.encode>[0] = {};
  for (let depth = 0; depth < 1_000; depth += 1) nested = { success: [{ request_txn: nested }] };
  expect(() => TxnRequest.decode(TxnRequest.encode(nested))).toThrow(TooManyFields);
});

function messagesIn(text: string): AsyncGenerator {
  const body = Readable.from([Buffer.from(text)]);
  return readJsonMessages(body, { maxBytes: 1_000_000, setHeldBytes: () => {}, turn: async () => {} });
}

test.each([
  ['too many fields', `{"compare":[${'{},'.repeat(20_000)}{}]}`],
  ['too many levels', `${'{"a":'.repeat(500)}1${'}'.repeat(500)}`],
])('JSON with %s is rejected before it is parsed', async (_what, text) => {
  await expect(messagesIn(text).next()).rejects.toThrow(TooManyFields);
});

test('long integers in JSON stay exact, wherever the connection divides them', async () => {
  const text =
    '{"é":"1234567890123456","a":[-9223372036854775807,1.2345678901234567,1],"b":9007199254740993}';
  const expected = {
    é: '1234567890123456',
    a: ['-9223372036854775807', 1.234_567_890_123_456_7, 1],
    b: '9007199254740993',
  };
  const body = Buffer.from(` ${text}\n${text}`);
  for (let at = 0; at < body.length; at += 1) {
    const chunks = Readable.from([body.subarray(0, at), body.subarray(at)]);
    const parsed: unknown[] = [];
    for await (const json of readJsonMessages(chunks, {
      maxBytes: 1_000,
      setHeldBytes: () => {},
      turn: async () => {},
    })) {
      parsed.push(json);
    }
    expect(parsed).toEqual([expected, expected]);
  }
});

test('JSON with long integers but no commas is rejected before it is complete', async () => {
  await expect(messagesIn(`[${'1234567890123456 '.repeat(3)}`).next()).rejects.toThrow('expected a comma');
});

test('when the time budget of an event loop turn is used up, waiting principals are served in rotation', async () => {
  let now = 0;
  let turn = 0;
  const endOfTurn = (task: () => void): (() => void) => {
    const immediate = setImmediate(() => {
      turn += 1;
      task();
    });
    return () => clearImmediate(immediate);
  };
  const { io } = newScheduler({
    clock: { ...stoppedClock(), now: () => now, endOfTurn },
    budgets: { io: { maxUs: 8_000 } },
  });
  const { wait } = new AsyncWorkMeter(io, { now: () => now });
  const done: string[] = [];
  const work = async (principal: string): Promise<void> => {
    await wait(`user:${principal}`);
    now += 4;
    done.push(`${principal} in turn ${turn}`);
  };
  await work('a');
  await work('a');
  await Promise.all(['a', 'a', 'a', 'b'].map(work));
  expect(done).toEqual([
    'a in turn 0',
    'a in turn 0',
    'a in turn 1',
    'b in turn 1',
    // Two principals are active now, so the budget is smaller.
    'a in turn 2',
    'a in turn 3',
  ]);
});

test('a principal with a persistent backlog is paused while another principal is served, and resumes after the pause', async () => {
  const clock = new ManualClock();
  const { io } = newScheduler({
    clock: {
      ...hostClock,
      now: () => clock.now(),
      schedule: (delayMs, task) => clock.schedule(delayMs, task),
    },
  });
  const { pauses } = io;
  const { wait } = new AsyncWorkMeter(io, clock);
  io.recordArrival('user:bulk');
  io.recordArrival('user:other');
  io.onFlushed();
  let done = 0;
  const work = async (): Promise<void> => {
    await wait('user:bulk');
    clock.advance(2);
    done += 1;
    io.recordArrival('user:other');
  };
  await work();
  const bulk = Promise.all(Array.from({ length: 39 }, work));
  await expect.poll(() => pauses.isPaused('user:bulk'), { timeout: 20_000 }).toBe(true);
  const before = done;
  for (let piece = 0; piece < 10; piece += 1) await wait('user:other');
  // Let the scheduled turn pass, so that only the end of the pause can resume the work.
  await new Promise(setImmediate);
  expect(done).toBe(before);
  clock.advance(50);
  await bulk;
  expect([before < 40, done]).toEqual([true, 40]);
});

test('long numbers in JSON keep their digits, and one of 300,000 digits is read quickly', async () => {
  const text = `{"id":-9223372036854775807,"part":0.1234567890123456,"long":${'1'.repeat(300_000)}.0}`;
  const { value } = await messagesIn(text).next();
  expect(value).toEqual({ id: '-9223372036854775807', part: 0.1234567890123456, long: Infinity });
});
