import { describe, expect, it } from 'vitest';
import { between, bytes, compact, one, put, remove } from '../../../kv/store.ts';
import { WatchBench } from './watcher.ts';

const txn = (...steps: ReturnType<typeof put>[]) => {
  const writes = steps.flatMap((step) => (step.type === 'put' || step.type === 'delete' ? [step] : []));
  return { type: 'txn' as const, when: [], do: writes, otherwise: [] };
};

describe('a watch', () => {
  it('gets a confirmation, then the history, and then new changes', () => {
    const bench = new WatchBench();
    bench.run(put('a', '1'), put('b', '2'));
    bench.watch(1, { from: 3 });
    expect(bench.heard(1)).toEqual(['through 2']);
    bench.settle();
    expect(bench.heard(1)).toEqual(['3: put b=2']);
    bench.run(put('a', '3'), remove(one('b')));
    expect(bench.heard(1)).toEqual(['4: put a=3', '5: delete b']);
  });

  it('shares a message with watches of its connection that get the same events, but uses its own credit', () => {
    const bench = new WatchBench();
    for (const id of [1, 2, 3]) bench.watch(id, { from: 2, creditBytes: id === 2 ? 1 : 1_000 });
    bench.watch(4, { from: 2 }, 2);
    bench.settle();
    bench.told.length = 0;
    bench.run(put('a', '1'), put('b', '2'));
    expect(new Set(bench.told.map(({ message }) => message)).size).toBe(4);
    expect(bench.heard(1)).toEqual(['2: put a=1', '3: put b=2']);
    expect(bench.heard(2)).toEqual(['2: put a=1']);
  });

  it('gets all changes of a revision at once and in order, and none outside its range', () => {
    const bench = new WatchBench();
    bench.watch(1, { range: between('b', 'd') });
    bench.watch(2, { range: one('c') });
    bench.run(txn(put('c', '1'), put('a', '2'), put('b', '3')));
    bench.run(put('a', '4'));
    expect(bench.heard(1)).toEqual(['through 0', '2: put c=1, put b=3']);
    expect(bench.heard(2)).toEqual(['through 0', '2: put c=1']);
  });

  it('that begins in the future gets no earlier changes', () => {
    const bench = new WatchBench();
    bench.watch(1, { from: 4, progressMs: 1_000 });
    bench.run(put('a', '1'), put('a', '2'));
    bench.now = 1_000;
    bench.turn();
    expect(bench.heard(1)).toEqual(['through 3', 'through 3']);
    bench.run(put('a', '3'));
    expect(bench.heard(1)).toEqual(['4: put a=3']);
  });

  it('gets only puts or only deletions if it requested that', () => {
    const bench = new WatchBench();
    bench.run(put('a', '1'), remove(one('a')));
    bench.watch(1, { filter: 'puts' });
    bench.watch(2, { filter: 'deletes' });
    bench.settle();
    bench.run(txn(put('a', '2')), remove(one('a')));
    expect(bench.heard(1)).toEqual(['through 0', '2: put a=1', '4: put a=2']);
    expect(bench.heard(2)).toEqual(['through 0', '3: delete a', '5: delete a']);
  });

  it('gets previous records if it requested that, for history and for new changes', () => {
    const bench = new WatchBench();
    const operations = [put('a', '1'), put('a', '2'), remove(one('a')), put('a', '3')];
    bench.run(...operations);
    bench.watch(1, { previous: true });
    bench.settle();
    const first = ['2: put a=1', '3: put a=2 was 1', '4: delete a was 2', '5: put a=3'];
    expect(bench.heard(1)).toEqual(['through 0', ...first]);
    bench.run(put('a', '4'), remove(one('a')));
    expect(bench.heard(1)).toEqual(['6: put a=4 was 3', '7: delete a was 4']);
  });

  it('gets nothing more after it was cancelled, and its id can be used again', () => {
    const bench = new WatchBench();
    bench.watch(1);
    expect(bench.watches.cancel(1, 1)).toBe(true);
    bench.run(put('a', '1'));
    expect(bench.heard(1)).toEqual(['through 0']);
    expect([bench.watches.count, bench.watches.has(1, 1), bench.watches.cancel(1, 1)]).toEqual([
      0,
      false,
      false,
    ]);
  });
});

describe('the flow control credit of a watch', () => {
  it('pauses only that watch when it runs out, until the client grants more', () => {
    const bench = new WatchBench();
    bench.watch(1, { creditBytes: 1 });
    bench.watch(2);
    // Now the watches have received everything, and become followers.
    bench.settle();
    bench.run(put('a', '1'), put('a', '2'), put('b', '3'));
    expect(bench.heard(1)).toEqual(['through 0', '2: put a=1']);
    expect(bench.heard(2)).toHaveLength(4);
    bench.run(put('a', '4'));
    expect(bench.wakeAt).toBe(Number.POSITIVE_INFINITY);
    bench.watches.credit(1, 1, 1_000);
    bench.settle();
    expect(bench.heard(1)).toEqual(['3: put a=2', '4: put b=3', '5: put a=4']);
    bench.run(put('a', '5'));
    expect(bench.heard(1)).toEqual(['6: put a=5']);
  });

  it('can run out within a revision that takes several messages', () => {
    const bench = new WatchBench({ maxPageBytes: 256 * 1_024 });
    const large = 'x'.repeat(200_000);
    bench.watch(1, { creditBytes: 1 });
    bench.run(txn(put('a', large), put('b', large), put('c', large), put('d', '1'), put('e', large)));
    bench.run(put('a', '2'));
    expect(bench.heard(1)).toEqual(['through 0', '2: put a=xxxxxxxxxx, put b=xxxxxxxxxx …']);
    bench.watches.credit(1, 1, 400_300);
    bench.settle();
    expect(bench.heard(1)).toEqual(['2: put c=xxxxxxxxxx, put d=1, put e=xxxxxxxxxx']);
    bench.watches.credit(1, 1, 500_000);
    bench.settle();
    expect(bench.heard(1)).toEqual(['3: put a=2']);
  });
});

describe('a progress notification that a client requests', () => {
  it('is sent once, when the watch has received everything', () => {
    const bench = new WatchBench();
    bench.run(put('a', '1'), put('a', '2'));
    bench.watch(1, { creditBytes: 1 });
    bench.watches.requestProgress(1, 1);
    bench.settle();
    expect(bench.heard(1)).toEqual(['through 0', '2: put a=1']);
    expect(bench.wakeAt).toBe(Number.POSITIVE_INFINITY);
    bench.watches.credit(1, 1, 1_000);
    bench.settle();
    expect(bench.heard(1)).toEqual(['3: put a=2', 'through 3']);
    bench.watches.requestProgress(1, 1);
    bench.turn();
    bench.turn();
    expect(bench.heard(1)).toEqual(['through 3']);
  });
});

describe('a change for many watches', () => {
  it('is sent once to each of them over several turns, so that the work per turn is limited', () => {
    const bench = new WatchBench();
    for (let id = 1; id <= 40; id += 1) bench.watch(id, {}, id);
    bench.settle();
    bench.told.length = 0;
    bench.run(put('a', 'x'.repeat(1_000_000)), put('b', '1'));
    const first = bench.told.filter(({ message }) => message.type === 'events').length;
    expect(first).toBeLessThan(20);
    bench.settle();
    for (let id = 1; id <= 40; id += 1)
      expect(bench.heard(id, id)).toEqual(['2: put a=xxxxxxxxxx', '3: put b=1']);
  });
});

describe('a periodic progress notification', () => {
  it('is sent to watches without events for the requested time, and never covers unsent changes', () => {
    const bench = new WatchBench();
    bench.watch(1, { range: one('a'), progressMs: 1_000 });
    bench.watch(2, { range: one('a'), progressMs: 1_000, creditBytes: 0 });
    bench.run(put('b', '1'));
    expect(bench.wakeAt).toBe(1_000);
    bench.now = 900;
    bench.run(put('a', '2'));
    bench.now = 1_000;
    bench.turn();
    expect(bench.heard(1)).toEqual(['through 0', '3: put a=2']);
    bench.now = 1_900;
    bench.turn();
    expect(bench.heard(1)).toEqual(['through 3']);
    expect(bench.heard(2)).toEqual(['through 0']);
  });
});

describe('a periodic progress notification for very many watches', () => {
  it('is sent to at most a thousand watches per turn', () => {
    const bench = new WatchBench();
    for (let id = 1; id <= 2_500; id += 1) bench.watch(id, { progressMs: 1_000 }, id);
    bench.settle();
    bench.told.length = 0;
    bench.now = 1_000;
    bench.turn();
    expect([bench.told.length, bench.wakeAt <= bench.now]).toEqual([1_000, true]);
    bench.settle();
    expect([bench.told.length, bench.wakeAt]).toEqual([2_500, 2_000]);
  });
});

describe('a periodic progress notification for a watch without credit', () => {
  it('is sent only after the watch has new credit and has received all events', () => {
    const bench = new WatchBench();
    bench.watch(1, { progressMs: 1_000, creditBytes: 1 });
    bench.settle();
    bench.run(put('a', '1'));
    bench.now = 1_500;
    bench.settle();
    expect(bench.heard(1)).toEqual(['through 0', '2: put a=1']);
    expect(bench.wakeAt).toBe(Number.POSITIVE_INFINITY);
    bench.watches.credit(1, 1, 1_000);
    bench.settle();
    expect(bench.heard(1)).toEqual(['through 2']);
    expect(bench.wakeAt).toBe(2_500);
    bench.watches.cancel(1, 1);
    bench.now = 2_500;
    bench.settle();
    expect(bench.heard(1)).toEqual([]);
  });
});

describe('after history is compacted, a node', () => {
  it('rejects a watch from below the compact revision, and sends a watch from the compact revision a deletion at that revision', () => {
    const bench = new WatchBench();
    bench.run(put('a', '1'), remove(one('a')), put('b', '2'), compact(3));
    bench.store.machine.cleanUp(100);
    bench.watch(1, { from: 2 });
    bench.watch(2, { from: 3, previous: true });
    bench.settle();
    expect(bench.heard(1)).toEqual(['COMPACTED {"compactRevision":3}']);
    expect(bench.heard(2)).toEqual(['through 2', '3: delete a was 1', '4: put b=2']);
    expect(bench.watches.count).toBe(1);
  });

  it('ends only the watches that still need the removed revisions', () => {
    const bench = new WatchBench();
    bench.watch(1, { creditBytes: 1 });
    bench.watch(2);
    bench.run(put('a', '1'), put('a', '2'), put('a', '3'), compact(4));
    bench.store.machine.cleanUp(100);
    bench.watches.credit(1, 1, 1_000);
    bench.settle();
    expect(bench.heard(1)).toEqual(['through 0', '2: put a=1', 'COMPACTED {"compactRevision":4}']);
    expect(bench.heard(2)).toHaveLength(4);
  });
});

describe('a node', () => {
  it('rejects a watch beyond the limit per connection, one of an empty range, and any while there is no leader', () => {
    const bench = new WatchBench({ maxWatchesPerConnection: 1 });
    bench.watch(1);
    bench.watch(2);
    bench.watch(1, {}, 2, 'no leader');
    bench.watch(1, { range: { start: bytes(''), end: null } }, 3);
    expect(bench.heard(2)).toEqual(['OVERLOADED {"retryAfterMs":50}']);
    expect(bench.heard(1, 2)).toEqual(['NO_QUORUM {}']);
    expect(bench.heard(1, 3)).toEqual(['INVALID_ARGUMENT {}']);
  });

  it('rejects a watch if its connection or the node has no room for the range, until another one ends', () => {
    const bench = new WatchBench({ maxWatchesPerConnection: 4, clientMemoryBytes: 3 * 17_000 });
    const rejected = ['OVERLOADED {"retryAfterMs":50}'];
    const watch = (id: number, connection: number): string[] => {
      const range = { start: bytes(`a${connection}${id}`.padEnd(2_000)), end: bytes('b') };
      bench.watch(id, { range }, connection);
      return bench.heard(id, connection);
    };
    expect([watch(1, 1), watch(2, 1), watch(3, 1)]).toEqual([['through 0'], ['through 0'], rejected]);
    expect([watch(1, 2), watch(2, 2)]).toEqual([['through 0'], rejected]);
    bench.watches.closeConnection(1);
    expect([watch(3, 2), watch(4, 2)]).toEqual([['through 0'], rejected]);
    expect([watch(1, 3), watch(1, 4)]).toEqual([['through 0'], rejected]);
  });

  it('removes the watches of many closed connections over several turns', () => {
    const bench = new WatchBench();
    const connections = [1, 2, 3];
    for (const connection of connections)
      for (let id = 1; id <= 800; id += 1) bench.watch(id, {}, connection);
    for (const connection of connections) bench.watches.closeConnection(connection);
    expect([bench.watches.count, bench.wakeAt]).toEqual([1_400, 0]);
    bench.turn();
    bench.turn();
    expect(bench.watches.count).toBe(0);
  });

  it('that can no longer serve watches ends them all', () => {
    const bench = new WatchBench();
    bench.watch(1);
    bench.watch(1, { creditBytes: 0 }, 2);
    expect(bench.watches.failSomeWatches('NO_QUORUM', 'no leader')).toBe(true);
    expect([bench.heard(1), bench.heard(1, 2)]).toEqual([
      ['through 0', 'NO_QUORUM {}'],
      ['through 0', 'NO_QUORUM {}'],
    ]);
    expect(bench.watches.count).toBe(0);
  });

  it('that can no longer serve watches ends a thousand per turn', () => {
    const bench = new WatchBench();
    for (let id = 1; id <= 1_500; id += 1) bench.watch(id, {}, id);
    expect([bench.watches.failSomeWatches('NO_QUORUM', 'no leader'), bench.watches.count]).toEqual([
      false,
      500,
    ]);
    bench.turn();
    expect([bench.watches.failSomeWatches('NO_QUORUM', 'no leader'), bench.watches.count]).toEqual([true, 0]);
  });
});

describe('a connection that reads too slowly', () => {
  it('gets nothing more until it has caught up, whatever its credit is, and others get everything', () => {
    const bench = new WatchBench();
    bench.watch(1);
    bench.watch(1, {}, 2);
    bench.watches.setSlow(1, true);
    bench.run(put('a', '1'), put('a', '2'));
    bench.settle();
    expect(bench.heard(1)).toEqual(['through 0']);
    expect(bench.heard(1, 2)).toHaveLength(3);
    bench.watches.setSlow(1, false);
    bench.settle();
    expect(bench.heard(1)).toEqual(['2: put a=1', '3: put a=2']);
  });
});

describe('ten thousand watches', () => {
  it('get only events of their own keys, and one that is far behind delays no other', () => {
    const bench = new WatchBench({ maxWatchesPerConnection: 20_000 });
    bench.store.run(...Array.from({ length: 5_000 }, (_, key) => put(`k${key % 100}`, 'x'.repeat(1_000))));
    bench.watch(1, {}, 2);
    for (let key = 1; key <= 10_000; key += 1) bench.watch(key, { range: one(`w${key}`), from: 5_002 });
    bench.told.length = 0;
    bench.run(put('w7', '1'), put('w9999', '2'));
    expect([bench.heard(7), bench.heard(9_999)]).toEqual([['5002: put w7=1'], ['5003: put w9999=2']]);
    // It gets a part of the missed events, and more in later turns.
    expect(bench.told.length).toBeGreaterThan(100);
    expect(bench.told.length).toBeLessThan(5_000);
    expect(bench.settle()).toBeGreaterThan(1);
    expect(bench.told.filter(({ connection }) => connection === 2)).toHaveLength(5_002);
  });
});
