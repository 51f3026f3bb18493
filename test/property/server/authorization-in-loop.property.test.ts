/**
 * Two nodes differ only in data that the rules hide from a principal. The principal sends both the same
 * messages, and must get the same responses and events. Unlike in authorization.property.test.ts, the real
 * loop decides what is allowed, and the test knows the meaning of each rule without the code that it tests.
 */
import { deepStrictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type {
  AnyQuery,
  Bytes,
  KvRecord,
  Operation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { keyToLatin1 } from '../../../src/kv/tables/key-text.ts';
import { toSequentialKey, waitQueuePrefix } from '../../../src/wire/keys/wait-queue-keys.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { runs } from '../../support/runs.ts';
import { LoopFixture } from '../../unit/server/loop/loop-fixture.ts';
import { anyKey, anyOperation, anyRange, anyReadTxn, anyScan, LEASES } from '../kv/arbitraries.ts';

/** The connections of `user:1` and `user:2`. The second may do everything. */
const APP = 1;
const OPS = 2;
const NOW = 600;
const LEASE_OF_OPS = 1n;
const NONE = /(?!)/u;

interface Form {
  readonly permissions: string;
  readonly readable: RegExp;
  readonly writable: RegExp;
}

const FORMS: readonly Form[] = [
  { permissions: 'read a* read b', readable: /^(?:a|b$)/u, writable: NONE },
  { permissions: 'readwrite a* write b*', readable: /^a/u, writable: /^[ab]/u },
  { permissions: 'readwrite "a"* readwrite b* read b64:gA==*', readable: /^[ab\x80]/u, writable: /^[ab]/u },
  { permissions: 'lock a readwrite ab', readable: /^(?:~lock\/a#|ab$)/u, writable: /^(?:~lock\/a#|ab$)/u },
  { permissions: 'queue a* read b*', readable: /^(?:~queue\/a|b)/u, writable: /^~queue\/a/u },
];

const anyWaitQueue = fc
  .tuple(fc.constantFrom('lock', 'queue'), fc.constantFrom('a', 'ab', 'b'))
  .map(([kind, name]) => waitQueuePrefix(kind, name));
/** Revision 1 is before all writes, so a later sequential put never creates this key. */
const anyStoredKey = fc.oneof(
  { weight: 3, arbitrary: anyKey },
  { weight: 1, arbitrary: anyWaitQueue.map((waitQueue) => toSequentialKey(waitQueue, 1)) },
);
const revision = fc.nat({ max: 12 });
const anyGet = fc.record({ type: fc.constant('get'), keys: fc.array(anyStoredKey, { maxLength: 2 }) });
const anyFilter = fc.record({
  minModRevision: revision,
  maxModRevision: revision,
  minCreateRevision: revision,
  maxCreateRevision: revision,
});

const anyQuery: fc.Arbitrary<AnyQuery> = fc.oneof(
  anyGet,
  anyScan,
  anyReadTxn,
  fc.record({
    type: fc.constant('historical'),
    revision,
    read: fc.oneof(anyGet, anyScan),
    filter: fc.option(anyFilter, { nil: undefined }),
  }),
  fc.record({ type: fc.constant('keyHistory'), key: anyKey, maxRevision: revision, limit: revision }),
  fc.record({ type: fc.constant('fenceVerify'), waitQueue: anyWaitQueue, token: revision }),
  fc.record({ type: fc.constant('leaseInspect'), id: fc.constantFrom(...LEASES), after: fc.constant(null) }),
  fc.record({ type: fc.constantFrom('leaseList', 'sessionList'), after: fc.constant(null), limit: revision }),
);

function put(key: Bytes, value: Bytes, more: { lease?: bigint; sequential?: true } = {}): Operation {
  return { type: 'put', key, value, conditions: [], returnPrevious: false, ...more };
}

function write(id: number, operation: Operation, session = 0n): ClientMessage {
  const sequence = session === 0n ? 0 : 1;
  return { type: 'write', id, timeoutMs: 5_000, session, sequence, operation: encodeOperation(operation) };
}

/** Makes a message. `session` belongs to the other principal, and its first response contains all keys. */
type Ask = (id: number, session: bigint) => ClientMessage;

const IN_SESSION: readonly Ask[] = [
  (id, session) => write(id, { type: 'resolve', session, sequence: 1 }),
  (id, session) => write(id, { type: 'leaseRenew', ids: [] }, session),
];

/** Random ranges are rarely allowed. Three of the five forms allow the keys that begin with `a`. */
const anyWatchedRange = fc.oneof(
  anyRange,
  fc.constant({ start: Uint8Array.of(0x61), end: Uint8Array.of(0x62) }),
);

const anyAsk: fc.Arbitrary<Ask> = fc.oneof(
  { weight: 4, arbitrary: anyOperation.map<Ask>((operation) => (id) => write(id, operation)) },
  anyWaitQueue.map<Ask>(
    (waitQueue) => (id) => write(id, put(waitQueue, Uint8Array.of(), { sequential: true })),
  ),
  {
    weight: 5,
    arbitrary: anyQuery.map<Ask>((query) => (id) => ({
      type: 'read',
      id,
      timeoutMs: 5_000,
      level: 'local',
      minRevision: 0,
      query,
    })),
  },
  {
    weight: 2,
    arbitrary: fc
      .record({ range: anyWatchedRange, from: fc.integer({ min: 1, max: 20 }), previous: fc.boolean() })
      .map<Ask>((watch) => (id) => ({
        type: 'watch',
        id,
        ...watch,
        filter: 'all',
        progressMs: 0,
        creditBytes: 1 << 20,
      })),
  },
  fc.constantFrom(...IN_SESSION),
);

class Node {
  readonly #fixture: LoopFixture;
  #id = 0;

  constructor({ permissions }: Form) {
    this.#fixture = new LoopFixture(['n1'], { stepsPerTurn: 10_000 });
    this.#fixture.settle(NOW);
    this.#fixture.setRules(`user ${APP} ${permissions}\nuser ${OPS} all`, NOW);
    this.#fixture.connect(OPS);
    this.send(OPS, (id) => write(id, { type: 'leaseGrant', id: LEASE_OF_OPS, ttlMs: 10_000 }));
  }

  /** Returns all that the node sends because of the message. */
  send(connection: number, message: (id: number) => ClientMessage): readonly ServerMessage[] {
    this.#id += 1;
    this.#fixture.receiveFromClient(message(this.#id), NOW, connection);
    for (let turns = 0; turns < 3; turns += 1) this.#fixture.settle(NOW);
    return this.#fixture.toClient.splice(0);
  }

  /** Returns the id of a new session of the other principal. */
  sessionWithAllKeys(): bigint {
    const [opened] = this.send(OPS, (id) => write(id, { type: 'sessionOpen', ttlMs: 10_000 }));
    if (opened?.type !== 'writeResponse' || opened.response.type !== 'sessionOpen') {
      expect.unreachable('it is open');
    }
    const { session } = opened.response;
    this.send(OPS, (id) => write(id, { type: 'txn', when: [], do: [ALL], otherwise: [] }, session));
    return session;
  }

  records(): readonly KvRecord[] {
    const result = this.#fixture.machine.query(ALL, { maxPageRecords: 1_000, maxPageBytes: 1 << 20 });
    return result.type === 'scan' ? result.records : expect.unreachable('a scan returns records');
  }
}

const ALL = {
  type: 'scan',
  range: { start: Uint8Array.of(), end: Uint8Array.of() },
  limit: 0,
  reverse: false,
  keysOnly: false,
  countOnly: false,
} as const;

/**
 * Writes a key on each node, and returns the messages of each. A principal may learn whether a key that it
 * can write exists.
 */
function putOnBoth(nodes: readonly Node[], form: Form, keys: readonly [Bytes, Bytes]): readonly unknown[] {
  const isAmong = (pattern: RegExp): boolean => keys.some((key) => pattern.test(keyToLatin1(key)));
  return nodes.map((node, at) => {
    const key = at === 0 || isAmong(form.readable) || isAmong(form.writable) ? keys[0] : keys[1];
    const value = Uint8Array.of(form.readable.test(keyToLatin1(key)) ? 0 : at);
    const lease = form.writable.test(keyToLatin1(key)) ? 0n : LEASE_OF_OPS;
    return node.send(OPS, (id) => write(id, put(key, value, { lease })));
  });
}

test('a principal receives nothing that depends on keys it may not read, and changes only keys it may write', async () => {
  const anyKeys = fc.tuple(anyStoredKey, anyStoredKey);
  const seen = new Set<string>();
  await fc.assert(
    fc.property(
      fc.constantFrom(...FORMS),
      fc.array(anyKeys, { minLength: 6, maxLength: 10 }),
      fc.array(fc.tuple(anyAsk, anyKeys), { minLength: 10, maxLength: 20 }),
      (form, before, steps) => {
        const nodes = [new Node(form), new Node(form)];
        for (const keys of before) putOnBoth(nodes, form, keys);
        const [session = 0n] = nodes.map((node) => node.sessionWithAllKeys());
        const unwritable = (): unknown =>
          nodes.map((node) => node.records().filter(({ key }) => !form.writable.test(keyToLatin1(key))));
        for (const [ask, keys] of steps) {
          const kept = unwritable();
          const [one = [], other] = nodes.map((node) => node.send(APP, (id) => ask(id, session)));
          deepStrictEqual(one, other);
          deepStrictEqual(unwritable(), kept);
          for (const { type } of one) seen.add(type);
          // Open watches of the principal get events for these writes.
          const [first, second] = putOnBoth(nodes, form, keys);
          deepStrictEqual(first, second);
        }
      },
    ),
    { numRuns: runs(100) },
  );
  expect([...seen]).toEqual(expect.arrayContaining(['writeResponse', 'readResponse', 'events', 'failed']));
});
