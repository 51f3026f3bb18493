/**
 * The load generator, a separate process. Reads one order (JSON) from its argument and prints lines for generator.mjs:
 * `begin` and `end` around the measured window, `ack NUMBER BEGUN ANSWERED` for each put if the order asks for it, and
 * finally the result as JSON. Ends early when its standard input does. drivers/etcd-load.go does the same in Go.
 * @typedef {object} Driver
 * @property {(key: string, value: Uint8Array, timeoutMs: number) => Promise<unknown>} put
 * @property {(key: string) => Promise<unknown>} [get] linearizable
 * @property {(key: string) => Promise<unknown>} [localGet] from one node's own state
 * @property {(prefix: string, hear: (value: Uint8Array) => void) => Promise<unknown>} [watch] resolves once it has begun
 * @property {() => Promise<unknown>} close
 *
 * @typedef {(targets: readonly string[]) => Promise<Driver>} OpenDriver
 *
 * @typedef {object} Order
 * @property {string} contender
 * @property {readonly string[]} targets
 * @property {'put' | 'get' | 'localGet'} operation
 * @property {number} putShare of the operations; the others are `operation`
 * @property {'sequential' | 'uniform' | 'zipf'} keys
 * @property {number} firstKey
 * @property {number} valueBytes
 * @property {number} outstanding in a closed loop: so many requests at any time
 * @property {number} clients who share them, each with connections of its own
 * @property {number} perSecond above 0: an open loop, which begins so many whatever comes back
 * @property {number} timeoutMs later answers do not count
 * @property {number} warmupMs
 * @property {number} measureMs
 * @property {number} count above 0: end after so many requests
 * @property {boolean} tellAcks
 * @property {number} watchers of all keys, in the same client
 *
 * @typedef {{ seconds: number, offered: number, done: number, failed: number, p50Ms: number, p99Ms: number, maxMs: number, events: number, delayP50Ms: number, delayP99Ms: number }} Result
 */
import { randomBytes } from 'node:crypto';

import { percentile } from '../support/figures.mjs';
import { Audience, stamped } from './audience.mjs';
import { keyChooser, keyOf } from './keys.mjs';

/**
 * Loaded on demand, so that a driver's cost does not affect the others. @type {Readonly<Record<string, () => Promise<{
 * open: OpenDriver }>>>}
 */
const DRIVERS = {
  copies: () => import('./drivers/echo.mjs'),
  echo: () => import('./drivers/echo.mjs'),
  etcd3: () => import('./drivers/etcd3.mjs'),
  level: () => import('./drivers/level.mjs'),
  quorate: () => import('./drivers/quorate.mjs'),
  redis: () => import('./drivers/redis.mjs'),
  rules: () => import('./drivers/quorate.mjs'),
  zookeeper: () => import('./drivers/zookeeper.mjs'),
  nats: () => import('./drivers/nats.mjs'),
};

/** @type {Order} */
const order = JSON.parse(process.argv[2] ?? '');
const openDriver = DRIVERS[order.contender];
if (openDriver === undefined) throw new Error(`no driver for ${order.contender}`);
const { open } = await openDriver();
const drivers = await Promise.all(Array.from({ length: order.clients }, () => open(order.targets)));
const values = Array.from({ length: 64 }, () => new Uint8Array(randomBytes(order.valueBytes)));
const nextKey = keyChooser(order.keys, order.firstKey);

let ended = false;
process.stdin.once('end', () => (ended = true)).resume();

const tally = {
  measuring: false,
  begunAt: 0,
  endedAt: 0,
  begun: 0,
  settled: 0,
  offered: 0,
  done: 0,
  failed: 0,
};
/** @type {number[]} */
const latenciesMs = [];

const audience = new Audience(() => tally.measuring);
await audience.gather(driverFor(0), order.watchers);

const windowBegins = setTimeout(beginWindow, order.warmupMs);
await (order.perSecond > 0 ? openLoop() : closedLoop());
clearTimeout(windowBegins);
endWindow();
process.stdout.write(`${JSON.stringify(result())}\n`);
await Promise.all(drivers.map((driver) => driver.close()));
process.exit(0);

function beginWindow() {
  tally.measuring = true;
  tally.begunAt = performance.now();
  process.stdout.write('begin\n');
  setTimeout(endWindow, order.measureMs);
}

function endWindow() {
  ended = true;
  if (!tally.measuring) return;
  tally.measuring = false;
  tally.endedAt = performance.now();
  process.stdout.write('end\n');
}

/** @returns {Result} */
function result() {
  const { offered, done, failed, begunAt, endedAt } = tally;
  return {
    seconds: (endedAt - begunAt) / 1_000,
    offered,
    done,
    failed,
    p50Ms: percentile(latenciesMs, 0.5),
    p99Ms: percentile(latenciesMs, 0.99),
    maxMs: percentile(latenciesMs, 1),
    ...audience.result(),
  };
}

function isOver() {
  return ended || (order.count > 0 && tally.begun >= order.count);
}

async function closedLoop() {
  await Promise.all(Array.from({ length: order.outstanding }, (_, lane) => askAnew(driverFor(lane))));
}

/** @param {number} number */
function driverFor(number) {
  const driver = drivers[number % drivers.length];
  if (driver === undefined) throw new Error('no driver is open');
  return driver;
}

/** Sends the next request as soon as the last one is answered. @param {Driver} driver */
async function askAnew(driver) {
  while (!isOver()) {
    // After an immediate rejection, this lets the event loop read answers. Otherwise the loop would never yield.
    if (!(await request(driver))) await new Promise((resolve) => setImmediate(resolve));
  }
}

/**
 * Limits unanswered requests to those that begin within one timeout; further ones count as offered and refused. Also
 * limits the requests of one turn to those of ten milliseconds: otherwise a generator that is late would never read a
 * response.
 */
async function openLoop() {
  const startedAt = performance.now();
  const maxUnanswered = Math.max(1_000, (order.perSecond * order.timeoutMs) / 1_000);
  let due = 0;
  while (!isOver()) {
    const dueByNow = ((performance.now() - startedAt) / 1_000) * order.perSecond;
    for (const until = Math.min(dueByNow, due + order.perSecond / 100); due < until && !isOver(); due += 1) {
      if (tally.begun - tally.settled < maxUnanswered) void request(driverFor(due));
      else if (tally.measuring) tally.offered += 1;
    }
    // Sleeps at low rates, because the measured processes need the processors.
    const nextMs = ((due + 1) / order.perSecond) * 1_000 - (performance.now() - startedAt);
    await new Promise((resolve) => setTimeout(resolve, Math.max(1, nextMs)));
  }
}

/**
 * Updates the counters. Resolves to false if the request failed. It is not an async function: in an overload most
 * requests are refused, and the nodes need the processors.
 * @param {Driver} driver @returns {Promise<boolean>}
 */
function request(driver) {
  const number = tally.begun;
  tally.begun += 1;
  if (tally.measuring) tally.offered += 1;
  const key = nextKey();
  const begunAt = performance.now();
  return operationFor(driver, number, key).then(() => answered(key, begunAt), rejected);
}

/** @param {number} key @param {number} begunAt */
function answered(key, begunAt) {
  const now = performance.now();
  tally.settled += 1;
  if (order.tellAcks) process.stdout.write(`ack ${key} ${epoch(begunAt)} ${epoch(now)}\n`);
  if (tally.measuring && now - begunAt <= order.timeoutMs) {
    tally.done += 1;
    latenciesMs.push(now - begunAt);
  }
  return true;
}

function rejected() {
  tally.settled += 1;
  if (tally.measuring) tally.failed += 1;
  return false;
}

/** @param {Driver} driver @param {number} number @param {number} key @returns {Promise<unknown>} */
function operationFor(driver, number, key) {
  const name = keyOf(key);
  const value = values[number % values.length] ?? new Uint8Array();
  const isPut = order.operation === 'put' || (order.putShare > 0 && Math.random() < order.putShare);
  if (isPut) return driver.put(name, order.watchers > 0 ? stamped(value) : value, order.timeoutMs);
  const read = driver[order.operation];
  if (read === undefined) throw new Error(`${order.contender} has no ${order.operation}`);
  return read(name, value, order.timeoutMs);
}

/** @param {number} now */
function epoch(now) {
  return (performance.timeOrigin + now).toFixed(3);
}
