/** A process of a fleet with the SDK; see fleet.ts. Exits when its standard input is closed. */
import inspector from 'node:inspector';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Db } from 'quorate-kv';

import { sdkOf, THIS_CHECKOUT } from '../checkout.ts';
import { epochMs } from '../generator.ts';
import type { Order, Status } from './fleet.ts';

const SHARED_KEY = 'shared';
const PREFIX = 'fleet/';
const REPORT_MS = 100;
const WRITE_INTERVAL_MS = 50;
const WRITE_TIMEOUT_MS = 2_000;

const {
  role,
  targets,
  startsMs,
  ttlMs,
  tls,
  isInspected,
  checkout = THIS_CHECKOUT,
}: Order = JSON.parse(process.argv[2] ?? '');
const { connect, QuorateError } = await sdkOf(checkout);
const status: Status = {
  watching: 0,
  losses: 0,
  registered: 0,
  deleted: 0,
  change: 0,
  reached: 0,
  changedAt: 0,
};

// Each client would warn about an outage that the benchmark causes.
process.removeAllListeners('warning');
if (isInspected === true) {
  inspector.open(0, '127.0.0.1');
  status.inspectorUrl = inspector.url() ?? '';
}
let reported = '';
setInterval(() => {
  const line = JSON.stringify(status);
  if (line !== reported) process.stdout.write(`${line}\n`);
  reported = line;
}, REPORT_MS);
const input = createInterface({ input: process.stdin }).on('close', () => process.exit(0));

await Promise.all(role === 'observer' ? [writeChanges(), watchRegistrations()] : startsMs.map(runClient));

async function runClient(startMs: number, index: number) {
  await sleep(startMs);
  const db = await connectToAll();
  const registered = db.keepRegistered(`${PREFIX}${process.pid}-${index}`, 'up', {
    ttlMs,
    onError({ code }) {
      if (code === 'LEASE_NOT_FOUND') status.losses += 1;
    },
  });
  await Promise.all([registered, watchChanges(db)]);
}

/**
 * Like etcd's client, does not wait for the connection, so that a slow start causes no second set of
 * handshakes.
 */
function connectToAll() {
  return connect(`quorate://${targets.join(',')}`, { tls, lazy: true });
}

async function watchChanges(db: Db) {
  const watch = db.watch(SHARED_KEY);
  await watch.started();
  status.watching += 1;
  for await (const { events } of watch) {
    for (const { entry } of events) countChange(entry?.version ?? 0);
  }
}

function countChange(change: number) {
  if (change < status.change) return;
  status.reached = change === status.change ? status.reached + 1 : 1;
  status.change = change;
  status.changedAt = epochMs();
}

async function watchRegistrations() {
  const db = await connectToAll();
  const keys = new Set<string>();
  for await (const { events } of db.watch({ prefix: PREFIX }, { from: 'snapshot' })) {
    for (const { type, key } of events) {
      if (type === 'put') keys.add(key);
      else if (keys.delete(key)) status.deleted += 1;
    }
    status.registered = keys.size;
  }
}

/**
 * Sends each change to one node after another until it is acknowledged, so that the SDK's failure detection
 * does not delay it. The number of a change is the key's version, so only one attempt succeeds and causes
 * events.
 */
async function writeChanges() {
  const options = { tls, lazy: true, discover: false, sessions: false, timeoutMs: WRITE_TIMEOUT_MS };
  const dbs = await Promise.all(targets.map((target) => connect(`quorate://${target}`, options)));
  // Connects now, so that the first change does not include a handshake. A failure only postpones that.
  await Promise.allSettled(dbs.map((db) => db.get(SHARED_KEY)));
  for await (const line of input) {
    const change = Number(line);
    for (let attempt = 0; status.change < change; attempt += 1) {
      void attemptChange(dbs[attempt % dbs.length], change);
      await sleep(WRITE_INTERVAL_MS);
    }
  }
}

async function attemptChange(db: Db | undefined, change: number) {
  try {
    await db?.put(SHARED_KEY, 'changed', { ifVersion: change - 1 });
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    // A failed condition means that another attempt has succeeded.
    if (error.code !== 'CONFLICT') return;
  }
  if (status.change >= change) return;
  status.change = change;
  status.changedAt = epochMs();
}
