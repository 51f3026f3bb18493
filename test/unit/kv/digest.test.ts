import { expect, test } from 'vitest';

import type { KvRecord, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { Murmur128 } from '../../../src/kv/digest/murmur128.ts';
import { SetDigest } from '../../../src/kv/digest/set-digest.ts';
import { hashScalars, RecordHasher } from '../../../src/kv/digest/state-hash.ts';
import { RULES } from '../../../src/kv/state/rules.ts';
import { KvState, type KvTables } from '../../../src/kv/state/state.ts';
import { ALL, bytes, compact, increment, one, put, remove, Store } from './store.ts';

const BOOTSTRAPPED = { revision: 1, idOffset: 0n };

/** Returns the four lanes in the order of the reference implementation: 16 bytes, little-endian. */
function murmur(input: Uint8Array, seed: number): Uint8Array {
  const hash = new Murmur128();
  hash.start(seed);
  hash.absorb(new DataView(input.buffer, input.byteOffset, input.byteLength), 0, input.length);
  const output = new DataView(new ArrayBuffer(16));
  [hash.a, hash.b, hash.c, hash.d].forEach((lane, i) => output.setInt32(i * 4, lane, true));
  return new Uint8Array(output.buffer);
}

test('the hash function produces the SMHasher verification value of MurmurHash3_x86_128', () => {
  const key = Uint8Array.from({ length: 256 }, (_, i) => i);
  const hashes = new Uint8Array(256 * 16);
  for (let length = 0; length < 256; length++) {
    hashes.set(murmur(key.subarray(0, length), 256 - length), length * 16);
  }
  expect(new DataView(murmur(hashes, 0).buffer).getUint32(0, true)).toBe(0xb3ece62a);
});

test('the hash of bytes does not depend on their position in a block or on the bytes around them', () => {
  const block = Uint8Array.from({ length: 64 }, (_, i) => i * 7);
  const hasher = new RecordHasher();
  const print = (key: Uint8Array, value: Uint8Array): string => {
    const digest = new SetDigest();
    digest.add(hasher.hash({ ...RECORD, key, value }));
    return digest.toHex();
  };
  for (let from = 0; from < 20; from++) {
    const key = block.subarray(from, from + 5);
    const value = block.subarray(from + 5, from + 5 + from);
    expect(print(key, value)).toBe(print(Uint8Array.from(key), Uint8Array.from(value)));
  }
});

const RECORD: KvRecord = {
  key: bytes('key'),
  value: bytes('value'),
  createRevision: 2,
  modRevision: 3,
  version: 2,
  lease: 0n,
};

const CHANGED: readonly (readonly [field: string, record: KvRecord])[] = [
  ['key', { ...RECORD, key: bytes('kez') }],
  ['value', { ...RECORD, value: bytes('valuf') }],
  ['length of the value', { ...RECORD, value: bytes('value\0') }],
  ['border of key and value', { ...RECORD, key: bytes('keyv'), value: bytes('alue') }],
  ['create revision', { ...RECORD, createRevision: 3 }],
  ['create revision beyond 32 bits', { ...RECORD, createRevision: 2 + 2 ** 32 }],
  ['mod revision', { ...RECORD, modRevision: 2 }],
  ['mod revision beyond 32 bits', { ...RECORD, modRevision: 3 + 2 ** 32 }],
  ['version', { ...RECORD, version: 3 }],
  ['lease', { ...RECORD, lease: 1n }],
  ['high half of the lease', { ...RECORD, lease: 1n << 40n }],
  ['sign of the lease', { ...RECORD, lease: -1n }],
];

test.each(CHANGED)(
  'changing only the %s changes all four 32-bit words of the hash of a record',
  (_field, changed) => {
    const { a, b, c, d } = new RecordHasher().hash(RECORD);
    const other = new RecordHasher().hash(changed);
    expect([other.a === a, other.b === b, other.c === c, other.d === d]).toEqual([
      false,
      false,
      false,
      false,
    ]);
  },
);

function digestAt(clusterTimeMs: number, ...operations: readonly Operation[]): string {
  const store = new Store();
  store.runAt(clusterTimeMs, ...operations);
  return store.machine.digest();
}

test('the digest includes the revision and the cluster time, not the log index', () => {
  const gone = [put('a', '1'), remove(one('a'))];
  const digests = [
    digestAt(0),
    digestAt(1),
    digestAt(2 ** 32),
    digestAt(0, ...gone),
    digestAt(0, ...gone, ...gone),
  ];
  expect(new Set(digests).size).toBe(digests.length);
  const scalars = [
    hashScalars(1, 2, 3, BOOTSTRAPPED),
    hashScalars(2, 1, 3, BOOTSTRAPPED),
    hashScalars(1, 3, 2, BOOTSTRAPPED),
    hashScalars(1, 2, 3, { ...BOOTSTRAPPED, revision: 2 }),
    hashScalars(1, 2, 3, { ...BOOTSTRAPPED, idOffset: 1n }),
  ];
  expect(new Set(scalars.map(({ a, b, c, d }) => [a, b, c, d].join())).size).toBe(scalars.length);
  const store = new Store();
  const empty = store.machine.digest();
  store.run();
  store.run();
  expect(store.machine.digest()).toBe(empty);
  expect(empty).toMatch(/^[0-9a-f]{32}$/u);
});

test('a compaction changes the digest even if it removes no history', () => {
  const store = new Store();
  const before = store.machine.digest();
  store.run(compact(1));
  expect(store.machine.digest()).not.toBe(before);
});

test('equal states with equal histories have equal digests, whatever operations led to them', () => {
  const straight = new Store();
  straight.run(put('gone', 'x'), put('b', '1'), put('a', '2'), remove(one('gone')), put('c', '0'));
  const winding = new Store();
  winding.run(put('other', 'y'));
  winding.run(put('b', '1'), put('a', '2'), put('b', 'never', { conditions: [{ type: 'absent' }] }));
  winding.run(remove(one('other')), increment('c', 0n), increment('c', 0n));
  expect(winding.scan(ALL)).toEqual(straight.scan(ALL));
  expect(winding.machine.digest()).not.toBe(straight.machine.digest());
  straight.run(compact(5));
  winding.run(compact(5));
  expect(winding.machine.digest()).toBe(straight.machine.digest());
});

test('replaced, incremented and deleted records do not affect the digest after their history is compacted', () => {
  const empty = new SetDigest();
  empty.add(hashScalars(10, 0, 10, BOOTSTRAPPED));
  const store = new Store();
  store.run(
    put('a', 'one'),
    put('a', 'two'),
    increment('n', 1n),
    increment('n', 1n),
    put('b', ''),
    put('c', 'x'),
  );
  store.run(remove(one('a')), remove(one('b')), remove(ALL));
  expect(store.machine.revision).toBe(10);
  expect(store.machine.digest()).not.toBe(empty.toHex());
  store.run(compact(10));
  expect(store.machine.digest()).toBe(empty.toHex());
});

/** The compiler requires an entry for each new table. */
const TOUCHED: Readonly<Record<keyof KvTables, (tables: KvTables) => void>> = {
  records: ({ records }) => records.digest.add(LANES),
  history: ({ history }) => history.events.total.add(LANES),
  clocks: ({ clocks }) => clocks.advance(0, { pausedMs: 1, timeOfDay: null }, RULES['0.5']),
  imports: ({ imports }) => imports.digest.add(LANES),
  leases: ({ leases }) => leases.digest.add(LANES),
  leaseLimit: ({ leaseLimit }) => leaseLimit.set(7),
  sessions: ({ sessions }) => sessions.digest.add(LANES),
  fences: ({ fences }) => fences.digest.add(LANES),
  access: ({ access }) => access.digest.add(LANES),
  eventLog: ({ eventLog }) => eventLog.digest.add(LANES),
  logins: ({ logins }) => logins.digest.add(LANES),
};
const LANES = { a: 1, b: 2, c: 3, d: 4 };

test.each(Object.entries(TOUCHED))('the digest includes the table of %s', (_, touch) => {
  const state = new KvState();
  const before = state.digest();
  touch(state.tables);
  expect(state.digest()).not.toBe(before);
});
