import { describe, expect, it } from 'vitest';

import { between, bytes, compact, one, put, remove } from '../../../kv/store.ts';
import { WatchFixture } from './watcher.ts';

const txn = (...steps: ReturnType<typeof put>[]) => {
  const writes = steps.flatMap((step) => (step.type === 'put' || step.type === 'delete' ? [step] : []));
  return { type: 'txn' as const, when: [], do: writes, otherwise: [] };
};

describe('a watch', () => {
  it('gets a confirmation, then the history, and then new changes', () => {
    const fixture = new WatchFixture();
    fixture.run(put('a', '1'), put('b', '2'));
    fixture.watch(1, { from: 3 });
    expect(fixture.takeMessages(1)).toEqual(['through 2']);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['3: put b=2']);
    fixture.run(put('a', '3'), remove(one('b')));
    expect(fixture.takeMessages(1)).toEqual(['4: put a=3', '5: delete b']);
  });

  it('shares a message with watches of its connection that get the same events, but uses its own credit', () => {
    const fixture = new WatchFixture();
    for (const id of [1, 2, 3]) fixture.watch(id, { from: 2, creditBytes: id === 2 ? 1 : 1_000 });
    fixture.watch(4, { from: 2 }, 2);
    fixture.settle();
    fixture.sent.length = 0;
    fixture.run(put('a', '1'), put('b', '2'));
    expect(new Set(fixture.sent.map(({ message }) => message)).size).toBe(4);
    expect(fixture.takeMessages(1)).toEqual(['2: put a=1', '3: put b=2']);
    expect(fixture.takeMessages(2)).toEqual(['2: put a=1']);
  });

  it('gets all changes of a revision together and in order, and none outside its range', () => {
    const fixture = new WatchFixture();
    fixture.watch(1, { range: between('b', 'd') });
    fixture.watch(2, { range: one('c') });
    fixture.run(txn(put('c', '1'), put('a', '2'), put('b', '3')));
    fixture.run(put('a', '4'));
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put c=1, put b=3']);
    expect(fixture.takeMessages(2)).toEqual(['through 0', '2: put c=1']);
  });

  it('that begins in the future gets no earlier changes', () => {
    const fixture = new WatchFixture();
    fixture.watch(1, { from: 4, progressMs: 1_000 });
    fixture.run(put('a', '1'), put('a', '2'));
    fixture.now = 1_000;
    fixture.turn();
    expect(fixture.takeMessages(1)).toEqual(['through 3', 'through 3']);
    fixture.run(put('a', '3'));
    expect(fixture.takeMessages(1)).toEqual(['4: put a=3']);
  });

  it('gets only puts or only deletions if it requested that', () => {
    const fixture = new WatchFixture();
    fixture.run(put('a', '1'), remove(one('a')));
    fixture.watch(1, { filter: 'puts' });
    fixture.watch(2, { filter: 'deletes' });
    fixture.settle();
    fixture.run(txn(put('a', '2')), remove(one('a')));
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put a=1', '4: put a=2']);
    expect(fixture.takeMessages(2)).toEqual(['through 0', '3: delete a', '5: delete a']);
  });

  it('gets previous records if it requested that, for history and for new changes', () => {
    const fixture = new WatchFixture();
    const operations = [put('a', '1'), put('a', '2'), remove(one('a')), put('a', '3')];
    fixture.run(...operations);
    fixture.watch(1, { previous: true });
    fixture.settle();
    const first = ['2: put a=1', '3: put a=2 was 1', '4: delete a was 2', '5: put a=3'];
    expect(fixture.takeMessages(1)).toEqual(['through 0', ...first]);
    fixture.run(put('a', '4'), remove(one('a')));
    expect(fixture.takeMessages(1)).toEqual(['6: put a=4 was 3', '7: delete a was 4']);
  });

  it('gets nothing more after it was cancelled, and its id can be used again', () => {
    const fixture = new WatchFixture();
    fixture.watch(1);
    expect(fixture.watches.cancel(1, 1)).toBe(true);
    fixture.run(put('a', '1'));
    expect(fixture.takeMessages(1)).toEqual(['through 0']);
    expect([fixture.watches.count, fixture.watches.has(1, 1), fixture.watches.cancel(1, 1)]).toEqual([
      0,
      false,
      false,
    ]);
  });
});

describe('the flow control credit of a watch', () => {
  // Guarantees: WATCH-3
  it('pauses only that watch when it runs out, until the client grants more', () => {
    const fixture = new WatchFixture();
    fixture.watch(1, { creditBytes: 1 });
    fixture.watch(2);
    // Now the watches have received everything, and become followers.
    fixture.settle();
    fixture.run(put('a', '1'), put('a', '2'), put('b', '3'));
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put a=1']);
    expect(fixture.takeMessages(2)).toHaveLength(4);
    fixture.run(put('a', '4'));
    expect(fixture.wakeAt).toBe(Number.POSITIVE_INFINITY);
    fixture.watches.credit(1, 1, 1_000);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['3: put a=2', '4: put b=3', '5: put a=4']);
    fixture.run(put('a', '5'));
    expect(fixture.takeMessages(1)).toEqual(['6: put a=5']);
  });

  it('can run out within a revision that takes several messages', () => {
    const fixture = new WatchFixture({ maxPageBytes: 256 * 1_024 });
    const large = 'x'.repeat(200_000);
    fixture.watch(1, { creditBytes: 1 });
    fixture.run(txn(put('a', large), put('b', large), put('c', large), put('d', '1'), put('e', large)));
    fixture.run(put('a', '2'));
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put a=xxxxxxxxxx, put b=xxxxxxxxxx …']);
    fixture.watches.credit(1, 1, 400_300);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['2: put c=xxxxxxxxxx, put d=1, put e=xxxxxxxxxx']);
    fixture.watches.credit(1, 1, 500_000);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['3: put a=2']);
  });
});

describe('a progress notification that a client requests', () => {
  it('is sent once, when the watch has received everything', () => {
    const fixture = new WatchFixture();
    fixture.run(put('a', '1'), put('a', '2'));
    fixture.watch(1, { creditBytes: 1 });
    fixture.watches.requestProgress(1, 1);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put a=1']);
    expect(fixture.wakeAt).toBe(Number.POSITIVE_INFINITY);
    fixture.watches.credit(1, 1, 1_000);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['3: put a=2', 'through 3']);
    fixture.watches.requestProgress(1, 1);
    fixture.turn();
    fixture.turn();
    expect(fixture.takeMessages(1)).toEqual(['through 3']);
  });
});

describe('a change for many watches', () => {
  it('is sent once to each of them over several turns, so that the work per turn is limited', () => {
    const fixture = new WatchFixture();
    for (let id = 1; id <= 40; id += 1) fixture.watch(id, {}, id);
    fixture.settle();
    fixture.sent.length = 0;
    fixture.run(put('a', 'x'.repeat(1_000_000)), put('b', '1'));
    const first = fixture.sent.filter(({ message }) => message.type === 'events').length;
    expect(first).toBeLessThan(20);
    fixture.settle();
    for (let id = 1; id <= 40; id += 1) {
      expect(fixture.takeMessages(id, id)).toEqual(['2: put a=xxxxxxxxxx', '3: put b=1']);
    }
  });
});

describe('a periodic progress notification', () => {
  // Guarantees: WATCH-4
  it('is sent to watches without events for the requested time, and never covers unsent changes', () => {
    const fixture = new WatchFixture();
    fixture.watch(1, { range: one('a'), progressMs: 1_000 });
    fixture.watch(2, { range: one('a'), progressMs: 1_000, creditBytes: 0 });
    fixture.run(put('b', '1'));
    expect(fixture.wakeAt).toBe(1_000);
    fixture.now = 900;
    fixture.run(put('a', '2'));
    fixture.now = 1_000;
    fixture.turn();
    expect(fixture.takeMessages(1)).toEqual(['through 0', '3: put a=2']);
    fixture.now = 1_900;
    fixture.turn();
    expect(fixture.takeMessages(1)).toEqual(['through 3']);
    expect(fixture.takeMessages(2)).toEqual(['through 0']);
  });
});

describe('a periodic progress notification for very many watches', () => {
  it('is sent to at most a thousand watches per turn', () => {
    const fixture = new WatchFixture();
    for (let id = 1; id <= 2_500; id += 1) fixture.watch(id, { progressMs: 1_000 }, id);
    fixture.settle();
    fixture.sent.length = 0;
    fixture.now = 1_000;
    fixture.turn();
    expect([fixture.sent.length, fixture.wakeAt <= fixture.now]).toEqual([1_000, true]);
    fixture.settle();
    expect([fixture.sent.length, fixture.wakeAt]).toEqual([2_500, 2_000]);
  });
});

describe('a periodic progress notification for a watch without credit', () => {
  it('is sent only after the watch has new credit and has received all events', () => {
    const fixture = new WatchFixture();
    fixture.watch(1, { progressMs: 1_000, creditBytes: 1 });
    fixture.settle();
    fixture.run(put('a', '1'));
    fixture.now = 1_500;
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put a=1']);
    expect(fixture.wakeAt).toBe(Number.POSITIVE_INFINITY);
    fixture.watches.credit(1, 1, 1_000);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['through 2']);
    expect(fixture.wakeAt).toBe(2_500);
    fixture.watches.cancel(1, 1);
    fixture.now = 2_500;
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual([]);
  });
});

describe('after history is compacted, a node', () => {
  it('rejects a watch from below the compact revision, and sends a watch from the compact revision a deletion at that revision', () => {
    const fixture = new WatchFixture();
    fixture.run(put('a', '1'), remove(one('a')), put('b', '2'), compact(3));
    fixture.store.machine.cleanUp(100);
    fixture.watch(1, { from: 2 });
    fixture.watch(2, { from: 3, previous: true });
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['COMPACTED {"compactRevision":3}']);
    expect(fixture.takeMessages(2)).toEqual(['through 2', '3: delete a was 1', '4: put b=2']);
    expect(fixture.watches.count).toBe(1);
  });

  // Guarantees: WATCH-3
  it('cancels only the watches that still need the removed revisions', () => {
    const fixture = new WatchFixture();
    fixture.watch(1, { creditBytes: 1 });
    fixture.watch(2);
    fixture.run(put('a', '1'), put('a', '2'), put('a', '3'), compact(4));
    fixture.store.machine.cleanUp(100);
    fixture.watches.credit(1, 1, 1_000);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['through 0', '2: put a=1', 'COMPACTED {"compactRevision":4}']);
    expect(fixture.takeMessages(2)).toHaveLength(4);
  });
});

describe('a node', () => {
  it('rejects a watch beyond the limit per connection, one of an empty range, and any while there is no leader', () => {
    const fixture = new WatchFixture({ maxWatchesPerConnection: 1 });
    fixture.watch(1);
    fixture.watch(2);
    fixture.watch(1, {}, 2, 'no leader');
    fixture.watch(1, { range: { start: bytes(''), end: null } }, 3);
    expect(fixture.takeMessages(2)).toEqual(['OVERLOADED {"retryAfterMs":50}']);
    expect(fixture.takeMessages(1, 2)).toEqual(['NO_QUORUM {}']);
    expect(fixture.takeMessages(1, 3)).toEqual(['INVALID_ARGUMENT {}']);
  });

  it('rejects a watch if its connection or the node has no room for the range, until another one ends', () => {
    const fixture = new WatchFixture({ maxWatchesPerConnection: 4, clientMemoryBytes: 3 * 17_000 });
    const rejected = ['OVERLOADED {"retryAfterMs":50}'];
    const watch = (id: number, connection: number): string[] => {
      const range = { start: bytes(`a${connection}${id}`.padEnd(2_000)), end: bytes('b') };
      fixture.watch(id, { range }, connection);
      return fixture.takeMessages(id, connection);
    };
    expect([watch(1, 1), watch(2, 1), watch(3, 1)]).toEqual([['through 0'], ['through 0'], rejected]);
    expect([watch(1, 2), watch(2, 2)]).toEqual([['through 0'], rejected]);
    fixture.watches.closeConnection(1);
    expect([watch(3, 2), watch(4, 2)]).toEqual([['through 0'], rejected]);
    expect([watch(1, 3), watch(1, 4)]).toEqual([['through 0'], rejected]);
  });

  it('removes the watches of many closed connections over several turns', () => {
    const fixture = new WatchFixture();
    const connections = [1, 2, 3];
    for (const connection of connections) {
      for (let id = 1; id <= 800; id += 1) fixture.watch(id, {}, connection);
    }
    for (const connection of connections) fixture.watches.closeConnection(connection);
    expect([fixture.watches.count, fixture.wakeAt]).toEqual([1_400, 0]);
    fixture.turn();
    fixture.turn();
    expect(fixture.watches.count).toBe(0);
  });

  it('that can no longer serve watches cancels them all', () => {
    const fixture = new WatchFixture();
    fixture.watch(1);
    fixture.watch(1, { creditBytes: 0 }, 2);
    expect(fixture.watches.failSomeWatches('NO_QUORUM', 'no leader')).toBe(true);
    expect([fixture.takeMessages(1), fixture.takeMessages(1, 2)]).toEqual([
      ['through 0', 'NO_QUORUM {}'],
      ['through 0', 'NO_QUORUM {}'],
    ]);
    expect(fixture.watches.count).toBe(0);
  });

  it('that can no longer serve watches cancels a thousand per turn', () => {
    const fixture = new WatchFixture();
    for (let id = 1; id <= 1_500; id += 1) fixture.watch(id, {}, id);
    expect([fixture.watches.failSomeWatches('NO_QUORUM', 'no leader'), fixture.watches.count]).toEqual([
      false,
      500,
    ]);
    fixture.turn();
    expect([fixture.watches.failSomeWatches('NO_QUORUM', 'no leader'), fixture.watches.count]).toEqual([
      true,
      0,
    ]);
  });
});

describe('a connection that reads too slowly', () => {
  it('gets nothing more until it has caught up, whatever its credit is, and others get everything', () => {
    const fixture = new WatchFixture();
    fixture.watch(1);
    fixture.watch(1, {}, 2);
    fixture.watches.setSlow(1, true);
    fixture.run(put('a', '1'), put('a', '2'));
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['through 0']);
    expect(fixture.takeMessages(1, 2)).toHaveLength(3);
    fixture.watches.setSlow(1, false);
    fixture.settle();
    expect(fixture.takeMessages(1)).toEqual(['2: put a=1', '3: put a=2']);
  });
});

describe('ten thousand watches', () => {
  it('get only events of their own keys, and one that lags far behind delays no other', () => {
    const fixture = new WatchFixture({ maxWatchesPerConnection: 20_000 });
    fixture.store.run(...Array.from({ length: 5_000 }, (_, key) => put(`k${key % 100}`, 'x'.repeat(1_000))));
    fixture.watch(1, {}, 2);
    for (let key = 1; key <= 10_000; key += 1) fixture.watch(key, { range: one(`w${key}`), from: 5_002 });
    fixture.sent.length = 0;
    fixture.run(put('w7', '1'), put('w9999', '2'));
    expect([fixture.takeMessages(7), fixture.takeMessages(9_999)]).toEqual([
      ['5002: put w7=1'],
      ['5003: put w9999=2'],
    ]);
    // It gets a part of the missed events, and more in later turns.
    expect(fixture.sent.length).toBeGreaterThan(100);
    expect(fixture.sent.length).toBeLessThan(5_000);
    expect(fixture.settle()).toBeGreaterThan(1);
    expect(fixture.sent.filter(({ connection }) => connection === 2)).toHaveLength(5_002);
  });
});
