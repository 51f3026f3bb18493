import { expect, test } from 'vitest';

import type { WatchUpdate } from '../../../src/client/engine/state/open-watch.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';
import { EngineFixture, newLeader, topology } from './engine-fixture.ts';
import { failedResponse, record } from './scripted-node.ts';

type WatchMessage = Extract<ClientMessage, { type: 'watch' }>;

const ADDRESSES = ['a:1', 'b:1', 'c:1'];
const MIB = 1024 * 1024;

/** Returns the only watch request since the last call, with its node's address. */
function asked(fixture: EngineFixture): { readonly address: string; readonly message: WatchMessage } {
  const found = ADDRESSES.flatMap((address) =>
    fixture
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
  const fixture = EngineFixture.threeNodes();
  fixture.watch({ from: 5 });
  const first = asked(fixture);
  expect(first.message.from).toBe(5);
  const { id } = first.message;
  fixture.receive(first.address, { type: 'progress', id, revision: 4 }, changes(id, 7), changes(id, 9));
  fixture.disconnect(first.address);
  const second = asked(fixture);
  expect(second.address).not.toBe(first.address);
  expect(second.message.from).toBe(10);
  expect(told(fixture.watchUpdates)).toEqual(['progress 4', 'changes 7', 'changes 9']);
});

test('after a broken connection, an idle watch resumes after the last revision that its node reported as progress', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const { address, message } = asked(fixture);
  fixture.receive(address, { type: 'progress', id: message.id, revision: 9_000 });
  fixture.disconnect(address);
  expect(asked(fixture).message.from).toBe(9_001);
});

test('a progress report from a lagging node does not move a watch back to an earlier revision', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch({ from: 50 });
  const first = asked(fixture);
  fixture.receive(first.address, { type: 'progress', id: first.message.id, revision: 12 });
  expect(told(fixture.watchUpdates)).toEqual(['progress 49']);
  fixture.disconnect(first.address);
  expect(asked(fixture).message.from).toBe(50);
});

test('the first part of a split revision is copied, so that its whole frame does not stay in memory', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const { address, message } = asked(fixture);
  const frames = [changes(message.id, 5, { more: true }), changes(message.id, 5)];
  fixture.receive(address, ...frames);
  const [news] = fixture.watchUpdates;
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
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const first = asked(fixture);
  fixture.receive(first.address, changes(first.message.id, 3, { more: true }));
  expect(fixture.watchUpdates).toEqual([]);
  fixture.disconnect(first.address);
  const { address, message } = asked(fixture);
  expect(message.from).toBe(1);
  fixture.receive(address, changes(message.id, 3, { more: true }), changes(message.id, 3));
  expect(fixture.watchUpdates).toMatchObject([{ revision: 3, events: [{ type: 'put' }, { type: 'put' }] }]);
});

test('an unresponsive node loses its watches within five seconds, and a running one keeps them', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const { address, message } = asked(fixture);
  fixture.advanceWithPongs(3_000);
  fixture.receive(address, { type: 'progress', id: message.id, revision: 3 });
  const others = ADDRESSES.filter((each) => each !== address);
  fixture.clearSent();
  fixture.advanceWithPongs(5_000, others);
  expect(fixture.sentTo(address)).toContain(`cancel ${message.id}`);
  expect(others.flatMap((each) => fixture.sentTo(each))).toEqual([expect.stringMatching(/^watch /u)]);
});

test('a node whose events are still arriving is not suspected of having lost the watch, however slow the line is', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch({ progressMs: 1_000 });
  const { address, message } = asked(fixture);
  fixture.receive(address, { type: 'progress', id: message.id, revision: 0 });
  const others = ADDRESSES.filter((each) => each !== address);
  for (let count = 0; count < 50; count += 1) {
    fixture.engine.onBytes(fixture.connection(address), fixture.now);
    fixture.advanceWithPongs(100, others);
  }
  expect(ADDRESSES.flatMap((each) => fixture.sentTo(each))).toEqual([]);
  // The received data belonged to other requests.
  fixture.advanceWithPongs(3_100);
  expect(asked(fixture).address).not.toBe(address);
});

test('a node that announces its stop is left immediately', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const { address } = asked(fixture);
  fixture.receive(address, { type: 'goodbye' });
  expect(asked(fixture).address).not.toBe(address);
});

// Guarantees: PARTITION-5
test('a watch that is rejected with NO_QUORUM moves to a node that knows a leader', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const first = asked(fixture);
  const [leaderless = '', led = ''] = ADDRESSES.filter((each) => each !== first.address);
  fixture.receive(leaderless, newLeader(1, null));
  fixture.receive(first.address, failedResponse(first.message.id, 'NO_QUORUM'));
  expect(asked(fixture).address).toBe(led);
});

test('watches are distributed over the nodes', () => {
  const fixture = EngineFixture.threeNodes();
  for (let count = 0; count < 9; count += 1) fixture.watch();
  expect(ADDRESSES.map((address) => fixture.sentTo(address).length)).toEqual([3, 3, 3]);
});

test('a watch whose history was compacted fails with COMPACTED, its own revision and the oldest available one', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch({ from: 7 });
  const { address, message } = asked(fixture);
  const compacted = { ...failedResponse(message.id, 'COMPACTED'), details: { compactRevision: 90 } };
  fixture.receive(address, compacted);
  expect(told(fixture.watchUpdates)).toEqual(['COMPACTED']);
  const [ended] = fixture.watchUpdates;
  if (ended?.type !== 'ended') throw new Error('it has not ended');
  expect(ended.error.details).toEqual({ compactRevision: 90 });
  expect(ended.error.message).toMatch(/revision 7.*snapshot/u);
});

test('a watch that no node accepts in time fails, and one that was accepted survives an outage past its timeout', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch({}, 2_000);
  const { address, message } = asked(fixture);
  fixture.receive(address, { type: 'progress', id: message.id, revision: 3 });
  for (const each of ADDRESSES) fixture.disconnect(each);
  fixture.watch({}, 2_000);
  fixture.advance(60_000);
  expect(told(fixture.watchUpdates)).toEqual(['progress 3', 'UNAVAILABLE']);
  for (const each of ADDRESSES) fixture.connections.delete(each);
  // No node has answered a handshake, so their timeout has grown to 40 s.
  fixture.advance(15_000);
  const [redialed = ''] = fixture.connections.keys();
  fixture.welcome(redialed, { topology: topology(1, 'n1') });
  expect(asked(fixture).message.from).toBe(4);
});

test.each([
  { progressMs: 1_500, patienceMs: 4_500, why: 'three silent progress times' },
  { progressMs: 100, patienceMs: 3_000, why: 'three seconds at least, as it may only be busy' },
])(
  'a watch that gets nothing from a responsive node moves to another node after $why',
  ({ progressMs, patienceMs }) => {
    const fixture = EngineFixture.threeNodes();
    fixture.watch({ progressMs });
    const { address } = asked(fixture);
    fixture.advanceWithPongs(patienceMs - 100);
    expect(fixture.sentTo(address)).toEqual([]);
    fixture.advanceWithPongs(200);
    expect(asked(fixture).address).not.toBe(address);
  },
);

test('a watch allows its node to send more bytes only when the caller has consumed events', () => {
  const fixture = EngineFixture.threeNodes();
  const watch = fixture.watch();
  const { address, message } = asked(fixture);
  expect(message.creditBytes).toBe(MIB);
  const large = changes(message.id, 2, { size: 400_000 });
  if (large.type !== 'events') throw new Error('no events');
  fixture.receive(address, large, changes(message.id, 3, { size: 400_000 }));
  expect(fixture.sentTo(address)).toEqual([]);
  fixture.engine.watches.consumed(watch, large.events.length);
  fixture.drain();
  expect(fixture.framesTo(address).flat()).toEqual([
    { type: 'credit', id: message.id, bytes: large.events.length },
  ]);
  // Events that are still waiting here use no credit of the next node.
  fixture.disconnect(address);
  expect(asked(fixture).message.creditBytes).toBe(MIB - large.events.length);
});

test('a revision that is larger than the whole credit is delivered, although none of it can be consumed before it is complete', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const { address, message } = asked(fixture);
  let credit = message.creditBytes;
  for (let part = 0; part < 20; part += 1) {
    expect(credit).toBeGreaterThan(0);
    const events = changes(message.id, 2, { more: part < 19, size: 300_000 });
    if (events.type === 'events') credit -= events.events.length;
    fixture.receive(address, events);
    for (const each of fixture.framesTo(address).flat()) if (each.type === 'credit') credit += each.bytes;
  }
  expect(told(fixture.watchUpdates)).toEqual(['changes 2']);
});

test('a node that repeats a revision is disconnected, and the caller gets the revision once', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  const { address, message } = asked(fixture);
  fixture.receive(address, changes(message.id, 3), changes(message.id, 3));
  expect(fixture.closes).toEqual([fixture.connection(address)]);
  expect(told(fixture.watchUpdates)).toEqual(['changes 3']);
  expect(asked(fixture).message.from).toBe(4);
});

test('a closed watch is cancelled, and events in transit are ignored', () => {
  const fixture = EngineFixture.threeNodes();
  const watch = fixture.watch();
  const { address, message } = asked(fixture);
  fixture.engine.watches.close(watch);
  fixture.drain();
  expect(fixture.sentTo(address)).toEqual([`cancel ${message.id}`]);
  fixture.receive(address, changes(message.id, 3), failedResponse(message.id, 'NO_QUORUM'));
  expect(fixture.watchUpdates).toEqual([]);
  expect(fixture.closes).toEqual([]);
});

test('closing the client cancels its watches with an error', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch();
  fixture.engine.close();
  fixture.drain();
  fixture.watch();
  expect(told(fixture.watchUpdates)).toEqual(['CLOSED', 'CLOSED']);
});

test('a watch that prefers the leader follows it, and uses another node if the leader rejects', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.watch({ prefersLeader: true });
  expect(asked(fixture).address).toBe('a:1');
  fixture.receive('c:1', newLeader(2, 'n3'));
  const { address, message } = asked(fixture);
  expect(address).toBe('c:1');
  fixture.receive(address, failedResponse(message.id, 'OVERLOADED'));
  expect(asked(fixture).address).not.toBe('c:1');
});
