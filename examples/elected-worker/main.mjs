import { setTimeout } from 'node:timers/promises';
import { connect } from 'quorate-kv';

const db = await connect(process.argv[2]);

console.log('standing by');
await db.election('counter').lead(
  `process ${process.pid}`,
  async (leadership, signal) => {
    console.log(`leading with token ${leadership.token}`);
    signal.addEventListener('abort', () => console.log('standing by again'));
    while (!signal.aborted) {
      const { value } = await db.increment('count', 1, { fence: leadership });
      console.log(`count ${value}`);
      await setTimeout(500, undefined, { signal });
    }
  },
  { ttlMs: 2_000 },
);
