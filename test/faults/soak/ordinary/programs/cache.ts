/** One client changes a setting. Another follows it with one cache and one watch for the whole run. */
import { check, done, Program } from './program.ts';

const KEY = 'config/version';
const PAUSE_MS = 500;
const KEPT_WRITES = 1_000;

const program = new Program();
await using writer = await program.connect();
await using reader = await program.connect();
const cache = await reader.cache({ prefix: 'config/' }, { timeoutMs: 60_000 });
const watch = reader.watch(KEY, { timeoutMs: 60_000 });
await watch.started();
const writes: { readonly value: number; readonly atMs: number }[] = [];
let cached = 0;

await Promise.all([
  program.repeat(PAUSE_MS, write),
  program.repeat(PAUSE_MS, readCache).then(() => watch.close()),
  follow(),
]);

async function write(): Promise<void> {
  const { value } = await writer.increment(KEY);
  if (writes.push({ value: Number(value), atMs: performance.now() }) > KEPT_WRITES) writes.shift();
}

async function readCache(): Promise<void> {
  const currentAtMs = performance.now() - cache.ageMs;
  const value = Number(cache.get(KEY)?.text() ?? 0);
  const due = Math.max(cached, writes.findLast(({ atMs }) => atMs < currentAtMs)?.value ?? 0);
  check(value >= due, `the cache has version ${value}, and must have at least ${due}`);
  if (value > cached) done('changes in the cache');
  cached = value;
}

async function follow(): Promise<void> {
  let last = 0;
  for await (const { events } of watch) {
    for (const { entry } of events) {
      const value = Number(entry?.text() ?? 0);
      check(value === last + 1, `the watch reported version ${value} after ${last}`);
      last = value;
      done('events of the watch');
    }
  }
}
