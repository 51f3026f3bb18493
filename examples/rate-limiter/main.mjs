import { setTimeout } from 'node:timers/promises';

import { connect } from 'quorate';

const db = await connect(process.argv[2] ?? 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420');

/**
 * Returns true if one more request is allowed.
 * @param {string} key @param {bigint} limit @param {number} windowMs
 */
async function passes(key, limit, windowMs) {
  for (;;) {
    const counted = await db.txn({ when: [{ key, operator: '>', version: 0 }], do: [{ increment: key }] });
    if (counted.succeeded) return counted.results[0].value <= limit;
    // The first request of a window creates its key. If two requests come at once, only one succeeds.
    const lease = await db.leases.grant({ ttlMs: windowMs });
    await db.txn({ when: [{ key, version: 0 }], do: [{ put: key, value: '0', lease }] });
  }
}

for (;;) {
  console.log((await passes('limits/api', 5n, 1_000)) ? 'passed' : 'rejected');
  await setTimeout(20);
}
