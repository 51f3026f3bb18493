import { expect, test } from 'vitest';

import { payloadSizeUpperBound } from '../../../src/client/engine/rules/request-payload.ts';
import { MAX_LINK_BYTES } from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import {
  DELETE,
  EngineFixture,
  LARGE_WRITE,
  LOCAL_READ,
  MAX_LARGE_WRITES,
  newLeader,
  READ,
  RENEWAL,
  readResponse,
  topology,
  unorderedWrite,
  WRITE,
} from './engine-fixture.ts';
import { failedResponse, LIMITS, putResponse } from './scripted-node.ts';

test('requests that are submitted together are sent in one frame, in their order', () => {
  const fixture = EngineFixture.threeNodes();
  const ids = [WRITE, READ, WRITE].map((work) => fixture.engine.submit(work, 5_000, fixture.now));
  fixture.drain();
  const frames = fixture.framesTo('a:1');
  expect(frames).toHaveLength(1);
  expect(frames[0]?.map((message) => ('id' in message ? message.id : null))).toEqual(ids);
});

/** The leader has answered a large write, so the normal number of requests may follow at once. */
function onQuickLine(): EngineFixture {
  const fixture = EngineFixture.threeNodes();
  const id = fixture.submit(unorderedWrite(new Uint8Array(200 * 1024)));
  fixture.receive('a:1', putResponse(id));
  fixture.clearSent();
  return fixture;
}

test('frames stay small: large requests are sent in separate frames', () => {
  const fixture = onQuickLine();
  const large = unorderedWrite(new Uint8Array(200 * 1024));
  for (const work of [WRITE, large, large, WRITE]) fixture.engine.submit(work, 5_000, fixture.now);
  fixture.drain();
  expect(fixture.framesTo('a:1').map((frame) => frame.length)).toEqual([2, 2]);
});

test('writes and linearizable reads go to the leader, and local reads to the node with the fewest requests', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE);
  const read = fixture.submit(READ);
  expect(fixture.sentTo('a:1')).toEqual([`write ${write}`, `read ${read}`]);
  const first = fixture.submit(LOCAL_READ);
  const second = fixture.submit(LOCAL_READ);
  expect(fixture.sentTo('b:1')).toEqual([`read ${first}`]);
  expect(fixture.sentTo('c:1')).toEqual([`read ${second}`]);
});

test('when any node reports a leader with a higher term, requests go to that one', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.receive('b:1', newLeader(2, 'n3'));
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('c:1')).toEqual([`write ${write}`]);
});

test('if the leader reports that it no longer leads, writes are spread over the nodes', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.receive('a:1', newLeader(1, null));
  expect(fixture.engine.status().leader).toBeNull();
  const ids = [fixture.submit(WRITE), fixture.submit(WRITE)];
  expect([...fixture.sentTo('a:1'), ...fixture.sentTo('b:1')]).toEqual(ids.map((id) => `write ${id}`));
});

test('a lagging node does not bring back an old leader', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.receive('a:1', newLeader(3, 'n3'));
  fixture.receive('b:1', newLeader(2, 'n2'));
  expect(fixture.engine.status()).toMatchObject({ term: 3, leader: 'n3' });
});

test('without a connection to the leader, any node gets the request and forwards it', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.disconnect('a:1');
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('the client connects to reported members, and disconnects from removed ones when they are idle', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1', { topology: topology(1, 'n4', ['a:1', 'd:1']) });
  fixture.advance(250);
  fixture.welcome('d:1', { topology: topology(1, 'n4', ['a:1', 'd:1']) });
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('d:1')).toEqual([`write ${write}`]);

  fixture.receive('a:1', { type: 'topology', topology: topology(2, 'n1', ['a:1'], 9) });
  expect(fixture.closes).toEqual([]);
  fixture.receive('d:1', putResponse(write));
  expect(fixture.result(write)).toBe('ok');
  expect(fixture.closes).toEqual([fixture.connection('d:1')]);
  fixture.advanceWithPongs(5_000, ['a:1']);
  expect(fixture.dials.map(({ address }) => address)).toEqual(['a:1', 'd:1']);
});

test('a member list of an older log entry changes no connection, whatever the term of its sender', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1', { topology: topology(1, 'n4', ['a:1', 'd:1', 'e:1'], 9) });
  fixture.advance(250);
  fixture.welcome('d:1', { topology: topology(1, 'n4', ['a:1', 'd:1', 'e:1'], 9) });
  fixture.welcome('e:1', { topology: topology(2, 'n4', ['a:1', 'b:1', 'c:1']) });
  fixture.clearSent();
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('d:1')).toEqual([`write ${write}`]);
  fixture.receive('d:1', putResponse(write));
  expect(fixture.closes).toEqual([]);
  expect(fixture.dials.map(({ address }) => address)).toEqual(['a:1', 'd:1', 'e:1']);
});

test('the connection to a removed node is kept until a member is connected', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1', { topology: topology(1, 'n4', ['d:1']) });
  fixture.advance(250);
  fixture.welcome('d:1', { topology: topology(1, 'n4', ['d:1']) });
  fixture.disconnect('a:1');
  fixture.receive('d:1', { type: 'topology', topology: topology(1, 'n5', ['e:1'], 9) });
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('d:1')).toEqual([`write ${write}`]);
  fixture.receive('d:1', putResponse(write));
  expect(fixture.closes).toEqual([]);
  fixture.advance(250);
  fixture.welcome('e:1', { topology: topology(1, 'n5', ['e:1'], 9) });
  expect(fixture.closes).toEqual([fixture.connection('d:1')]);
});

test('the client keeps its connections if a restarted node reports members without their addresses', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1', { topology: topology(1, 'n2') });
  fixture.advance(250);
  for (const address of ['b:1', 'c:1']) fixture.welcome(address, { topology: topology(1, 'n2') });
  fixture.disconnect('a:1');
  fixture.advanceWithPongs(100, ['b:1', 'c:1']);
  const members = ['a:1', '', ''].map((client, place) => ({ id: `n${place + 1}`, client }));
  fixture.welcome('a:1', {
    topology: { term: 1, leader: null, membersIndex: 0, isDiskDegraded: false, members },
  });
  fixture.clearSent();
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('b:1')).toEqual([`write ${write}`]);
  expect(fixture.closes).toEqual([]);
});

test('the client connects to discovered members only after 250 ms, so a short-lived application never does', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1', { topology: topology(1, 'n4', ['a:1', 'd:1']) });
  fixture.advance(249);
  expect(fixture.dials.map(({ address }) => address)).toEqual(['a:1']);
  fixture.advance(1);
  expect(fixture.dials.map(({ address }) => address)).toEqual(['a:1', 'd:1']);
});

test('with discover: false, only the given endpoints are used', () => {
  const fixture = new EngineFixture({ seeds: ['b:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('b:1');
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('b:1')).toEqual([`write ${write}`]);
  expect(fixture.dials.map(({ address }) => address)).toEqual(['b:1']);
});

test('a member with an unusable address is not connected to', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  const members = ['', '0.0.0.0:7400', '[::]:7400', 'no address', 'host:0'].map((client) => ({
    id: 'x',
    client,
  }));
  fixture.welcome('a:1', {
    topology: { term: 1, leader: 'n1', membersIndex: 0, isDiskDegraded: false, members },
  });
  expect(fixture.dials).toHaveLength(1);
});

test('two addresses of one node need only one connection, and the second is used when the first breaks', () => {
  const fixture = new EngineFixture({ seeds: ['a:1', 'alias:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1');
  fixture.welcome('alias:1', { nodeId: 'n1' });
  expect(fixture.closes).toEqual([fixture.connection('alias:1')]);
  fixture.advanceWithPongs(3_000, ['a:1']);
  expect(fixture.dials).toHaveLength(2);
  fixture.disconnect('a:1');
  expect(fixture.dials.map(({ address }) => address)).toEqual(['a:1', 'alias:1', 'alias:1']);
});

test('if two nodes swap their addresses, the client reconnects to both', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.disconnect('b:1');
  fixture.disconnect('c:1');
  fixture.advanceWithPongs(2_000, ['a:1']);
  const members = [
    { id: 'n1', client: 'a:1' },
    { id: 'n3', client: 'b:1' },
    { id: 'n2', client: 'c:1' },
  ];
  fixture.welcome('b:1', {
    nodeId: 'n3',
    topology: { term: 2, leader: 'n2', membersIndex: 0, isDiskDegraded: false, members },
  });
  fixture.disconnect('c:1');
  fixture.advanceWithPongs(2_000, ['a:1', 'b:1']);
  fixture.welcome('c:1', {
    nodeId: 'n2',
    topology: { term: 2, leader: 'n2', membersIndex: 0, isDiskDegraded: false, members },
  });
  expect(fixture.engine.status().endpoints.map(({ node, state }) => [node, state])).toEqual([
    ['n1', 'connected'],
    ['n3', 'connected'],
    ['n2', 'connected'],
  ]);
});

test('a stopping node gets no new requests, responds to the open ones, and is then disconnected', () => {
  const fixture = EngineFixture.threeNodes();
  const before = fixture.submit(WRITE);
  fixture.receive('a:1', { type: 'goodbye' });
  const after = fixture.submit(WRITE);
  expect(fixture.sentTo('a:1')).toEqual([`write ${before}`]);
  expect(fixture.sentTo('b:1')).toEqual([`write ${after}`]);
  expect(fixture.closes).toEqual([]);
  fixture.receive('a:1', putResponse(before));
  expect(fixture.result(before)).toBe('ok');
  expect(fixture.closes).toEqual([fixture.connection('a:1')]);
});

test('requests that a stopping node rejects are sent to another node in the same turn', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE);
  fixture.receive('a:1', { type: 'goodbye' }, failedResponse(write, 'SHUTTING_DOWN'));
  expect(fixture.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('no node gets more open requests than it allows, and waiting ones keep their deadline', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.welcomeWith('a:1', { maxInFlight: 2 });
  const [first, second, third, fourth] = [WRITE, WRITE, WRITE, WRITE].map((work) =>
    fixture.submit(work, 1_000),
  );
  expect(fixture.sentTo('a:1')).toEqual([`write ${first}`, `write ${second}`]);
  fixture.receive('a:1', putResponse(first ?? 0));
  expect(fixture.sentTo('a:1')).toEqual([`write ${third}`]);
  fixture.advanceWithPongs(1_000, ['a:1']);
  expect(fixture.result(third ?? 0)).toBe('TIMEOUT unknown');
  expect(fixture.result(fourth ?? 0)).toBe('TIMEOUT not-applied');
});

test('writes that wait for a busy leader do not delay local reads', () => {
  const fixture = new EngineFixture();
  fixture.submit({ kind: 'connect' });
  for (const address of ['a:1', 'b:1', 'c:1']) fixture.welcomeWith(address, { maxInFlight: 1 });
  fixture.clearSent();
  const sent = fixture.submit(WRITE);
  const waiting = fixture.submit(WRITE);
  const read = fixture.submit(LOCAL_READ);
  expect(fixture.sentTo('a:1')).toEqual([`write ${sent}`]);
  expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
  fixture.receive('b:1', readResponse(read, 'local'));
  expect(fixture.result(waiting)).toBeUndefined();
});

test('the client limits the pending bytes on a connection, more strictly until the first response has arrived', () => {
  const fixture = EngineFixture.threeNodes();
  const large = unorderedWrite(new Uint8Array(1024 * 1024));
  const [first] = Array.from({ length: 20 }, () => fixture.engine.submit(large, 5_000, fixture.now));
  fixture.drain();
  expect(fixture.sentTo('a:1')).toHaveLength(1);
  fixture.receive('a:1', putResponse(first ?? 0));
  expect(fixture.sentTo('a:1')).toHaveLength(7);
});

test('a full request queue rejects a request immediately with OVERLOADED and retryAfterMs', () => {
  const fixture = new EngineFixture();
  const ids = Array.from({ length: MAX_LARGE_WRITES + 1 }, () =>
    fixture.engine.submit(LARGE_WRITE, 5_000, fixture.now),
  );
  fixture.drain();
  expect(fixture.settled.size).toBe(1);
  const last = ids.at(-1) ?? 0;
  expect(fixture.result(last)).toBe('OVERLOADED not-applied');
  expect(fixture.error(last).details.retryAfterMs).toBeGreaterThan(0);
});

test('a request that exceeds the limit of the node is rejected without sending it', () => {
  const fixture = EngineFixture.threeNodes();
  const work = unorderedWrite(new Uint8Array(LIMITS.maxRequestBytes + 1));
  const id = fixture.submit(work);
  expect(fixture.result(id)).toBe('REQUEST_TOO_LARGE not-applied');
  expect(fixture.sentTo('a:1')).toEqual([]);
});

test('a full request queue still accepts deletions and renewals, and sends the renewals first', () => {
  const fixture = new EngineFixture();
  const first = fixture.engine.submit(WRITE, 5_000, fixture.now);
  for (let count = 0; count <= MAX_LARGE_WRITES; count += 1) {
    fixture.engine.submit(LARGE_WRITE, 5_000, fixture.now);
  }
  const free = fixture.engine.submit(DELETE, 5_000, fixture.now);
  const renew = fixture.engine.submit(RENEWAL, 5_000, fixture.now);
  fixture.drain();
  expect([free, renew].map((id) => fixture.result(id))).toEqual([undefined, undefined]);
  for (const address of ['a:1', 'b:1', 'c:1']) fixture.welcomeWith(address, { maxInFlight: 10 });
  expect(fixture.sentTo('a:1').slice(0, 2)).toEqual([`write ${renew}`, `write ${first}`]);
});

test('renewals are sent even if slow requests have used up the in-flight limit of the connection', () => {
  const fixture = EngineFixture.threeNodes({}, { ...LIMITS, maxInFlight: 2 });
  for (const work of [READ, READ, READ]) fixture.submit(work);
  fixture.clearSent();
  const renewals = [RENEWAL, RENEWAL, RENEWAL].map((work) => fixture.submit(work));
  expect(fixture.sentTo('a:1')).toEqual(renewals.slice(0, 2).map((id) => `write ${id}`));
});

const EMPTY = unorderedWrite(new Uint8Array(0));

test('a renewal is sent immediately while large writes are waiting for their responses', () => {
  const fixture = onQuickLine();
  const large = unorderedWrite(new Uint8Array(MAX_LINK_BYTES / 8 - payloadSizeUpperBound(EMPTY)));
  for (let count = 0; count < 20; count += 1) fixture.submit(large);
  const renewal = fixture.submit(RENEWAL);
  expect(fixture.sentTo('a:1').at(-1)).toBe(`write ${renewal}`);
});

test('a request queue that is too full even for deletions still accepts a renewal', () => {
  const fixture = new EngineFixture();
  for (let count = 0; count < MAX_LARGE_WRITES; count += 1) {
    fixture.engine.submit(LARGE_WRITE, 5_000, fixture.now);
  }
  for (let count = 0; count < 2 ** 16; count += 1) fixture.engine.submit(DELETE, 5_000, fixture.now);
  const [rejected, renewal] = [DELETE, RENEWAL].map((work) =>
    fixture.engine.submit(work, 5_000, fixture.now),
  );
  fixture.drain();
  expect(fixture.result(rejected ?? 0)).toBe('OVERLOADED not-applied');
  expect(fixture.result(renewal ?? 0)).toBeUndefined();
});

test('holdWrites delays later writes but not reads, and a second hold does not delay the writes of the first', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.clearSent();
  const releaseFirst = fixture.engine.queues.holdWrites();
  const one = fixture.submit(WRITE);
  const read = fixture.submit(READ);
  const releaseSecond = fixture.engine.queues.holdWrites();
  const two = fixture.submit(WRITE);
  expect(fixture.sentTo('a:1')).toEqual([`read ${read}`]);
  releaseFirst();
  fixture.drain();
  expect(fixture.sentTo('a:1')).toEqual([`write ${one}`]);
  releaseSecond();
  fixture.drain();
  expect(fixture.sentTo('a:1')).toEqual([`write ${two}`]);
});
