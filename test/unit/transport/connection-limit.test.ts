import { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { ConnectionLimit } from '../../../src/transport/listener/connection-limit.ts';
import { ManualClock } from './manual-clock.ts';

function from(remoteAddress: string): Socket {
  return Object.defineProperty(new Socket(), 'remoteAddress', { value: remoteAddress });
}

test('one connection too many closes the oldest one from the address with the most connections', () => {
  const places = new ConnectionLimit(4, new ManualClock(), 0);
  const [a1, b1, b2, a2, b3, c1] = ['a', 'b', 'b', 'a', 'b', 'c'].map(from);
  for (const socket of [a1, b1, b2, a2]) expect(socket && places.add(socket)).toBe(null);
  expect(b3 && places.add(b3)).toBe(b1);
  expect(c1 && places.add(c1)).toBe(a1);
  expect(places.all()).toEqual([b2, a2, b3, c1]);
});

test('during its grace period, a connection is evicted only for one from an address with fewer connections', () => {
  const clock = new ManualClock();
  const places = new ConnectionLimit(2, clock, 1_000);
  const a1 = from('a');
  const a2 = from('a');
  const a3 = from('a');
  const b1 = from('b');
  const a4 = from('a');
  places.add(a1);
  places.add(a2);
  expect(places.add(a3)).toBe(a3);
  expect(places.add(b1)).toBe(a1);
  clock.advance(1_000);
  expect(places.add(a4)).toBe(a2);
});

test('a connection that is added twice counts once toward the limit, and is released once', () => {
  const places = new ConnectionLimit(4, new ManualClock(), 0);
  const socket = from('a');
  places.add(socket);
  places.add(socket);
  expect(places.size).toBe(1);
  expect([places.remove(socket), places.remove(socket), places.size]).toEqual([true, false, 0]);
});
