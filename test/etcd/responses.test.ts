/**
 * Asks etcd 3.5 and Quorate the same questions, and expects the same responses.
 * @module-tag etcd
 * @module-tag newest-etcd
 * @module-tag long
 */
import { sample } from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';

import type { PartialMessage } from '../../src/etcd/protobuf/message.ts';
import type { Compare } from '../../src/etcd/schema/kv.ts';
import type { WatchCreateRequest } from '../../src/etcd/schema/watch.ts';
import { anyEtcdCall } from '../support/etcd/arbitrary-calls.ts';
import {
  COMPACT,
  DELETE,
  GRANT,
  KEEP_ALIVE,
  LEASES,
  PUT,
  RANGE,
  REVOKE,
  TIME_TO_LIVE,
  TXN,
} from '../support/etcd/methods.ts';
import { etcdToCompareAccess } from '../support/programs/newest-etcd.ts';
import { Comparison } from './support/comparison.ts';
import { bytes, compares, keys, ops, put } from './support/requests.ts';
import { LAST_KEY } from './support/transcript.ts';

let both: Comparison;
/** At the beginning of the test. */
let revision = 0;

beforeAll(async () => {
  both = await Comparison.start(await etcdToCompareAccess());
});
afterAll(async () => {
  await both[Symbol.asyncDispose]();
});
beforeEach(async () => {
  await both.ask(DELETE, { key: FIRST, range_end: FIRST });
  revision = await both.alignRevisions();
  both.differences.length = 0;
});

function same(): void {
  expect(both.differences).toEqual([]);
}

const FIRST = Buffer.of(0);
/** Six keys with different orders of key, version, creation, change and value. */
async function fill(): Promise<void> {
  for (const key of 'cafbed') await both.ask(PUT, put(key, `value ${'fedcba'['abcdef'.indexOf(key)]}`));
  for (const key of 'bbbacc') await both.ask(PUT, put(key, `again ${key}`));
}

test('ranges', async () => {
  await both.ask(RANGE, keys('a'));
  await both.ask(RANGE, keys('a', '\0'));
  await fill();
  for (const [key, end] of [
    ['a', ''],
    ['x', ''],
    ['', ''],
    ['', 'c'],
    ['a', 'c'],
    ['a', '\0'],
    ['c', '\0'],
    ['\0', '\0'],
    ['c', 'a'],
    ['c', 'c'],
    ['c', 'c\0'],
    ['bb', 'cc'],
    ['\xff', '\0'],
  ] as const) {
    await both.ask(RANGE, keys(key, end));
    await both.ask(RANGE, keys(key, end, { count_only: true }));
    await both.ask(RANGE, keys(key, end, { keys_only: true, limit: 1, serializable: true }));
  }
  same();
});

test('orders and limits of ranges', async () => {
  await fill();
  for (const sort_target of ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'] as const) {
    for (const sort_order of ['NONE', 'ASCEND', 'DESCEND'] as const) {
      await both.ask(RANGE, keys('a', 'z', { sort_target, sort_order }));
      await both.ask(RANGE, keys('a', 'z', { sort_target, sort_order, limit: 2 }));
      await both.ask(RANGE, keys('a', 'z', { sort_target, sort_order, limit: 3, keys_only: true }));
    }
  }
  for (const limit of [-1, 1, 5, 6, 7, 2 ** 40]) await both.ask(RANGE, keys('a', 'z', { limit }));
  await both.ask(RANGE, keys('a', '', { limit: 1 }));
  same();
});

test('bounds for the revisions of a range', async () => {
  await fill();
  for (const bound of [-1, 1, revision + 3, revision + 8, revision + 99]) {
    for (const name of [
      'min_mod_revision',
      'max_mod_revision',
      'min_create_revision',
      'max_create_revision',
    ] as const) {
      await both.ask(RANGE, keys('a', 'z', { [name]: bound }));
      await both.ask(RANGE, keys('a', 'z', { [name]: bound, limit: 2 }));
      await both.ask(RANGE, keys('a', '', { [name]: bound }));
    }
    await both.ask(RANGE, keys('a', 'z', { min_mod_revision: bound, count_only: true }));
  }
  same();
});

test('earlier revisions, and compaction', async () => {
  await fill();
  await both.ask(DELETE, keys('b', 'd'));
  for (const at of [-1, 1, revision, revision + 5, revision + 13, revision + 14, revision + 99]) {
    await both.ask(RANGE, keys('a', 'z', { revision: at }));
    await both.ask(RANGE, keys('b', '', { revision: at, count_only: true }));
    await both.ask(RANGE, keys('z', 'a', { revision: at }));
  }
  for (const at of [
    revision + 99,
    revision + 3,
    0,
    -1,
    revision + 6,
    revision + 6,
    revision + 5,
    revision + 8,
  ]) {
    await both.ask(COMPACT, { revision: at, physical: at % 2 === 0 });
    await both.ask(RANGE, keys('a', 'z', { revision: revision + 5 }));
    await both.ask(RANGE, keys('a', 'z', { revision: revision + 6 }));
  }
  await both.ask(COMPACT, { revision: revision + 13 });
  await both.ask(COMPACT, { revision: revision + 13 });
  await both.ask(COMPACT, { revision: revision + 14 });
  await both.ask(RANGE, keys('a', 'z', { revision: revision + 12 }));
  await both.ask(RANGE, keys('a', 'z', { revision: revision + 13 }));
  same();
});

test('puts', async () => {
  await both.ask(PUT, put(''));
  await both.ask(PUT, put('', 'x', { ignore_value: true }));
  await both.ask(PUT, put('a', 'one', { prev_kv: true }));
  await both.ask(PUT, put('a', 'two', { prev_kv: true }));
  await both.ask(PUT, put('a', 'two', { prev_kv: true }));
  await both.ask(PUT, put('a', '', { prev_kv: true }));
  await both.ask(PUT, put('b', 'x', { ignore_value: true }));
  await both.ask(PUT, put('b', '', { ignore_value: true }));
  await both.ask(PUT, put('b', '', { ignore_value: true, ignore_lease: true }));
  await both.ask(PUT, put('b', 'x', { ignore_lease: true }));
  await both.ask(PUT, put('b', 'x', { ignore_lease: true, lease: 7n }));
  await both.ask(PUT, put('b', 'x', { lease: 404n }));
  await both.ask(PUT, put('b', 'x'));
  await both.ask(PUT, put('b', '', { ignore_value: true, prev_kv: true }));
  await both.ask(PUT, put('b', '', { ignore_value: true, ignore_lease: true }));
  await both.ask(PUT, put('\0\xff\x80', '\xff\0'));
  await both.ask(PUT, put('k'.repeat(2_000), 'long'));
  await both.ask(PUT, put('large', 'x'.repeat(1 << 20)));
  await both.ask(PUT, put('large', 'x'.repeat(1.6 * 2 ** 20)));
  await both.ask(PUT, put('large', 'x'.repeat(3 * 2 ** 20)), { via: 'gRPC' });
  await both.ask(RANGE, keys('\0', '\0', { keys_only: true }));
  same();
});

test('deletions', async () => {
  await both.ask(DELETE, keys(''));
  await both.ask(DELETE, keys('a'));
  await both.ask(DELETE, keys('a', 'z', {}));
  await fill();
  await both.ask(DELETE, keys('c', 'a'));
  await both.ask(DELETE, keys('a', 'a'));
  await both.ask(DELETE, { ...keys('a'), prev_kv: true });
  await both.ask(DELETE, { ...keys('a'), prev_kv: true });
  await both.ask(DELETE, { ...keys('b', 'd'), prev_kv: true });
  await both.ask(DELETE, keys('e', '\0'));
  await both.ask(PUT, put('a', 'new'));
  await both.ask(RANGE, keys('\0', '\0'));
  same();
});

test('comparisons', async () => {
  await fill();
  const operands: readonly PartialMessage<Compare>[] = [
    { target: 'VERSION', version: 0 },
    { target: 'VERSION', version: 2 },
    { target: 'VERSION' },
    { target: 'CREATE', create_revision: revision + 2 },
    { target: 'MOD', mod_revision: revision + 10 },
    { target: 'MOD', version: 3 },
    { target: 'VALUE', value: bytes('again a') },
    { target: 'VALUE' },
    { target: 'LEASE', lease: 0n },
    { target: 'LEASE', lease: -1n },
  ];
  for (const operand of operands) {
    for (const result of ['EQUAL', 'NOT_EQUAL', 'LESS', 'GREATER'] as const) {
      const compare = (key: string, end = ''): PartialMessage<Compare> => ({
        ...operand,
        result,
        key: bytes(key),
        range_end: bytes(end),
      });
      for (const each of [
        compare('a'),
        compare('x'),
        compare('a', 'c'),
        compare('x', '\0'),
        compare('c', 'a'),
      ]) {
        await both.ask(TXN, { compare: [each] });
      }
    }
  }
  same();
});

test('transactions', async () => {
  await fill();
  const holds = { target: 'VERSION', key: bytes('a'), version: 2 } as const;
  for (const success of [
    [],
    [{}],
    [ops.range('a')],
    [ops.range('x'), ops.range('a', 'c'), ops.range('a', 'z', { limit: 2 })],
    [ops.range('a', 'z', { sort_target: 'MOD', sort_order: 'DESCEND', limit: 2, keys_only: true })],
    [ops.range('a', 'z', { min_mod_revision: revision + 9, limit: 1 })],
    [ops.range('a', 'z', { count_only: true }), ops.range('a', '', { count_only: true })],
    [ops.range('c', 'a'), ops.range('a', '', { keys_only: true })],
    [ops.range('a', 'z', { revision: revision + 4 }), ops.range('a', '', { revision: revision + 4 })],
    [ops.range('a', '', { revision: revision + 99 })],
    [ops.range('')],
    [ops.put('')],
    [ops.delete('')],
    [ops.put('a', 'x', { ignore_value: true })],
    [ops.put('a', 'x', { ignore_lease: true, lease: 1n })],
    [ops.put('a', 'x', { lease: 404n })],
    [ops.put('n', 'x', { ignore_lease: true })],
    [ops.put('n', '', { ignore_value: true })],
    [ops.put('g', 'one', { prev_kv: true }), ops.put('a', 'one', { prev_kv: true })],
    [ops.range('a', 'z'), ops.put('b', 'between'), ops.range('a', 'z'), ops.range('b')],
    [ops.range('a', 'z'), ops.put('b', '1'), ops.range('a', 'z'), ops.put('c', '2'), ops.range('a', 'z')],
    [ops.range('a', 'c'), ops.delete('a', 'c', true), ops.range('a', 'z', { limit: 1 }), ops.put('c', '3')],
    [ops.delete('x'), ops.range('a'), ops.delete('x', 'z', true)],
    [ops.delete('d'), ops.delete('d'), ops.delete('a', 'z', true)],
    [ops.put('a'), ops.put('a')],
    [ops.put('a'), ops.delete('a')],
    [ops.delete('a', 'c'), ops.put('b')],
    [ops.put('a'), ops.put('b'), ops.range('a', 'z', { revision: revision + 99 })],
    [ops.put('a'), ops.put('b', '', { lease: 404n })],
  ]) {
    await both.ask(TXN, { success });
    await both.ask(TXN, { compare: [holds], success, failure: success.toReversed() });
  }
  await both.ask(TXN, { compare: [{ target: 'VERSION' }] });
  await both.ask(RANGE, keys('\0', '\0'));
  same();
});

test('nested transactions', async () => {
  await fill();
  for (const success of [
    [ops.ifExists('a', [ops.range('a')])],
    [ops.ifExists('x', [ops.range('a')])],
    [ops.put('g'), ops.ifExists('g', [ops.put('h', 'yes')], [ops.put('h', 'no')]), ops.range('g', 'i')],
    [ops.ifExists('a', [ops.put('b', 'one')], [ops.put('b', 'two')])],
    [ops.ifExists('a', [ops.put('b')]), ops.put('b')],
    [ops.ifExists('a', [ops.put('b')]), ops.ifExists('a', [ops.put('b')])],
    [ops.delete('a', 'd'), ops.ifExists('a', [ops.put('b')])],
    [
      ops.ifExists('a', [
        ops.ifExists('b', [ops.ifExists('c', [ops.put('d', 'deep'), ops.range('a', 'z')])]),
      ]),
    ],
    [ops.ifExists('a', [])],
    [ops.ifExists('a', [{}])],
    [ops.ifExists('a', [ops.range('a', 'c'), ops.put('a', 'nested')]), ops.range('a', 'c')],
  ]) {
    await both.ask(TXN, { success });
  }
  await both.ask(RANGE, keys('\0', '\0'));
  same();
});

test('large transactions', async () => {
  await both.ask(TXN, { success: ops.puts(128, 'many/') });
  await both.ask(TXN, { success: ops.puts(129, 'many/') });
  await both.ask(TXN, { success: ops.counts(128), failure: ops.puts(128, 'many/'), compare: compares(128) });
  await both.ask(TXN, { compare: compares(129) });
  await both.ask(TXN, { success: [ops.nested(...ops.puts(127, 'many/'))] });
  await both.ask(TXN, { success: [ops.nested(...ops.puts(128, 'many/'))] });
  await both.ask(TXN, { success: [...ops.puts(100, 'many/'), ops.nested(...ops.counts(27))] });
  await both.ask(TXN, { success: [...ops.puts(100, 'many/'), ops.nested(...ops.counts(28))] });
  same();
});

test('leases', async () => {
  for (const TTL of [10, 0, 1, 2, -5, 1_000_000_000, 9_000_000_001]) {
    await both.ask(GRANT, { TTL, ID: 7n });
    await both.ask(TIME_TO_LIVE, { ID: 7n });
    await both.ask(REVOKE, { ID: 7n });
  }
  await both.ask(REVOKE, { ID: 7n });
  await both.ask(TIME_TO_LIVE, { ID: 7n, keys: true });
  await both.ask(KEEP_ALIVE, { ID: 7n });
  await both.ask(GRANT, { TTL: 300, ID: 1n });
  await both.ask(GRANT, { TTL: 100, ID: -(2n ** 63n) });
  await both.ask(GRANT, { TTL: 200, ID: 2n ** 63n - 1n });
  await both.ask(GRANT, { TTL: 200, ID: 1n });
  await both.ask(LEASES, {});
  await both.ask(KEEP_ALIVE, { ID: 1n });
  await both.ask(KEEP_ALIVE, { ID: 0n });
  for (const key of ['c', 'a', 'b', 'd']) await both.ask(PUT, put(key, 'x', { lease: 1n }));
  await both.ask(TIME_TO_LIVE, { ID: 1n, keys: true });
  await both.ask(PUT, put('a', 'moved', { lease: -(2n ** 63n), prev_kv: true }));
  await both.ask(PUT, put('b', 'free', { prev_kv: true }));
  await both.ask(PUT, put('c', 'kept', { ignore_lease: true, prev_kv: true }));
  await both.ask(TXN, { success: [ops.put('d', '', { ignore_lease: true, ignore_value: true })] });
  for (const ID of [1n, -(2n ** 63n)]) await both.ask(TIME_TO_LIVE, { ID, keys: true });
  await both.ask(TXN, { compare: [{ target: 'LEASE', key: bytes('c'), lease: 1n }] });
  await both.ask(RANGE, keys('a', 'z'));
  await both.ask(REVOKE, { ID: 1n });
  await both.ask(RANGE, keys('a', 'z'));
  await both.ask(RANGE, keys('a', 'z', { revision: revision + 8 }));
  for (const ID of [-(2n ** 63n), 2n ** 63n - 1n, 0n]) await both.ask(REVOKE, { ID });
  await both.ask(LEASES, {});
  same();
});

test('requests in JSON that are written in other ways, or wrongly', async () => {
  // Debian builds etcd 3.5 with a newer gateway, which accepts more than that of etcd's own releases.
  await using older = await Comparison.start();
  await older.alignRevisions();
  const key = bytes('a').toString('base64');
  for (const body of [
    `{"key":"${key}","value":"${key}"}`,
    `{"key":"${key}","value":"${key}","prevKv":true,"ignoreLease":false}`,
    `{"key":"${key}","lease":0,"unknown":{"a":[1]}}`,
    `{"key":"${key}","lease":"0","value":null}`,
    `{"key":"${key}","lease":1.5}`,
    `{"key":"${key}","lease":"x"}`,
    `{"key":"${key}","prev_kv":"true"}`,
    `{"key":"${key}","prev_kv":1}`,
    '{"key":5}',
    '{"key":"="}',
    '{"key":"YQ"}',
    '{"key":"Y*=="}',
    '',
    '{}',
    '[]',
    '7',
    'null',
    '{"key":',
  ]) {
    await older.askInText('/v3/kv/put', body);
  }
  for (const sort of ['"DESCEND"', '2', '"descend"', '"2"', 'null']) {
    await older.askInText('/v3/kv/range', `{"key":"${key}","rangeEnd":"AA==","sort_order":${sort}}`);
  }
  await older.askInText('/v3/kv/none', '{}');
  await older.askInText('/v3beta/kv/range', `{"key":"${key}"}`);
  expect(older.differences).toEqual([]);
});

test('all keys of a lease that has several pages of them', async () => {
  await both.ask(GRANT, { TTL: 300, ID: 8n });
  for (let part = 0; part < 16; part += 1) {
    const success = Array.from({ length: 128 }, (_, at) => ops.put(`k${at}/${part}`, '', { lease: 8n }));
    await both.ask(TXN, { success });
  }
  expect(await both.ask(TIME_TO_LIVE, { ID: 8n, keys: true })).toHaveProperty('keys.length', 2_048);
  await both.ask(REVOKE, { ID: 8n });
});

test('watches', async () => {
  const range = { key: bytes('a'), range_end: bytes('zz') };
  await fill();
  await both.ask(DELETE, keys('b', 'd'));
  await both.ask(COMPACT, { revision: revision + 5 });
  const watches: readonly PartialMessage<WatchCreateRequest>[] = [
    range,
    { ...range, prev_kv: true },
    { ...range, filters: ['NOPUT'] },
    { ...range, filters: ['NOPUT', 'NOPUT'] },
    { ...range, start_revision: revision + 6, prev_kv: true },
    { ...range, start_revision: revision + 5 },
    { ...range, start_revision: revision + 4 },
    { ...range, start_revision: revision + 15 },
    { ...range, start_revision: revision + 17 },
    { key: bytes('z'), range_end: bytes('a') },
    { key: bytes('z'), watch_id: 7n },
    { key: bytes('z'), watch_id: 7n },
    { key: bytes(''), range_end: bytes('\0'), prev_kv: true },
  ];
  await both.watch(watches, async () => {
    await both.ask(PUT, put('a', 'watched'));
    await both.ask(PUT, put('n', 'new'));
    await both.ask(TXN, { success: [ops.put('c', '1'), ops.delete('a'), ops.delete('x'), ops.put('b')] });
    await both.ask(DELETE, keys('b', 'f'));
    await both.ask(PUT, put(LAST_KEY));
    await both.ask(DELETE, keys(LAST_KEY));
  });
  same();
});

test('large values at the same time', async () => {
  const value = 'x'.repeat(1 << 20);
  const puts = Array.from({ length: 8 }, (_, number) =>
    both.quorate.call(PUT, put(`large/${number}`, value)),
  );
  await Promise.all(puts);
  const { kvs, count } = await both.quorate.call(RANGE, keys('large/', 'large0'));
  expect([count, ...kvs.map((each) => each.value.length)]).toEqual([8, ...Array<number>(8).fill(1 << 20)]);
});

test('responses that differ from etcd', async () => {
  const reasons = {
    'a lease lasts 34 years at most': () => both.ask(GRANT, { TTL: 9_000_000_000, ID: 34n }),
    'a key changes at most once in a revision, also if etcd does not notice that it would change twice': () =>
      both.ask(TXN, { success: [ops.nested(ops.put('twice')), ops.nested(ops.delete('twice'))] }),
    'a transaction can read the revision that it makes': () =>
      both.ask(TXN, { success: [ops.put('new'), ops.range('new', '', { revision: revision + 1 })] }),
  };
  for (const [reason, ask] of Object.entries(reasons)) {
    revision = await both.alignRevisions();
    both.differences.length = 0;
    await ask();
    expect(both.differences, reason).toHaveLength(1);
  }
});

test('generated questions', async () => {
  await fill();
  await both.ask(GRANT, { TTL: 1_000, ID: 7n });
  for (const question of await sample(anyEtcdCall(revision), { numRuns: 250, seed: 38 })) {
    // A transaction with several flaws may be rejected for another one.
    await question((rpc, request) => both.ask(rpc, request, { anyError: rpc.path === TXN.path }));
  }
  await both.ask(RANGE, keys('\0', '\0'));
  same();
});
