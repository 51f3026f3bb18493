/**
 * A program in a pod that uses the SDK with its defaults: it counts, reads the count, holds a lock and
 * watches. It prints one line of JSON with its totals after each round.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'quorate-kv';

const PAUSE_MS = 100;
const LOCK = 'load';

const db = await connect(String(process.env['QUORATE_ENDPOINTS']), {
  tls: String(process.env['QUORATE_TLS']),
});
const lock = await db.lock(LOCK);
const changes = db.watch('count');
await changes.started();
const totals = { counted: 0, watched: 0, slowestMs: 0, failures: /** @type {string[]} */ ([]) };
await Promise.all([count(), watch()]);

async function count() {
  for (;;) {
    const begunAt = performance.now();
    try {
      const { value, revision } = await db.increment('count');
      totals.counted += 1;
      if (value !== BigInt(totals.counted)) throw new Error(`increment ${totals.counted} returned ${value}`);
      if ((await db.get('count'))?.modRevision !== revision) {
        throw new Error(`a read missed revision ${revision}`);
      }
      if (!(await db.verify(lock)).holds) throw new Error('the lock is lost');
    } catch (error) {
      if (totals.failures.length < 10) totals.failures.push(`${new Date().toISOString()} ${String(error)}`);
    }
    totals.slowestMs = Math.max(totals.slowestMs, performance.now() - begunAt);
    await pause(PAUSE_MS);
    process.stdout.write(`${JSON.stringify(totals)}\n`);
  }
}

async function watch() {
  for await (const { events } of changes) totals.watched += events.length;
  throw new Error('the watch has ended');
}
