/**
 * Applies one disk fault to real nodes that serve 20 registrations, a lock whose holder has died, and a
 * client that alternates puts and gets. Prints one line of JSON for each fault.
 *
 *   node scripts/bench/disk-faults.mjs [--checkout BUILT_CHECKOUT] [FAULT...]
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { median } from '../../test/support/trials/figures.mjs';
import { sdkOf, THIS_CHECKOUT } from './checkout.mjs';
import { setFsyncDelay } from './contenders/delay-fsync.mjs';
import { startQuorate } from './contenders/quorate.mjs';

const REGISTRATIONS = 20;
const TTL_MS = 10_000;
const FAULT_MS = 60_000;
const HANG_MS = 14_000;
const RECOVERY_MS = 15_000;
const CALL_TIMEOUT_MS = 15_000;

/**
 * @typedef {import('./contenders/list.mjs').Server} Server
 * @typedef {(leader: Server, followers: readonly Server[]) => Promise<unknown>} Fault
 * @type {Readonly<Record<string, Fault>>}
 */
const FAULTS = {
  none: () => sleep(HANG_MS),
  'hang-all': (leader, followers) => hang([leader, ...followers], HANG_MS),
  'hang-followers': (_, followers) => hang(followers, HANG_MS),
  'hang-standalone': (leader) => hang([leader], HANG_MS),
  'slow-leader-one-down': (leader, followers) => slowAfterKill(followers.slice(1), [leader], 2_500),
  'slow-follower-one-down': (_, followers) => slowAfterKill(followers.slice(1), followers.slice(0, 1), 2_500),
  'slow-voter-leader-down': (leader, followers) => slowAfterKill([leader], followers.slice(1), 5_000),
  'slow-voters-leader-down': (leader, followers) => slowAfterKill([leader], followers, 5_000),
  'stalling-leader': async (leader) => {
    for (let elapsedMs = 0; elapsedMs < FAULT_MS / 2; elapsedMs += 2_000) {
      await hang([leader], 1_500);
      await sleep(500);
    }
  },
};

const { values: flags, positionals } = parseArgs({
  options: { checkout: { type: 'string', default: THIS_CHECKOUT } },
  allowPositionals: true,
});
// The clients warn about the outages that this script causes.
process.removeAllListeners('warning');
const { connect } = await sdkOf(flags.checkout);
for (const name of positionals.length > 0 ? positionals : Object.keys(FAULTS)) {
  const fault = FAULTS[name];
  if (fault === undefined) throw new Error(`unknown fault ${name}; use ${Object.keys(FAULTS).join(', ')}`);
  const result = await measure(fault, name.endsWith('standalone') ? 1 : 3);
  process.stdout.write(`${JSON.stringify({ fault: name, ...result })}\n`);
}

/** @param {Fault} fault @param {number} nodes */
async function measure(fault, nodes) {
  const cluster = await startQuorate({ nodes, checkout: flags.checkout, canDelayFsync: true });
  const url = `quorate://${cluster.servers.map((server) => cluster.addressOf(server)).join(',')}`;
  const db = await connect(url, { timeoutMs: CALL_TIMEOUT_MS });
  const holders = await Promise.all(Array.from({ length: REGISTRATIONS }, () => connect(url)));
  try {
    let possibleLosses = 0;
    const onError = () => void (possibleLosses += 1);
    for (const [at, holder] of holders.entries()) {
      void holder.keepRegistered(`live/${at}`, '', { ttlMs: TTL_MS, onError });
    }
    while ((await db.count({ prefix: 'live/' })) < REGISTRATIONS) await sleep(100);
    const { revision } = await db.put('dead', '', { lease: await db.leases.grant({ ttlMs: TTL_MS }) });
    const leader = await cluster.leader();
    const termBefore = await cluster.term();

    const startedAt = performance.now();
    const stop = new AbortController();
    const deletions = recordDeletions(db, revision, stop.signal);
    const calls = callRepeatedly(db, stop.signal);
    await fault(
      leader,
      cluster.servers.filter((server) => server !== leader),
    );
    const endedAt = performance.now();
    await sleep(RECOVERY_MS);
    stop.abort();

    const deletedAt = await deletions;
    const during = (await calls).filter(({ at }) => at < endedAt);
    const served = during.filter(({ isServed, at, tookMs }) => isServed && at + tookMs < endedAt);
    const latePuts = served.filter(({ isPut, at }) => isPut && at > (startedAt + endedAt) / 2);
    return {
      elections: (await cluster.term()) - termBefore,
      deletedRegistrations: deletedAt.size - Number(deletedAt.has('dead')),
      possibleLosses,
      deadLeaseExpiredAfterMs: Math.round((deletedAt.get('dead') ?? Number.NaN) - startedAt),
      servedDuringFault: served.length,
      failedDuringFault: during.filter(({ isServed }) => !isServed).length,
      firstPutAfterMs: Math.round(firstCompletedAt(served.slice(2)) - startedAt),
      medianPutInSecondHalfMs: Math.round(median(latePuts.map(({ tookMs }) => tookMs))),
    };
  } finally {
    await Promise.all([db, ...holders].map((client) => client.close()));
    await cluster.stop();
  }
}

/** @param {readonly { isPut: boolean, at: number, tookMs: number }[]} calls */
function firstCompletedAt(calls) {
  return Math.min(...calls.filter(({ isPut }) => isPut).map(({ at, tookMs }) => at + tookMs));
}

/**
 * Returns when each key was deleted.
 * @param {import('quorate-kv').Db} db
 * @param {number} from
 * @param {AbortSignal} signal
 */
async function recordDeletions(db, from, signal) {
  /** @type {Map<string, number>} */
  const deletedAt = new Map();
  for await (const { events } of db.watch({ prefix: '' }, { from, signal })) {
    for (const { type, key } of events) if (type !== 'put') deletedAt.set(key, performance.now());
  }
  return deletedAt;
}

/**
 * Sends ten calls per second without waiting for responses.
 * @param {import('quorate-kv').Db} db
 * @param {AbortSignal} signal
 */
async function callRepeatedly(db, signal) {
  /** @type {Promise<{ isPut: boolean, isServed: boolean, at: number, tookMs: number }>[]} */
  const calls = [];
  while (!signal.aborted) {
    const isPut = calls.length % 2 === 0;
    const at = performance.now();
    const ended = (/** @type {boolean} */ isServed) => ({
      isPut,
      isServed,
      at,
      tookMs: performance.now() - at,
    });
    const call = isPut ? db.put(`load/${calls.length}`, '') : db.get('load/0');
    calls.push(
      call.then(
        () => ended(true),
        () => ended(false),
      ),
    );
    await sleep(100);
  }
  return await Promise.all(calls);
}

/** Makes every fsync wait until `forMs` from now. @param {readonly Server[]} servers @param {number} forMs */
async function hang(servers, forMs) {
  const untilMs = performance.now() + forMs;
  while (performance.now() < untilMs) {
    await setDelays(servers, Math.ceil(untilMs - performance.now()));
    await sleep(50);
  }
  await setDelays(servers, 0);
}

/** @param {readonly Server[]} killed @param {readonly Server[]} slow @param {number} delayMs */
async function slowAfterKill(killed, slow, delayMs) {
  await setDelays(slow, delayMs);
  for (const { pid } of killed) process.kill(pid, 'SIGKILL');
  await sleep(FAULT_MS);
  await setDelays(slow, 0);
}

/** @param {readonly Server[]} servers @param {number} delayMs */
async function setDelays(servers, delayMs) {
  await Promise.all(servers.map((server) => setFsyncDelay(server, delayMs)));
}
