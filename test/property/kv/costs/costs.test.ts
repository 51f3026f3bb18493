/**
 * Sends every operation and query to stores with the largest data, and compares what the state machine has
 * counted with what it has really stored and encoded. sequences.test.ts covers what only several requests
 * together can do.
 * @module-tag long
 */
import { expect, test } from 'vitest';

import {
  type AnyQuery,
  type Operation,
  type OperationResponse,
  type StateMachine,
  StateRestorer,
  type StateRow,
} from '../../../../src/kv/index.ts';
import { SPECS } from '../../../../src/ops/index.ts';
import { responseBytes } from '../../../../src/ops/response-size.ts';
import { encodeChunks } from '../../../../src/server/maintenance/snapshots/chunks.ts';
import { encodeServerMessages } from '../../../../src/wire/messages/client-codec.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { StateRowReader } from '../../../../src/wire/snapshots/state-codec.ts';
import { PAGE, request } from '../../../unit/kv/store.ts';
import { costlyRequests } from './requests.ts';
import { apply, build, LIMITS, STORES, USER } from './stores.ts';

/** Their largest responses together are more than all sessions may hold. */
const SESSIONS = 6;
/** A step cannot be divided, so it must be far below the 200 ms that a turn may take. */
const MAX_STEP_US = 50_000;
/** All other writes wait for a request, so the limit on its reads must also bound its work. */
const MAX_REQUEST_US = 2_000_000;
const MAX_ENCODED_BYTES = 8 << 20;
/** For the header of a message, and the fixed fields of a few rows. */
const SLACK_BYTES = 128;
const BLOCK_BYTES = 64 * 1_024;
/** The lease of the store is due at this time. */
const NOW_MS = 1_000;

for (const [title, store] of Object.entries(STORES)) {
  test(`with ${title}, every request costs no more than is counted, and the state can be saved and loaded`, {
    timeout: 900_000,
  }, () => {
    const operations = store.operations();
    const unchanged = build(operations);
    const bytesBefore = saveAndLoad(unchanged, title).bytes;
    const tried = new Set<string>();
    for (const { name, operation, query } of costlyRequests(store)) {
      if (operation !== undefined) checkOperation(build(operations), { name, operation, bytesBefore });
      if (query !== undefined) checkQuery(unchanged, name, query);
      tried.add(operation?.type ?? '');
    }
    expect(
      Object.keys(SPECS).filter((type) => !tried.has(type)),
      'operations that were never valid',
    ).toEqual([]);
  });
}

function checkQuery(machine: StateMachine, name: string, query: AnyQuery): void {
  let result = inOneStep(machine, name, () =>
    machine.queryInSteps(query, DEFAULT_LIMITS, 0, { principal: 'node' }),
  );
  while ('next' in result) {
    const work = result;
    const { done, value } = inOneStep(machine, name, () => work.next());
    if (done === true) result = value;
  }
  const { length } = encodeServerMessages([
    { type: 'readResponse', id: 1, term: 1, revision: 1, level: 'local', ageMs: 0, result },
  ]);
  expect
    .soft(length, `${name}: the encoded result`)
    .toBeLessThanOrEqual(Math.min(MAX_ENCODED_BYTES, responseBytes(result) + SLACK_BYTES));
}

function checkOperation(
  machine: StateMachine,
  { name, operation, bytesBefore }: { name: string; operation: Operation; bytesBefore: number },
): void {
  const { addedHistoryBytes, values } = machine;
  const { permission } = SPECS[operation.type];
  const reserveBytes = LIMITS.maxAllBytes / 2 / LIMITS.maxSessions;
  let sentBytes = 0;
  let sessions = 0;
  do {
    const response = sendInNewSession(machine, name, operation);
    sentBytes += encodeOperation(operation).length;
    sessions += 1;
    const { length } = encodeServerMessages([{ type: 'writeResponse', id: 1, term: 1, response }]);
    expect
      .soft(length, `${name}: the encoded response`)
      .toBeLessThanOrEqual(Math.min(MAX_ENCODED_BYTES, responseBytes(response) + SLACK_BYTES));
    if (length < BLOCK_BYTES) break;
  } while (sessions < SESSIONS);

  const heldBytes = machine
    .query({ type: 'sessionList', after: null, limit: 0 }, PAGE)
    .sessions.reduce((sum, session) => sum + session.responseBytes, 0);
  // Only changes of keys can be undone, so every other response must fit into the reserve of its session.
  expect
    .soft(heldBytes, `${name}: the bytes of all sessions`)
    .toBeLessThanOrEqual(permission === 'keys' ? LIMITS.maxAllBytes : reserveBytes);
  expect
    .soft(machine.values.memoryBytes - values.memoryBytes, `${name}: the growth of the values`)
    .toBeLessThanOrEqual(sentBytes + BLOCK_BYTES);
  const saved = saveAndLoad(machine, name);
  expect
    .soft(saved.responseBufferBytes, `${name}: the buffers that sessions retain`)
    .toBeLessThanOrEqual(heldBytes);
  const countedBytes =
    sentBytes + heldBytes + machine.addedHistoryBytes - addedHistoryBytes + sessions * SLACK_BYTES;
  expect
    .soft(saved.bytes - bytesBefore, `${name}: the growth of a snapshot`)
    .toBeLessThanOrEqual(countedBytes);
  if (machine.addedHistoryBytes === addedHistoryBytes) return;
  apply(machine, request({ type: 'compact', revision: machine.revision + 1 }));
  while (machine.hasCompactedEvents) {
    inOneStep(machine, `freeing after ${name}`, () => machine.cleanUp(1_000));
  }
  saveAndLoad(machine, `compacting after ${name}`);
}

function sendInNewSession(machine: StateMachine, name: string, operation: Operation): OperationResponse {
  const { permission } = SPECS[operation.type];
  const principal = permission === 'admin' || permission === 'leader' ? 'node' : USER;
  const opened = apply(machine, { ...request({ type: 'sessionOpen', ttlMs: 60_000 }), principal });
  if (opened?.type !== 'sessionOpen') throw new Error('no session was opened');
  const committed = { ...request(operation), principal, session: opened.session, sequence: 1 } as const;
  const { revision, workUs } = machine;
  const responses = inOneStep(machine, name, () =>
    machine.begin(
      { index: machine.appliedIndex + 1, term: 1 },
      { rules: '0.4', clusterTimeMs: NOW_MS, requests: [committed] },
    ),
  );
  while (machine.isUnfinished) {
    inOneStep(machine, name, () => machine.advance(1_000));
    if (machine.workUs - workUs > MAX_REQUEST_US) expect.fail(`${name}: the work does not end`);
  }
  const [response] = responses;
  if (response === undefined) throw new Error(`${name} has no response`);
  if (response.type === 'failure') {
    expect(machine.revision, `${name}: the revision after a failure`).toBe(revision);
  }
  return response;
}

function inOneStep<T>(machine: StateMachine, name: string, work: () => T): T {
  const { workUs } = machine;
  const result = work();
  if (machine.workUs - workUs > MAX_STEP_US) expect.fail(`${name}: a step of ${machine.workUs - workUs} µs`);
  return result;
}

// Different sizes of sessions would make a restarted node reject other requests than its peers.
const facts = (each: StateMachine) => [
  each.digest(),
  each.query({ type: 'sessionList', after: null, limit: 0 }, PAGE),
];

function saveAndLoad(machine: StateMachine, name: string): { bytes: number; responseBufferBytes: number } {
  const capture = machine.capture();
  const pages: (readonly StateRow[])[] = [...capture.pages()];
  capture.release();
  const reader = new StateRowReader();
  const restorer = new StateRestorer(LIMITS);
  let bytes = 0;
  for (const chunk of encodeChunks(pages, 256 * 1_024)) {
    bytes += chunk?.length ?? 0;
    for (const row of chunk === null ? [] : reader.push(chunk.slice())) restorer.add(row);
  }
  const loaded = restorer.finish();
  expect(facts(loaded), `${name}: the loaded state`).toEqual(facts(machine));
  const buffers = new Set(buffersIn(pages.flat().filter(({ type }) => type === 'storedResponse')));
  return { bytes, responseBufferBytes: [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0) };
}

function buffersIn(part: unknown): ArrayBufferLike[] {
  if (ArrayBuffer.isView(part)) return [part.buffer];
  return typeof part === 'object' && part !== null ? Object.values(part).flatMap(buffersIn) : [];
}
