/**
 * The table of the reference model: for each operation, what it does to the state and how simulated clients
 * draw it. A missing row does not compile.
 *
 * A new write with a `key` needs only its row here. The checkers, transactions, fencing and the workload take
 * the rest from the row and from the operation's description in src/ops. Write `step` from that description,
 * not from the handler in src/kv, so that the two do not share mistakes.
 */

import type {
  Bytes,
  Condition,
  Failure,
  KeyRange,
  Operation,
  WriteOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { OperationOf, OpName, WriteName } from '../../../src/ops/index.ts';
import { isWrite } from '../../../src/ops/index.ts';
import { expiryWeight } from '../../../src/ops/queues.ts';
import { clientDeadlineMs, deadlineAfter, dueRecords, withClientDeadlines } from './clocks.ts';
import { checkFence, FENCE_MODELS, withSequentialKey } from './fences.ts';
import { IMPORT_MODELS, isImporting } from './imports.ts';
import { LEASE_MODELS } from './leases.ts';
import type {
  OperationModelResult,
  OperationModels,
  RandomWriteInputs,
  StepContext,
  StepOutcome,
  WriteGenerator,
} from './operation-model.ts';
import { withoutExpiredRecords } from './queue-draft.ts';
import { QUEUE_MODELS } from './queues.ts';
import { meetsConditions } from './reads.ts';
import { SESSION_MODELS } from './sessions.ts';
import type { ModelState } from './state.ts';
import {
  bytesToText,
  findRecord,
  NO_LEASE,
  recordsInRange,
  textToBytes,
  withoutRecords,
  withRecord,
} from './state.ts';
import { runTxn } from './txn.ts';

const MODEL: OperationModels<OpName> = {
  // The rules have a check of their own, and change no key.
  accessChange: {
    workload: [],
    step: (state) => ({
      state,
      response: { type: 'accessChange', revision: state.revision, accessRevision: 0 },
    }),
  },
  loginRenew: {
    workload: [],
    step: (state) => ({ state, response: { type: 'loginRenew', revision: state.revision } }),
  },
  // Only nodes write to the event log, and no client reads it.
  eventLogWrite: {
    workload: [],
    step: (state) => ({
      state,
      response: { type: 'eventLogWrite', revision: state.revision, isStored: true },
    }),
  },
  put: {
    step(
      before,
      { key, value: given, conditions, returnPrevious, lease: wanted = NO_LEASE, ttlMs },
      context,
    ) {
      const current = findRecord(before.records, key);
      if (!meetsConditions(current, conditions, context)) return { code: 'CONFLICT', current };
      const lease = wanted === 'keep' ? (current?.lease ?? NO_LEASE) : wanted;
      if (lease !== NO_LEASE && !before.leases.has(lease)) return { code: 'LEASE_NOT_FOUND', lease };
      const value = given === 'keep' ? current?.value : given;
      if (value === undefined) return { code: 'CONFLICT', current };
      const deadlineMs = ttlMs === 'keep' ? current?.deadlineMs : deadlineOfTtl(before, key, ttlMs);
      const state = withRecord(before, key, value, lease, deadlineMs);
      return {
        state,
        response: { type: 'put', revision: state.revision, previous: returnPrevious ? current : null },
      };
    },
    workload: [
      { on: 'registers', weight: 14, draw: (source) => generatePut(source, source.key('register'), []) },
      {
        on: 'registers',
        weight: 16,
        draw(source) {
          const key = source.key('register');
          return generatePut(source, key, [source.condition(key)]);
        },
      },
      { on: 'set', weight: 8, draw: (source) => generatePut(source, source.key('member'), []) },
      { on: 'txn', weight: 30, draw: (source) => generatePut(source, source.key('text'), []) },
      {
        on: 'txn',
        weight: 8,
        draw: (source) =>
          generatePut(source, source.key('text'), [{ type: source.random.pick(['absent', 'present']) }]),
      },
    ],
  },

  delete: {
    step(before, { target, conditions, returnPrevious }, context) {
      // Conditions apply only to single keys, so a range delete with conditions always fails.
      if (target.end !== null && conditions.length > 0) return { code: 'CONFLICT', current: null };
      const found = recordsInRange(before.records, target);
      const current = found[0] ?? null;
      if (!meetsConditions(current, conditions, context)) return { code: 'CONFLICT', current };
      const state = withoutRecords(before, found);
      const previous = returnPrevious ? found : [];
      return {
        state,
        response: { type: 'delete', revision: state.revision, deleted: found.length, previous },
      };
    },
    workload: [
      {
        on: 'registers',
        weight: 4,
        draw(source) {
          const key = source.key('register');
          return generateDelete(
            source,
            singleKey(key),
            source.random.chance(50) ? [] : [source.condition(key)],
          );
        },
      },
      { on: 'set', weight: 3, draw: (source) => generateDelete(source, singleKey(source.key('member')), []) },
      { on: 'set', weight: 1, draw: (source) => generateDelete(source, source.set, []) },
      {
        on: 'txn',
        weight: 20,
        draw(source) {
          const target = source.random.chance(15) ? source.range() : singleKey(source.key('any'));
          return { type: 'delete', target, conditions: [], returnPrevious: source.random.chance(50) };
        },
      },
    ],
  },

  increment: {
    step(before, { key, by, ttlMs }) {
      const current = findRecord(before.records, key);
      const number = current === null ? 0n : parseCounter(bytesToText(current.value));
      if (number === null) return { code: 'NOT_A_COUNTER' };
      const value = number + by;
      if (!isInt64(value)) return { code: 'COUNTER_OVERFLOW', value: number };
      const isMutation = current === null || by !== 0n;
      const deadlineMs = current === null ? deadlineOfTtl(before, key, ttlMs) : current.deadlineMs;
      const state = isMutation
        ? withRecord(before, key, textToBytes(String(value)), current?.lease ?? NO_LEASE, deadlineMs)
        : before;
      const left = deadlineMs !== undefined && {
        remainingMs: Math.max(
          0,
          clientDeadlineMs(state.clocks, bytesToText(key), deadlineMs) - state.clusterTimeMs,
        ),
      };
      return { state, response: { type: 'increment', revision: state.revision, value, ...left } };
    },
    workload: [
      {
        on: 'counters',
        weight: 12,
        draw: (source) => ({
          type: 'increment',
          key: source.key('counter'),
          by: BigInt(source.random.between(-1, 3)),
        }),
      },
      {
        on: 'txn',
        weight: 12,
        // One in ten targets a key that usually holds text instead of a number, so that the step fails.
        draw(source) {
          const key = source.key(source.random.chance(10) ? 'register' : 'counter');
          return { type: 'increment', key, by: BigInt(source.random.between(-1, 2)) };
        },
      },
    ],
  },

  txn: { step: (state, txn, context) => runTxn(state, txn, context, checkFenceAndApplyWrite), workload: [] },

  keyExpire: {
    step(before, { limit }) {
      let weight = 0;
      const due = dueRecords(before).filter(({ key }) => {
        const hasRoom = weight < limit;
        weight += expiryWeight(bytesToText(key));
        return hasRoom;
      });
      const state = withoutExpiredRecords(before, due);
      return { state, response: { type: 'keyExpire', revision: state.revision, deleted: due.length } };
    },
    workload: [],
  },

  compact: {
    step(state, { revision: requested }) {
      const { revision, compactRevision } = state;
      if (requested > revision + 1) return { code: 'FUTURE_REVISION', revision };
      if (requested <= compactRevision) return { code: 'COMPACTED', compactRevision };
      return {
        state: { ...state, compactRevision: requested },
        response: { type: 'compact', revision, compactRevision: requested },
      };
    },
    workload: [],
  },

  ...QUEUE_MODELS,
  ...LEASE_MODELS,
  ...IMPORT_MODELS,
  ...FENCE_MODELS,
  ...SESSION_MODELS,
};

/** Applies one operation, and returns the new state and the response. */
export function step(state: ModelState, operation: Operation, context: StepContext): StepOutcome {
  const isOnLeases = operation.type in LEASE_MODELS && operation.type !== 'leaseLimitSet';
  const isOnKeys = isWrite(operation) || operation.type === 'txn' || operation.type in QUEUE_MODELS;
  if (isImporting(state) && (isOnKeys || isOnLeases)) return failureOutcome(state, { code: 'IMPORTING' });
  const result = isWrite(operation)
    ? checkFenceAndApplyWrite(state, withSequentialKey(state, operation), context)
    : applyOperationModel(state, operation.type, operation, context);
  const outcome = 'code' in result ? failureOutcome(state, result) : result;
  return { state: outcome.state, response: withClientDeadlines(state.clocks, outcome.response) };
}

export function failureOutcome(state: ModelState, failure: Failure): StepOutcome {
  return { state, response: { type: 'failure', revision: state.revision, failure } };
}

function checkFenceAndApplyWrite(
  state: ModelState,
  write: WriteOperation,
  context: StepContext,
): OperationModelResult<WriteName> {
  return checkFence(state, write, context) ?? applyOperationModel(state, write.type, write, context);
}

function applyOperationModel<N extends OpName>(
  state: ModelState,
  name: N,
  operation: OperationOf<N>,
  context: StepContext,
): OperationModelResult<N> {
  return MODEL[name].step(state, operation, context);
}

/** Returns the generators of all rows for one use, in the order of the table. */
export function writeGeneratorsFor(on: WriteGenerator['on']): readonly WriteGenerator[] {
  const all = Object.values(MODEL).flatMap(({ workload }): readonly WriteGenerator[] => workload);
  return all.filter((generator) => generator.on === on);
}

function deadlineOfTtl(state: ModelState, key: Bytes, ttlMs: number | undefined): number | undefined {
  return ttlMs === undefined ? undefined : deadlineAfter(state, bytesToText(key), ttlMs);
}

function generatePut(
  source: RandomWriteInputs,
  key: Bytes,
  conditions: readonly Condition[],
): WriteOperation {
  return { type: 'put', key, value: source.value(), conditions, returnPrevious: source.random.chance(30) };
}

function generateDelete(
  source: RandomWriteInputs,
  target: KeyRange,
  conditions: readonly Condition[],
): WriteOperation {
  return { type: 'delete', target, conditions, returnPrevious: source.random.chance(30) };
}

function singleKey(key: Bytes): KeyRange {
  return { start: key, end: null };
}

/** Parses a counter: a signed 64-bit integer as decimal text, without leading zeros or a plus sign. */
function parseCounter(text: string): bigint | null {
  if (!/^(?:0|-?[1-9][0-9]{0,18})$/u.test(text)) return null;
  return isInt64(BigInt(text)) ? BigInt(text) : null;
}

function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}
