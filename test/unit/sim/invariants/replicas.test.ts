import { expect, test } from 'vitest';

import type { Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { createStateMachine } from '../../../../src/kv/index.ts';
import type { StateMachine } from '../../../../src/kv/state-machine.ts';
import { nodeId } from '../../../property/raft/ids.ts';
import { checkReplicas } from '../../../simulator/invariants/service/replicas.ts';
import type { CommittedEntry } from '../../../simulator/linearizability/index.ts';
import { ALL, compact, put, remove, request } from '../../kv/store.ts';

/** A log with one operation per entry, from index 2 on, because the first entry is the no-op of a leader. */
function logOf(...operations: readonly Operation[]): CommittedEntry[] {
  return operations.map((operation, at) => ({
    index: at + 2,
    term: 1,
    rules: '0.4',
    clusterTimeMs: 1_000 * at,
    requests: [request(operation)],
  }));
}

function replicaOf(log: readonly CommittedEntry[]): StateMachine {
  const machine = createStateMachine();
  machine.apply(1, 0, []);
  for (const entry of log) machine.applyBatch(entry, entry);
  return machine;
}

/** Creates the revisions 2 and 3, and deletes both keys at 4. */
const CHANGES = [put('a', '1'), put('b', '1'), remove(ALL), put('c', '1')];

test('a digest that stays the same after a compaction is a violation, even if the compaction removed no events', () => {
  const log = logOf(compact(1), put('a', '1'));
  const blind = createStateMachine();
  const digest = blind.digest.bind(blind);
  let held = digest();
  // Simulates a digest that does not include the compact revision.
  blind.digest = () => (blind.revision === 1 ? held : (held = digest()));
  expect(() => checkReplicas(log, [], 0, { still: blind })).toThrow(
    /entry 2@1 changes the state, and its digest stays/,
  );
  expect(() => checkReplicas(log, [], 0)).not.toThrow();
});

test('the digest may stay the same if nothing changes', () => {
  expect(() =>
    checkReplicas(logOf(put('a', '1'), compact(9), remove(ALL), remove(ALL)), [], 0),
  ).not.toThrow();
});

test('a node that removed history above the compaction compact revision is a violation, but removing all below it is valid', () => {
  const log = logOf(...CHANGES, compact(4));
  const machine = replicaOf(log);
  while (machine.cleanUp(1_000) > 0);
  const node = nodeId('n1');
  expect(machine.history).toMatchObject({ compactRevision: 4, eventCount: 3 });
  expect(() => checkReplicas(log, [{ node, machine }], 0)).not.toThrow();

  const history = { ...machine.history, compactRevision: 4, eventCount: 2 };
  const robbed = { appliedIndex: machine.appliedIndex, history };
  expect(() => checkReplicas(log, [{ node, machine: robbed }], 0)).toThrow(
    'history is retained is broken by n1 at 0.0 ms: it holds 2 events, where its history from revision 4 on has 3',
  );
  const behind = { ...robbed, appliedIndex: machine.appliedIndex - 1 };
  expect(() => checkReplicas(log, [{ node, machine: behind }], 0)).not.toThrow();
});

test('a write in an expired session is not counted in the history that a replica must have', () => {
  const session = openedIn(2);
  const log: CommittedEntry[] = [
    entryAt(2, 0, request({ type: 'sessionOpen', ttlMs: 1_000 })),
    entryAt(3, 5_000, request({ type: 'sessionExpire', ids: [session], term: 1 })),
    entryAt(4, 5_000, { ...request(put('a', '1')), session, sequence: 1 }),
    entryAt(5, 5_000, request(put('b', '1'))),
  ];
  const machine = replicaOf(log);
  expect(machine.history.eventCount).toBe(1);
  expect(() => checkReplicas(log, [{ node: nodeId('n1'), machine }], 0)).not.toThrow();
});

test('a digest that ignores a rejection or a resolved request stored in a session is a violation', () => {
  const session = openedIn(2);
  const rejected = { ...request(put('a', '1', { conditions: [{ type: 'present' }] })), session, sequence: 1 };
  const marked = request({ type: 'resolve', session, sequence: 2 });
  for (const asked of [rejected, marked]) {
    const log = [entryAt(2, 0, request({ type: 'sessionOpen', ttlMs: 1_000 })), entryAt(3, 0, asked)];
    expect(() => checkReplicas(log, [], 0)).not.toThrow();
    // Simulates a digest that does not include the responses of sessions.
    const blind = createStateMachine();
    const digest = blind.digest.bind(blind);
    let held = digest();
    blind.digest = () => (blind.appliedIndex === 3 ? held : (held = digest()));
    expect(() => checkReplicas(log, [], 0, { still: blind })).toThrow(/entry 3@1 changes the state/);
  }
});

test('a repeated request of a session does not change the state', () => {
  const session = openedIn(2);
  const once = { ...request(put('a', '1')), session, sequence: 1 };
  const compacted = { ...request(compact(2)), session, sequence: 2 };
  const log = [
    entryAt(2, 0, request({ type: 'sessionOpen', ttlMs: 1_000 })),
    ...[3, 4].map((index) => entryAt(index, 0, once)),
    ...[5, 6].map((index) => entryAt(index, 0, compacted)),
  ];
  expect(() => checkReplicas(log, [], 0)).not.toThrow();
});

function entryAt(
  index: number,
  clusterTimeMs: number,
  asked: CommittedEntry['requests'][number],
): CommittedEntry {
  return { index, term: 1, rules: '0.4', clusterTimeMs, requests: [asked] };
}

/** Returns the id of the session that the first request of this entry opens. */
function openedIn(index: number): bigint {
  const [response] = createAt(index).apply(index, 0, [request({ type: 'sessionOpen', ttlMs: 1_000 })]);
  if (response?.type !== 'sessionOpen') throw new Error('a session opens');
  return response.session;
}

function createAt(index: number): StateMachine {
  const machine = createStateMachine();
  for (let before = 1; before < index; before += 1) machine.apply(before, 0, []);
  return machine;
}
