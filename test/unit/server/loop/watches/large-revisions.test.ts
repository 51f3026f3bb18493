import { expect, test } from 'vitest';

import type { Operation } from '../../../../../src/kv/index.ts';
import {
  MAX_SCANNED_PER_CHUNK,
  MAX_SYNCED_CHANGES,
  RANGE_CHECK_COST_US,
} from '../../../../../src/server/loop/watches/costs.ts';
import { readHistoryChunk } from '../../../../../src/server/loop/watches/watch-groups.ts';
import { TURN_BUDGETS } from '../../../../../src/server/scheduling/scheduler.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/node-defaults.ts';
import { ALL, between, compact, one, put, remove } from '../../../kv/store.ts';
import { WatchFixture } from './watcher.ts';

const KEYS = 30_000;

/** A store with this number of keys, which are then deleted in one revision. */
function filled(keys: number, keyBytes = 8): WatchFixture {
  const fixture = new WatchFixture();
  for (let at = 0; at < keys; at += 500) {
    const some = Array.from({ length: Math.min(500, keys - at) }, (_, each) =>
      put(String(at + each).padStart(keyBytes, 'k'), ''),
    );
    fixture.store.run(...some);
  }
  return fixture;
}

function txn(...steps: readonly Operation[]): Operation {
  const writes = steps.filter((step) => step.type === 'put' || step.type === 'delete');
  return { type: 'txn', when: [], do: writes, otherwise: [] };
}

/** Returns the number of events of the last revision, and checks that it was completed. */
function eventsOf(fixture: WatchFixture, id: number): number {
  const last = fixture.store.machine.revision;
  const heard = fixture.takeMessages(id).filter((words) => words.startsWith(`${last}:`));
  expect(heard.map((words) => words.endsWith('…'))).toEqual(heard.map((_, at) => at < heard.length - 1));
  return heard.join().match(/delete/gu)?.length ?? 0;
}

test('a revision that is larger than one read is sent completely and in order, to watches of all or some of its keys', () => {
  const fixture = filled(KEYS);
  const from = fixture.store.machine.revision + 1;
  const prefixed = { start: Buffer.from('kkk1'), end: Buffer.from('kkk2') };
  fixture.watch(1, { from });
  fixture.watch(2, { from, filter: 'deletes' });
  fixture.watch(3, { from, filter: 'puts' });
  fixture.watch(4, { from, range: prefixed });
  fixture.watch(5, { from: from + 1 });
  fixture.run(remove(ALL));
  fixture.settle();
  fixture.watch(6, { from });
  fixture.settle();
  const heard = [1, 2, 3, 4, 5, 6].map((id) => eventsOf(fixture, id));
  expect(heard).toEqual([KEYS, KEYS, 0, 10_000, 0, KEYS]);
});

test('a message contains about one page, however long the deleted keys are', () => {
  const fixture = filled(2_000, 4_096);
  fixture.watch(1, { from: fixture.store.machine.revision + 1 });
  fixture.run(remove(ALL));
  fixture.settle();
  const sizes = fixture.sent.map(({ message }) => (message.type === 'events' ? message.events.length : 0));
  expect(Math.max(...sizes)).toBeLessThan(1.1 * DEFAULT_LIMITS.maxPageBytes);
  expect(eventsOf(fixture, 1)).toBe(2_000);
});

test.each([
  ['all', ''],
  ['puts', ''],
  ['deletes', ''],
  ['all', 'z'],
] as const)(
  'one read examines a limited part of a large revision, for the filter %s and keys from "%s"',
  (filter, start) => {
    const fixture = filled(KEYS);
    fixture.run(txn(put('a', ''), remove(between('k', 'l'))));
    const { changes, revision } = fixture.store.machine;
    let looks = 0;
    const group = {
      name: '',
      get range() {
        looks += 1;
        return { start, end: null };
      },
      filter,
      previous: false,
      synced: new Set<never>(),
      watches: 1,
    };
    readHistoryChunk(changes.positionOf(revision), null, group, changes);
    expect(looks).toBe(MAX_SCANNED_PER_CHUNK);
  },
);

/** A number of deletions that takes more than one turn and less than two. */
const MANY = TURN_BUDGETS.notify.maxUs / RANGE_CHECK_COST_US + 2 * MAX_SCANNED_PER_CHUNK;

test('a large revision is read in parts, once for all watches that are up to date, which then get later changes', () => {
  const fixture = filled(MANY);
  const from = fixture.store.machine.revision + 1;
  for (const id of [1, 2, 3, 4, 5]) fixture.watch(id, { from, range: one(`kkk1000${id}`) });
  fixture.watch(6, { from, range: one('z'), progressMs: 1 });
  fixture.sent.length = 0;
  fixture.now = 1;
  fixture.run(remove(ALL), put('z', ''));
  expect(fixture.sent).toEqual([]);
  fixture.watch(7, { from: from + 1 });
  expect(fixture.settle()).toBe(1);
  for (const id of [1, 2, 3, 4, 5]) {
    expect(fixture.takeMessages(id)).toEqual([`${from}: delete kkk1000${id}`]);
  }
  expect(fixture.takeMessages(6)).toEqual([`${from + 1}: put z=`]);
  expect(fixture.takeMessages(7)).toEqual([`through ${from}`, `${from + 1}: put z=`]);
});

test('many watches of single keys all get their events from a large deletion within a few turns', () => {
  const fixture = filled(MANY);
  const from = fixture.store.machine.revision + 1;
  const ids = Array.from({ length: 2 * MAX_SYNCED_CHANGES }, (_, at) => at + 1);
  for (const id of ids) fixture.watch(id, { from, range: one(`kkk${10_000 + id}`) }, id);
  fixture.sent.length = 0;
  fixture.run(remove(ALL));
  expect(fixture.settle()).toBeLessThan(10);
  expect(fixture.sent.map(({ id }) => id)).toEqual(ids);
});

test('a watch is canceled if the rest of a large revision is removed from history before it was sent', () => {
  const fixture = filled(MANY);
  const from = fixture.store.machine.revision + 1;
  fixture.run(txn(put('a', ''), remove(between('k', 'l'))));
  fixture.watch(1, { from, range: between('a', 'b') });
  fixture.turn();
  fixture.store.run(compact(from + 1));
  fixture.store.machine.cleanUp(MANY + 5_000);
  fixture.settle();
  expect(fixture.takeMessages(1)).toEqual([
    `through ${from - 1}`,
    `COMPACTED {"compactRevision":${from + 1}}`,
  ]);
});

test('the last message of a large revision is marked as such, whatever else the revision contains', () => {
  const fixture = filled(3_000);
  fixture.run(put('a', ''));
  const from = fixture.store.machine.revision + 1;
  fixture.run(remove(one('a')));
  fixture.run(txn(put('b', ''), remove(between('k', 'l')), put('z', '')));
  const puts = Array.from({ length: 3_000 }, (_, at) => put(`p${at}`, ''));
  fixture.run(txn(remove(one('b')), ...puts));
  fixture.watch(1, { from, filter: 'puts' });
  fixture.watch(2, { from, filter: 'deletes' });
  fixture.settle();
  const [, second, ...heardOfPuts] = fixture.takeMessages(1);
  expect(second).toBe(`${from + 1}: put b=, put z=`);
  expect(heardOfPuts.map((words) => words.endsWith('…'))).toEqual([true, true, false]);
  const [, first, ...heardOfDeletes] = fixture.takeMessages(2);
  expect(first).toBe(`${from}: delete a`);
  expect(heardOfDeletes.map((words) => words.endsWith('…'))).toEqual([true, true, false, false]);
  expect(heardOfDeletes.at(-1)).toBe(`${from + 2}: delete b`);
});
