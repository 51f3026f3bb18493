/**
 * A process with candidates of an election, to be killed or paused (SIGSTOP). Its arguments are
 * `URL ELECTION COUNT TTL_MS`. Each elected candidate writes its token to the key that is named after the
 * election until a write is rejected, and then becomes a candidate again. Prints JSON lines to standard
 * output:
 *
 *   {"led": 42}        the first write was acknowledged
 *   {"rejected": 42}   a write was too late: FENCED
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type LockHandle, QuorateError } from 'quorate-kv';

const WRITE_EVERY_MS = 20;

const [url = '', name = '', count = '', ttlMs = ''] = process.argv.slice(2);
const db = await connect(url);
await Promise.all(Array.from({ length: Number(count) }, stand));

async function stand(): Promise<void> {
  for (;;) {
    const waits = { ttlMs: Number(ttlMs), timeoutMs: Number.POSITIVE_INFINITY };
    await lead(await db.election(name).campaign(`${process.pid}`, waits));
  }
}

/** Ignores `lost`, so that only the store prevents late writes. */
async function lead(leadership: LockHandle): Promise<void> {
  const { token } = leadership;
  for (let told = false; ; await pause(WRITE_EVERY_MS)) {
    try {
      await db.put(name, `${token}`, { fence: leadership });
      if (!told) say({ led: token });
      told = true;
    } catch (error) {
      if (!QuorateError.is(error)) throw error;
      if (error.code === 'FENCED') return say({ rejected: token });
    }
  }
}

function say(news: object): void {
  process.stdout.write(`${JSON.stringify(news)}\n`);
}
