import { expect, test } from 'vitest';

import { INITIAL_FEATURE_LEVEL } from '../../../src/wire/versions.ts';
import { incarnationOf } from './hellos.ts';
import { LinkProxy } from './link-proxy.ts';
import { ManualClock } from './manual-clock.ts';
import { forward, readIndexRequest } from './messages.ts';
import { addressesOf, drainSockets, HEARTBEAT_MS, TestNode, until } from './test-node.ts';

/** Two nodes with the same manual clock, and a network between them that the test controls. */
async function pair(): Promise<
  AsyncDisposable & { n1: TestNode; n2: TestNode; clock: ManualClock; net: LinkProxy }
> {
  const clock = new ManualClock();
  const n1 = await TestNode.open('n1', { clock });
  const n2 = await TestNode.open('n2', { clock });
  const net = await LinkProxy.open(n2.listener.address);
  n2.join({});
  n1.join({ n2: net.address });
  await until('a link', () => n1.links.isUp('n2') && n2.links.isUp('n1'));
  return {
    n1,
    n2,
    clock,
    net,
    async [Symbol.asyncDispose]() {
      await Promise.all([n1.close(), n2.close()]);
      await net[Symbol.asyncDispose]();
    },
  };
}

/** Advances the clock by one heartbeat at a time, and lets the sockets work in between. */
async function beat(clock: ManualClock, times: number): Promise<void> {
  for (let time = 0; time < times; time += 1) {
    clock.advance(HEARTBEAT_MS);
    await drainSockets();
  }
}

function sent(node: TestNode, peer: string): number {
  return node.stats(peer).link?.framesSent ?? 0;
}

function heard(node: TestNode, peer: string): number {
  return node.stats(peer).link?.framesReceived ?? 0;
}

test.each([[['n1', 'n2', 'n3']], [['n3', 'n2', 'n1']], [['n2', 'n3', 'n1']]])(
  'nodes that start in the order %j connect, with one link between any two',
  async (order) => {
    await using n1 = await TestNode.open('n1');
    await using n2 = await TestNode.open('n2');
    await using n3 = await TestNode.open('n3');
    const nodes = [n1, n2, n3];
    for (const id of order) {
      nodes.find((node) => node.id === id)?.join(addressesOf(...nodes));
      await drainSockets();
    }
    await until('six ends of three links', () =>
      nodes.every((node) => node.links.stats().peers.every(({ up }) => up)),
    );
    await drainSockets();
    expect(nodes.map((node) => node.listener.stats().webSockets)).toEqual([0, 1, 2]);
    expect(nodes.flatMap((node) => node.warnings)).toEqual([]);
  },
);

test('a closed socket is reported immediately on both sides, and the link is restored within 600 ms', async () => {
  await using network = await pair();
  const { n1, n2, clock, net } = network;
  net.cut();
  // The clock does not advance, so nothing has waited for a timer.
  await until('both reports', () => n1.eventSummaries.length === 2 && n2.eventSummaries.length === 2);
  expect(n1.eventSummaries).toEqual(['up n2', 'down n2 closed']);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 closed']);
  const cutAt = clock.now();
  while (!n1.links.isUp('n2') || !n2.links.isUp('n1')) await beat(clock, 1);
  expect(clock.now() - cutAt).toBeLessThanOrEqual(600);
});

test('a silent network is detected on both sides after 10 to 12 heartbeats, and a repaired one is used within 600 ms', async () => {
  await using network = await pair();
  const { n1, n2, clock, net } = network;
  await beat(clock, 3);
  await until(
    'the last pings',
    () => heard(n2, 'n1') === sent(n1, 'n2') && heard(n1, 'n2') === sent(n2, 'n1'),
  );
  net.silence();
  await beat(clock, 10);
  expect([n1.links.isUp('n2'), n2.links.isUp('n1')]).toEqual([true, true]);
  await beat(clock, 2);
  expect(n1.eventSummaries).toEqual(['up n2', 'down n2 silent']);
  expect(n2.eventSummaries).toEqual(['up n1', 'down n1 silent']);
  // Long enough for the pauses between attempts to reach their maximum.
  await beat(clock, 120);
  expect(n1.stats('n2').dialAttempts).toBeGreaterThan(10);
  net.heal();
  const healedAt = clock.now();
  while (!n1.links.isUp('n2') || !n2.links.isUp('n1')) await beat(clock, 1);
  expect(clock.now() - healedAt).toBeLessThanOrEqual(600);
});

test('an idle link sends one ping in two heartbeats, and a busy one none', async () => {
  await using network = await pair();
  const { n1, n2, clock } = network;
  await beat(clock, 1);
  const idle = sent(n1, 'n2');
  await beat(clock, 10);
  expect(sent(n1, 'n2') - idle).toBe(5);
  const busy = sent(n1, 'n2');
  for (let batch = 0; batch < 10; batch += 1) {
    n1.links.send('n2', readIndexRequest(batch));
    n1.links.flush();
    await beat(clock, 1);
  }
  expect(sent(n1, 'n2') - busy).toBe(10);
  await until('all of them', () => n2.received.length === 10);
  expect(n1.eventSummaries).toEqual(['up n2']);
});

test('all messages of a turn are sent in one frame at its end, and arrive in order', async () => {
  await using network = await pair();
  const { n1, n2 } = network;
  const messages = Array.from({ length: 400 }, (_, batch) => readIndexRequest(batch));
  const framesBefore = sent(n1, 'n2');
  for (const message of messages) expect(n1.links.send('n2', message)).toBe(true);
  await drainSockets();
  expect(n2.received).toEqual([]);
  n1.links.flush();
  await until('all of them', () => n2.received.length === messages.length);
  expect(n2.received).toEqual(messages);
  expect(sent(n1, 'n2')).toBe(framesBefore + 1);
});

test('messages that exceed the size of a frame are sent in several ones, and still in order', async () => {
  await using network = await pair();
  const { n1, n2 } = network;
  for (let batch = 0; batch < 10; batch += 1) n1.links.send('n2', forward(batch, 20 * 1024));
  const framesBefore = sent(n1, 'n2');
  n1.links.flush();
  await until('all of them', () => n2.received.length === 10);
  expect(n2.received.map((message) => (message.type === 'forward' ? message.batch : -1))).toEqual(
    Array.from({ length: 10 }, (_, batch) => batch),
  );
  // Three frames with three messages each, in four pieces, and one with the last message, in two.
  expect(sent(n1, 'n2')).toBe(framesBefore + 14);
});

test('no messages are queued for a peer without a link', async () => {
  await using n1 = await TestNode.open('n1', { clock: new ManualClock() });
  n1.join({});
  expect(n1.links.send('n2', readIndexRequest(1))).toBe(false);
  n1.links.flush();
  expect(n1.stats('n2').bufferedBytes).toBe(0);
});

test('a peer that is briefly missing from the membership, as during log replay, keeps its link', async () => {
  await using network = await pair();
  const { n1, n2, clock } = network;
  const known = (...ids: readonly string[]) => ({
    peers: ids.map((id) => ({ id, address: n2.listener.address })),
    members: new Map(ids.map((id) => [id, [incarnationOf(id)]])),
    level: INITIAL_FEATURE_LEVEL,
  });
  n1.links.setMembers(known('n1'));
  await beat(clock, 5);
  n1.links.setMembers(known('n1', 'n2'));
  await beat(clock, 40);
  expect([n1.eventSummaries, n2.eventSummaries]).toEqual([['up n2'], ['up n1']]);

  n1.links.setMembers(known('n1'));
  await beat(clock, 40);
  expect(n1.links.stats().peers).toEqual([]);
  n1.links.setMembers(known('n1', 'n2'));
  await until('a new link', () => n1.links.isUp('n2'));
});

test('a member with an unknown address gets a link when it connects itself', async () => {
  await using network = await pair();
  const { n1, n2, clock } = network;
  const members = new Map(['n1', 'n2'].map((id) => [id, [incarnationOf(id)]]));
  n2.links.setMembers({ peers: [], members, level: INITIAL_FEATURE_LEVEL });
  await beat(clock, 40);
  n1.links.setMembers({ peers: [], members: new Map(), level: INITIAL_FEATURE_LEVEL });
  await beat(clock, 40);
  n1.links.setMembers({
    peers: [{ id: 'n2', address: n2.listener.address }],
    members,
    level: INITIAL_FEATURE_LEVEL,
  });
  await until('a new link', () => n1.links.isUp('n2') && n2.links.isUp('n1'));
});

test('a member is connected to as soon as its address is known', async () => {
  await using network = await pair();
  const { n1, n2, clock } = network;
  const members = new Map(['n1', 'n2'].map((id) => [id, [incarnationOf(id)]]));
  n1.links.setMembers({ peers: [], members: new Map(), level: INITIAL_FEATURE_LEVEL });
  await beat(clock, 40);
  n1.links.setMembers({ peers: [], members, level: INITIAL_FEATURE_LEVEL });
  await beat(clock, 40);
  expect([n1.links.isUp('n2'), n1.links.dialedAddress('n2')]).toEqual([false, null]);
  n1.links.setMembers({
    peers: [{ id: 'n2', address: n2.listener.address }],
    members,
    level: INITIAL_FEATURE_LEVEL,
  });
  await beat(clock, 40);
  await until('a link', () => n1.links.isUp('n2'));
  expect(n1.links.dialedAddress('n2')).toEqual(n2.listener.address);
  expect(n2.links.dialedAddress('n1')).toBeNull();
});

test('closing sends queued messages, notifies the other side immediately, and leaves no timer behind', async () => {
  await using network = await pair();
  const { n1, n2, clock } = network;
  n1.links.send('n2', readIndexRequest(1));
  await n1.links.close();
  await until('the goodbye', () => n2.eventSummaries.length === 3);
  expect(n2.eventSummaries).toEqual(['up n1', '1 messages from n1', 'down n1 closed']);
  expect(n1.eventSummaries).toEqual(['up n2']);
  await Promise.all([n1.close(), n2.close()]);
  expect(clock.pending).toBe(0);
});

test('closing completes in limited time if the other side does not respond', async () => {
  await using network = await pair();
  const { n1, n2, clock, net } = network;
  net.silence();
  let closed = false;
  const closing = n1.links.close(1_000).finally(() => {
    closed = true;
  });
  await drainSockets();
  expect(closed).toBe(false);
  clock.advance(1_000);
  await drainSockets();
  expect(closed).toBe(true);
  await closing;
  await n2.links.close(0);
});
