import { expect, test } from 'vitest';

import { connect, type Db, json } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { Operation, OperationResponse } from '../../../src/wire/messages/client-protocol.ts';
import { decodePrefixedOperation } from '../../../src/wire/operations/session-prefix.ts';
import { getResponse, LIMITS, record, ScriptedNode, type WriteMessage } from './scripted-node.ts';

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

/** A node that applies nothing. The test sets the response to each write. */
async function nodeReplying(response: OperationResponse): Promise<ScriptedNode> {
  return await ScriptedNode.start({
    write: (message, to) => to.send({ type: 'writeResponse', id: message.id, term: 3, response }),
  });
}

function operationOf(message: WriteMessage | undefined): Operation {
  if (message === undefined) throw new Error('nothing was written');
  const decoded = decodePrefixedOperation(message.operation, LIMITS);
  if (!decoded.ok) throw new Error(decoded.message);
  return decoded.value.operation;
}

test('put sends the value and the conditions, and returns the revision and the previous record', async () => {
  await using node = await nodeReplying({ type: 'put', revision: 9, previous: record('a', 'old', 4) });
  await using db = await connect(node.url);
  const result = await db.put('a', 'new', {
    ifRevision: 4,
    ifVersion: 1,
    ifPresent: true,
    returnPrevious: true,
  });
  expect(result.revision).toBe(9);
  expect(result.previous?.text()).toBe('old');
  expect(operationOf(node.writes[0])).toMatchObject({
    type: 'put',
    conditions: [{ type: 'present' }, { type: 'revision', modRevision: 4 }, { type: 'version', version: 1 }],
    returnPrevious: true,
  });
});

test('a failed condition rejects with CONFLICT and the current revision', async () => {
  const failure = { code: 'CONFLICT', current: record('a', 'theirs', 5) } as const;
  await using node = await nodeReplying({ type: 'failure', revision: 7, failure });
  await using db = await connect(node.url);
  await expect(db.put('a', 'mine', { ifAbsent: true })).rejects.toMatchObject({
    code: 'CONFLICT',
    outcome: 'not-applied',
    retryable: false,
    details: { currentRevision: 5 },
  });
});

test('delete takes a key, a prefix or a range', async () => {
  const response = { type: 'delete', revision: 4, deleted: 1, previous: [record('a', 'x')] } as const;
  await using node = await nodeReplying(response);
  await using db = await connect(node.url);
  const result = await db.delete('a', { returnPrevious: true });
  expect(result).toMatchObject({ deleted: 1, revision: 4 });
  expect(result.previous.map((entry) => entry.key)).toEqual(['a']);
  await db.delete({ prefix: 'a' });
  await db.delete({ start: 'a', end: 'c' });
  await db.delete({ all: true, includeInternal: true });
  expect(node.writes.map((message) => rangeOf(operationOf(message)))).toEqual(['a', 'a..b', 'a..c', '..']);
});

function rangeOf(operation: Operation): string {
  if (operation.type !== 'delete') return operation.type;
  const { start, end } = operation.target;
  return end === null ? text(start) : `${text(start)}..${text(end)}`;
}

test('increment adds one by default, and returns the sum', async () => {
  await using node = await nodeReplying({ type: 'increment', revision: 4, value: 41n });
  await using db = await connect(node.url);
  expect(await db.increment('hits')).toEqual({ value: 41n, revision: 4 });
  await db.increment('hits', -5n);
  expect(node.writes.map(operationOf)).toMatchObject([{ by: 1n }, { by: -5n }]);
});

// Guarantees: READ-4
test('get, read and getMany return entries with their own copy of the data, and undefined for missing keys', async () => {
  const stored = { ...record('a', '{"n":1}', 5), createRevision: 3, version: 2, lease: 8n };
  await using node = await ScriptedNode.start({
    read: (message, to) => {
      const keys = message.query.type === 'get' ? message.query.keys : [];
      to.send(
        getResponse(
          message,
          keys.map((key) => (text(key) === 'a' ? stored : null)),
        ),
      );
    },
  });
  await using db = await connect(node.url);
  const entry = await db.get('a');
  expect(entry).toMatchObject({ key: 'a', createRevision: 3, modRevision: 5, version: 2, lease: 8n });
  expect(entry?.value).toEqual(bytes('{"n":1}'));
  expect(entry?.value.constructor).toBe(Uint8Array);
  expect(entry?.value.buffer.byteLength).toBe(7);
  expect(entry?.text()).toBe('{"n":1}');
  expect(entry?.json<{ n: number }>().n).toBe(1);
  expect(await db.get('b')).toBeUndefined();
  expect((await db.getMany(['b', bytes('a')])).map((each) => each?.key)).toEqual([undefined, 'a']);
  expect(await db.getMany([])).toEqual([]);

  const read = await db.getWithMetadata('a', { level: 'local', minRevision: 6 });
  expect(read).toMatchObject({ revision: 7, term: 1, level: 'local', ageMs: undefined });
  expect((await db.getWithMetadata('a')).ageMs).toBe(0);
  expect(node.reads.at(-2)).toMatchObject({ level: 'local', minRevision: 6 });
});

test('status returns the last known state of the cluster without a request', async () => {
  await using node = await ScriptedNode.start();
  await using db = await connect(node.url);
  expect(db.status()).toEqual({
    limits: expect.objectContaining({ maxKeyBytes: expect.any(Number) }),
    available: true,
    conflict: null,
    clusterId: 'cluster-1',
    term: 1,
    leader: 'n1',
    members: [{ id: 'n1', client: node.address }],
    endpoints: [{ address: node.address, node: 'n1', state: 'connected', failure: null }],
    session: { state: 'none', failure: null },
  });
});

/** Calls a method as a program without types does. */
function untyped(
  db: Db,
  method: Exclude<keyof Db, 'leases' | 'fences' | 'sessions' | '~view' | symbol>,
  ...args: readonly unknown[]
): unknown {
  return Reflect.apply(Reflect.get(db, method), db, args);
}

function badSignal(db: Db, signal: unknown): unknown {
  return untyped(db, 'get', 'a', { signal });
}

/** Programs without types make these mistakes. None of the calls may reach a node. */
test('text() returns the value with a byte order mark, and json() ignores it', async () => {
  await using node = await ScriptedNode.start({
    read: (message, to) => to.send(getResponse(message, [record('a', '\uFEFF{"n":1}')])),
  });
  await using db = await connect(node.url);
  const entry = await db.get('a');
  expect(entry?.text()).toBe('\uFEFF{"n":1}');
  expect(entry?.json()).toEqual({ n: 1 });
});

test('an entry can be converted to JSON, whatever its value is', async () => {
  const worded = { ...record('a', 'é'), lease: 2n ** 62n };
  const binary = { ...record('b', ''), value: Uint8Array.of(0xff, 0) };
  await using node = await ScriptedNode.start({
    read: (message, to) => to.send(getResponse(message, [worded, binary])),
  });
  await using db = await connect(node.url);
  const numbers = { createRevision: 2, modRevision: 2, version: 1 };
  expect(JSON.parse(JSON.stringify(await db.getMany(['a', 'b'])))).toEqual([
    { key: 'a', value: 'é', ...numbers, lease: '4611686018427387904' },
    { key: 'b', value: { b64: '/wA=' }, ...numbers, lease: '0' },
  ]);
});

const MISTAKES: readonly (readonly [string, string, (db: Db) => unknown])[] = [
  ['an empty key', 'INVALID_ARGUMENT', (db) => db.put('', 'x')],
  ['a key that is too long', 'KEY_TOO_LARGE', (db) => db.get('k'.repeat(4_097))],
  ['a value that is too large', 'VALUE_TOO_LARGE', (db) => db.put('a', new Uint8Array(1_048_577))],
  ['a key that is a number', 'INVALID_ARGUMENT', (db) => untyped(db, 'get', 7)],
  ['a value that is an object', 'INVALID_ARGUMENT', (db) => untyped(db, 'put', 'a', {})],
  ['a misspelled condition', 'INVALID_ARGUMENT', (db) => untyped(db, 'put', 'a', 'x', { ifRevison: 1 })],
  [
    'an undefined condition',
    'INVALID_ARGUMENT',
    (db) => untyped(db, 'put', 'a', 'x', { ifRevision: undefined }),
  ],
  ['an undefined prefix', 'INVALID_ARGUMENT', (db) => untyped(db, 'delete', { prefix: undefined })],
  ['a misspelled range', 'INVALID_ARGUMENT', (db) => untyped(db, 'delete', { start: 'a', stop: 'b' })],
  ['a range of nothing', 'INVALID_ARGUMENT', (db) => untyped(db, 'delete', {})],
  ['prefix and start', 'INVALID_ARGUMENT', (db) => untyped(db, 'delete', { prefix: 'a', start: 'b' })],
  ['an increment beyond 64 bits', 'INVALID_ARGUMENT', (db) => db.increment('a', 2n ** 63n)],
  ['an increment by a string', 'INVALID_ARGUMENT', (db) => untyped(db, 'increment', 'a', '1')],
  ['a lease with the id 0', 'INVALID_ARGUMENT', (db) => db.leases.grant({ ttlMs: 1_000, id: 0n })],
  ['a put with the lease 0', 'INVALID_ARGUMENT', (db) => db.put('a', 'x', { lease: 0n })],
  ['an unknown level', 'INVALID_ARGUMENT', (db) => untyped(db, 'get', 'a', { level: 'fast' })],
  ['null in place of options', 'INVALID_ARGUMENT', (db) => untyped(db, 'put', 'a', 'x', null)],
  ['no time at all', 'INVALID_ARGUMENT', (db) => db.get('a', { timeoutMs: 0 })],
  ['a controller in place of its signal', 'INVALID_ARGUMENT', (db) => badSignal(db, new AbortController())],
  ['null in place of a signal', 'INVALID_ARGUMENT', (db) => badSignal(db, null)],
  ['an option that has no text', 'INVALID_ARGUMENT', (db) => badSignal(db, Object.create(null))],
  ['a key in place of a list of keys', 'INVALID_ARGUMENT', (db) => untyped(db, 'getMany', 'a')],
  [
    'more keys than any node answers',
    'REQUEST_TOO_LARGE',
    (db) => db.getMany(Array.from({ length: 200_000 }, () => 'a')),
  ],
  ['a transaction without a function', 'INVALID_ARGUMENT', (db) => untyped(db, 'transact')],
  [
    'a misspelled option of a semaphore',
    'INVALID_ARGUMENT',
    (db) => db.semaphore('s', 1).acquire(JSON.parse('{"timeout":5}')),
  ],
  ['a signal in place of options', 'INVALID_ARGUMENT', (db) => untyped(db, 'get', 'a', AbortSignal.abort())],
  ['a date in place of options', 'INVALID_ARGUMENT', (db) => untyped(db, 'put', 'a', 'x', new Date(0))],
  ['options of an election', 'INVALID_ARGUMENT', async (db) => untyped(db, 'election', 'a', { ttlMs: 500 })],
  [
    'options of a semaphore',
    'INVALID_ARGUMENT',
    async (db) => untyped(db, 'semaphore', 'a', 1, { ttlMs: 500 }),
  ],
  ['options of a namespace', 'INVALID_ARGUMENT', async (db) => untyped(db, 'namespace', 'a', { ttlMs: 500 })],
  ['a listener of a watch', 'INVALID_ARGUMENT', async (db) => untyped(db, 'watch', 'a', () => {})],
  [
    'a compare of a key with an end',
    'INVALID_ARGUMENT',
    (db) => untyped(db, 'txn', { when: [{ key: 'a', end: 'b', version: 0 }], do: [] }),
  ],
  [
    'a condition of a deletion in transact',
    'INVALID_ARGUMENT',
    (db) => db.transact((tx) => Reflect.apply(tx.delete.bind(tx), tx, ['a', { ifRevision: 2 }])),
  ],
  ['a limit of nothing', 'INVALID_ARGUMENT', (db) => firstOf(db.scan({ prefix: '' }, { limit: 0 }))],
];

async function firstOf(entries: AsyncIterable<unknown>): Promise<unknown> {
  for await (const entry of entries) return entry;
  return undefined;
}

test.each(MISTAKES)('%s rejects with %s and is not sent', async (_, code, call) => {
  await using node = await ScriptedNode.start();
  await using db = await connect(node.url);
  const error = await Promise.resolve(call(db)).then(
    () => null,
    (failure: unknown) => failure,
  );
  expect(QuorateError.is(error)).toBe(true);
  expect(error).toMatchObject({ code, outcome: 'not-applied' });
  expect([...node.writes, ...node.reads]).toEqual([]);
});

test.each<[string, (db: Db) => unknown]>([
  [
    'timeoutMs must be a positive number up to 2147483647, not "5000"',
    (db) => untyped(db, 'get', 'a', { timeoutMs: '5000' }),
  ],
  ['increment must be a safe integer or a 64-bit bigint, not 0.5', (db) => db.increment('a', 0.5)],
  ['permits must be an integer >= 1, not 5n', (db) => untyped(db, 'semaphore', 'a', 5n)],
  [
    'range must be { prefix } or { start, end }; prefix or start is missing',
    (db) => untyped(db, 'delete', {}),
  ],
  [
    'unknown option "ttl"; allowed: timeoutMs, signal, ttlMs, label',
    (db) => untyped(db, 'lock', 'a', { ttl: 5 }),
  ],
  [
    'options must be an object with any of timeoutMs, signal, ttlMs, id, not 5000',
    (db) => untyped(db, 'lease', 5000),
  ],
  [
    'codec must implement encode and decode: use json(), or json(schema)',
    (db) => untyped(db, 'withCodec', json),
  ],
])('invalid arguments cause a specific message: %s', async (message, call) => {
  await using db = await connect('quorate://127.0.0.1:1', { lazy: true });
  const made = Promise.resolve().then(() => call(db));
  await expect(made).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', message });
});

test('an exception from a getter of the options rejects only that call', async () => {
  await using db = await connect('quorate://127.0.0.1:1', { lazy: true });
  const options = {
    get ifRevision(): number {
      throw new Error('not now');
    },
  };
  const put = db.put('a', 'x', options);
  await expect(put).rejects.toThrow('not now');
});

test('a misspelled option of connect is rejected rather than ignored', async () => {
  await expect(Reflect.apply(connect, undefined, ['quorate://x', { timeoutMS: 5 }])).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('"timeoutMS"'),
  });
});
