import { expect, test } from 'vitest';

import type { Operation } from '../../../src/kv/index.ts';
import { workerIdOf } from '../../../src/ops/queue-records.ts';
import { WAKE_TIMEOUT_MS, WORKER_SAMPLE_SIZE } from '../../../src/ops/queues.ts';
import { end, push, QUEUE, take } from './queue-requests.ts';
import { between, bytes, Store, text } from './store.ts';

const EXPIRE: Operation = { type: 'keyExpire', limit: 1e6 };

interface Worker {
  readonly lease: bigint;
  readonly slots: number;
  jobs: string[];
  requests: number;
  isDead: boolean;
}

/** Workers that behave like the SDK's: each sends a request when it is woken or has finished a job. */
class Fleet {
  readonly store = new Store();
  readonly workers: Worker[] = [];
  #nowMs = 0;

  constructor(slots: readonly number[]) {
    for (const each of slots) this.add(each);
  }

  get loads(): number[] {
    return this.workers.map(({ jobs }) => jobs.length);
  }

  get waitingJobs(): number {
    return this.store.keys(between(`${QUEUE}waiting/`, `${QUEUE}waiting0`)).length;
  }

  add(slots: number): void {
    const worker = { lease: BigInt(this.workers.length + 1), slots, jobs: [], requests: 0, isDead: false };
    this.workers.push(worker);
    this.store.runAt(this.#nowMs, { type: 'leaseGrant', id: worker.lease, ttlMs: 1e6 });
    this.#ask(worker);
  }

  /** Applies all operations before any worker responds. */
  run(...operations: readonly Operation[]): void {
    this.store.runAt(this.#nowMs, ...operations);
    const isDue = ({ isDead, jobs, slots, lease }: Worker): boolean =>
      !isDead && jobs.length < slots && !this.store.get(`${QUEUE}idle/${workerIdOf(lease)}`);
    for (let due = this.workers.filter(isDue); due.length > 0; due = this.workers.filter(isDue)) {
      for (const worker of due) this.#ask(worker);
    }
  }

  pushOneByOne(count: number): void {
    for (let left = count; left > 0; left -= 1) this.run(push());
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    this.run(EXPIRE);
  }

  finishAll(): void {
    for (const worker of this.workers) this.finish(worker);
  }

  finish(worker: Worker): void {
    if (worker.jobs.length > 0) this.#ask(worker, worker.jobs.splice(0));
  }

  #ask(worker: Worker, finished: readonly string[] = []): void {
    worker.requests += 1;
    const fields = {
      maxJobs: worker.slots - worker.jobs.length,
      ends: finished.map((id) => end(id, 'done')),
      worker: bytes('{"backoffMs":0}'),
    };
    const [response] = this.store.runAt(this.#nowMs, take(worker.lease, worker.requests, fields));
    if (response?.type !== 'queueTake') throw new Error('the take has failed');
    worker.jobs.push(...response.items.map(({ key }) => text(key).slice(`${QUEUE}item/`.length)));
  }
}

function repeat<T>(count: number, value: T): T[] {
  return Array.from({ length: count }, () => value);
}

// Guarantees: QUEUE-13
test.each<[string, (fleet: Fleet) => void]>([
  ['are pushed one by one', (fleet) => fleet.pushOneByOne(12)],
  ['are pushed at once', (fleet) => fleet.run(...repeat(12, push()))],
  [
    'are pushed in one transaction',
    (fleet) => fleet.run({ type: 'txn', when: [], do: repeat(12, push()), otherwise: [] }),
  ],
  [
    'become due together',
    (fleet) => {
      fleet.run(...repeat(12, push({ delayMs: 10 })));
      fleet.pass(11);
    },
  ],
])('four idle workers get three each of 12 jobs that %s', (_, addJobs) => {
  const fleet = new Fleet(repeat(4, 10));
  addJobs(fleet);
  expect(fleet.loads).toEqual([3, 3, 3, 3]);
});

test('the jobs of a worker that has died are spread over the others', () => {
  const fleet = new Fleet([12]);
  fleet.pushOneByOne(12);
  for (const slots of repeat(3, 12)) fleet.add(slots);
  for (const worker of fleet.workers.slice(0, 1)) worker.isDead = true;
  fleet.run({ type: 'leaseRevoke', id: 1n });
  expect(fleet.loads.slice(1)).toEqual([4, 4, 4]);
});

test.each([1, 4, 12])('a worker that is done at once gets only its turn of bursts of %i jobs', (burst) => {
  const fleet = new Fleet(repeat(4, 20));
  const quick = fleet.workers[0] ?? expect.unreachable();
  let quickJobs = 0;
  for (let pushed = 0; pushed < 48; pushed += burst) {
    fleet.run(...repeat(burst, push()));
    quickJobs += quick.jobs.length;
    fleet.finish(quick);
  }
  expect([quickJobs, ...fleet.loads.slice(1)]).toEqual([12, 12, 12, 12]);
});

test('a worker that returns with an outcome leaves the job for which another was woken, but not a backlog', () => {
  const fleet = new Fleet([8, 8]);
  const [quick = expect.unreachable(), slow = expect.unreachable()] = fleet.workers;
  fleet.pushOneByOne(1);
  slow.isDead = true;
  fleet.pushOneByOne(1);
  fleet.finish(quick);
  expect([fleet.loads, fleet.waitingJobs]).toEqual([[0, 0], 1]);
  fleet.run(...repeat(5, push()));
  expect([fleet.loads, fleet.waitingJobs]).toEqual([[3, 0], 3]);
});

test('workers take turns', () => {
  const fleet = new Fleet(repeat(3, 10));
  const turns = repeat(6, null).map(() => {
    fleet.pushOneByOne(1);
    const { loads } = fleet;
    fleet.finishAll();
    return loads.indexOf(1);
  });
  expect(turns).toEqual([0, 1, 2, 0, 1, 2]);
});

test('the jobs that small workers cannot take go to the large ones, without waiting for a timeout', () => {
  const fleet = new Fleet([64, 64, ...repeat(8, 1)]);
  fleet.run(...repeat(50, push()));
  expect(fleet.loads).toEqual([21, 21, ...repeat(8, 1)]);
});

test.each([
  ['one by one', (fleet: Fleet, count: number) => fleet.pushOneByOne(count)],
  ['at once', (fleet: Fleet, count: number) => fleet.run(...repeat(count, push()))],
])('with more workers than a sample, jobs that are pushed %s reach all workers', (_, addJobs) => {
  const fleet = new Fleet(repeat(4 * WORKER_SAMPLE_SIZE, 50));
  addJobs(fleet, 4 * fleet.workers.length);
  expect(fleet.waitingJobs).toBe(0);
  expect(Math.min(...fleet.loads)).toBeGreaterThanOrEqual(2);
  expect(Math.max(...fleet.loads)).toBeLessThanOrEqual(6);
});

// Guarantees: QUEUE-5
test.each([1, 5, 12, 100])('%i jobs wait for one timeout if half of the workers is dead', (count) => {
  const fleet = new Fleet(repeat(10, 20));
  fleet.pushOneByOne(30);
  for (const slots of repeat(10, 20)) fleet.add(slots);
  for (const worker of fleet.workers.slice(10)) worker.isDead = true;
  fleet.run(...repeat(count, push()));
  fleet.pass(WAKE_TIMEOUT_MS);
  expect(fleet.waitingJobs).toBe(0);
});

function workUsOfPush(idleWorkers: number): number {
  const { store } = new Fleet(repeat(idleWorkers, 2));
  const { workUs } = store.machine;
  store.run(push());
  return store.machine.workUs - workUs;
}

test('the work of a push does not grow with the number of idle workers', () => {
  expect(workUsOfPush(1_000)).toBeLessThan(1.5 * workUsOfPush(WORKER_SAMPLE_SIZE));
});
