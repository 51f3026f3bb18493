import { expect, test } from 'vitest';
import type { Operation } from '../../../../../src/kv/index.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/defaults.ts';
import { TURN } from '../../../../../src/server/scheduling/scheduler.ts';
import {
  MAX_SYNCED_CHANGES,
  RANGE_CHECK_US,
  MAX_SCANNED_PER_CHUNK,
} from '../../../../../src/server/loop/watches/costs.ts';
import { readHistoryChunk } from '../../../../../src/server/loop/watches/watch-groups.ts';
import { ALL, between, compact, one, put, remove } from '../../../kv/store.ts';
import { WatchBench } from './watcher.ts';

const KEYS = 30_000;

/** A store with this number of keys, which are then deleted in one revision. */
function filled(keys: number, keyBytes = 8): WatchBench {
  const bench = new WatchBench();
  for (let at = 0; at < keys; at += 500) {
    const some = Array.from({ length: Math.min(500, keys - at) }, (_, each) =>
      put(String(at + each).padStart(keyBytes, 'k'), ''),
    );
    bench.store.run(...some);
  }
  return bench;
}

function txn(...steps: readonly Operation[]): Operation {
  const writes = steps.filter((step) => step.type === 'put' || step.type === 'delete');
  return { type: 'txn', when: [], do: writes, otherwise: [] };
}

/** Returns the number of events of the last revision, and checks that it was completed. */
function eventsOf(bench: WatchBench, id: number): number {
  const last = bench.store.machine.revision;
  const heard = bench.heard(id).filter((words) => words.startsWith(`${last}:`));
  expect(heard.map((words) => words.endsWith('…'))).toEqual(heard.map((_, at) => at < heard.length - 1));
  return heard.join().match(/delete/gu)?.length ?? 0;
}

test('a revision that is larger than one read is sent completely and in order, to watches of all or some of its keys', () => {
  const bench = filled(KEYS);
  const from = bench.store.machine.revision + 1;
  const prefixed = { start: Buffer.from('kkk1'), end: Buffer.from('kkk2') };
  bench.watch(1, { from });
  bench.watch(2, { from, filter: 'deletes' });
  bench.watch(3, { from, filter: 'puts' });
  bench.watch(4, { from, range: prefixed });
  bench.watch(5, { from: from + 1 });
  bench.run(remove(ALL));
  bench.settle();
  bench.watch(6, { from });
  bench.settle();
  const heard = [1, 2, 3, 4, 5, 6].map((id) => eventsOf(bench, id));
  expect(heard).toEqual([KEYS, KEYS, 0, 10_000, 0, KEYS]);
});

test('a message contains about one page, however long the deleted keys are', () => {
  const bench = filled(2_000, 4_096);
  bench.watch(1, { from: bench.store.machine.revision + 1 });
  bench.run(remove(ALL));
  bench.settle();
  const sizes = bench.told.map(({ message }) => (message.type === 'events' ? message.events.length : 0));
  expect(Math.max(...sizes)).toBeLessThan(1.1 * DEFAULT_LIMITS.maxPageBytes);
  expect(eventsOf(bench, 1)).toBe(2_000);
});

test.each([
  ['all', ''],
  ['puts', ''],
  ['deletes', ''],
  ['all', 'z'],
] as const)(
  'one read examines a limited part of a large revision, for the filter %s and keys from "%s"',
  (filter, start) => {
    const bench = filled(KEYS);
    bench.run(txn(put('a', ''), remove(between('k', 'l'))));
    const { changes, revision } = bench.store.machine;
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
const MANY = TURN.notify.maxUs / RANGE_CHECK_US + 2 * MAX_SCANNED_PER_CHUNK;

test('a large revision is read in parts, once for all watches that are up to date, which then get later changes', () => {
  const bench = filled(MANY);
  const from = bench.store.machine.revision + 1;
  for (const id of [1, 2, 3, 4, 5]) bench.watch(id, { from, range: one(`kkk1000${id}`) });
  bench.watch(6, { from, range: one('z'), progressMs: 1 });
  bench.told.length = 0;
  bench.now = 1;
  bench.run(remove(ALL), put('z', ''));
  expect(bench.told).toEqual([]);
  bench.watch(7, { from: from + 1 });
  expect(bench.settle()).toBe(1);
  for (const id of [1, 2, 3, 4, 5]) expect(bench.heard(id)).toEqual([`${from}: delete kkk1000${id}`]);
  expect(bench.heard(6)).toEqual([`${from + 1}: put z=`]);
  expect(bench.heard(7)).toEqual([`through ${from}`, `${from + 1}: put z=`]);
});

test('many watches of single keys all get their events from a large deletion within a few turns', () => {
  const bench = filled(MANY);
  const from = bench.store.machine.revision + 1;
  const ids = Array.from({ length: 2 * MAX_SYNCED_CHANGES }, (_, at) => at + 1);
  for (const id of ids) bench.watch(id, { from, range: one(`kkk${10_000 + id}`) }, id);
  bench.told.length = 0;
  bench.run(remove(ALL));
  expect(bench.settle()).toBeLessThan(10);
  expect(bench.told.map(({ id }) => id)).toEqual(ids);
});

test('a watch ends if the rest of a large revision is removed from history before it was sent', () => {
  const bench = filled(MANY);
  const from = bench.store.machine.revision + 1;
  bench.run(txn(put('a', ''), remove(between('k', 'l'))));
  bench.watch(1, { from, range: between('a', 'b') });
  bench.turn();
  bench.store.run(compact(from + 1));
  bench.store.machine.cleanUp(MANY + 5_000);
  bench.settle();
  expect(bench.heard(1)).toEqual([`through ${from - 1}`, `COMPACTED {"compactRevision":${from + 1}}`]);
});

test('the last message of a large revision is marked as such, whatever else the revision contains', () => {
  const bench = filled(3_000);
  bench.run(put('a', ''));
  const from = bench.store.machine.revision + 1;
  bench.run(remove(one('a')));
  bench.run(txn(put('b', ''), remove(between('k', 'l')), put('z', '')));
  const puts = Array.from({ length: 3_000 }, (_, at) => put(`p${at}`, ''));
  bench.run(txn(remove(one('b')), ...puts));
  bench.watch(1, { from, filter: 'puts' });
  bench.watch(2, { from, filter: 'deletes' });
  bench.settle();
  const [, second, ...heardOfPuts] = bench.heard(1);
  expect(second).toBe(`${from + 1}: put b=, put z=`);
  expect(heardOfPuts.map((words) => words.endsWith('…'))).toEqual([true, true, false]);
  const [, first, ...heardOfDeletes] = bench.heard(2);
  expect(first).toBe(`${from}: delete a`);
  expect(heardOfDeletes.map((words) => words.endsWith('…'))).toEqual([true, true, false, false]);
  expect(heardOfDeletes.at(-1)).toBe(`${from + 2}: delete b`);
});
