import { expect, test } from 'vitest';
import { ClientMemory, type Reservation } from '../../../../../src/server/loop/clients/client-memory.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

const MAX_BYTES = 100;
const STALLED_MS = 30_000;

class MemoryBench {
  readonly clock = new ManualClock();
  readonly disconnected: string[] = [];
  wakes = 0;
  readonly memory = new ClientMemory({
    maxBytes: MAX_BYTES,
    clock: this.clock,
    onMemoryFreed: () => {
      this.wakes += 1;
    },
  });

  client(name: string, sentBytes: number, use: 'responses' | 'requests' = 'responses'): Reservation {
    const held = this.memory.open(`user:${name}`, () => void this.disconnected.push(name), use);
    this.memory.setUsage(held, sentBytes, 0);
    return held;
  }
}

test('reads of a principal wait while its connections hold too much memory, and continue when some is released', () => {
  const bench = new MemoryBench();
  const greedy = bench.client('greedy', 30);
  expect([bench.memory.hasBudgetFor('user:greedy'), bench.memory.hasBudgetFor('user:modest')]).toEqual([
    false,
    true,
  ]);
  expect(bench.wakes).toBe(0);
  bench.memory.setUsage(greedy, 20);
  expect([bench.wakes, bench.memory.hasBudgetFor('user:greedy')]).toEqual([1, true]);
});

test('answers count toward the memory limit before they are sent', () => {
  const bench = new MemoryBench();
  bench.memory.reserve(60);
  expect(bench.memory.hasBudgetFor('user:modest')).toBe(false);
  bench.memory.releasePendingResponses();
  expect([bench.wakes, bench.memory.hasBudgetFor('user:modest')]).toEqual([1, true]);
});

test('while a read waits for memory, a stalled client is disconnected and a slow client is not', () => {
  const bench = new MemoryBench();
  bench.client('stalled', 30);
  const slow = bench.client('slow', 30);
  expect(bench.memory.hasBudgetFor('user:slow')).toBe(false);
  for (let bytes = 30; bench.disconnected.length === 0; bytes -= 0.25) {
    bench.clock.advance(1_000);
    bench.memory.setUsage(slow, bytes - 0.25);
    expect(bench.clock.now()).toBeLessThanOrEqual(STALLED_MS + 2_000);
    bench.memory.hasBudgetFor('user:slow');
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
  bench.memory.setRequestBytes(first.held, 20);
  bench.clock.advance(1_000);
  bench.memory.setRequestBytes(second.held, 20);
  for (let bytes = 21; bytes <= 29; bytes += 1) {
    // A single byte now and then does not count as progress.
    bench.clock.advance(4_000);
    bench.memory.setRequestBytes(first.held, bytes);
    expect(bench.memory.hasBudgetFor('user:reader')).toBe(true);
  }
  expect(bench.disconnected).toEqual([]);
  bench.memory.setRequestBytes(second.held, 25);
  expect(bench.disconnected).toEqual(['first']);
});

test('when memory for requests is short, the principal that holds most loses its largest connection', () => {
  const bench = new MemoryBench();
  bench.client('honest', 18, 'requests');
  bench.clock.advance(1_000);
  for (const bytes of [6, 9, 6, 6, 6]) {
    const held = bench.memory.open('user:many', () => void bench.disconnected.push(`${bytes}`), 'requests');
    bench.memory.setRequestBytes(held, bytes);
  }
  expect(bench.disconnected).toEqual(['9']);
});

test('when all memory is used, the principal with most unread responses goes before one that has stalled longer', () => {
  const bench = new MemoryBench();
  bench.client('watcher', 20, 'requests');
  bench.client('slow', 20);
  bench.clock.advance(1_000);
  bench.client('greedy', 61);
  bench.memory.enforceLimit();
  expect(bench.disconnected).toEqual(['greedy']);
});

test.each([
  ['requests', 43],
  ['responses', 87],
] as const)('connections without credentials go before a client that holds far more for %s', (use, bytes) => {
  const bench = new MemoryBench();
  bench.client('honest', bytes, use);
  bench.clock.advance(1_000);
  for (let count = 0; count < 100; count += 1)
    bench.memory.setRequestBytes(
      bench.memory.open(null, () => void bench.disconnected.push('anonymous'), 'requests'),
      1,
    );
  expect(new Set(bench.disconnected)).toEqual(new Set(['anonymous']));
});
