/**
 * A program that holds a lock and writes under it, to be paused in the meantime (SIGSTOP):
 *
 *   node test/faults/scenarios/lock-holder.ts URL LOCK GUARDED TTL_MS
 *
 * Reads one command per line from standard input, and answers each with a line of JSON.
 *
 *   lock          {"token": 7}
 *   write VALUE   {"code": null}, or FENCED if another program holds the lock
 */
import { createInterface } from 'node:readline';
import { connect, QuorateError } from 'quorate-kv';

const [url = '', name = '', guarded = '', ttlMs = ''] = process.argv.slice(2);
const db = await connect(url, { discover: false });
const lease = await db.lease({ ttlMs: Number(ttlMs) });
const waitQueue = `~lock/${name}#`;
let token = 0;
say({ lease: String(lease.id) });

for await (const line of createInterface({ input: process.stdin })) {
  const [word, value = ''] = line.split(' ');
  if (word === 'lock') {
    // Does the same as db.lock, but without waiting.
    token = (await db.put(waitQueue, waitQueue, { sequential: true, lease })).revision;
    say({ token });
  } else {
    say({ code: await written(value) });
  }
}
process.exit(0);

/** Ignores the state of its lock, so that only the store can reject the write. */
async function written(value: string) {
  try {
    await db.put(guarded, value, { fence: { lock: name, token } });
    return null;
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}

function say(response: object) {
  process.stdout.write(`${JSON.stringify(response)}\n`);
}
