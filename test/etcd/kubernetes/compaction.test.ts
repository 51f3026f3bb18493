/**
 * The API server compacts once per interval, to the revision of one interval before. Default retention must
 * keep everything after that revision, even beyond its budget of 32 MiB for older history.
 * `QUORATE_KUBERNETES_COMPACTION=default` uses the API server's default interval, and takes 16 minutes.
 *
 * @module-tag long
 * @module-tag kubernetes
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';

import { report } from '../../support/report.ts';
import { ApiError, type ApiList } from './support/api.ts';
import { ControlPlane } from './support/control-plane.ts';
import { networkOfFile } from './support/network.ts';
import { Store } from './support/store.ts';

const IS_DEFAULT = process.env['QUORATE_KUBERNETES_COMPACTION'] === 'default';
const INTERVAL_MS = IS_DEFAULT ? 300_000 : 20_000;
/** Up to 75 MiB of history per interval. */
const WRITES_PER_INTERVAL = 150;
const SECRET_BYTES = 512 * 1_024;
const READS_PER_INTERVAL = 30;
const LARGE_SECRETS = '/api/v1/namespaces/kube-public/secrets';
const SMALL_SECRETS = '/api/v1/namespaces/default/secrets';
const CACHES_BUILT = 'apiserver_watch_cache_initializations_total';
const GONE = 410;

interface Write {
  readonly revision: number;
  readonly atMs: number;
}

const network = networkOfFile();
let store: Store;
let plane: ControlPlane;

beforeAll(async () => {
  store = await Store.start(network(), { kind: 'quorate', nodes: 1 });
  plane = await ControlPlane.plan(network());
  await plane.startApiServer(store, {
    // Without a cache, lists and watches of Secrets reach the store.
    'watch-cache-sizes': 'secrets#0',
    vmodule: 'compact=4',
    ...(IS_DEFAULT ? {} : { 'etcd-compaction-interval': `${INTERVAL_MS}ms` }),
  });
  await plane.api.create(LARGE_SECRETS, { metadata: { name: 'large' } });
  for (const name of ['a', 'b']) await plane.api.create(SMALL_SECRETS, { metadata: { name } });
});

test('every revision stays readable until the API server compacts it', { timeout: 1_200_000 }, async () => {
  const cachesBefore = await plane.api.metric(CACHES_BUILT);
  const endsAtMs = performance.now() + 3 * INTERVAL_MS;
  const writes: Write[] = [];
  const agesMs: number[] = [];
  const repeat = async (timesPerInterval: number, step: () => Promise<unknown>) => {
    while (performance.now() < endsAtMs) await Promise.all([step(), pause(INTERVAL_MS / timesPerInterval)]);
  };

  await Promise.all([
    repeat(WRITES_PER_INTERVAL, async () => writes.push(await write())),
    repeat(READS_PER_INTERVAL, async () => {
      const compacted = await compactedByApiServer();
      const [oldest, next] = writes.filter(({ revision }) => revision >= compacted);
      if (oldest === undefined || next === undefined) return;
      try {
        await expectHistory(oldest, next);
        agesMs.push(performance.now() - oldest.atMs);
      } catch (error) {
        const isGone = error instanceof ApiError && error.status === GONE;
        if (!isGone || oldest.revision >= (await compactedByApiServer())) throw error;
      }
    }),
  ]);

  const lines = plane.apiServerLog.filter((line) => /compact|too old resource/iu.test(line));
  for (const line of lines) report(line);
  report(`${(writes.length * SECRET_BYTES) / 2 ** 20} MiB written`);
  report(`${agesMs.length} lists and watches, at revisions up to ${Math.round(Math.max(...agesMs))} ms old`);
  expect(lines.filter((line) => /^[EW].* compact\.go:/u.test(line))).toEqual([]);
  expect(await compactedByApiServer()).toBeGreaterThan(writes[0]?.revision ?? Infinity);
  expect(Math.max(...agesMs)).toBeGreaterThan(INTERVAL_MS);
  expect(await plane.api.metric(CACHES_BUILT)).toBe(cachesBefore);
});

/** Overwrites the large Secret, and then a small one that is cheap to read. Returns the second write. */
async function write(): Promise<Write> {
  await plane.api.replace(`${LARGE_SECRETS}/large`, secret('large', SECRET_BYTES));
  const { metadata } = await plane.api.replace(`${SMALL_SECRETS}/b`, secret('b', 16));
  return { revision: Number(metadata.resourceVersion), atMs: performance.now() };
}

/** Checks a paginated list at one write, and that a watch from there begins with the next write. */
async function expectHistory({ revision }: Write, next: Write): Promise<void> {
  const { metadata } = await plane.api.get<{ metadata: { continue: string } }>(
    `${SMALL_SECRETS}?limit=1&resourceVersion=${revision}&resourceVersionMatch=Exact`,
  );
  const { items } = await plane.api.get<ApiList>(`${SMALL_SECRETS}?limit=1&continue=${metadata.continue}`);
  expect(items[0]?.metadata.resourceVersion).toBe(String(revision));

  for await (const event of plane.api.watch(SMALL_SECRETS, String(revision), AbortSignal.timeout(60_000))) {
    if (event.type === 'ERROR') throw new ApiError(GONE, event.object.message);
    expect(event.object.metadata.resourceVersion).toBe(String(next.revision));
    return;
  }
  throw new Error(`the watch from revision ${revision} ended without an event`);
}

/** Returns the revision that the API server records before it compacts, or 0 before its first compaction. */
async function compactedByApiServer(): Promise<number> {
  return Number(await store.etcdctl('get', 'compact_rev_key', '--print-value-only'));
}

function secret(name: string, bytes: number) {
  return { metadata: { name }, data: { value: randomBytes(bytes).toString('base64') } };
}
