/** @module-tag long */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';

import { IdleMapLimiter } from '../../../src/base/idle-map-limiter.ts';
import { SequenceMap } from '../../../src/base/sequence-map.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { WorkMeter } from '../../../src/kv/cost/meter.ts';
import { SessionTable } from '../../../src/kv/sessions/session-table.ts';
import { RequestTable, toReadRequest } from '../../../src/server/loop/requests/request-table.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const MIB = 1024 * 1024;
/** With 1,024 entries at once, each map grows to a capacity of 32 KiB, which is 37 MiB together. */
const MAPS = 1_200;
const AT_ONCE = 1_024;

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

it('idle connections release almost all memory of their former requests', () => {
  const table = new RequestTable();
  const before = heapBytes();
  for (let connection = 1; connection <= MAPS; connection += 1) {
    table.openConnection(connection);
    const requests = Array.from({ length: AT_ONCE }, (_, id) =>
      toReadRequest(
        { connection, principal: 'user:ci' },
        { type: 'read', id, timeoutMs: 1, level: 'local', minRevision: 0, query: { type: 'get', keys: [] } },
        0,
      ),
    );
    for (const request of requests) table.add(request);
    for (const request of requests) table.settle(request);
  }
  expect(heapBytes() - before).toBeLessThan(16 * MIB);
  expect(table.count).toBe(0);
});

it('idle sessions release almost all memory of their acknowledged responses, and keep the last response', () => {
  const table = new SessionTable(new WorkMeter(), STATE_LIMITS);
  const before = heapBytes();
  for (let id = 1n; id <= MAPS; id += 1n) {
    table.open({ id, number: id, ttlMs: 1, deadlineMs: 1, principal: 'user:ci' });
    for (let sequence = 1; sequence <= AT_ONCE; sequence += 1) table.storeResponse(id, sequence, null);
    table.acknowledge(id, AT_ONCE - 1);
  }
  expect(heapBytes() - before).toBeLessThan(16 * MIB);
  expect(table.find(1n)?.responses.get(AT_ONCE)?.response).toBe(null);
});

it('a map that is repeatedly filled and emptied keeps its capacity', () => {
  const map = new SequenceMap<object>(new IdleMapLimiter());
  const item = {};
  const turns = (count: number): void => {
    for (let turn = 0; turn < count; turn += 1) {
      for (let number = 0; number < AT_ONCE; number += 1) map.set(number, item);
      for (let number = 0; number < AT_ONCE; number += 1) map.delete(number);
    }
  };
  turns(200);
  const before = heapBytes();
  turns(200);
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(MIB);
});

it('maps from which most entries were deleted keep the remaining entries while other maps are filled', () => {
  const emptied = new IdleMapLimiter();
  const maps = Array.from({ length: 600 }, () => new SequenceMap<{ readonly number: number }>(emptied));
  for (const map of maps) {
    for (let number = 0; number < AT_ONCE; number += 1) map.set(number, { number });
    for (let number = 0; number < AT_ONCE; number += 1) if (number % 50 !== 0) map.delete(number);
  }
  const left = Array.from({ length: 21 }, (_, place) => ({ number: 50 * place }));
  for (const map of maps) expect(map.values()).toEqual(left);
});
