import { describe, expect, test } from 'vitest';

import { HEALTHY_LINKS } from '../../../simulator/network/network-conditions.ts';
import { frame, NetworkFixture, PING, Resident } from './fixture.ts';

const A_TO_B = { from: 'a', to: 'b' };
const B_TO_A = { from: 'b', to: 'a' };

describe('a connection', () => {
  test('delivers frames in order, whatever their delays are', async () => {
    const fixture = new NetworkFixture();
    fixture.conditions.linkQuality = { ...HEALTHY_LINKS, delaySpreadMs: 100, lossPercent: 30 };
    const socket = await fixture.connected();
    const sent = Array.from({ length: 50 }, (_, i) => `frame ${i}`);
    for (const text of sent) socket.send(frame(text));
    await fixture.pass(1_000);
    expect(fixture.heardByB).toEqual(sent);
  });

  test('is rejected if no process listens', async () => {
    const fixture = new NetworkFixture();
    fixture.b.isAlive = false;
    fixture.dial();
    await fixture.pass(50);
    expect(fixture.heardByA).toEqual(['no process listens at b:1', 'close']);
  });

  test('is closed at the other end when the process at one end is killed', async () => {
    const fixture = new NetworkFixture();
    await fixture.connected();
    fixture.network.closeConnectionsOf(fixture.b);
    fixture.b.isAlive = false;
    await fixture.pass(50);
    expect(fixture.heardByA).toEqual(['open', 'close']);
  });
});

describe('a reset', () => {
  test('closes a connection of two running processes at both ends, and data in transit is lost', async () => {
    const fixture = new NetworkFixture();
    const socket = await fixture.connected();
    socket.send(frame('under way'));
    fixture.network.resetRandomConnection('a');
    await fixture.pass(50);
    expect(fixture.heardByA).toEqual(['open', 'read ECONNRESET', 'close']);
    expect(fixture.heardByB).toEqual(['read ECONNRESET', 'close']);
    fixture.network.resetRandomConnection('a');
    await fixture.pass(50);
    expect(fixture.heardByA).toHaveLength(3);
  });
});

describe('lost responses', () => {
  test('are dropped at the configured rate after the first frame to a client, and the connection stays open', async () => {
    const fixture = new NetworkFixture();
    const socket = await fixture.connected();
    fixture.conditions.responsesLostPercent = 100;
    fixture.atB?.send(frame('welcome'));
    await fixture.pass(50);
    fixture.atB?.send(frame('lost'));
    socket.send(frame('asked again'));
    await fixture.pass(50);
    expect(fixture.heardByA).toEqual(['open', 'welcome']);
    expect(fixture.heardByB).toEqual(['asked again']);
    fixture.conditions.responsesLostPercent = 0;
    fixture.atB?.send(frame('heard'));
    await fixture.pass(50);
    expect(fixture.heardByA).toEqual(['open', 'welcome', 'heard']);
  });

  test('do not occur between nodes', async () => {
    const fixture = new NetworkFixture('peer');
    fixture.conditions.responsesLostPercent = 100;
    await fixture.greeted();
    fixture.atB?.send(PING);
    await fixture.pass(50);
    expect(fixture.heardByA).toHaveLength(2);
  });
});

describe('a blocked link', () => {
  test('delays all data, which arrives in order after the repair', async () => {
    const fixture = new NetworkFixture();
    const socket = await fixture.connected();
    fixture.conditions.setBlocked([A_TO_B, B_TO_A]);
    for (const text of ['one', 'two']) socket.send(frame(text));
    await fixture.pass(10_000);
    expect(fixture.heardByB).toEqual([]);
    socket.send(frame('under way as it heals'));
    fixture.conditions.setBlocked([]);
    socket.send(frame('three'));
    await fixture.pass(50);
    expect(fixture.heardByB).toEqual(['one', 'two', 'under way as it heals', 'three']);
    expect(fixture.network.counts.framesHeld).toBeGreaterThanOrEqual(2);
  });

  test('in one direction still delivers data in the other direction', async () => {
    const fixture = new NetworkFixture();
    const socket = await fixture.connected();
    fixture.conditions.setBlocked([A_TO_B]);
    socket.send(frame('held'));
    fixture.atB?.send(frame('through'));
    await fixture.pass(1_000);
    expect(fixture.heardByA).toEqual(['open', 'through']);
    expect(fixture.heardByB).toEqual([]);
  });

  test('delays new connections, which open after the repair', async () => {
    const fixture = new NetworkFixture();
    fixture.conditions.setBlocked([B_TO_A]);
    fixture.dial();
    await fixture.pass(3_000);
    expect(fixture.heardByA).toEqual([]);
    fixture.conditions.setBlocked([]);
    await fixture.pass(1_100);
    expect(fixture.heardByA).toEqual(['open']);
  });
});

describe('a host that is lost', () => {
  test('leaves its connections half-open: the peer sees no close, and the data that the peer sends is lost', async () => {
    const fixture = new NetworkFixture();
    const socket = await fixture.connected();
    fixture.network.dropConnectionsSilently(fixture.b);
    fixture.b.isAlive = false;
    socket.send(frame('into the void'));
    await fixture.pass(60_000);
    expect({ a: fixture.heardByA, b: fixture.heardByB }).toEqual({ a: ['open'], b: [] });
  });

  test('resets old connections when it runs again and data arrives', async () => {
    const fixture = new NetworkFixture();
    const socket = await fixture.connected();
    fixture.network.dropConnectionsSilently(fixture.b);
    fixture.b.isAlive = false;
    fixture.b = new Resident('b');
    fixture.listen();
    socket.send(frame('for the one before'));
    await fixture.pass(50);
    expect({ a: fixture.heardByA, b: fixture.heardByB }).toEqual({ a: ['open', 'close'], b: [] });
  });
});

test('sent data counts as buffered until the socket buffer accepts it, and then the sender is notified', async () => {
  const KIB = 1024;
  const fixture = new NetworkFixture();
  const socket = await fixture.connected();
  fixture.conditions.setBlocked([A_TO_B]);
  const told: string[] = [];
  for (const name of ['first', 'second', 'third']) {
    socket.send(new Uint8Array(200 * KIB), () => told.push(name));
  }
  await fixture.pass(1_000);
  expect([socket.bufferedAmount, ...told]).toEqual([(3 * 200 - 256) * KIB, 'first']);
  fixture.conditions.setBlocked([]);
  await fixture.pass(1_000);
  expect([socket.bufferedAmount, ...told]).toEqual([0, 'first', 'second', 'third']);
});

test('a direction that is blocked until a given time delivers nothing before it, and then everything in order', async () => {
  const fixture = new NetworkFixture();
  const socket = await fixture.connected();
  const sent = Array.from({ length: 50 }, (_, i) => `frame ${i}`);
  fixture.conditions.stallLinkUntil('a', 'b', fixture.kernel.now() + 3_000.3);
  for (const text of sent) {
    socket.send(frame(text));
    await fixture.pass(7.1);
  }
  await fixture.pass(2_600);
  expect(fixture.heardByB).toEqual([]);
  await fixture.pass(100);
  expect(fixture.heardByB).toEqual(sent);
});

test('a slow direction delivers everything in order with an increasing delay, but no frame much later than the one before it', async () => {
  const fixture = new NetworkFixture();
  const socket = await fixture.connected();
  fixture.conditions.setDelayed([{ ...A_TO_B, lateMs: 400, sinceMs: fixture.kernel.now() }]);
  const arrivals: number[] = [];
  for (let sent = 0; sent < 20; sent += 1) {
    socket.send(frame(`${sent}`));
    for (let step = 0; step < 5; step += 1) {
      await fixture.pass(10);
      while (arrivals.length < fixture.heardByB.length) arrivals.push(fixture.kernel.now());
    }
  }
  await fixture.pass(500);
  expect(fixture.heardByB).toEqual(Array.from({ length: 20 }, (_, sent) => `${sent}`));
  // One frame is sent every 50 ms, and half as many arrive while the delay increases.
  expect(arrivals.length).toBeLessThan(16);
  for (const [i, at] of arrivals.entries()) expect(at - (arrivals[i - 1] ?? at)).toBeLessThanOrEqual(110);
});
