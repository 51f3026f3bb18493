import { expect, test } from 'vitest';

import { MAX_EVENT_LOG_RECORDS } from '../../../src/kv/event-log/event-log-table.ts';
import { StateRestorer } from '../../../src/kv/restore.ts';
import type { EventLogKind } from '../../../src/ops/event-log.ts';
import { toEventLogWrite } from '../../../src/server/event-log/event-log.ts';
import { Store, text } from './store.ts';

function write(store: Store, kind: EventLogKind, atMs: number, more: object = {}): unknown {
  return store.response(toEventLogWrite({ kind, atMs, details: {}, ...more }));
}

function timesOf({ machine }: Store, kind: EventLogKind): readonly number[] {
  return machine.eventLog[kind].map(({ atMs }) => atMs);
}

test('a record is no key and takes no revision, but changes the digest', () => {
  const store = new Store();
  const before = store.machine.digest();
  expect(write(store, 'failover', 7)).toEqual({ type: 'eventLogWrite', revision: 1, isStored: true });
  expect(store.machine).toMatchObject({ revision: 1, keyCount: 0 });
  expect(store.machine.digest()).not.toBe(before);
});

test('a record replaces the one of the same kind and time', () => {
  const store = new Store();
  for (const atMs of [1, 2]) write(store, 'drill', atMs);
  write(store, 'failover', 1);
  write(store, 'drill', 1, { details: { measured: 5 } });
  expect(store.machine.eventLog.drill.map(({ details }) => text(details))).toEqual(['{"measured":5}', '{}']);
  expect(timesOf(store, 'failover')).toEqual([1]);
});

test('a record that is too close to another of its kind is rejected', () => {
  const store = new Store();
  write(store, 'drill', 100);
  for (const atMs of [91, 100, 109, 110, 90]) write(store, 'drill', atMs, { minGapMs: 10 });
  expect(timesOf(store, 'drill')).toEqual([100, 110, 90]);
});

test('the record that was written first is dropped, so one from a wrong clock does not stay for ever', () => {
  const store = new Store();
  for (const atMs of [9e12, 5]) write(store, 'backup', atMs);
  expect(timesOf(store, 'backup')).toEqual([5]);
});

test('a snapshot has the records in their order, and the same digest', () => {
  const store = new Store();
  for (let atMs = MAX_EVENT_LOG_RECORDS.drill + 5; atMs > 0; atMs -= 1) write(store, 'drill', atMs);
  write(store, 'backup', 3);
  const restorer = new StateRestorer();
  for (const page of store.machine.capture().pages()) for (const row of page) restorer.add(row);
  const restored = restorer.finish();
  expect(restored.eventLog.drill).toHaveLength(MAX_EVENT_LOG_RECORDS.drill);
  expect(restored.eventLog).toEqual(store.machine.eventLog);
  expect(restored.digest()).toBe(store.machine.digest());
});
