import { expect, test } from 'vitest';

import type { KvRecord, Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../../src/kv/contract/request.ts';
import type { ClientOperation, CommittedEntry } from '../../../simulator/linearizability/index.ts';
import { checkBlackBox, checkReplay } from '../../../simulator/linearizability/index.ts';
import { linearizationRankOfWrite } from '../../../simulator/linearizability/replay/replay-log.ts';
import type { ResolvedHistory } from '../../../simulator/linearizability/resolve-unknown-writes.ts';
import { resolveUnknownWrites } from '../../../simulator/linearizability/resolve-unknown-writes.ts';
import { bytes, put, request } from '../../kv/store.ts';

const LEASE = 7n;
const GRANT: Operation = { type: 'leaseGrant', id: LEASE, ttlMs: 100 };
const EXPIRE: Operation = { type: 'leaseExpire', ids: [LEASE], term: 1 };

/** A log with one operation per entry, 100 ms of cluster time apart. */
function logOf(...asked: readonly (Operation | CommittedRequest)[]): CommittedEntry[] {
  return asked.map((each, at) => ({
    index: at + 1,
    term: 1,
    rules: '0.4',
    clusterTimeMs: 100 * at,
    requests: ['session' in each && 'operation' in each ? each : request(each)],
  }));
}

function leased(key: string): Operation {
  return {
    type: 'put',
    key: bytes(key),
    value: bytes('1'),
    conditions: [],
    returnPrevious: false,
    lease: LEASE,
  };
}

function wrote(callId: number, operation: Operation, revision: number): ClientOperation {
  const times = { client: 'a', callId, callMs: callId, returnMs: callId + 0.5 };
  const output = { type: 'put', revision, previous: null } as const;
  return { ...times, type: 'write', operation, outcome: { type: 'ok', output } };
}

function read(callId: number, revision: number, ...records: readonly (KvRecord | null)[]): ClientOperation {
  const times = { client: 'b', callId, callMs: callId, returnMs: callId + 0.5 };
  const query = { type: 'get', keys: ['x', 'y'].map(bytes) } as const;
  const output = { revision, level: 'linearizable', result: { type: 'get', records } } as const;
  const asked = { type: 'read', query, level: 'linearizable', minRevision: 0 } as const;
  return { ...times, ...asked, outcome: { type: 'ok', output } };
}

function record(key: string, revision: number, lease = LEASE): KvRecord {
  const revisions = { createRevision: revision, modRevision: revision };
  return { key: bytes(key), value: bytes('1'), ...revisions, version: 1, lease };
}

const START = [GRANT, leased('x'), leased('y')];
const LOG = logOf(...START, EXPIRE);
const WRITES = [wrote(1, leased('x'), 2), wrote(2, leased('y'), 3)];
const X = record('x', 2);
const Y = record('y', 3);

test('the keys of a lease exist until it ends in the log, and are deleted in one revision', () => {
  const history = [...WRITES, read(3, 3, X, Y), read(4, 4, null, null)];
  expect(checkReplay(history, LOG).type).toBe('legal');
});

test.each([
  ['one of the keys that is still there', read(4, 4, X, null)],
  ['a revision for each key', read(4, 5, null, null)],
  ['a key that says nothing of its lease', read(3, 3, record('x', 2, 0n), Y)],
])('%s is a violation', (_what, response) => {
  expect(checkReplay([...WRITES, response], LOG).type).toBe('illegal');
});

test('in the search without a log, a lease may end at any time, and keys without a lease stay', () => {
  const strange = read(3, 3, null, null);
  expect(checkBlackBox([...WRITES, strange]).type).toBe('legal');
  expect(checkBlackBox([wrote(1, put('x', '1'), 2), strange]).type).toBe('illegal');
});

test('a report of the search names the lease, its end and the deleted keys', () => {
  const verdict = checkBlackBox([...WRITES, read(3, 4, null, null), read(4, 4, X, null)]);
  if (verdict.type !== 'illegal') throw new Error('what went does not come back');
  const { refutation } = verdict;
  expect(refutation.report).toContain('put x = 1 on lease 7');
  expect(refutation.report).toContain('time #-1  revoke lease 7');
  expect(refutation.report).toContain('x is absent, y is absent, there is no lease 7');
  expect(refutation.open.map(({ client }) => client)).toEqual(['b']);
});

test('the search gets the end of a lease from the log, as a call whose times are bounded by the writes around it', () => {
  const late = logOf(GRANT, leased('x'), leased('y'), put('z', '1'), EXPIRE);
  const z = wrote(3, put('z', '1'), 4);
  const { history, leaseEnds, positions } = settled([...WRITES, z, read(4, 5, null, null)], late);
  expect(history).toHaveLength(4);
  // No later operation with its own place in the log has returned, so it is not certain that this one took
  // effect.
  expect(leaseEnds).toMatchObject([{ operation: { id: LEASE }, callMs: 1, returnMs: Infinity }]);
  expect(leaseEnds.map(({ callId }) => positions.get(callId))).toEqual([linearizationRankOfWrite(5)]);

  const soon = settled([...WRITES, wrote(3, put('z', '1'), 5)], logOf(...START, EXPIRE, put('z', '1')));
  const output = { type: 'leaseRevoke', revision: 4, deleted: 2 };
  expect(soon.leaseEnds).toMatchObject([{ returnMs: 3.5, outcome: { output } }]);
  expect(settled(WRITES, logOf(...START)).leaseEnds).toEqual([]);
});

function settled(history: readonly ClientOperation[], log: readonly CommittedEntry[]): ResolvedHistory {
  const replay = checkReplay(history, log);
  if (replay.type === 'illegal') throw new Error('the log bears it out');
  return resolveUnknownWrites(history, replay);
}

function open(ttlMs: number): Operation {
  return { type: 'sessionOpen', ttlMs };
}

function inSession(session: bigint): CommittedRequest {
  return { ...request(put('x', '1')), session, sequence: 1 };
}

test('a transaction that attaches keys to an expired lease is rejected and does nothing', () => {
  const steps = [
    { type: 'put', key: bytes('y'), value: bytes('1'), conditions: [], returnPrevious: false, lease: LEASE },
  ] as const;
  const txn: Operation = { type: 'txn', when: [], do: steps, otherwise: [] };
  const cause = { code: 'LEASE_NOT_FOUND', lease: LEASE } as const;
  const output = {
    type: 'failure',
    revision: 1,
    failure: { code: 'TXN_FAILED', at: 'do[0]', cause },
  } as const;
  const rejected: ClientOperation = {
    client: 'a',
    callId: 1,
    callMs: 1,
    returnMs: 2,
    type: 'write',
    operation: txn,
    outcome: { type: 'ok', output },
  };
  expect(checkReplay([rejected, read(3, 1, null, null)], logOf(txn)).type).toBe('legal');
  expect(checkReplay([rejected], logOf(GRANT, txn)).type).toBe('illegal');
});

test('a write in a session that was rejected because of the session limit counts as not applied', () => {
  const long = 1n << 20n;
  const short = 2n << 20n;
  const told = [wrote(1, put('x', '1'), 2)];
  const opened = [open(9_000), open(1_000), open(5_000)];
  const two = { maxSessions: 2 };
  expect(checkReplay(told, logOf(...opened, inSession(long)), two).type).toBe('legal');
  expect(checkReplay(told, logOf(...opened, inSession(short)), two).type).toBe('illegal');
  expect(checkReplay(told, logOf(...opened, inSession(short))).type).toBe('legal');
});

function logWith(sequence: number): CommittedEntry[] {
  return logOf(open(9_000), { ...inSession(1n << 20n), sequence });
}

test('a write that found no room in its session counts as not applied, unless it is the oldest of the session', () => {
  const told = [wrote(1, put('x', '1'), 2)];
  const full = { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough: 0 } as const;
  const noRoom = { rejectionAt: (index: number) => (index === 2 ? full : null) };
  expect(checkReplay(told, logWith(2)).type).toBe('legal');
  expect(checkReplay(told, logWith(2), noRoom).type).toBe('illegal');
  expect(checkReplay(told, logWith(1), noRoom).type).toBe('legal');
});
