import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type {
  HistoricalResult,
  KvRecord,
  Operation,
  Query,
  QueryResult,
  ScanQuery,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest, PageLimits } from '../../../src/kv/contract/request.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { runs } from '../../support/runs.ts';
import { anyKey, anyLimits, anyOperation, anyScan } from './arbitraries.ts';
import { Reference } from './reference.ts';

const anyHistory = fc.array(anyOperation, { minLength: 10, maxLength: 60 });

function requests(operations: readonly Operation[]): CommittedRequest[] {
  return operations.map((operation) => ({
    session: 0n,
    sequence: 0,
    acknowledgedThrough: 0,
    principal: 'node',
    operation,
  }));
}

/** Applies the operations. `cleaned` returns how many events to clean up after each one. */
function played(operations: readonly Operation[], cleaned: (step: number) => number): StateMachine {
  const machine = createStateMachine();
  for (const [step, operation] of operations.entries()) {
    machine.apply(step + 1, 0, requests([operation]));
    machine.cleanUp(cleaned(step));
  }
  return machine;
}

function historical(
  machine: StateMachine,
  revision: number,
  read: ScanQuery,
  limits: PageLimits,
): HistoricalResult {
  const result = machine.query({ type: 'historical', revision, read }, limits);
  if (result.type !== 'historical') throw new Error(`a readable revision was answered with ${result.type}`);
  return result;
}

/**
 * Reads all pages at one revision, as a client does. Each page begins after the last key of the one before
 * it.
 */
function allPages(machine: StateMachine, revision: number, whole: ScanQuery, limits: PageLimits): KvRecord[] {
  const found: KvRecord[] = [];
  let { range } = whole;
  for (let pages = 0; pages < 1_000; pages++) {
    const { result, resume } = historical(machine, revision, { ...whole, range }, limits);
    if (result.type !== 'scan') throw new Error('not the response to a scan');
    found.push(...result.records.filter((record): record is KvRecord => record !== null));
    if (resume === null) return found;
    range = whole.reverse
      ? { start: whole.range.start, end: resume }
      : { start: Uint8Array.from([...resume, 0]), end: whole.range.end };
  }
  throw new Error('a scan without end');
}

test('every revision from the compact revision on remains readable and unchanged by later writes, compactions and cleanups', async () => {
  await fc.assert(
    fc.property(
      anyHistory,
      fc.array(fc.nat({ max: 4 }), { minLength: 1 }),
      fc.array(anyKey, { maxLength: 6 }),
      anyScan,
      anyLimits,
      (operations, budgets, keys, scan, limits) => {
        const machine = played(operations, (step) => budgets[step % budgets.length] ?? 0);
        const model = new Reference();
        model.apply(0, operations);
        for (
          let revision = Math.max(1, model.state.compactRevision);
          revision <= model.state.revision;
          revision++
        ) {
          const got = machine.query({ type: 'historical', revision, read: { type: 'get', keys } }, limits);
          const records = keys.map((key) => model.get(key, revision));
          expect(got).toEqual({ type: 'historical', result: { type: 'get', records }, resume: null });
          const whole = { ...scan, limit: 0, countOnly: false };
          const found = model.within(scan.range, revision);
          const within = scan.reverse ? found.toReversed() : found;
          const shown = within.map((each) => (scan.keysOnly ? { ...each, value: new Uint8Array(0) } : each));
          // A reversed scan of one key cannot be continued. Its only page is complete.
          expect(allPages(machine, revision, whole, limits)).toEqual(shown);
        }
      },
    ),
    { numRuns: runs(150) },
  );
});

test('a revision below the compact revision or above the current one is rejected with the valid range, and 0 is the current one', async () => {
  await fc.assert(
    fc.property(anyHistory, fc.nat({ max: 70 }), anyScan, anyLimits, (operations, revision, read, limits) => {
      const machine = played(operations, () => 0);
      const { compactRevision } = machine.history;
      const result = machine.query({ type: 'historical', revision, read }, limits);
      if (revision > 0 && revision < compactRevision) {
        expect(result).toEqual({ type: 'failure', failure: { code: 'COMPACTED', compactRevision } });
      } else if (revision > machine.revision) {
        const failure = { code: 'FUTURE_REVISION', revision: machine.revision };
        expect(result).toEqual({ type: 'failure', failure });
      } else {
        expect(result.type).toBe('historical');
      }
    }),
    { numRuns: runs(150) },
  );
});

test('responses and digests do not depend on when history is cleaned up, and the cleanup completes', async () => {
  await fc.assert(
    fc.property(anyHistory, fc.array(fc.nat({ max: 5 }), { minLength: 1 }), (operations, budgets) => {
      const never = createStateMachine();
      const often = createStateMachine();
      for (const [step, operation] of operations.entries()) {
        const responses = often.apply(step + 1, 0, requests([operation]));
        expect(responses).toEqual(never.apply(step + 1, 0, requests([operation])));
        often.cleanUp(budgets[step % budgets.length] ?? 0);
        expect(often.digest()).toBe(never.digest());
      }
      never.cleanUp(Number.POSITIVE_INFINITY);
      often.cleanUp(Number.POSITIVE_INFINITY);
      expect(often.history.eventCount).toBe(never.history.eventCount);
      expect(often.digest()).toBe(never.digest());
      never.apply(operations.length + 1, 0, requests([{ type: 'compact', revision: never.revision }]));
      never.cleanUp(Number.POSITIVE_INFINITY);
      const model = new Reference();
      model.apply(0, operations);
      expect(never.history.eventCount).toBeLessThanOrEqual(model.changesFrom(model.state.revision).length);
    }),
    { numRuns: runs(100) },
  );
});

/** Reads in steps, and cleans up history after each of them. */
function readSlowly(machine: StateMachine, query: Query, limits: PageLimits, maxEvents: number): QueryResult {
  const work = machine.queryInSteps(query, limits);
  if (!('next' in work)) return work;
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
    machine.cleanUp(maxEvents);
  }
}

/** A machine in which all keys were deleted, most of the history was compacted, and one key exists again. */
function ended(operations: readonly Operation[]): StateMachine {
  const machine = played(operations, () => 0);
  const all = { start: new Uint8Array(0), end: new Uint8Array(0) };
  const deletion = { type: 'delete', target: all, conditions: [], returnPrevious: false } as const;
  const put = {
    type: 'put',
    key: Uint8Array.of(1),
    value: all.start,
    conditions: [],
    returnPrevious: false,
  } as const;
  machine.apply(machine.appliedIndex + 1, 0, requests([deletion, put]));
  const { revision } = machine;
  machine.apply(machine.appliedIndex + 1, 0, requests([{ type: 'compact', revision }]));
  return machine;
}

test('a read in steps during cleanup returns the same as a read in one step', async () => {
  const budget = fc.integer({ min: 1, max: 9 });
  await fc.assert(
    fc.property(anyHistory, anyScan, anyLimits, budget, (operations, read, limits, maxEvents) => {
      const scan = { type: 'historical', revision: 0, read } as const;
      const compare = { target: read.range, operator: '>', operand: { type: 'version', number: 1 } } as const;
      for (const query of [scan, { type: 'txn', when: [compare], do: [scan], otherwise: [scan] }] as const) {
        const expected = ended(operations).query(query, limits);
        expect(readSlowly(ended(operations), query, limits, maxEvents)).toEqual(expected);
      }
    }),
    { numRuns: runs(150) },
  );
});
