import { expect, test } from 'vitest';

import type { OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Entry } from '../../../src/raft/contract/entry.ts';
import { encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { auditLogs } from '../../faults/scenarios/log-audit.ts';
import { verifyHistory } from '../../faults/scenarios/verdict.ts';
import type {
  CommittedLog,
  History,
  RecordedOutcome,
  RecordedWriteOperation,
} from '../../simulator/linearizability/index.ts';

const KEY = new TextEncoder().encode('k');

/** Put number `n` of one key, at revision n + 1, as seen by the client and in the log. */
function put(
  n: number,
  outcome: RecordedOutcome<OperationResponse> = {
    type: 'ok',
    output: { type: 'put', revision: n + 1, previous: null },
  },
): RecordedWriteOperation {
  const returnMs = outcome.type === 'unknown' ? Infinity : n * 10 + 5;
  return {
    type: 'write',
    client: 'c',
    callId: n,
    callMs: n * 10,
    returnMs,
    operation: operation(n),
    outcome,
  };
}

function operation(n: number): Extract<RecordedWriteOperation['operation'], { type: 'put' }> {
  const value = new TextEncoder().encode(`v${n}`);
  return { type: 'put', key: KEY, value, conditions: [], returnPrevious: false };
}

function log(...puts: readonly number[]): CommittedLog {
  return puts.map((n, place) => ({
    index: place + 2,
    term: 1,
    rules: '0.4',
    clusterTimeMs: 0,
    requests: [
      {
        session: 0n,
        sequence: 0,
        acknowledgedThrough: 0,
        principal: 'node' as const,
        credential: '',
        operation: operation(n),
      },
    ],
  }));
}

test.each<[string, History, CommittedLog, RegExp | null]>([
  ['what was acknowledged and is there', [put(1), put(2)], log(1, 2), null],
  [
    'an acknowledged write that is not in the log',
    [put(1), put(2)],
    log(1),
    /v2: acknowledged 1 times, in the log 0/,
  ],
  ['an acknowledged write that is there twice', [put(1)], log(1, 1), /v1: in the log 2 times/],
  [
    'a rejected write that was applied',
    [put(1), put(2, { type: 'failed' })],
    log(1, 2),
    /v2: in the log 1 times/,
  ],
  ['a write of unknown outcome, lost', [put(1), put(2, { type: 'unknown' })], log(1), null],
  ['a write of unknown outcome, applied', [put(1), put(2, { type: 'unknown' })], log(1, 2), null],
  ['answers in another order than the log', [put(1), put(2)], log(2, 1), /not linearizable/],
])('the audit gives the expected verdict for %s', (_name, history, committed, complaint) => {
  const complaints = verifyHistory(history, committed).join('\n');
  if (complaint === null) expect(complaints).toBe('');
  else expect(complaints).toMatch(complaint);
});

test('logs that differ below the commit index, or do not reach it on a majority, are reported', () => {
  const [a, b, c] = [1, 1, 2].map((second) => [noop(1, 1), noop(2, second)]);
  if (a === undefined || b === undefined || c === undefined) throw new Error('three logs');
  expect(told([a, b, a], 2)).toBe('');
  expect(told([a, b, c], 2)).toMatch(/n1 and n3 committed different entries at index 2/);
  expect(told([a, b, c], 1)).toBe('');
  expect(told([a, a.slice(0, 1), a.slice(0, 1)], 2)).toMatch(/only 1 of 3 logs reach it/);
});

/** Log Matching compares terms: a command that was proposed twice has two entries. */
test('logs with one command at the same index in two terms are reported', () => {
  const [a, b, c] = [1, 1, 2].map((second) => [noop(1, 1), command(2, second)]);
  if (a === undefined || b === undefined || c === undefined) throw new Error('three logs');
  expect(told([a, b, a], 2)).toBe('');
  expect(told([a, b, c], 2)).toMatch(/n1 and n3 committed different entries at index 2/);
});

function told(logs: readonly (readonly Entry[])[], committed: number): string {
  const stored = logs.map((entries, place) => ({ node: `n${place + 1}`, entries }));
  return auditLogs(stored, committed, 3).violations.join('\n');
}

function noop(index: number, term: number): Entry {
  return { kind: 'noop', index, term, termId: 0 };
}

function command(index: number, term: number): Entry {
  const request = {
    session: 0n,
    sequence: 0,
    principal: 'node' as const,
    credential: '',
    operation: encodeOperation(operation(1)),
  };
  return { kind: 'command', index, term, data: encodeEnvelope(0, [request]) };
}
