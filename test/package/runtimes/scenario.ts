/**
 * What a program does with the SDK. Every runtime runs this file, so it uses only JavaScript and
 * `AbortController`.
 */
import type * as Sdk from '../../../src/client/index.ts';
import type { msgpack as Msgpack } from '../../../src/client/msgpack/index.ts';

/** Resolves with `ok`, or rejects with the first difference. */
export async function scenario(
  sdk: typeof Sdk,
  msgpack: typeof Msgpack,
  url: string,
  options: Sdk.ConnectOptions = {},
): Promise<string> {
  const db = await sdk.connect(url, options);
  try {
    const prefix = `${Math.random()}/`;
    await textAndBytes(db.namespace(prefix));
    await codecs(sdk, msgpack, db.namespace(prefix));
    await watchAndLock(db, prefix);
    await queue(sdk, db, prefix);
    await errors(sdk, db, prefix);
    return 'ok';
  } finally {
    await db.close();
  }
}

type Keys = Sdk.Keyspace<Sdk.Value, Uint8Array>;

async function textAndBytes(keys: Keys): Promise<void> {
  const text = '\uFEFFGrüße 😀 '.repeat(20);
  await keys.put('schlüssel 🔑', text);
  const entry = await keys.get('schlüssel 🔑');
  same('text', [entry?.key, entry?.text()], ['schlüssel 🔑', text]);
  const large = Uint8Array.from({ length: 300_000 }, (_, at) => at % 251);
  await keys.put(Uint8Array.of(0xff, 0), large.subarray(7));
  const value = (await keys.get(Uint8Array.of(0xff, 0)))?.value;
  same('bytes', [value instanceof Uint8Array, value?.length], [true, large.length - 7]);
  same(
    'first wrong byte',
    value?.findIndex((byte, at) => byte !== large[at + 7]),
    -1,
  );
  await Promise.all(Array.from({ length: 100 }, async () => await keys.increment('count', 1n)));
  same('count', (await keys.get('count'))?.text(), '100');
}

async function codecs(sdk: typeof Sdk, msgpack: typeof Msgpack, keys: Keys): Promise<void> {
  await keys.withCodec(sdk.json()).put('json', { a: ['ü'] });
  same('json', (await keys.withCodec(sdk.json()).get('json'))?.value, { a: ['ü'] });
  // In Jest, a Buffer and the bytes of a TextEncoder come from outside the sandbox.
  const bytes = typeof TextEncoder === 'undefined' ? Uint8Array.of(97) : new TextEncoder().encode('a');
  const buffer = typeof Buffer === 'undefined' ? bytes : Buffer.from('a');
  const written = { at: new Date(5), tags: new Set(['ä'.repeat(70)]), bytes, buffer };
  const packed = keys.withCodec(msgpack<typeof written>());
  await packed.put('packed', written);
  const read = (await packed.get('packed'))?.value ?? fail('the key is missing');
  same(
    'msgpack',
    [read.at.getTime(), [...read.tags], [...read.bytes], [...read.buffer]],
    [5, [...written.tags], [97], [97]],
  );
  same('msgpack Buffer', read.buffer.toString(), buffer.toString());
  await keys.put(buffer, bytes);
  same('foreign bytes', (await keys.get('a'))?.text(), 'a');
}

async function watchAndLock(db: Sdk.Db, prefix: string): Promise<void> {
  const { revision } = await db.put(`${prefix}before`, '');
  const lock = await db.lock(`${prefix}lock`);
  await db.put(`${prefix}watched`, 'fenced', { fence: lock });
  await lock.release();
  for await (const { events } of db.watch(`${prefix}watched`, { from: revision })) {
    same('watch', events[0]?.entry?.text(), 'fenced');
    break;
  }
}

async function queue(sdk: typeof Sdk, db: Sdk.Db, prefix: string): Promise<void> {
  const jobs = db.namespace(prefix).withCodec(sdk.json<{ to: string }>()).queue('mail');
  await jobs.push({ to: 'ü' }, { runAt: new Date(), backoffMs: 1 });
  const controller = new AbortController();
  const seen: unknown[] = [];
  await jobs.work(
    ({ attempt, value, lastError }) => {
      if (attempt === 1) throw new Error('again');
      seen.push(value, lastError?.includes('again'));
      controller.abort();
    },
    { signal: controller.signal },
  );
  same('job', seen, [{ to: 'ü' }, true]);
}

async function errors(sdk: typeof Sdk, db: Sdk.Db, prefix: string): Promise<void> {
  const codeOf = async (call: Promise<unknown>): Promise<unknown> =>
    await call.then(
      () => 'no error',
      (error: unknown) =>
        error instanceof sdk.QuorateError && error instanceof Error ? error.code : String(error),
    );
  same('conflict', await codeOf(db.put(`${prefix}before`, '', { ifAbsent: true })), 'CONFLICT');
  const controller = new AbortController();
  const aborted = codeOf(db.get(`${prefix}before`, { signal: controller.signal }));
  controller.abort();
  same('abort', await aborted, 'ABORTED');
  same('no node', await codeOf(sdk.connect('quorate://127.0.0.1:2', { timeoutMs: 200 })), 'UNAVAILABLE');
}

function same(what: string, actual: unknown, expected: unknown): void {
  const got = JSON.stringify(actual);
  const wanted = JSON.stringify(expected);
  if (got !== wanted) fail(`${what}: ${got} instead of ${wanted}`);
}

function fail(message: string): never {
  throw new Error(message);
}
