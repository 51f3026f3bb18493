// Two tests for each service: one aims a fault at the weak spot, and one runs under random faults.
// Each needs a new cluster of either kind, and throws an AssertionError if it finds the bug.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, json, QuorateError } from 'quorate-kv';

/** @typedef {import('quorate-kv').Db} Db */
/** @typedef {import('quorate-kv/testing').TestCluster} Cluster */
/** @typedef {{ seed?: number | undefined, seconds: number }} Run */
/**
 * @template Service
 * @typedef {object} Checks
 * @property {(cluster: Cluster, service: Service) => Promise<void>} targeted
 * @property {(cluster: Cluster, service: Service, run: Run) => Promise<void>} chaos
 */

const PATIENT = { timeoutMs: 30_000 };
const slowCall = () => sleep(100);

/** @type {Checks<import('./services.mjs').IssueInvoice>} */
export const invoices = {
  async targeted(cluster, issue) {
    await using a = await startInstance(cluster);
    await using b = await startInstance(cluster);
    /** @type {number[]} */
    const numbers = [];
    await issue(a.db, 'shop', async () => {
      await a.link.cut(); // a loses its lock while it prints
      numbers.push(await issue(b.db, 'shop', slowCall), await issue(b.db, 'shop', slowCall));
      await a.link.heal();
    }).catch(ignoreOutage);
    numbers.push(await issue(b.db, 'shop', slowCall));
    assert(new Set(numbers).size === numbers.length, `the invoices have the numbers ${numbers.join(', ')}`);
  },

  async chaos(cluster, issue, run) {
    await using a = await startInstance(cluster);
    await using b = await startInstance(cluster);
    await using observer = await connect(cluster.url, PATIENT);
    // With several shops, an instance nearly always holds a lock when a fault begins.
    const clerks = ['north', 'east', 'south', 'west'].flatMap((shop) =>
      [a, b].map(({ db }) => ({ db, shop })),
    );
    await repeatUnderChaos(cluster, run, clerks, async ({ db, shop }) => {
      await issue(db, shop, () => sleep(100 + 200 * Math.random())).catch(ignoreOutage);
      // The version of a key counts its writes, and each must have stored a new number.
      const last = await observer.get(`last-invoice/${shop}`);
      assert(
        last?.text() === last?.version.toString(),
        `${shop} has stored ${last?.version} invoices, the last with the number ${last?.text()}`,
      );
    });
  },
};

/** @type {Checks<import('./services.mjs').Deposit>} */
export const payments = {
  async targeted(cluster, deposit) {
    await using a = await startInstance(cluster);
    await deposit(a.db, 'account', 'first');
    await a.link.dropResponses();
    await Promise.all([deposit(a.db, 'account', 'second'), sleep(1_500).then(() => a.link.heal())]);
    await expectValue(a.db, 'account', 2);
  },

  async chaos(cluster, deposit, run) {
    await using a = await startInstance(cluster);
    await using b = await startInstance(cluster);
    await using observer = await connect(cluster.url, PATIENT);
    await repeatUnderChaos(cluster, run, [a.db, b.db], async (db, id) => {
      await deposit(db, `accounts/${id}`, id);
      await expectValue(observer, `accounts/${id}`, 1);
      await sleep(20);
    });
  },
};

/** @type {Checks<import('./services.mjs').GiveBonus>} */
export const bonuses = {
  async targeted(cluster, giveBonus) {
    await using a = await startInstance(cluster);
    await using b = await startInstance(cluster);
    await queueOf(b.db).push('ada');
    await giveBonus(a.db, await queueOf(a.db).take({ ttlMs: 1_000 }), async () => {
      await a.link.cut(); // a seems to crash in the middle of the job, so b gets it
      await giveBonus(b.db, await queueOf(b.db).take(), slowCall);
      await a.link.heal();
    }).catch(ignoreOutage);
    await expectValue(b.db, 'points/ada', 1);
  },

  async chaos(cluster, giveBonus, run) {
    await using a = await startInstance(cluster);
    await using b = await startInstance(cluster);
    await using producer = await connect(cluster.url, PATIENT);
    await using workers = new AsyncDisposableStack();
    for (const { db } of [a, b]) {
      const stop = new AbortController();
      const options = { ttlMs: 1_000, signal: stop.signal, onError: () => {} };
      const worker = queueOf(db).work((job) => giveBonus(db, job, slowCall), options);
      workers.defer(() => worker);
      workers.defer(() => stop.abort());
    }
    // Four jobs at a time keep both workers busy.
    await repeatUnderChaos(cluster, run, Array(4).fill(producer), async (db, customer) => {
      const { id } = await queueOf(db).push(customer);
      while (await queueOf(db).get(id)) await sleep(50);
      await expectValue(db, `points/${customer}`, 1);
    });
  },
};

/** Returns a client with a link of its own. @param {Cluster} cluster */
async function startInstance(cluster) {
  const link = await cluster.link();
  const db = await connect(link.url, PATIENT);
  return { link, db, [Symbol.asyncDispose]: () => db.close() };
}

/**
 * Repeats `step` for each client until one throws or the time is up. Each call gets a unique ID.
 * @template Client
 * @param {Cluster} cluster
 * @param {Run} run
 * @param {Client[]} clients
 * @param {(client: Client, id: string) => Promise<void>} step
 */
async function repeatUnderChaos(cluster, { seed, seconds }, clients, step) {
  let endMs = performance.now() + seconds * 1_000;
  const repeat = async (/** @type {Client} */ client) => {
    while (performance.now() < endMs) await step(client, crypto.randomUUID());
  };
  await cluster.chaos({ seed }, () => Promise.all(clients.map(repeat)).finally(() => (endMs = 0)));
}

/** @param {Db} db */
function queueOf(db) {
  return db.withCodec(json()).queue('bonuses', { maxAttempts: 100, backoffMs: 10 });
}

/** @param {Db} db @param {string} key @param {number} expected */
async function expectValue(db, key, expected) {
  const value = Number((await db.get(key))?.text());
  assert(value === expected, `${key} is ${value} instead of ${expected}`);
}

/** A service may fail during a fault, as long as it corrupts nothing. @param {unknown} error */
function ignoreOutage(error) {
  if (!QuorateError.is(error)) throw error;
  return undefined;
}
