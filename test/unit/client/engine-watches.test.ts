import { expect, test } from 'vitest';

import type { WatchUpdate } from '../../../src/client/engine/state/open-watch.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';
import { EngineBench, newLeader, topology } from './engine-fixture.ts';
import { failed, record } from './scripted-node.ts';

type WatchMessage = Extract<ClientMessage, { type: 'watch' }>;

const ADDRESSES = ['a:1', 'b:1', 'c:1'];
const MIB = 1024 * 1024;

/** Returns the only watch request since the last call, with its node's address. */
function asked(bench: EngineBench): { readonly address: string; readonly message: WatchMessage } {
  const found = ADDRESSES.flatMap((address) =>
    bench
      .framesTo(address)
      .flat()
      .flatMap((message) => (message.type === 'watch' ? [{ address, message }] : [])),
  );
  if (found[0] === undefined || found.length > 1) throw new Error(`${found.length} nodes were asked`);
  return found[0];
}

function changes(id: number, revision: number, { more = false, size = 1 } = {}): ServerMessage {
  const put = { type: 'put', record: record('a', 'x'.repeat(size), revision), previous: null } as const;
  return { type: 'events', ids: [id], revision, more, events: encodeWatchEvents([put]) };
}

function told(news: readonly WatchUpdate[]): readonly string[] {
  return news.map((each) => (each.type === 'ended' ? each.error.code : `${each.type} ${each.revision}`));
}

// Guarantees: WATCH-2
test('a watch whose connection breaks continues at another node after the last received revision', () => {
  const bench = EngineBench.threeNodes();
  bench.watch({ from: 5 });
  const first = asked(bench);
  expect(first.message.from).toBe(5);
  const { id } = first.message;
  bench.say(first.address, { type: 'progress', id, revision: 4 }, changes(id, 7), changes(id, 9));
  bench.cut(first.address);
  const second = asked(bench);
  expect(second.address).not.toBe(first.address);
  expect(second.message.from).toBe(10);
  expect(told(bench.news)).toEqual(['progress 4', 'changes 7', 'changes 9']);
});

test('after a broken connection, an idle watch resumes after the last revision that its node reported as progress', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const { address, message } = asked(bench);
  bench.say(address, { type: 'progress', id: message.id, revision: 9_000 });
  bench.cut(address);
  expect(asked(bench).message.from).toBe(9_001);
});

test('a progress report from a lagging node does not move a watch back to an earlier revision', () => {
  const bench = EngineBench.threeNodes();
  bench.watch({ from: 50 });
  const first = asked(bench);
  bench.say(first.address, { type: 'progress', id: first.message.id, revision: 12 });
  expect(told(bench.news)).toEqual(['progress 49']);
  bench.cut(first.address);
  expect(asked(bench).message.from).toBe(50);
});

test('the first part of a split revision is copied, so that its whole frame does not stay in memory', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const { address, message } = asked(bench);
  const frames = [changes(message.id, 5, { more: true }), changes(message.id, 5)];
  bench.say(address, ...frames);
  const [news] = bench.news;
  if (news?.type !== 'changes') expect.unreachable('the revision is whole');
  const memory = news.events.map((event) => (event.type === 'put' ? event.record.value.buffer : null));
  const frameOf = (place: number): unknown => {
    const frame = frames[place];
    return frame?.type === 'events' ? frame.events.buffer : null;
  };
  expect(memory[0]).not.toBe(frameOf(0));
  expect(memory[1]).toBe(frameOf(1));
});

test('a revision that arrives in parts is delivered as one batch, and is requested again in full if interrupted', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const first = asked(bench);
  bench.say(first.address, changes(first.message.id, 3, { more: true }));
  expect(bench.news).toEqual([]);
  bench.cut(first.address);
  const { address, message } = asked(bench);
  expect(message.from).toBe(1);
  bench.say(address, changes(message.id, 3, { more: true }), changes(message.id, 3));
  expect(bench.news).toMatchObject([{ revision: 3, events: [{ type: 'put' }, { type: 'put' }] }]);
});

test('an unresponsive node loses its watches within five seconds, and a running one keeps them', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const { address, message } = asked(bench);
  bench.passAlive(3_000);
  bench.say(address, { type: 'progress', id: message.id, revision: 3 });
  const others = ADDRESSES.filter((each) => each !== address);
  bench.forgetSent();
  bench.passAlive(5_000, others);
  expect(bench.sentTo(address)).toContain(`cancel ${message.id}`);
  expect(others.flatMap((each) => bench.sentTo(each))).toEqual([expect.stringMatching(/^watch /u)]);
});

test('a node whose events are still arriving is not suspected of having lost the watch, however slow the line is', () => {
  const bench = EngineBench.threeNodes();
  bench.watch({ progressMs: 1_000 });
  const { address, message } = asked(bench);
  bench.say(address, { type: 'progress', id: message.id, revision: 0 });
  const others = ADDRESSES.filter((each) => each !== address);
  for (let count = 0; count < 50; count += 1) {
    bench.engine.onBytes(bench.connection(address), bench.now);
    bench.passAlive(100, others);
  }
  expect(ADDRESSES.flatMap((each) => bench.sentTo(each))).toEqual([]);
  // The received data belonged to other requests.
  bench.passAlive(3_100);
  expect(asked(bench).address).not.toBe(address);
});

test('a node that announces its stop is left immediately', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const { address } = asked(bench);
  bench.say(address, { type: 'goodbye' });
  expect(asked(bench).address).not.toBe(address);
});

// Guarantees: PARTITION-5
test('a watch that is rejected with NO_QUORUM moves to a node that knows a leader', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const first = asked(bench);
  const [leaderless = '', led = ''] = ADDRESSES.filter((each) => each !== first.address);
  bench.say(leaderless, newLeader(1, null));
  bench.say(first.address, failed(first.message.id, 'NO_QUORUM'));
  expect(asked(bench).address).toBe(led);
});

test('watches are distributed over the nodes', () => {
  const bench = EngineBench.threeNodes();
  for (let count = 0; count < 9; count += 1) bench.watch();
  expect(ADDRESSES.map((address) => bench.sentTo(address).length)).toEqual([3, 3, 3]);
});

test('a watch whose history was compacted fails with COMPACTED, its own revision and the oldest available one', () => {
  const bench = EngineBench.threeNodes();
  bench.watch({ from: 7 });
  const { address, message } = asked(bench);
  const compacted = { ...failed(message.id, 'COMPACTED'), details: { compactRevision: 90 } };
  bench.say(address, compacted);
  expect(told(bench.news)).toEqual(['COMPACTED']);
  const [ended] = bench.news;
  if (ended?.type !== 'ended') throw new Error('it has not ended');
  expect(ended.error.details).toEqual({ compactRevision: 90 });
  expect(ended.error.message).toMatch(/revision 7.*snapshot/u);
});

test('a watch that no node accepts in time fails, and one that was accepted survives an outage past its timeout', () => {
  const bench = EngineBench.threeNodes();
  bench.watch({}, 2_000);
  const { address, message } = asked(bench);
  bench.say(address, { type: 'progress', id: message.id, revision: 3 });
  for (const each of ADDRESSES) bench.cut(each);
  bench.watch({}, 2_000);
  bench.pass(60_000);
  expect(told(bench.news)).toEqual(['progress 3', 'UNAVAILABLE']);
  for (const each of ADDRESSES) bench.connections.delete(each);
  // No node has answered a handshake, so their timeout has grown to 40 s.
  bench.pass(15_000);
  const [redialed = ''] = bench.connections.keys();
  bench.welcome(redialed, { topology: topology(1, 'n1') });
  expect(asked(bench).message.from).toBe(4);
});

test.each([
  { progressMs: 1_500, patienceMs: 4_500, why: 'three silent progress times' },
  { progressMs: 100, patienceMs: 3_000, why: 'three seconds at least, as it may only be busy' },
])(
  'a watch that gets nothing from a responsive node moves to another node after $why',
  ({ progressMs, patienceMs }) => {
    const bench = EngineBench.threeNodes();
    bench.watch({ progressMs });
    const { address } = asked(bench);
    bench.passAlive(patienceMs - 100);
    expect(bench.sentTo(address)).toEqual([]);
    bench.passAlive(200);
    expect(asked(bench).address).not.toBe(address);
  },
);

test('a watch allows its node to send more bytes only when the caller has consumed events', () => {
  const bench = EngineBench.threeNodes();
  const watch = bench.watch();
  const { address, message } = asked(bench);
  expect(message.creditBytes).toBe(MIB);
  const large = changes(message.id, 2, { size: 400_000 });
  if (large.type !== 'events') throw new Error('no events');
  bench.say(address, large, changes(message.id, 3, { size: 400_000 }));
  expect(bench.sentTo(address)).toEqual([]);
  bench.engine.watches.consumed(watch, large.events.length);
  bench.drain();
  expect(bench.framesTo(address).flat()).toEqual([
    { type: 'credit', id: message.id, bytes: large.events.length },
  ]);
  // Events that are still waiting here use no credit of the next node.
  bench.cut(address);
  expect(asked(bench).message.creditBytes).toBe(MIB - large.events.length);
});

test('a revision that is larger than the whole credit is delivered, although none of it can be consumed before it is complete', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const { address, message } = asked(bench);
  let credit = message.creditBytes;
  for (let part = 0; part < 20; part += 1) {
    expect(credit).toBeGreaterThan(0);
    const events = changes(message.id, 2, { more: part < 19, size: 300_000 });
    if (events.type === 'events') credit -= events.events.length;
    bench.say(address, events);
    for (const each of bench.framesTo(address).flat()) if (each.type === 'credit') credit += each.bytes;
  }
  expect(told(bench.news)).toEqual(['changes 2']);
});

test('a node that repeats a revision is disconnected, and the caller gets the revision once', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  const { address, message } = asked(bench);
  bench.say(address, changes(message.id, 3), changes(message.id, 3));
  expect(bench.closes).toEqual([bench.connection(address)]);
  expect(told(bench.news)).toEqual(['changes 3']);
  expect(asked(bench).message.from).toBe(4);
});

test('a closed watch is cancelled, and events in transit are ignored', () => {
  const bench = EngineBench.threeNodes();
  const watch = bench.watch();
  const { address, message } = asked(bench);
  bench.engine.watches.close(watch);
  bench.drain();
  expect(bench.sentTo(address)).toEqual([`cancel ${message.id}`]);
  bench.say(address, changes(message.id, 3), failed(message.id, 'NO_QUORUM'));
  expect(bench.news).toEqual([]);
  expect(bench.closes).toEqual([]);
});

test('closing the client cancels its watches with an error', () => {
  const bench = EngineBench.threeNodes();
  bench.watch();
  bench.engine.close();
  bench.drain();
  bench.watch();
  expect(told(bench.news)).toEqual(['CLOSED', 'CLOSED']);
});

test('a watch that prefers the leader follows it, and uses another node if the leader rejects', () => {
  const bench = EngineBench.threeNodes();
  bench.watch({ prefersLeader: true });
  expect(asked(bench).address).toBe('a:1');
  bench.say('c:1', newLeader(2, 'n3'));
  const { address, message } = asked(bench);
  expect(address).toBe('c:1');
  bench.say(address, failed(message.id, 'OVERLOADED'));
  expect(asked(bench).address).not.toBe('c:1');
});
