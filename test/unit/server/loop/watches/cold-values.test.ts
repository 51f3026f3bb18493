import { expect, test } from 'vitest';

import { ALL, remove } from '../../../kv/store.ts';
import { KEY_COUNT, storeOnDisk } from '../../../kv/store-on-disk.ts';
import { WatchFixture } from './watcher.ts';

/** Runs turns until the watch is idle, and returns the messages of each turn that sent any. */
function messagesByTurn(fixture: WatchFixture): string[][] {
  const turns: string[][] = [];
  do {
    fixture.turn();
    turns.push(fixture.takeMessages(1).filter((message) => !message.startsWith('through')));
  } while (fixture.wakeAt <= fixture.now);
  return turns.filter((messages) => messages.length > 0);
}

/** Joins the parts of each revision. */
function revisionsOf(turns: string[][]): string[] {
  return turns
    .flat()
    .join('\n')
    .replaceAll(/ …\n\d+:/gu, ',')
    .split('\n');
}

test.each([
  {
    name: 'a watch of old revisions',
    start: (fixture: WatchFixture) => fixture.watch(1),
  },
  {
    name: 'a watch that gets the previous values of a range delete',
    start: (fixture: WatchFixture) => {
      fixture.watch(1, { from: fixture.store.machine.revision + 1, previous: true });
      fixture.settle();
      fixture.store.run(remove(ALL));
    },
  },
])('on a slow disk, $name gets the same events, spread over several turns', ({ start }) => {
  const run = (readMs: number): string[][] => {
    const fixture = new WatchFixture({}, {}, storeOnDisk(readMs));
    start(fixture);
    return messagesByTurn(fixture);
  };
  const fast = run(0.01);
  const slow = run(10);
  expect(fast).toHaveLength(1);
  expect(slow.length).toBeGreaterThanOrEqual(KEY_COUNT / 2);
  expect(revisionsOf(slow)).toEqual(fast.flat());
});

test('watches share the messages of a slow revision, and one that is canceled meanwhile gets no more', () => {
  const fixture = new WatchFixture({}, {}, storeOnDisk(10));
  const from = fixture.store.machine.revision + 1;
  for (const id of [1, 2, 3]) fixture.watch(id, { from, previous: true });
  fixture.run(remove(ALL));
  expect(fixture.takeMessages(3).at(-1)).toMatch(/…$/u);
  fixture.watches.cancel(1, 3);
  fixture.sent.length = 0;
  fixture.settle();
  const recipients = fixture.sent.map(({ message }) => (message.type === 'events' ? message.ids.join() : ''));
  expect(new Set(recipients)).toEqual(new Set(['1,2']));
  expect(fixture.takeMessages(1).at(-1)).toMatch(/delete k9 was v+$/u);
});
