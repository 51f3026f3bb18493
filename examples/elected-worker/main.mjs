import { setTimeout } from 'node:timers/promises';

import { connect } from 'quorate';

const db = await connect(process.argv[2]);

console.log('standing by');
await db.election('counter').lead(`process ${process.pid}`, count, { ttlMs: 2_000 });

async function count(leadership, signal) {
  console.log(`leading with token ${leadership.token}`);
  try {
    while (!signal.aborted) {
      const { value } = await db.increment('count', 1, { fence: leadership });
      console.log(`count ${value}`);
      await setTimeout(500, undefined, { signal });
    }
  } finally {
    console.log('standing by again');
  }
}
