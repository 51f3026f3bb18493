import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type {
  Bytes,
  KeyRange,
  KvRecord,
  Operation,
  QueryResult,
  ScanQuery,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest, PageLimits } from '../../../src/kv/contract/request.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { firstScanPage } from '../../simulator/model/reads.ts';
import { runs } from '../../support/runs.ts';
import {
  anyKey,
  anyLimits,
  anyOperation,
  anyOperationWithExpiry,
  anyRange,
  anyScan,
  anyTimelessOperation,
} from './arbitraries.ts';
import { anyInterval, Stamper } from './real-time.ts';
import { Reference } from './reference.ts';

const anyEntry = fc.record({
  clusterTimeMs: fc.nat({ max: 50 }),
  interval: anyInterval,
  operations: fc.array(anyOperationWithExpiry, { maxLength: 6 }),
});
const anyHistory = fc.array(anyEntry, { maxLength: 30 });

const ALL: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) };

function requests(operations: readonly Operation[]): CommittedRequest[] {
  return operations.map((operation) => ({
    session: 0n,
    sequence: 0,
    acknowledgedThrough: 0,
    principal: 'node',
    operation,
  }));
}

function scanned(
  machine: StateMachine,
  query: ScanQuery,
  limits: PageLimits,
): Extract<QueryResult, { type: 'scan' }> {
  const result = machine.query(query, limits);
  if (result.type !== 'scan') throw new Error('not the response to a scan');
  return result;
}

/** Adds `remainingMs` to every record of the model that has a deadline. */
function withTimeLeft(data: unknown, nowMs: number): unknown {
  if (typeof data !== 'object' || data === null || data instanceof Uint8Array) return data;
  if (Array.isArray(data)) return data.map((each) => withTimeLeft(each, nowMs));
  if ('deadlineMs' in data) return { ...data, remainingMs: Math.max(0, Number(data.deadlineMs) - nowMs) };
  return Object.fromEntries(Object.entries(data).map(([name, each]) => [name, withTimeLeft(each, nowMs)]));
}

test('any operations give the same responses, records and digest as the reference model', async () => {
  await fc.assert(
    fc.property(anyHistory, (entries) => {
      const machine = createStateMachine();
      const model = new Reference();
      const stamper = new Stamper();
      for (const [i, { clusterTimeMs, interval, operations }] of entries.entries()) {
        const batch = { ...stamper.stamp(clusterTimeMs, interval), requests: requests(operations) };
        const responses = machine.applyBatch({ index: i + 1, term: 0 }, batch);
        expect(responses).toEqual(withTimeLeft(model.applyBatch(batch), machine.clusterTimeMs));
        const { revision, records } = model.state;
        expect(machine).toMatchObject({ appliedIndex: i + 1, revision, keyCount: records.size });
        expect(machine.clusterTimeMs).toBe(model.state.clusterTimeMs);
        expect(readAll(machine, ALL, false, { maxPageRecords: 1_000, maxPageBytes: 1 << 20 })).toEqual(
          withTimeLeft(model.within(ALL), machine.clusterTimeMs),
        );
        const deadlines = model.within(ALL).flatMap(({ deadlineMs }) => deadlineMs ?? []);
        expect([machine.expiringKeyCount, Math.max(0, machine.earliestKeyDeadlineMs)]).toEqual([
          deadlines.length,
          Math.min(...deadlines),
        ]);
        expect(machine.digest()).toBe(model.digest());
      }
    }),
    { numRuns: runs(200) },
  );
});

/** A machine and its model after the same history, for tests that compare reads. */
const filled = fc.array(anyOperation, { minLength: 20, maxLength: 60 }).map((operations) => {
  const machine = createStateMachine();
  const model = new Reference();
  machine.apply(1, 0, requests(operations));
  model.apply(0, operations);
  return { machine, model, [fc.toStringMethod]: () => fc.stringify(operations) };
});

test('every read, with all options and page sizes, returns the same as filtering and sorting', async () => {
  await fc.assert(
    fc.property(
      filled,
      fc.array(anyScan, { minLength: 10, maxLength: 20 }),
      anyLimits,
      ({ machine, model }, scans, page) => {
        for (const query of scans) {
          const result = scanned(machine, query, page);
          const count = model.within(query.range).length;
          if (query.countOnly) {
            expect(result).toEqual({ type: 'scan', records: [], count, more: false });
          } else {
            const size = { maxRecords: page.maxPageRecords, maxBytes: page.maxPageBytes };
            expect(result).toEqual(firstScanPage(model.within(query.range), query, size));
          }
        }
      },
    ),
    { numRuns: runs(200) },
  );
});

test('a get of any list of keys returns the same records as the model, regardless of the page limits', async () => {
  await fc.assert(
    fc.property(filled, fc.array(anyKey, { maxLength: 20 }), ({ machine, model }, keys) => {
      const result = machine.query({ type: 'get', keys }, { maxPageRecords: 1, maxPageBytes: 1 });
      expect(result).toEqual({ type: 'get', records: keys.map((each) => model.get(each)) });
    }),
    { numRuns: runs(200) },
  );
});

test('paging in either direction returns every record of the range once and in order', async () => {
  await fc.assert(
    fc.property(filled, anyRange, fc.boolean(), anyLimits, ({ machine, model }, whole, reverse, page) => {
      const expected = reverse ? model.within(whole).toReversed() : model.within(whole);
      expect(readAll(machine, whole, reverse, page)).toEqual(expected);
    }),
    { numRuns: runs(200) },
  );
});

/** Pages as a client does: each page continues after the last key, or before it when reversed. */
function readAll(machine: StateMachine, whole: KeyRange, reverse: boolean, page: PageLimits): KvRecord[] {
  const query = { type: 'scan', limit: 0, reverse, keysOnly: false, countOnly: false } as const;
  const found: KvRecord[] = [];
  let rest = whole;
  for (;;) {
    const { records, more } = scanned(machine, { ...query, range: rest }, page);
    found.push(...records);
    const last = records.at(-1);
    if (!more || last === undefined) return found;
    rest = reverse ? { start: whole.start, end: last.key } : { start: after(last.key), end: whole.end };
    expect(rest.end === null || Buffer.compare(last.key, whole.start) >= 0).toBe(true);
  }
}

function after(key: Bytes): Bytes {
  return Uint8Array.from([...key, 0]);
}

test('the same requests give the same responses and the same digest, however they are divided into entries', async () => {
  const cuts = fc.array(fc.nat({ max: 60 }), { maxLength: 12 });
  await fc.assert(
    fc.property(
      fc.array(anyTimelessOperation, { maxLength: 60 }),
      cuts,
      cuts,
      (operations, first, second) => {
        expect(replay(operations, first)).toEqual(replay(operations, second));
      },
    ),
    { numRuns: runs(150) },
  );
});

/**
 * `cuts` are the positions at which an entry ends; equal ones create empty entries. The time of a request is
 * its position, and that of an entry is the position of its last request.
 */
function replay(operations: readonly Operation[], cuts: readonly number[]): readonly unknown[] {
  const machine = createStateMachine();
  const responses: unknown[] = [];
  let from = 0;
  for (const to of [...cuts, operations.length].toSorted((left, right) => left - right)) {
    const end = Math.min(to, operations.length);
    responses.push(...machine.apply(machine.appliedIndex + 1, end, requests(operations.slice(from, end))));
    from = end;
  }
  return [responses, machine.revision, machine.clusterTimeMs, machine.digest()];
}
