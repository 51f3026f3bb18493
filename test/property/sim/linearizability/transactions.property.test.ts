/**
 * Runs transactions on the real state machine, sequentially and concurrently. Both checkers must accept its
 * responses and reject falsified ones.
 */
import { describe, expect, test } from 'vitest';

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import type {
  KvRecord,
  Operation,
  OperationResponse,
  StepResult,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import { toInternalRequest } from '../../../../src/server/loop/writes/write-batches.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../../src/wire/log/envelope.ts';
import { readLevelName } from '../../../../src/wire/messages/read-level.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import type { ClientOperation, CommittedEntry } from '../../../simulator/linearizability/index.ts';
import { checkBlackBox, checkLinearizability } from '../../../simulator/linearizability/index.ts';
import { ClientObservedState } from '../../../simulator/workload/requests/client-observed-state.ts';
import { generateOperation } from '../../../simulator/workload/requests/operations.ts';

interface Recorded {
  readonly history: readonly ClientOperation[];
  readonly log: readonly CommittedEntry[];
}

/**
 * Runs the operations sequentially on one machine. Each can overlap the one before it, and some answers are
 * lost.
 */
function record(seed: number, length: number): Recorded {
  const machine = createStateMachine();
  const draws = new RandomSource(seed).stream('operations');
  const memory = new ClientObservedState();
  const history: ClientOperation[] = [];
  const log: CommittedEntry[] = [];
  for (let at = 0; at < length; at += 1) {
    const asked = generateOperation(draws, memory, `v${at}`);
    const isLost = draws.chance(5);
    const times = { callMs: at - draws.below(2) * 0.9, returnMs: at + 0.5 };
    const call = { client: `c${at}`, callId: at, ...times };
    if (asked.type === 'read') {
      const result = machine.query(asked.query, DEFAULT_LIMITS);
      const output = { revision: machine.revision, level: readLevelName(asked.level), result };
      history.push({
        ...call,
        ...asked,
        level: output.level,
        minRevision: 0,
        outcome: { type: 'ok', output },
      });
      memory.learnFromRead(machine.revision, result);
      continue;
    }
    const response = commit(machine, log, asked.operation);
    if (isLost) history.push({ ...call, ...asked, returnMs: Infinity, outcome: { type: 'unknown' } });
    else history.push({ ...call, ...asked, outcome: { type: 'ok', output: response } });
    memory.learnFromWrite(response);
  }
  return { history, log };
}

function commit(
  machine: ReturnType<typeof createStateMachine>,
  log: CommittedEntry[],
  operation: Operation,
): OperationResponse {
  const index = machine.appliedIndex + 1;
  const { requests } = decodeEnvelope(encodeEnvelope(0, [toInternalRequest(operation)]));
  log.push({ index, term: 1, rules: '0.4', clusterTimeMs: 0, requests });
  const [response] = machine.apply(index, 0, requests);
  if (response === undefined) throw new Error('one request, one response');
  return response;
}

describe('transactions, reads of earlier revisions and compactions', () => {
  test('both checkers accept the responses of the state machine', () => {
    for (let seed = 1; seed <= 30; seed += 1) {
      const { history, log } = record(seed, 60);
      expect(checkLinearizability(history, log).report).toBe('');
      expect(checkBlackBox(history).type).not.toBe('illegal');
    }
  });

  test('the order checker rejects a falsified read of an earlier revision in a transaction', () => {
    let told = 0;
    for (let seed = 1; seed <= 20; seed += 1) {
      const { history, log } = record(seed, 120);
      for (const [at, operation] of history.entries()) {
        const forged = forgeHistoricalRead(operation);
        if (forged === null) continue;
        told += 1;
        expect(checkLinearizability(history.with(at, forged), log).replay.type).toBe('illegal');
      }
    }
    expect(told).toBeGreaterThan(10);
  });

  test('if one step of a transaction is falsified, the order checker always rejects it and the search mostly does', () => {
    let told = 0;
    let seen = 0;
    for (let seed = 1; seed <= 30; seed += 1) {
      const { history, log } = record(seed, 60);
      for (const [at, operation] of history.entries()) {
        const forged = forge(operation);
        if (forged === null) continue;
        told += 1;
        const bad = history.with(at, forged);
        expect(checkLinearizability(bad, log).verdict).toBe('illegal');
        if (checkBlackBox(bad).type === 'illegal') seen += 1;
      }
    }
    expect(told).toBeGreaterThan(30);
    // Without a log, a wrong counter can be explained by an unanswered write.
    expect(seen).toBeGreaterThan(told / 2);
  });
});

/**
 * Returns the operation with the result of its other branch, or with a counter that is wrong by one. Returns
 * null if there is nothing to falsify.
 */
function forge(operation: ClientOperation): ClientOperation | null {
  if (operation.type !== 'write' || operation.outcome.type !== 'ok') return null;
  const { output } = operation.outcome;
  if (output.type !== 'txn') return null;
  const results = output.results.map((each) =>
    each.type === 'increment' ? { ...each, value: each.value + 1n } : each,
  );
  const changed = results.some((each, place) => each !== output.results[place]);
  const forged = changed ? { ...output, results } : { ...output, succeeded: !output.succeeded };
  return { ...operation, outcome: { type: 'ok', output: forged } };
}

/**
 * Returns the operation with one record more or fewer in a read of an earlier revision, or null if it has
 * none.
 */
function forgeHistoricalRead(operation: ClientOperation): ClientOperation | null {
  if (operation.type !== 'write' || operation.outcome.type !== 'ok') return null;
  const { output } = operation.outcome;
  if (output.type !== 'txn') return null;
  const results = output.results.map((each): StepResult => {
    if (each.type !== 'historical') return each;
    if (each.result.type === 'scan') {
      return { ...each, result: { ...each.result, count: each.result.count + 1 } };
    }
    const records = each.result.records.map((found) => (found === null ? RECORD : null));
    return { ...each, result: { type: 'get', records } };
  });
  if (results.every((each, place) => each === output.results[place])) return null;
  return { ...operation, outcome: { type: 'ok', output: { ...output, results } } };
}

const RECORD: KvRecord = {
  key: Buffer.from('r0'),
  value: Buffer.from('forged'),
  createRevision: 2,
  modRevision: 2,
  version: 1,
  lease: 0n,
};
