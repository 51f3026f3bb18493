/**
 * The Arguments contract: an option means the same everywhere, and no option or argument of a write is
 * ignored.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import * as importing from '../../../src/client/import/index.ts';
import * as browser from '../../../src/client/index.browser.ts';
import * as sdk from '../../../src/client/index.ts';
import * as msgpack from '../../../src/client/msgpack/index.ts';
import * as server from '../../../src/server/index.ts';
import * as testing from '../../../src/testing/index.ts';
import { fakeIo } from '../../unit/cli/fake-io.ts';
import { CALL, HELD, NONE, noop, openSdkSubjects, RANGE, type Subject } from './sdk-subjects.ts';

const data = await mkdtemp(path.join(tmpdir(), 'quorate-arguments-'));
const cluster = await testing.startTestCluster({ nodes: 3 });
const node = await server.startNode({ id: 'n1', data, port: 0, diskReserveBytes: 0, logLevel: 'silent' });
const db = await sdk.connect(node.url, { timeoutMs: 30_000 });

afterAll(async () => {
  await db.close();
  await Promise.all([node.stop(), cluster.close()]);
  await rm(data, { recursive: true });
});

const { subjects, tx, lease, cache } = await openSdkSubjects(db);

const REJECTED = /^(?:INVALID_ARGUMENT|CONFIG_INVALID)$/u;
const CONNECT = `${CALL} tls accessToken user password lazy discover retry sessions clusterId clientName`;

const API: Readonly<Record<string, Subject>> = {
  sdk: { target: sdk, methods: { connect: [[node.url, {}], CONNECT], json: [[undefined]] } },
  browser: { target: browser, methods: { connect: [[node.url, {}], CONNECT], json: [[undefined]] } },
  import: {
    target: importing,
    methods: { importKeys: [[db, [], {}], `${CALL} prune allowEmpty ifAbsent dryRun onProgress fence`] },
  },
  msgpack: { target: msgpack, methods: { msgpack: [[undefined]] } },
  ...subjects,
  server: { target: server, methods: { startNode: [[{ id: 'n1', data, port: 0 }], 'id data port log tls'] } },
  node: { target: node, methods: { init: [[{}], `${CALL} minUptimeMs access`], status: NONE, stop: NONE } },
  testing: {
    target: testing,
    methods: {
      startTestCluster: [[{}], 'nodes settings'],
      startContainerCluster: [[{}], 'nodes settings image'],
    },
  },
  cluster: {
    target: cluster,
    methods: {
      leader: NONE,
      killLeader: NONE,
      kill: [['n1']],
      restart: [['n1']],
      partition: [['n1']],
      cutLink: [['n1', 'n2']],
      isolateClients: [['n1']],
      delayPeers: [[0]],
      advanceTime: [[0]],
      link: NONE,
      heal: NONE,
      close: NONE,
    },
    // Its options come first. test-cluster-faults.test.ts checks them.
    internal: ['chaos'],
  },
};

/** The calls that run until they are stopped. An abort finishes them without an error. */
const STOPPED_BY_SIGNAL = new Set([
  'db.watch',
  'cache.changes',
  'election.observe',
  'db.keepRegistered',
  'election.lead',
  'queue.work',
]);

/** The calls that only read. They do not count their arguments. */
const READS = new Set(
  Object.entries({
    entry: 'text json',
    tx: 'get getMany scan count',
    cache: 'get waitFor changes',
    leases: 'get limit list',
    sessions: 'list',
    fences: 'list verify',
    election: 'leader observe',
    queue: 'counts isPaused get list deadLetters schedules',
    db: 'get getWithMetadata getMany history scan count watch cache lockStatus listLocks listQueues verify',
  }).flatMap(([subject, methods]) => methods.split(' ').map((method) => `${subject}.${method}`)),
);

/** The reads for which a number alone in place of the options is a limit or a revision, and not an index. */
const REJECTS_BARE_INDEX = new Set(['db.scan', 'db.watch', 'tx.scan']);

const ROWS = Object.entries(API).flatMap(([subject, { target, methods }]) =>
  Object.entries(methods).map(([method, [args, options]]) => {
    const call = (...given: unknown[]): Promise<string> =>
      outcomeOf(() => Reflect.apply(Object(target)[method], target, given));
    const withOptions = (added: object): Promise<string> =>
      call(...args.slice(0, -1), { ...Object(args.at(-1)), ...added });
    return { name: `${subject}.${method}`, args, options: options?.split(' ') ?? [], call, withOptions };
  }),
);
const ALL_OPTIONS = [...new Set(ROWS.flatMap(({ options }) => options)), 'misspelled'];

/**
 * Returns the error code of a call, or `ok`. For an iterable, it reads one item, and returns `yielded` if
 * there is one.
 */
async function outcomeOf(call: () => unknown): Promise<string> {
  try {
    const result = Object(await call());
    const first = await result[Symbol.asyncIterator]?.().next();
    return first?.done === false ? 'yielded' : 'ok';
  } catch (error) {
    return sdk.QuorateError.is(error) ? error.code : String(error);
  }
}

function methodsOf(target: object | null): string[] {
  if (target === null || target === Object.prototype) return [];
  // The exports of a module are getters.
  const isModule = Symbol.toStringTag in target;
  const own = Object.entries(Object.getOwnPropertyDescriptors(isModule ? { ...target } : target))
    .filter(
      ([name, { value }]) =>
        typeof value === 'function' && !['constructor', 'toJSON', 'QuorateError'].includes(name),
    )
    .map(([name]) => name);
  return [...own, ...methodsOf(Object.getPrototypeOf(target))];
}

const cli = async (...args: string[]): Promise<string> => {
  const code = await runCli(args, fakeIo({ env: { QUORATE_ENDPOINTS: node.url, HOME: data } }));
  return { 0: 'ok', 4: 'CONFLICT' }[code] ?? String(code);
};

test.each(Object.entries(API))(
  'the table has every method of %s',
  (_, { target, methods, internal = [] }) => {
    expect(new Set([...Object.keys(methods), ...internal])).toEqual(new Set(methodsOf(Object(target))));
  },
);

describe.each(['ifRevision', 'ifVersion'])('%s 0 requires an absent key', (option) => {
  const condition: sdk.KeyConditions = { [option]: 0 };
  const http = async (method: string, key: string): Promise<string> => {
    const { status } = await fetch(`${node.consoleUrl}v1/kv/${key}?${option}=0`, { method });
    return { 200: 'ok', 412: 'CONFLICT' }[status] ?? String(status);
  };
  const writes: Record<string, (key: string) => Promise<string>> = {
    put: (key) => outcomeOf(() => db.put(key, 'v', condition)),
    delete: (key) => outcomeOf(() => db.delete(key, condition)),
    'txn-put': (key) => outcomeOf(() => db.txn({ do: [{ put: key, value: 'v', ...condition }] })),
    'txn-delete': (key) => outcomeOf(() => db.txn({ do: [{ delete: key, ...condition }] })),
    'http-put': (key) => http('PUT', key),
    'http-delete': (key) => http('DELETE', key),
    'cli-put': (key) => cli('put', key, 'v', `--if-${option.slice(2).toLowerCase()}`, '0'),
  };

  test.each(Object.entries(writes))('in %s', async (name, write) => {
    const key = `${option}-${name}`;
    expect(await write(key)).toBe('ok');
    await db.put(key, 'present');
    expect(await write(key)).toBe('CONFLICT');
  });
});

test('transact can put a key of the maximum length into a range that it has deleted', async () => {
  const range = { prefix: 'longest/' };
  await db.put('longest/z', '');
  await db.transact((open) => {
    open.delete(range);
    open.put(range.prefix.padEnd(32 * 1024, 'k'), '');
  });
  expect((await db.delete(range)).deleted).toBe(1);
});

describe('a fractional duration', () => {
  const TTL = { ttlMs: 60_000.5 };

  test('is rounded up in the TTL of a lease', async () => {
    await using renewed = await db.lease(TTL);
    for (const { id, ttlMs } of [renewed, await db.leases.grant(TTL)]) {
      expect([ttlMs, (await db.leases.get(id))?.ttlMs]).toEqual([60_001, 60_001]);
    }
  });

  test.each<[string, (key: string) => Promise<unknown>]>([
    ['put', (key) => db.put(key, 'v', TTL)],
    ['touch', (key) => db.put(key, 'v').then(() => db.touch(key, TTL))],
    ['increment', (key) => db.increment(key, 1, TTL)],
    ['a put of txn', (key) => db.txn({ do: [{ put: key, value: 'v', ...TTL }] })],
    ['an increment of txn', (key) => db.txn({ do: [{ increment: key, ...TTL }] })],
    ['tx.put', (key) => db.transact((open) => open.put(key, 'v', TTL))],
    ['tx.increment', (key) => db.transact((open) => open.increment(key, 1, TTL))],
  ])('is accepted as the TTL of %s', async (name, write) => {
    await write(`fraction/${name}`);
    expect((await db.get(`fraction/${name}`))?.remainingMs).toBeGreaterThan(0);
  });

  test('is rounded up in the TTL of a key, even below a millisecond', async () => {
    const remainingMs = await db.transact(async (open) => {
      open.put('fraction/short', 'v', { ttlMs: 0.2 });
      return (await open.get('fraction/short'))?.remainingMs;
    });
    expect(remainingMs).toBe(1);
  });

  test('is accepted by locks, elections, workers, watches, caches and bounded reads', async () => {
    const jobs = db.queue('fraction');
    await jobs.push('job');
    await (await db.lock('fraction', TTL)).release();
    await (await db.semaphore('fraction', 1).acquire(TTL)).release();
    await (await db.election('fraction').campaign('v', TTL)).release();
    await (await jobs.take(TTL)).done();
    await jobs.work(noop, { ...TTL, jobTimeoutMs: 1_000.5, signal: AbortSignal.abort() });
    (await db.cache(RANGE, { confirmMs: 1_000.5 })).close();
    await using watch = db.watch('k', { progress: 1_000.5 });
    await watch.started();
    expect(await db.get('k', { level: 'bounded', maxStalenessMs: 60_000.5 })).toBeDefined();
  });
});

test('an abort finishes a waiting loop over cache.changes, and leaves the cache open', async () => {
  const stop = new AbortController();
  const next = cache.changes({ signal: stop.signal }).next();
  stop.abort();
  expect(await next).toMatchObject({ done: true });
  expect(cache.size).toBe(1);
});

test('a revoke with invalid options leaves the lease renewing', async () => {
  expect(await outcomeOf(() => lease.revoke({ timeoutMs: -1 }))).toMatch(REJECTED);
  expect(lease.remainingMs).toBeGreaterThan(0);
});

test('partition isolates every group, and rejects a node that is in two', async () => {
  expect(await cluster.partition('n1', 'n2')).toEqual(cluster.nodes.slice(0, 2));
  await expect(cluster.leader()).rejects.toMatchObject({ code: 'NO_QUORUM' });
  await using client = await sdk.connect(cluster.url);
  await expect(client.put('k', 'v', { timeoutMs: 300 })).rejects.toBeInstanceOf(sdk.QuorateError);
  await cluster.partition(['n1'], ['n2', 'n3']);
  expect((await cluster.leader()).id).not.toBe('n1');
  await expect(cluster.partition(['n1', 'n2'], 'n2')).rejects.toThrow('n2 is in more than one group');
});

test.each(['heal', 'killLeader', 'leader'] as const)('cluster.%s rejects a node', async (method) => {
  for (const given of ['n1', cluster.nodes[0], ['n1']]) {
    expect(await outcomeOf(() => Reflect.apply(cluster[method], cluster, [given]))).toMatch(REJECTED);
  }
});

describe.each(ROWS.filter(({ options }) => options.length > 0))(
  '$name',
  ({ name, args, options, call, withOptions }) => {
    test('rejects the options of other methods', async () => {
      // `undefined` is a valid value of most options, so only the name can cause the error.
      for (const option of ALL_OPTIONS.filter((each) => !options.includes(each))) {
        expect(await withOptions({ [option]: name === 'server.startNode' ? 1 : undefined }), option).toMatch(
          REJECTED,
        );
      }
    });

    test('rejects an invalid value of each option', async () => {
      for (const option of options) {
        for (const value of [Number.NaN, -1, [[]], ...(option === 'after' ? [] : [null])]) {
          expect(await withOptions({ [option]: value }), `${option}: ${String(value)}`).toMatch(REJECTED);
        }
      }
    });

    test('rejects other values in place of the options', async () => {
      const acceptsIndex = READS.has(name) && args.length > 1 && !REJECTS_BARE_INDEX.has(name);
      for (const value of [
        ...(acceptsIndex ? [] : [5]),
        -1,
        1.5,
        'text',
        true,
        null,
        noop,
        [],
        new Map(),
        new Date(),
        AbortSignal.abort(),
        Promise.resolve({}),
      ]) {
        expect(await call(...args.slice(0, -1), value), Object.prototype.toString.call(value)).toMatch(
          REJECTED,
        );
      }
    });
  },
);

// An attempt has only one outcome, so `job.done` also stands for `fail` and `giveBack`.
test.each(ROWS.filter(({ name, options }) => options.includes('signal') && !/fail|giveBack/u.test(name)))(
  '$name honors an aborted signal',
  async ({ name, withOptions }) => {
    expect(await withOptions({ signal: AbortSignal.abort() })).toBe(
      STOPPED_BY_SIGNAL.has(name) ? 'ok' : 'ABORTED',
    );
  },
);

test.each(ROWS.filter(({ name }) => !READS.has(name)))(
  '$name rejects an extra argument',
  async ({ args, call }) => {
    const options = [{ timeoutMs: 1000 }, { signal: AbortSignal.abort() }];
    for (const extra of args.length === 0 ? options : [...options, 'text', 5, noop]) {
      expect(await call(...args, extra)).toMatch(REJECTED);
    }
  },
);

describe.each(ROWS.filter(({ name }) => READS.has(name)))('$name', ({ name, args, options, call }) => {
  test('ignores an extra argument', async () => {
    // The loops that wait for a change end only when they are aborted.
    const given = STOPPED_BY_SIGNAL.has(name)
      ? [...args.slice(0, -1), { signal: AbortSignal.abort() }]
      : args;
    for (const extra of [['text'], [5], [5, []], [new Set()]]) {
      expect(await call(...given, ...extra)).toMatch(/^(?:ok|yielded)$/u);
    }
  });

  test('rejects an unknown option', async () => {
    const required = options.length === 0 ? args : args.slice(0, -1);
    expect(await call(...required, { misspelled: 1 })).toMatch(REJECTED);
  });
});

test.each(
  ROWS.filter(
    ({ name, args, options }) =>
      READS.has(name) && args.length === (options.length === 0 ? 1 : 2) && name !== 'db.watch',
  ),
)('$name can be the callback of map, with or without the array', async ({ name, args: [first], call }) => {
  const expected = await call(first);
  expect(expected).toMatch(/^(?:ok|yielded)$/u);
  expect(await Promise.all([first, first].map(call))).toEqual([expected, expected]);
  // Like `p-map`, `Array.from` passes only the element and its index.
  if (!REJECTS_BARE_INDEX.has(name)) {
    expect(await Promise.all(Array.from([first, first], call))).toEqual([expected, expected]);
  }
});

test('watch can be the callback of map', async () => {
  await using watch: sdk.Watch = Reflect.apply(db.watch.bind(db), null, ['watched', 0, ['watched']]);
  await watch.started();
  await db.put('watched', 'v');
  expect(await watch[Symbol.asyncIterator]().next()).toMatchObject({
    value: { events: [{ key: 'watched' }] },
  });
});

test('a write rejects the index that p-map passes', async () => {
  for (const { name, args, call } of ROWS.filter((row) => /^(?:db|tx)\.delete$/u.test(row.name))) {
    expect(await call(args[0], 0), name).toMatch(REJECTED);
  }
});

test('a method can be the callback of map or forEach', async () => {
  expect(await Promise.all(['n1'].map(cluster.partition.bind(cluster)))).toEqual([[cluster.nodes[0]]]);
  expect(await Promise.all([HELD].map(db.lease.bind(db)))).toMatchObject([HELD]);
  for (const { name, args, call } of ROWS.filter(
    (row) => row.args.length === 1 && row.options.length === 0,
  )) {
    expect(await Promise.all(args.map(call)), name).toEqual(['ok']);
  }
  new Set(['k']).forEach(tx.delete.bind(tx));
  const keys = [1, 2, 3].map((byte) => Uint8Array.of(byte));
  expect(() => Reflect.apply(tx.delete.bind(tx), null, keys)).toThrow('too many arguments');
});

// These calls close the shared objects, so they come last.
test.for(
  ROWS.filter(({ name }) => /\.(?:close|release|resign|stop|heal)$/u.test(name)).filter(
    ({ args }) => args.length === 0,
  ),
)('$name can be an event listener or a test hook', async ({ call }, context) => {
  for (const event of [
    ['SIGTERM', 15],
    [0],
    [new Event('abort')],
    [new Error('failed')],
    [{ type: 'stop' }],
    [context],
  ]) {
    expect(await call(...event)).toBe('ok');
  }
});
