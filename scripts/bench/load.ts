/**
 * The load generator, a separate process. Reads one order (JSON) from its argument and prints lines for
 * generator.ts: `begin` and `end` around the measured window, `ack NUMBER BEGUN ANSWERED` for each put if
 * the order asks for it, and finally the result as JSON. Ends early when its standard input does.
 * drivers/etcd-load.go does the same in Go.
 */
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';

import { percentile } from '../../test/support/trials/figures.ts';
import type { Driver } from './drivers/contract.ts';
import { open } from './drivers/quorate.ts';
import { keyChooser, keyOf } from './keys.ts';
import type { Call, Order, Result } from './load-protocol.ts';
import { stamped, WatchLoad } from './watch-load.ts';

/** The requests of one order. */
class Load {
  readonly #order: Order;
  readonly #drivers: readonly Driver[];
  readonly #values: readonly Uint8Array[];
  readonly #nextKey: () => number;
  #ended = false;
  readonly #early = { until: 0, done: 0 };
  readonly #tally = {
    measuring: false,
    begunAt: 0,
    endedAt: 0,
    begun: 0,
    settled: 0,
    offered: 0,
    done: 0,
    failed: 0,
  };
  readonly #latenciesMs: number[] = [];
  readonly #calls: Call[] = [];
  #lastError: (Error & { code?: string }) | null = null;
  readonly #watchLoad = new WatchLoad(() => this.#tally.measuring);

  constructor(order: Order, drivers: readonly Driver[]) {
    this.#order = order;
    this.#drivers = drivers;
    this.#values = Array.from({ length: 64 }, () => new Uint8Array(randomBytes(order.valueBytes)));
    this.#nextKey = keyChooser(order.keys, order.firstKey, order.keySpace);
  }

  async run(): Promise<Result> {
    await this.#watchLoad.gather(this.#driverFor(0), this.#order.watchers);
    this.#early.until = performance.now() + this.#order.earlyMs;
    const windowBegins = setTimeout(() => this.#beginWindow(), this.#order.warmupMs);
    await (this.#order.perSecond > 0 ? this.#openLoop() : this.#closedLoop());
    clearTimeout(windowBegins);
    this.#endWindow();
    return this.#result();
  }

  #beginWindow() {
    this.#tally.measuring = true;
    this.#tally.begunAt = performance.now();
    process.stdout.write('begin\n');
    setTimeout(() => this.#endWindow(), this.#order.measureMs);
  }

  #endWindow() {
    this.#ended = true;
    if (!this.#tally.measuring) return;
    this.#tally.measuring = false;
    this.#tally.endedAt = performance.now();
    process.stdout.write('end\n');
  }

  #result(): Result {
    const { offered, done, failed, begunAt, endedAt } = this.#tally;
    return {
      seconds: (endedAt - begunAt) / 1_000,
      early: this.#early.done,
      offered,
      done,
      failed,
      p50Ms: percentile(this.#latenciesMs, 0.5),
      p99Ms: percentile(this.#latenciesMs, 0.99),
      maxMs: percentile(this.#latenciesMs, 1),
      ...this.#watchLoad.result(),
      lastError: this.#lastError === null ? '' : `${this.#lastError.code}: ${this.#lastError.message}`,
      calls: this.#calls,
    };
  }

  #isOver() {
    return (
      this.#ended ||
      process.stdin.readableEnded ||
      (this.#order.count > 0 && this.#tally.begun >= this.#order.count)
    );
  }

  async #closedLoop() {
    await Promise.all(
      Array.from({ length: this.#order.outstanding }, (_, lane) => this.#askAnew(this.#driverFor(lane))),
    );
  }

  #driverFor(number: number) {
    const driver = this.#drivers[number % this.#drivers.length];
    if (driver === undefined) throw new Error('no driver is open');
    return driver;
  }

  /** Sends the next request as soon as the last one is answered. */
  async #askAnew(driver: Driver) {
    while (!this.#isOver()) {
      // After an immediate rejection, this lets the event loop read responses. Otherwise the loop would never
      // yield.
      if (!(await this.#request(driver))) await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /**
   * Limits unanswered requests to those that begin within one timeout; further ones count as offered and
   * rejected. Also limits the requests of one turn to those of ten milliseconds: otherwise a generator that
   * is late would never read a response.
   */
  async #openLoop() {
    const startedAt = performance.now();
    const maxUnanswered = Math.max(1_000, (this.#order.perSecond * this.#order.timeoutMs) / 1_000);
    const timeOf = (call: number) => startedAt + (1_000 * call) / this.#order.perSecond;
    const recordings: Promise<void>[] = [];
    let due = 0;
    while (!this.#isOver()) {
      const dueByNow = ((performance.now() - startedAt) / 1_000) * this.#order.perSecond;
      for (
        const until = Math.min(dueByNow, due + this.#order.perSecond / 100);
        due < until && !this.#isOver();
        due += 1
      ) {
        const isSent = this.#tally.begun - this.#tally.settled < maxUnanswered;
        if (!isSent && this.#tally.measuring) this.#tally.offered += 1;
        const outcome = isSent && this.#request(this.#driverFor(due));
        if (this.#order.recordsCalls === true) recordings.push(this.#record(outcome, timeOf(due)));
      }
      // Sleeps at low rates, because the measured processes need the processors.
      const nextMs = timeOf(due) - performance.now();
      await new Promise((resolve) => setTimeout(resolve, Math.max(1, nextMs)));
    }
    await Promise.all(recordings);
  }

  /** Records a call when it ends. `outcome` is false if the call was not sent. */
  async #record(outcome: Promise<boolean> | false, dueAt: number) {
    const isOk = await outcome;
    const now = performance.now();
    this.#calls.push({ endedAt: performance.timeOrigin + now, latencyMs: now - dueAt, isOk });
  }

  /**
   * Updates the counters. Resolves to false if the request failed. It is not an async function: in an
   * overload most requests are rejected, and the nodes need the processors.
   */
  #request(driver: Driver): Promise<boolean> {
    const number = this.#tally.begun;
    this.#tally.begun += 1;
    if (this.#tally.measuring) this.#tally.offered += 1;
    const key = this.#nextKey();
    const begunAt = performance.now();
    return this.#operationFor(driver, number, key).then(
      () => this.#answered(key, begunAt),
      (error: Error) => this.#rejected(error),
    );
  }

  #answered(key: number, begunAt: number) {
    const now = performance.now();
    this.#tally.settled += 1;
    if (now <= this.#early.until) this.#early.done += 1;
    if (this.#order.tellAcks) process.stdout.write(`ack ${key} ${epoch(begunAt)} ${epoch(now)}\n`);
    if (this.#tally.measuring && now - begunAt <= this.#order.timeoutMs) {
      this.#tally.done += 1;
      this.#latenciesMs.push(now - begunAt);
    }
    return true;
  }

  #rejected(error: Error) {
    this.#lastError = error;
    this.#tally.settled += 1;
    if (this.#tally.measuring) this.#tally.failed += 1;
    return false;
  }

  #operationFor(driver: Driver, number: number, key: number): Promise<unknown> {
    const name = keyOf(key);
    const value = this.#values[number % this.#values.length] ?? new Uint8Array();
    const { operation, putShare, recordsCalls, timeoutMs } = this.#order;
    if (operation === 'put' || (putShare > 0 && Math.random() < putShare)) {
      return driver.put(
        name,
        this.#order.watchers > 0 ? stamped(value) : value,
        timeoutMs,
        this.#order.ttlMs,
      );
    }
    const call = driver[operation];
    if (call === undefined) throw new Error(`${this.#order.contender} has no ${operation}`);
    // Recorded calls need the same deadline as in Go. Other reads use the client's default.
    return call(name, recordsCalls === true ? { timeoutMs } : undefined);
  }
}

const first: Order = JSON.parse(process.argv[2] ?? '');
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
await carryOut(first);
if (first.awaitsMore === true) for await (const line of lines) await carryOut(JSON.parse(line));
process.exit(0);

async function carryOut(order: Order) {
  const drivers = await Promise.all(
    Array.from({ length: order.clients }, () => open(order.targets, order.checkout, order.tls)),
  );
  const result = await new Load(order, drivers).run();
  // The cluster may be paused as soon as the result is printed.
  await Promise.all(drivers.map((driver) => driver.close()));
  // A list of calls exceeds the pipe's buffer, and `process.exit` would truncate it.
  await new Promise((resolve) => process.stdout.write(`${JSON.stringify(result)}\n`, resolve));
}

function epoch(now: number) {
  return (performance.timeOrigin + now).toFixed(3);
}
