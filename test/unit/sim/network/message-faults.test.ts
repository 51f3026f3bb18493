import { expect, test } from 'vitest';

import type { MessageFaults } from '../../../simulator/network/network-conditions.ts';
import { HEALTHY_LINKS } from '../../../simulator/network/network-conditions.ts';
import { NetworkFixture, PING, raftFrame } from './fixture.ts';

const NONE: MessageFaults = HEALTHY_LINKS.messages;
const GREETING = ['ping', 'ping'];

/**
 * Sends Raft messages of the terms 1 to 3 over a link after its hello, a second apart, and returns what
 * arrives.
 */
async function sendThree(faults: Partial<MessageFaults>) {
  const fixture = new NetworkFixture('peer');
  const socket = await fixture.greeted();
  fixture.conditions.linkQuality = { ...HEALTHY_LINKS, messages: { ...NONE, ...faults } };
  for (const term of [1, 2, 3]) {
    socket.send(raftFrame(term));
    await fixture.pass(1_000);
  }
  fixture.conditions.linkQuality = HEALTHY_LINKS;
  await fixture.pass(20_000);
  return { heard: fixture.heardByB.slice(GREETING.length), counts: fixture.network.messageFaults.counts };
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
  const fixture = new NetworkFixture('peer');
  const first = await fixture.greeted();
  fixture.conditions.linkQuality = { ...HEALTHY_LINKS, messages: { ...NONE, replayed: 100 } };
  first.send(raftFrame(1));
  await fixture.pass(20);
  fixture.conditions.linkQuality = HEALTHY_LINKS;
  first.close();
  await fixture.greeted();
  expect(fixture.heardByB.slice(2)).toEqual(['term 1', 'close', ...GREETING]);
  await fixture.pass(20_000);
  expect(fixture.heardByB.slice(2)).toEqual(['term 1', 'close', ...GREETING, 'term 1']);
});

test('pings still arrive when all Raft messages are dropped', async () => {
  const fixture = new NetworkFixture('peer');
  const socket = await fixture.connected();
  fixture.conditions.linkQuality = { ...HEALTHY_LINKS, messages: { ...NONE, dropped: 100 } };
  for (let i = 0; i < 3; i += 1) socket.send(PING);
  await fixture.pass(1_000);
  expect(fixture.heardByB).toEqual(['ping', 'ping', 'ping']);
  expect(fixture.network.messageFaults.counts).toEqual(COUNTS);
});
