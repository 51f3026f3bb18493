/**
 * Measures the state machine alone, one call at a time. Keys of 16 B and values of 256 B are views of blocks
 * of 100 writes, as they are when read from the log. With `--budget 16`, values beyond 16 MiB are in a
 * scratch file.
 *
 *   npm run build && node --expose-gc scripts/bench/kv.ts
 */
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import type { ScanQuery } from '../../src/kv/contract/operation-and-query-types.ts';
import type * as Kv from '../../src/kv/index.ts';
import type { CommittedRequest, KeyRange, Operation, StateMachine } from '../../src/kv/index.ts';
import type * as Storage from '../../src/storage/index.ts';
import { figure, table } from '../../test/support/trials/figures.ts';

const KEY_BYTES = 16;
const VALUE_BYTES = 256;
const WRITES_IN_BLOCK = 100;
const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };

const { values: flags } = parseArgs({
  options: { keys: { type: 'string', default: '1000000' }, budget: { type: 'string', default: '0' } },
});
const keyCount = Number(flags.keys);

// The types come from `src`, but the build is what is measured.
const kv: typeof Kv = await import(new URL('../../dist/kv/index.js', import.meta.url).href);
const { ScratchFile }: typeof Storage = await import(
  new URL('../../dist/storage/index.js', import.meta.url).href
);

const rows: string[][] = [['what', 'CPU µs each', 'times', 'worst 100, ms']];
const anyOrder = (i: number) => (i * 7_919) % keyCount;
const inOrder = (i: number) => i;

const ordered = newMachine();
writes(ordered, 'put, new keys in order', keyCount, inOrder);
const machine = newMachine();
writes(machine, 'put, new keys in any order', keyCount, anyOrder);
const memory = memoryNow();
writes(machine, 'put, present keys', keyCount, (i) => (anyOrder(i) * 31) % keyCount);
gets('get');
scans('scan, a record', false);
scans('scan keysOnly, a record', true);
timed('count all', 100, () => void machine.query(scanOf({ countOnly: true }), PAGE));
timed('digest', 10_000, () => void machine.digest());
counters('increment');
timed('delete a quarter, a key', 1, () => remove(quarter(2)), keyCount / 4);
process.stdout.write(`${table(rows)}\n\n${memory}\n`);

function newMachine() {
  const budgetBytes = Number(flags.budget) << 20;
  if (budgetBytes === 0) return kv.createStateMachine();
  const cold = new ScratchFile(path.join(tmpdir(), `quorate-bench-${process.pid}`));
  return kv.createStateMachine(undefined, {
    ...kv.ALL_IN_MEMORY,
    spill: { budgetBytes, cold },
  });
}

function writes(into: StateMachine, what: string, count: number, pick: (i: number) => number) {
  let spentUs = 0;
  let worstMs = 0;
  for (let from = 0; from < count; from += WRITES_IN_BLOCK) {
    const requests = block(from, pick);
    const start = performance.now();
    const cpu = process.cpuUsage();
    into.apply(into.appliedIndex + 1, from, requests);
    spentUs += cpuUs(cpu);
    worstMs = Math.max(worstMs, performance.now() - start);
  }
  rows.push([what, figure(spentUs / count), figure(count), figure(worstMs)]);
}

function gets(what: string) {
  const keys = Array.from({ length: 500_000 }, (_, i) => keyOf(anyOrder(i * 13)));
  let at = 0;
  timed(what, keys.length, () => {
    const key = keys[at++];
    if (key !== undefined) machine.query({ type: 'get', keys: [key] }, PAGE);
  });
}

function scans(what: string, keysOnly: boolean) {
  const pages = 200;
  let page = 0;
  const start = () => keyOf(Math.floor((page++ * keyCount * 0.99) / pages));
  timed(
    what,
    pages,
    () => void machine.query(scanOf({ keysOnly, start: start() }), PAGE),
    PAGE.maxPageRecords,
  );
}

function counters(what: string) {
  const key = new Uint8Array(Buffer.from('counter'));
  const requests = Array.from({ length: 100 }, () => request({ type: 'increment', key, by: 1n }));
  timed(what, 1_000, () => void machine.apply(machine.appliedIndex + 1, 0, requests), requests.length);
}

/** Adds a row with the CPU time per item. One call processes `size` items. */
function timed(what: string, times: number, call: () => void, size = 1) {
  const cpu = process.cpuUsage();
  for (let i = 0; i < times; i++) call();
  rows.push([what, figure(cpuUs(cpu) / times / size), figure(times * size), '']);
}

/**
 * The processor time of all threads, including garbage collection. Unlike elapsed time, it hardly depends on
 * other processes.
 */
function cpuUs(since: NodeJS.CpuUsage) {
  const { user, system } = process.cpuUsage(since);
  return user + system;
}

function scanOf({
  keysOnly = false,
  countOnly = false,
  start = new Uint8Array(0),
}: {
  keysOnly?: boolean;
  countOnly?: boolean;
  start?: Uint8Array;
}): ScanQuery {
  const range = { start, end: new Uint8Array(0) };
  return { type: 'scan', range, limit: 0, reverse: false, keysOnly, countOnly };
}

function quarter(part: number): KeyRange {
  return { start: keyOf((keyCount / 4) * part), end: keyOf((keyCount / 4) * (part + 1)) };
}

function remove(target: KeyRange) {
  const operation = { type: 'delete', target, conditions: [], returnPrevious: false } as const;
  machine.apply(machine.appliedIndex + 1, 0, [request(operation)]);
}

function block(from: number, pick: (i: number) => number) {
  const bytes = Buffer.alloc(WRITES_IN_BLOCK * (KEY_BYTES + VALUE_BYTES), from);
  return Array.from({ length: WRITES_IN_BLOCK }, (_, i) => {
    const at = i * (KEY_BYTES + VALUE_BYTES);
    bytes.write(textOf(pick(from + i)), at, 'latin1');
    const key = new Uint8Array(bytes.buffer, at, KEY_BYTES);
    const value = new Uint8Array(bytes.buffer, at + KEY_BYTES, VALUE_BYTES);
    return request({ type: 'put', key, value, conditions: [], returnPrevious: false });
  });
}

function request(operation: Operation): CommittedRequest {
  return {
    session: 0n,
    sequence: 0,
    acknowledgedThrough: 0,
    principal: 'node',
    operation,
  };
}

function textOf(number: number) {
  return String(number % keyCount).padStart(KEY_BYTES, '0');
}

function keyOf(number: number) {
  return new Uint8Array(Buffer.from(textOf(number), 'latin1'));
}

function memoryNow() {
  globalThis.gc?.();
  const start = performance.now();
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  const each = keyCount * 2;
  return (
    `two stores of ${figure(keyCount)} keys: heap ${figure(heapUsed / each)} B and buffers ` +
    `${figure(external / each)} B a key; a full garbage collection takes ${figure(performance.now() - start)} ms`
  );
}
