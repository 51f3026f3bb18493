import { expect, test } from 'vitest';

import { bytes, put } from '../../../kv/store.ts';
import { WatchFixture } from './watcher.ts';

const CONNECTIONS = 10;
const WATCHES = 1_000;

/** Each watches another range, and all ranges contain `k` and `l`. */
function crowd(): WatchFixture {
  const fixture = new WatchFixture();
  for (let connection = 1; connection <= CONNECTIONS; connection += 1) {
    for (let id = 1; id <= WATCHES; id += 1) {
      const number = String(connection * WATCHES + id).padStart(6, '0');
      const range = { start: bytes(`a${number}`), end: bytes(`z${number}`) };
      // The last watches are served in a later turn, and their messages are different.
      fixture.watch(id, { range, previous: connection === CONNECTIONS }, connection);
    }
  }
  // Each watch begins in the history and becomes a follower here.
  fixture.settle();
  fixture.sent.length = 0;
  return fixture;
}

/** Returns the events of each watch, with the number of watches that got them. */
function heardByAll(fixture: WatchFixture): ReadonlyMap<string, number> {
  const heard = new Map<string, string>();
  for (const { connection, id, message } of fixture.sent) {
    const name = `${connection}/${id}`;
    heard.set(name, `${heard.get(name) ?? ''} ${'revision' in message ? message.revision : message.code}`);
  }
  const counts = new Map<string, number>();
  for (const revisions of heard.values()) counts.set(revisions, (counts.get(revisions) ?? 0) + 1);
  return counts;
}

test('a change of a key with ten thousand watches is sent over several turns, in which other writes continue', () => {
  const fixture = crowd();
  fixture.run(put('k', '1'));
  const first = fixture.sent.length;
  expect(first).toBeLessThan((CONNECTIONS * WATCHES) / 2);
  fixture.run(put('k', '2'));
  fixture.run(put('l', '3'));
  expect(fixture.settle()).toBeGreaterThan(3);
  expect(heardByAll(fixture)).toEqual(new Map([[' 2 3 4', CONNECTIONS * WATCHES]]));
  expect(fixture.takeMessages(WATCHES, CONNECTIONS)).toEqual([
    '2: put k=1',
    '3: put k=2 was 1',
    '4: put l=3',
  ]);
});

test('each watch gets all changes of a revision together', () => {
  const fixture = crowd();
  const steps = [put('l', '1'), put('k', '2'), put('a', '3')].filter((step) => step.type === 'put');
  fixture.run({ type: 'txn', when: [], do: steps, otherwise: [] });
  fixture.settle();
  expect(heardByAll(fixture)).toEqual(new Map([[' 2', CONNECTIONS * WATCHES]]));
  expect(fixture.takeMessages(1)).toEqual(['2: put l=1, put k=2']);
});

test('watches that cannot be served as fast as changes are written do not hold back the removal of history', () => {
  const fixture = crowd();
  const writes = 6_000;
  const end = fixture.watches.firstUnsent + writes;
  for (let count = 0; count < writes; count += 1) fixture.store.run(put('k', String(count)));
  // Sending all these writes to all watches would take some 60,000 turns.
  for (let turn = 0; turn < 1_000 && fixture.watches.firstUnsent < end; turn += 1) fixture.turn();
  expect(fixture.watches.firstUnsent).toBe(end);
});
