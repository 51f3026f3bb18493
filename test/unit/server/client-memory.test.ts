import { expect, test } from 'vitest';
import { ClientMemory, type Held } from '../../../src/server/clients/client-memory.ts';
import { ManualClock } from '../transport/manual-clock.ts';

const BYTES_MAX = 100;
const STALLED_MS = 30_000;

class MemoryBench {
  readonly clock = new ManualClock();
  readonly disconnected: string[] = [];
  wakes = 0;
  readonly memory = new ClientMemory({
    bytesMax: BYTES_MAX,
    clock: this.clock,
    hasRoomAgain: () => {
      this.wakes += 1;
    },
  });

  client(name: string, sentBytes: number, use: 'answers' | 'requests' = 'answers'): Held {
    const held = this.memory.opened(`token:${name}`, () => void this.disconnected.push(name), use);
    this.memory.holds(held, sentBytes, 0);
    return held;
  }
}

test('reads of a caller wait while its connections hold too much memory, and continue when some is released', () => {
  const bench = new MemoryBench();
  const greedy = bench.client('greedy', 30);
  expect([bench.memory.hasRoomFor('token:greedy'), bench.memory.hasRoomFor('token:modest')]).toEqual([
    false,
    true,
  ]);
  expect(bench.wakes).toBe(0);
  bench.memory.holds(greedy, 20);
  expect([bench.wakes, bench.memory.hasRoomFor('token:greedy')]).toEqual([1, true]);
});

test('answers count towards the memory limit before they are sent', () => {
  const bench = new MemoryBench();
  bench.memory.willSend(60);
  expect(bench.memory.hasRoomFor('token:modest')).toBe(false);
  bench.memory.flushed();
  expect([bench.wakes, bench.memory.hasRoomFor('token:modest')]).toEqual([1, true]);
});

test('while a read waits for memory, a stalled client is disconnected and a slow client is not', () => {
  const bench = new MemoryBench();
  bench.client('stalled', 30);
  const slow = bench.client('slow', 30);
  expect(bench.memory.hasRoomFor('token:slow')).toBe(false);
  for (let bytes = 30; bench.disconnected.length === 0; bytes -= 0.25) {
    bench.clock.advance(1_000);
    bench.memory.holds(slow, bytes - 0.25);
    expect(bench.clock.now()).toBeLessThanOrEqual(STALLED_MS + 2_000);
    bench.memory.hasRoomFor('token:slow');
  }
  expect(bench.disconnected).toEqual(['stalled']);
});

test('unfinished uploads do not delay reads, and the largest is disconnected when they use half of the memory limit', () => {
  const bench = new MemoryBench();
  const [first, second] = ['first', 'second'].map((name) => {
    bench.clock.advance(1_000);
    return { name, held: bench.client(name, 0, 'requests') };
  });
  if (first === undefined || second === undefined) throw new Error('two clients');
  bench.memory.receives(first.held, 20);
  bench.clock.advance(1_000);
  bench.memory.receives(second.held, 20);
  for (let bytes = 21; bytes <= 29; bytes += 1) {
    // A single byte now and then does not count as progress.
    bench.clock.advance(4_000);
    bench.memory.receives(first.held, bytes);
    expect(bench.memory.hasRoomFor('token:reader')).toBe(true);
  }
  expect(bench.disconnected).toEqual([]);
  bench.memory.receives(second.held, 25);
  expect(bench.disconnected).toEqual(['first']);
});

test('when memory for requests is short, the caller that holds most loses its largest connection', () => {
  const bench = new MemoryBench();
  bench.client('honest', 18, 'requests');
  bench.clock.advance(1_000);
  for (const bytes of [6, 9, 6, 6, 6]) {
    const held = bench.memory.opened(
      'token:many',
      () => void bench.disconnected.push(`${bytes}`),
      'requests',
    );
    bench.memory.receives(held, bytes);
  }
  expect(bench.disconnected).toEqual(['9']);
});

test('when all memory is used, the caller with most unread answers goes before one that has stalled longer', () => {
  const bench = new MemoryBench();
  bench.client('watcher', 20, 'requests');
  bench.client('slow', 20);
  bench.clock.advance(1_000);
  bench.client('greedy', 61);
  bench.memory.makeRoom();
  expect(bench.disconnected).toEqual(['greedy']);
});

test.each([
  ['requests', 43],
  ['answers', 87],
] as const)('connections without credentials go before a client that holds far more for %s', (use, bytes) => {
  const bench = new MemoryBench();
  bench.client('honest', bytes, use);
  bench.clock.advance(1_000);
  for (let count = 0; count < 100; count += 1)
    bench.memory.receives(
      bench.memory.opened(null, () => void bench.disconnected.push('anonymous'), 'requests'),
      1,
    );
  expect(new Set(bench.disconnected)).toEqual(new Set(['anonymous']));
});
