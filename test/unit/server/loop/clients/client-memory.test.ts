import { expect, test } from 'vitest';

import { ClientMemory, type Reservation } from '../../../../../src/server/loop/clients/client-memory.ts';
import { ManualClock } from '../../../transport/manual-clock.ts';

const MAX_BYTES = 100;
const STALLED_MS = 30_000;

class MemoryFixture {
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
  const fixture = new MemoryFixture();
  const greedy = fixture.client('greedy', 30);
  expect([fixture.memory.hasBudgetFor('user:greedy'), fixture.memory.hasBudgetFor('user:modest')]).toEqual([
    false,
    true,
  ]);
  expect(fixture.wakes).toBe(0);
  fixture.memory.setUsage(greedy, 20);
  expect([fixture.wakes, fixture.memory.hasBudgetFor('user:greedy')]).toEqual([1, true]);
});

test('responses count toward the memory limit before they are sent', () => {
  const fixture = new MemoryFixture();
  fixture.memory.reserve(60);
  expect(fixture.memory.hasBudgetFor('user:modest')).toBe(false);
  fixture.memory.releasePendingResponses();
  expect([fixture.wakes, fixture.memory.hasBudgetFor('user:modest')]).toEqual([1, true]);
});

test('while a read waits for memory, a stalled client is disconnected and a slow client is not', () => {
  const fixture = new MemoryFixture();
  fixture.client('stalled', 30);
  const slow = fixture.client('slow', 30);
  expect(fixture.memory.hasBudgetFor('user:slow')).toBe(false);
  for (let bytes = 30; fixture.disconnected.length === 0; bytes -= 0.25) {
    fixture.clock.advance(1_000);
    fixture.memory.setUsage(slow, bytes - 0.25);
    expect(fixture.clock.now()).toBeLessThanOrEqual(STALLED_MS + 2_000);
    fixture.memory.hasBudgetFor('user:slow');
  }
  expect(fixture.disconnected).toEqual(['stalled']);
});

test('unfinished uploads do not delay reads, and the largest is disconnected when they use half of the memory limit', () => {
  const fixture = new MemoryFixture();
  const [first, second] = ['first', 'second'].map((name) => {
    fixture.clock.advance(1_000);
    return { name, held: fixture.client(name, 0, 'requests') };
  });
  if (first === undefined || second === undefined) throw new Error('two clients');
  fixture.memory.setRequestBytes(first.held, 20);
  fixture.clock.advance(1_000);
  fixture.memory.setRequestBytes(second.held, 20);
  for (let bytes = 21; bytes <= 29; bytes += 1) {
    // A single byte now and then does not count as progress.
    fixture.clock.advance(4_000);
    fixture.memory.setRequestBytes(first.held, bytes);
    expect(fixture.memory.hasBudgetFor('user:reader')).toBe(true);
  }
  expect(fixture.disconnected).toEqual([]);
  fixture.memory.setRequestBytes(second.held, 25);
  expect(fixture.disconnected).toEqual(['first']);
});

test('when memory for requests is short, the principal that holds most loses its largest connection', () => {
  const fixture = new MemoryFixture();
  fixture.client('honest', 18, 'requests');
  fixture.clock.advance(1_000);
  for (const bytes of [6, 9, 6, 6, 6]) {
    const held = fixture.memory.open(
      'user:many',
      () => void fixture.disconnected.push(`${bytes}`),
      'requests',
    );
    fixture.memory.setRequestBytes(held, bytes);
  }
  expect(fixture.disconnected).toEqual(['9']);
});

test('when all memory is used, the principal with most unread responses goes before one that has stalled longer', () => {
  const fixture = new MemoryFixture();
  fixture.client('watcher', 20, 'requests');
  fixture.client('slow', 20);
  fixture.clock.advance(1_000);
  fixture.client('greedy', 61);
  fixture.memory.enforceLimit();
  expect(fixture.disconnected).toEqual(['greedy']);
});

test.each([
  ['requests', 43],
  ['responses', 87],
] as const)('connections without credentials go before a client that holds far more for %s', (use, bytes) => {
  const fixture = new MemoryFixture();
  fixture.client('honest', bytes, use);
  fixture.clock.advance(1_000);
  for (let count = 0; count < 100; count += 1) {
    fixture.memory.setRequestBytes(
      fixture.memory.open(null, () => void fixture.disconnected.push('anonymous'), 'requests'),
      1,
    );
  }
  expect(new Set(fixture.disconnected)).toEqual(new Set(['anonymous']));
});
