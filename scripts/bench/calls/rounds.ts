/** Measures one row: all contenders take turns, with one call each in a round. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { run } from '../../../test/support/engine/command.ts';
import { median } from '../../../test/support/trials/figures.ts';
import type { Instance } from '../contenders/contract.ts';
import type { NamedContender } from '../contenders/list.ts';
import { openEtcd, openQuorate, type QuorateClients } from './clients.ts';
import { type Attempt, MAX_ATTEMPT_MS, type Need } from './contract.ts';
import { type Row, type Size, SMALL } from './rows.ts';

export interface Entrant extends NamedContender {
  readonly instance: Instance;
}

export interface Duration {
  readonly minRounds: number;
  readonly minMs: number;
}

/** The medians of one contender. */
export interface Latency {
  readonly callMs: number;
  /** The sum of the call's needs. NaN for etcd. */
  readonly needsMs: number;
}

/** One contender's part in a row. */
interface Turn {
  readonly name: string;
  readonly take: () => Promise<void>;
  readonly latency: () => Latency;
}

/** Concurrent attempts share their commits, so they get the code compiled in little time. */
const WARM_UP_ATTEMPTS = 32;
/** Lets the followers finish the preparation's commit, which would otherwise delay only some of the calls. */
const SETTLE_MS = 2;
const MAX_ROW_ATTEMPTS = 2;

/** Returns the latencies by the name of the contender. */
export async function measureRow(
  row: Row,
  entrants: readonly Entrant[],
  duration: Duration,
): Promise<Record<string, Latency>> {
  const leaders = async () => (await Promise.all(entrants.map((each) => leaderAddress(each)))).join();
  for (let attempt = 1; attempt <= MAX_ROW_ATTEMPTS; attempt += 1) {
    const before = await leaders();
    await using stack = new AsyncDisposableStack();
    const turns: Turn[] = [];
    for (const entrant of entrants) turns.push(...(await prepareTurn(row, entrant, stack)));
    const end = performance.now() + duration.minMs;
    for (let round = 0; round < duration.minRounds || performance.now() < end; round += 1) {
      for (const turn of round % 2 === 0 ? turns : turns.toReversed()) await turn.take();
    }
    // After a leader change, the calls have gone through a follower.
    if ((await leaders()) === before) {
      return Object.fromEntries(turns.map((turn) => [turn.name, turn.latency()]));
    }
  }
  throw new Error('the leader changed during the row');
}

/** Gets the code of plain puts and gets compiled, in the nodes and in the SDK. */
export async function warmUp(entrant: Entrant, forMs: number): Promise<void> {
  if (entrant.contender.checkout === undefined) return;
  await using stack = new AsyncDisposableStack();
  const { db } = await openQuorate(await leaderAddress(entrant), entrant.contender.checkout, stack);
  const end = performance.now() + forMs;
  await concurrently(WARM_UP_ATTEMPTS, async () => {
    while (performance.now() < end) await db.put('warm-up', 'value').then(() => db.get('warm-up'));
  });
}

async function leaderAddress({ instance }: Entrant) {
  return instance.addressOf(await instance.leader());
}

/** Opens the clients and warms the call up. Returns no turn if the contender lacks the call. */
async function prepareTurn(row: Row, entrant: Entrant, stack: AsyncDisposableStack): Promise<Turn[]> {
  const { name, contender } = entrant;
  const address = await leaderAddress(entrant);
  const callsMs: number[] = [];
  if (contender.checkout === undefined) {
    const { etcd } = row;
    if (etcd === undefined) return [];
    const clients = await openEtcd(address, stack);
    await latencyOf(etcd, clients, row.size);
    const take = async () => void callsMs.push(await latencyOf(etcd, clients, row.size));
    return [{ name, take, latency: () => ({ callMs: median(callsMs), needsMs: Number.NaN }) }];
  }
  const clients = await openQuorate(address, contender.checkout, stack);
  const isCheap = row.size === SMALL && !row.needs.includes('node');
  await concurrently(isCheap ? WARM_UP_ATTEMPTS : 1, () => latencyOf(row.quorate, clients, row.size));
  const needsMs: Partial<Record<Need, number>>[] = [];
  const medianOf = (need: Need) => median(needsMs.map((each) => each[need] ?? Number.NaN));
  const take = async () => {
    needsMs.push(await measureNeeds(row, clients));
    callsMs.push(await latencyOf(row.quorate, clients, row.size));
  };
  const latency = () => ({
    callMs: median(callsMs),
    needsMs: row.needs.reduce((sum, need) => sum + medianOf(need), 0),
  });
  return [{ name, take, latency }];
}

/** Times the SDK's plain put and get at the sizes that the row needs, and an empty program if it needs one. */
async function measureNeeds({ needs, size }: Row, { db }: QuorateClients) {
  const found: Partial<Record<Need, number>> = {};
  for (const [write, read, ofSize] of [
    ['put', 'get', size],
    ['commit', 'read', SMALL],
  ] as const) {
    if (!needs.includes(write) && !needs.includes(read)) continue;
    const { key, value } = inputOf(ofSize);
    [found[write]] = await time(() => db.put(key, value));
    if (needs.includes(read)) [found[read]] = await time(() => db.get(key));
  }
  if (needs.includes('node')) [found.node] = await time(() => run(process.execPath, ['/dev/null']));
  return found;
}

async function latencyOf<With>(attempt: Attempt<With>, clients: With, size: Size) {
  const latenciesMs: number[] = [];
  const record = (ms: number) => void latenciesMs.push(ms);
  const timed = async <Result>(work: () => Promise<Result>) => {
    const [ms, result] = await time(work);
    record(ms);
    return result;
  };
  const hang = Promise.withResolvers<never>();
  const timer = setTimeout(() => hang.reject(new Error(`no result in ${MAX_ATTEMPT_MS} ms`)), MAX_ATTEMPT_MS);
  await Promise.race([attempt({ ...clients, ...inputOf(size), timed, record }), hang.promise]).finally(() =>
    clearTimeout(timer),
  );
  const [latencyMs, ...more] = latenciesMs;
  assert.ok(latencyMs !== undefined && more.length === 0, 'an attempt must time exactly one call');
  return latencyMs;
}

async function time<Result>(work: () => Promise<Result>): Promise<[ms: number, result: Result]> {
  await sleep(SETTLE_MS);
  const begunAt = performance.now();
  const result = await work();
  return [performance.now() - begunAt, result];
}

function inputOf({ itemCount, itemBytes }: Size) {
  const key = randomUUID();
  const value = randomBytes((itemCount * itemBytes * 3) / 4).toString('base64');
  const items = Array.from({ length: itemCount }, (_, index) => ({
    key: `${key}/${String(index).padStart(3, '0')}`,
    value: value.slice(index * itemBytes, (index + 1) * itemBytes),
  }));
  return { key, value, items };
}

function concurrently(count: number, work: () => Promise<unknown>) {
  return Promise.all(Array.from({ length: count }, work));
}
