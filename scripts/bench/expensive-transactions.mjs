/**
 * Measures how much one user's range transactions delay another user. Prints one line for each load, and
 * exits with 1 if the median put takes 250 ms, a lock is lost, or a dead 10 s lease lives for 15 s.
 *
 *   node scripts/bench/expensive-transactions.mjs [--checkout DIR] [--follower] [--clients 1,16] [LOAD...]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { sdkOf, THIS_CHECKOUT } from './checkout.mjs';
import { startQuorate } from './contenders/quorate.mjs';

const PASSWORD = 'benchmark';
const TTL_MS = 10_000;
const MAX_EXPIRY_MS = 15_000;
const MAX_MEDIAN_MS = 250;
/** The requests in flight of each client, unless there is only one client. */
const PIPELINE_DEPTH = 8;
const COMPARISON = /** @type {const} */ ({ prefix: 'keys/a/', operator: '>', modRevision: 0 });
const when = Array.from({ length: 128 }, () => COMPARISON);

/** @type {Record<string, (db: import('quorate-kv').Db) => Promise<unknown>>} */
const LOADS = {
  none: () => sleep(100),
  read: (db) => db.txn({ when, do: [] }),
  write: (db) => db.txn({ when, do: [{ put: 'own', value: '' }] }),
  // These stay just below the limit of compared keys.
  'legal-read': (db) => db.txn({ when: when.slice(0, 7), do: [] }),
  'legal-write': (db) => db.txn({ when: when.slice(0, 7), do: [{ put: 'own', value: '' }] }),
  count: (db) => db.transact(async (tx) => tx.put(`keys/c/${await tx.count({ prefix: 'keys/' })}`, '')),
  'large-value': (db) => compareValues(db, 128, { key: 'large/0' }),
  'large-values': (db) => compareValues(db, 64, { prefix: 'large/' }),
  // The range is still empty when the comparisons arrive.
  'late-fill': async (db) => {
    const prefix = `late/${Math.random()}/`;
    const puts = Array.from({ length: 10_000 }, (_, at) => ({ put: `${prefix}${at}`, value: '' }));
    const late = Array.from({ length: 16 }, () => ({ ...COMPARISON, prefix }));
    await Promise.all([
      // These keep the other requests in the leader's queue.
      ...Array.from({ length: 4 }, () => compareValues(db, 128, { key: 'large/0' })),
      ...Array.from({ length: 80 }, () => db.txn({ do: puts.splice(0, 125) })),
      ...Array.from({ length: 100 }, () => db.txn({ when: late, do: [{ put: 'own', value: '' }] })),
    ]);
  },
};

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    checkout: { type: 'string', default: THIS_CHECKOUT },
    follower: { type: 'boolean', default: false },
    clients: { type: 'string', default: '1,16' },
  },
});
const { connect, QuorateError } = await sdkOf(flags.checkout);
const cluster = await startQuorate({ checkout: flags.checkout });
try {
  await enableRules(cluster.addressOf(await cluster.leader()));
  await fill('keys/a/', 34_000);
  await fill('keys/b/', 166_000);
  const root = await connectAs('root');
  await root.put('large/0', new Uint8Array(1_000_000));
  await root.close();
  for (const clients of flags.clients.split(',').map(Number)) {
    for (const [name, load] of Object.entries(LOADS)) {
      if (positionals.length > 0 && !positionals.includes(name)) continue;
      const result = await measure(load, clients);
      process.stdout.write(`${JSON.stringify({ name, clients, ...result })}\n`);
      if (result.medianMs >= MAX_MEDIAN_MS || result.isLockLost || result.expiryMs === null) {
        process.exitCode = 1;
      }
    }
  }
} finally {
  await cluster.stop();
}

/** @param {import('quorate-kv').Db} db @param {number} length @param {{ key: string } | { prefix: string }} target */
function compareValues(db, length, target) {
  const comparison = /** @type {const} */ ({ ...target, operator: '!=', value: '' });
  return db.txn({ when: Array.from({ length }, () => comparison), do: [{ put: 'own', value: '' }] });
}

/** Adds the users `root` and `bench`, and enables RBAC. @param {string} address */
async function enableRules(address) {
  const { derivePasswordKey } = await import(
    new URL('../../dist/server/access/authentication/passwords.js', import.meta.url).href
  );
  const { hash: passwordHash } = await derivePasswordKey(PASSWORD);
  const user = 'bench';
  const role = 'bench';
  const changes = [
    { type: 'addUser', user: 'root', passwordHash },
    { type: 'grantRole', user: 'root', role: 'root' },
    { type: 'addUser', user, passwordHash },
    { type: 'addRole', role },
    { type: 'grant', role, grant: { permission: 'readwrite', keys: { start: '', end: null } } },
    { type: 'grantRole', user, role },
    { type: 'setEnabled', isOn: true },
  ];
  const request = { method: 'POST', headers: { 'quorate-request': '1' }, body: JSON.stringify(changes) };
  const response = await fetch(`http://${address}/v1/access`, request);
  if (!response.ok) throw new Error(`the rules were rejected: ${await response.text()}`);
}

/** @param {string} user */
async function connectAs(user) {
  const leader = await cluster.leader();
  const server = cluster.servers.find((each) => flags.follower && each !== leader) ?? leader;
  const options = { user, password: PASSWORD, discover: false };
  return await connect(`quorate://${cluster.addressOf(server)}`, options);
}

/** @param {string} prefix @param {number} count */
async function fill(prefix, count) {
  const db = await connectAs('root');
  for (let first = 0; first < count; first += 1_000) {
    const puts = Array.from({ length: 1_000 }, (_, at) => ({ put: `${prefix}${first + at}`, value: '' }));
    await Promise.all(Array.from({ length: 8 }, () => db.txn({ do: puts.splice(0, 125) })));
  }
  await db.close();
}

/** @param {(typeof LOADS)[string]} load @param {number} clientCount */
async function measure(load, clientCount) {
  const other = await connectAs('root');
  const clients = await Promise.all(Array.from({ length: clientCount }, () => connectAs('bench')));
  const lock = await other.lock(`lock-${Date.now()}`, { ttlMs: TTL_MS, timeoutMs: 60_000 });
  const { id } = await other.leases.grant({ ttlMs: TTL_MS });
  await other.put('dead', '', { lease: id });
  const begunAt = performance.now();
  /** @type {number | null} */
  let expiryMs = null;
  const isRunning = () => expiryMs === null && performance.now() - begunAt < MAX_EXPIRY_MS;
  /** @type {Record<string, number>} */
  const outcomes = {};
  // Each client sends one burst. Encoding more would block this process, and so the other user, for seconds.
  const isBurst = load === LOADS['late-fill'];
  const depth = clientCount === 1 || isBurst ? 1 : PIPELINE_DEPTH;
  const loops = clients.flatMap((db) =>
    Array.from({ length: depth }, async () => {
      while (isRunning()) {
        const outcome = await outcomeOf(load(db));
        outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
        if (isBurst) return;
      }
    }),
  );
  const awaitExpiry = async () => {
    while (isRunning()) {
      if ((await other.get('dead').catch(() => null)) === undefined) {
        expiryMs = Math.round(performance.now() - begunAt);
      }
      await sleep(200);
    }
  };
  const [puts] = await Promise.all([timePuts(other, isRunning), awaitExpiry()]);
  const result = { ...puts, isLockLost: lock.lost.aborted, expiryMs, outcomes: { ...outcomes } };
  await Promise.all([...loops, ...[other, ...clients].map((db) => db.close())]);
  return result;
}

/** @param {import('quorate-kv').Db} db @param {() => boolean} isRunning */
async function timePuts(db, isRunning) {
  const begunAt = performance.now();
  const latenciesMs = [];
  let failed = 0;
  while (isRunning()) {
    const sentAt = performance.now();
    if ((await outcomeOf(db.put('other', ''))) !== 'ok') failed += 1;
    latenciesMs.push(Math.round(performance.now() - sentAt));
  }
  latenciesMs.sort((a, b) => a - b);
  return {
    medianMs: latenciesMs[latenciesMs.length >> 1] ?? Infinity,
    maxMs: latenciesMs.at(-1),
    perSecond: Math.round((10_000 * latenciesMs.length) / (performance.now() - begunAt)) / 10,
    failed,
  };
}

/** @param {Promise<unknown>} call */
async function outcomeOf(call) {
  try {
    await call;
    return 'ok';
  } catch (error) {
    if (QuorateError.is(error)) return error.code;
    throw error;
  }
}
