import { expect, test } from 'vitest';
import { HEALTHY_LINKS } from '../../../../src/sim/network/network-conditions.ts';
import type { MessageFaults } from '../../../../src/sim/network/network-conditions.ts';
import { NetworkBench, PING, raftFrame } from './bench.ts';

const NONE: MessageFaults = HEALTHY_LINKS.messages;
const GREETING = ['ping', 'ping'];

/**
 * Sends Raft messages of the terms 1 to 3 over a link after its hello, a second apart, and returns what arrives.
 */
async function sendThree(faults: Partial<MessageFaults>) {
  const bench = new NetworkBench('peer');
  const socket = await bench.greeted();
  bench.conditions.linkQuality = { ...HEALTHY_LINKS, messages: { ...NONE, ...faults } };
  for (const term of [1, 2, 3]) {
    socket.send(raftFrame(term));
    await bench.pass(1_000);
  }
  bench.conditions.linkQuality = HEALTHY_LINKS;
  await bench.pass(20_000);
  return { heard: bench.heardByB.slice(GREETING.length), counts: bench.network.messageFaults.counts };
}

const COUNTS = { dropped: 0, doubled: 0, delayed: 0, replayed: 0 };

test('without faults, Raft messages arrive once and in order', async () => {
  expect(await sendThree({})).toEqual({ heard: ['term 1', 'term 2', 'term 3'], counts: COUNTS });
});

test('dropped messages never arrive, and are counted', async () => {
  expect(await sendThree({ dropped: 100 })).toEqual({ heard: [], counts: { ...COUNTS, dropped: 3 } });
});

test('duplicated messages arrive twice within a short time', async () => {
  const { heard, counts } = await sendThree({ doubled: 100 });
  expect(heard).toEqual(['term 1', 'term 1', 'term 2', 'term 2', 'term 3', 'term 3']);
  expect(counts).toEqual({ ...COUNTS, doubled: 3 });
});

test('delayed messages arrive once, after later ones', async () => {
  const { heard, counts } = await sendThree({ delayed: 100 });
  expect(heard).toEqual(['term 1', 'term 2', 'term 3']);
  expect(counts).toEqual({ ...COUNTS, delayed: 3 });
});

test('repeated messages arrive again after seconds', async () => {
  const { heard, counts } = await sendThree({ replayed: 100 });
  expect(heard.toSorted()).toEqual(['term 1', 'term 1', 'term 2', 'term 2', 'term 3', 'term 3']);
  expect(counts).toEqual({ ...COUNTS, replayed: 3 });
});

test('a repeated message arrives over the connection that exists at that time', async () => {
  const bench = new NetworkBench('peer');
  const first = await bench.greeted();
  bench.conditions.linkQuality = { ...HEALTHY_LINKS, messages: { ...NONE, replayed: 100 } };
  first.send(raftFrame(1));
  await bench.pass(20);
  bench.conditions.linkQuality = HEALTHY_LINKS;
  first.close();
  await bench.greeted();
  expect(bench.heardByB.slice(2)).toEqual(['term 1', 'close', ...GREETING]);
  await bench.pass(20_000);
  expect(bench.heardByB.slice(2)).toEqual(['term 1', 'close', ...GREETING, 'term 1']);
});

test('pings still arrive when all Raft messages are dropped', async () => {
  const bench = new NetworkBench('peer');
  const socket = await bench.connected();
  bench.conditions.linkQuality = { ...HEALTHY_LINKS, messages: { ...NONE, dropped: 100 } };
  for (let i = 0; i < 3; i += 1) socket.send(PING);
  await bench.pass(1_000);
  expect(bench.heardByB).toEqual(['ping', 'ping', 'ping']);
  expect(bench.network.messageFaults.counts).toEqual(COUNTS);
});
