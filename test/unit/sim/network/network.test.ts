import { describe, expect, test } from 'vitest';
import { HEALTHY_LINKS } from '../../../../src/sim/network/network-conditions.ts';
import { frame, NetworkBench, PING, Resident } from './bench.ts';

const A_TO_B = { from: 'a', to: 'b' };
const B_TO_A = { from: 'b', to: 'a' };

describe('a connection', () => {
  test('delivers frames in order, whatever their delays are', async () => {
    const bench = new NetworkBench();
    bench.conditions.linkQuality = { ...HEALTHY_LINKS, delaySpreadMs: 100, lossPercent: 30 };
    const socket = await bench.connected();
    const sent = Array.from({ length: 50 }, (_, i) => `frame ${i}`);
    for (const text of sent) socket.send(frame(text));
    await bench.pass(1_000);
    expect(bench.heardByB).toEqual(sent);
  });

  test('is rejected if no process listens', async () => {
    const bench = new NetworkBench();
    bench.b.isAlive = false;
    bench.dial();
    await bench.pass(50);
    expect(bench.heardByA).toEqual(['no process listens at b:1', 'close']);
  });

  test('is closed at the other end when the process at one end is killed', async () => {
    const bench = new NetworkBench();
    await bench.connected();
    bench.network.closeConnectionsOf(bench.b);
    bench.b.isAlive = false;
    await bench.pass(50);
    expect(bench.heardByA).toEqual(['open', 'close']);
  });
});

describe('a reset', () => {
  test('closes a connection of two running processes at both ends, and data in transit is lost', async () => {
    const bench = new NetworkBench();
    const socket = await bench.connected();
    socket.send(frame('under way'));
    bench.network.resetRandomConnection('a');
    await bench.pass(50);
    expect(bench.heardByA).toEqual(['open', 'read ECONNRESET', 'close']);
    expect(bench.heardByB).toEqual(['read ECONNRESET', 'close']);
    bench.network.resetRandomConnection('a');
    await bench.pass(50);
    expect(bench.heardByA).toHaveLength(3);
  });
});

describe('lost responses', () => {
  test('are dropped at the configured rate after the first frame to a client, and the connection stays open', async () => {
    const bench = new NetworkBench();
    const socket = await bench.connected();
    bench.conditions.responsesLostPercent = 100;
    bench.atB?.send(frame('welcome'));
    await bench.pass(50);
    bench.atB?.send(frame('lost'));
    socket.send(frame('asked again'));
    await bench.pass(50);
    expect(bench.heardByA).toEqual(['open', 'welcome']);
    expect(bench.heardByB).toEqual(['asked again']);
    bench.conditions.responsesLostPercent = 0;
    bench.atB?.send(frame('heard'));
    await bench.pass(50);
    expect(bench.heardByA).toEqual(['open', 'welcome', 'heard']);
  });

  test('do not occur between nodes', async () => {
    const bench = new NetworkBench('peer');
    bench.conditions.responsesLostPercent = 100;
    await bench.greeted();
    bench.atB?.send(PING);
    await bench.pass(50);
    expect(bench.heardByA).toHaveLength(2);
  });
});

describe('a blocked link', () => {
  test('delays all data, which arrives in order after the repair', async () => {
    const bench = new NetworkBench();
    const socket = await bench.connected();
    bench.conditions.setBlocked([A_TO_B, B_TO_A]);
    for (const text of ['one', 'two']) socket.send(frame(text));
    await bench.pass(10_000);
    expect(bench.heardByB).toEqual([]);
    socket.send(frame('under way as it heals'));
    bench.conditions.setBlocked([]);
    socket.send(frame('three'));
    await bench.pass(50);
    expect(bench.heardByB).toEqual(['one', 'two', 'under way as it heals', 'three']);
    expect(bench.network.counts.framesHeld).toBeGreaterThanOrEqual(2);
  });

  test('in one direction still delivers data in the other direction', async () => {
    const bench = new NetworkBench();
    const socket = await bench.connected();
    bench.conditions.setBlocked([A_TO_B]);
    socket.send(frame('held'));
    bench.atB?.send(frame('through'));
    await bench.pass(1_000);
    expect(bench.heardByA).toEqual(['open', 'through']);
    expect(bench.heardByB).toEqual([]);
  });

  test('delays new connections, which open after the repair', async () => {
    const bench = new NetworkBench();
    bench.conditions.setBlocked([B_TO_A]);
    bench.dial();
    await bench.pass(3_000);
    expect(bench.heardByA).toEqual([]);
    bench.conditions.setBlocked([]);
    await bench.pass(1_100);
    expect(bench.heardByA).toEqual(['open']);
  });
});

describe('a machine that is lost', () => {
  test('leaves its connections half-open: the peer sees no close, and the data that the peer sends is lost', async () => {
    const bench = new NetworkBench();
    const socket = await bench.connected();
    bench.network.dropConnectionsSilently(bench.b);
    bench.b.isAlive = false;
    socket.send(frame('into the void'));
    await bench.pass(60_000);
    expect({ a: bench.heardByA, b: bench.heardByB }).toEqual({ a: ['open'], b: [] });
  });

  test('resets old connections when it runs again and data arrives', async () => {
    const bench = new NetworkBench();
    const socket = await bench.connected();
    bench.network.dropConnectionsSilently(bench.b);
    bench.b.isAlive = false;
    bench.b = new Resident('b');
    bench.listen();
    socket.send(frame('for the one before'));
    await bench.pass(50);
    expect({ a: bench.heardByA, b: bench.heardByB }).toEqual({ a: ['open', 'close'], b: [] });
  });
});

test('sent data counts as buffered until the socket buffer accepts it, and then the sender is notified', async () => {
  const KIB = 1024;
  const bench = new NetworkBench();
  const socket = await bench.connected();
  bench.conditions.setBlocked([A_TO_B]);
  const told: string[] = [];
  for (const name of ['first', 'second', 'third'])
    socket.send(new Uint8Array(200 * KIB), () => told.push(name));
  await bench.pass(1_000);
  expect([socket.bufferedAmount, ...told]).toEqual([(3 * 200 - 256) * KIB, 'first']);
  bench.conditions.setBlocked([]);
  await bench.pass(1_000);
  expect([socket.bufferedAmount, ...told]).toEqual([0, 'first', 'second', 'third']);
});

test('a direction that is blocked until a given time delivers nothing before it, and then everything in order', async () => {
  const bench = new NetworkBench();
  const socket = await bench.connected();
  const sent = Array.from({ length: 50 }, (_, i) => `frame ${i}`);
  bench.conditions.stallLinkUntil('a', 'b', bench.kernel.now() + 3_000.3);
  for (const text of sent) {
    socket.send(frame(text));
    await bench.pass(7.1);
  }
  await bench.pass(2_600);
  expect(bench.heardByB).toEqual([]);
  await bench.pass(100);
  expect(bench.heardByB).toEqual(sent);
});

test('a slow direction delivers everything in order with an increasing delay, but no frame much later than the one before it', async () => {
  const bench = new NetworkBench();
  const socket = await bench.connected();
  bench.conditions.setDelayed([{ ...A_TO_B, lateMs: 400, sinceMs: bench.kernel.now() }]);
  const arrivals: number[] = [];
  for (let sent = 0; sent < 20; sent += 1) {
    socket.send(frame(`${sent}`));
    for (let step = 0; step < 5; step += 1) {
      await bench.pass(10);
      while (arrivals.length < bench.heardByB.length) arrivals.push(bench.kernel.now());
    }
  }
  await bench.pass(500);
  expect(bench.heardByB).toEqual(Array.from({ length: 20 }, (_, sent) => `${sent}`));
  // One frame is sent every 50 ms, and half as many arrive while the delay increases.
  expect(arrivals.length).toBeLessThan(16);
  for (const [i, at] of arrivals.entries()) expect(at - (arrivals[i - 1] ?? at)).toBeLessThanOrEqual(110);
});
