import { expect, test } from 'vitest';

import {
  answered,
  DELETE,
  EngineBench,
  LARGE_WRITE,
  MAX_LARGE_WRITES,
  LOCAL_READ,
  newLeader,
  READ,
  RENEWAL,
  topology,
  WRITE,
} from './engine-fixture.ts';
import { failed, LIMITS, written } from './scripted-node.ts';
import { MAX_LINK_BYTES } from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import { payloadSizeUpperBound } from '../../../src/client/engine/rules/request-payload.ts';

test('requests that are submitted together are sent in one frame, in their order', () => {
  const bench = EngineBench.threeNodes();
  const ids = [WRITE, READ, WRITE].map((work) => bench.engine.submit(work, 5_000, bench.now));
  bench.drain();
  const frames = bench.framesTo('a:1');
  expect(frames).toHaveLength(1);
  expect(frames[0]?.map((message) => ('id' in message ? message.id : null))).toEqual(ids);
});

/** The leader has answered a large write, so the normal number of requests may follow at once. */
function onQuickLine(): EngineBench {
  const bench = EngineBench.threeNodes();
  const id = bench.submit({ kind: 'write', operation: new Uint8Array(200 * 1024) });
  bench.say('a:1', written(id));
  bench.forgetSent();
  return bench;
}

test('frames stay small: large requests are sent in separate frames', () => {
  const bench = onQuickLine();
  const large = { kind: 'write', operation: new Uint8Array(200 * 1024) } as const;
  for (const work of [WRITE, large, large, WRITE]) bench.engine.submit(work, 5_000, bench.now);
  bench.drain();
  expect(bench.framesTo('a:1').map((frame) => frame.length)).toEqual([2, 2]);
});

test('writes and linearizable reads go to the leader, and local reads to the node with the fewest requests', () => {
  const bench = EngineBench.threeNodes();
  const [write, read] = [bench.submit(WRITE), bench.submit(READ)];
  expect(bench.sentTo('a:1')).toEqual([`write ${write}`, `read ${read}`]);
  const [first, second] = [bench.submit(LOCAL_READ), bench.submit(LOCAL_READ)];
  expect(bench.sentTo('b:1')).toEqual([`read ${first}`]);
  expect(bench.sentTo('c:1')).toEqual([`read ${second}`]);
});

test('when any node reports a leader with a higher term, requests go to that one', () => {
  const bench = EngineBench.threeNodes();
  bench.say('b:1', newLeader(2, 'n3'));
  const write = bench.submit(WRITE);
  expect(bench.sentTo('c:1')).toEqual([`write ${write}`]);
});

test('if the leader reports that it no longer leads, writes are spread over the nodes', () => {
  const bench = EngineBench.threeNodes();
  bench.say('a:1', newLeader(1, null));
  expect(bench.engine.status().leader).toBeNull();
  const ids = [bench.submit(WRITE), bench.submit(WRITE)];
  expect([...bench.sentTo('a:1'), ...bench.sentTo('b:1')]).toEqual(ids.map((id) => `write ${id}`));
});

test('a lagging node does not bring back an old leader', () => {
  const bench = EngineBench.threeNodes();
  bench.say('a:1', newLeader(3, 'n3'));
  bench.say('b:1', newLeader(2, 'n2'));
  expect(bench.engine.status()).toMatchObject({ term: 3, leader: 'n3' });
});

test('without a connection to the leader, any node gets the request and forwards it', () => {
  const bench = EngineBench.threeNodes();
  bench.cut('a:1');
  const write = bench.submit(WRITE);
  expect(bench.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('the client connects to reported members, and disconnects from removed ones when they are idle', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1', { topology: topology(1, 'n4', ['a:1', 'd:1']) });
  bench.pass(250);
  bench.welcome('d:1', { topology: topology(1, 'n4', ['a:1', 'd:1']) });
  const write = bench.submit(WRITE);
  expect(bench.sentTo('d:1')).toEqual([`write ${write}`]);

  bench.say('a:1', { type: 'topology', topology: topology(2, 'n1', ['a:1'], 9) });
  expect(bench.closes).toEqual([]);
  bench.say('d:1', written(write));
  expect(bench.result(write)).toBe('ok');
  expect(bench.closes).toEqual([bench.connection('d:1')]);
  bench.passAlive(5_000, ['a:1']);
  expect(bench.dials.map(({ address }) => address)).toEqual(['a:1', 'd:1']);
});

test('a member list of an older log entry changes no connection, whatever the term of its sender', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1', { topology: topology(1, 'n4', ['a:1', 'd:1', 'e:1'], 9) });
  bench.pass(250);
  bench.welcome('d:1', { topology: topology(1, 'n4', ['a:1', 'd:1', 'e:1'], 9) });
  bench.welcome('e:1', { topology: topology(2, 'n4', ['a:1', 'b:1', 'c:1']) });
  bench.forgetSent();
  const write = bench.submit(WRITE);
  expect(bench.sentTo('d:1')).toEqual([`write ${write}`]);
  bench.say('d:1', written(write));
  expect(bench.closes).toEqual([]);
  expect(bench.dials.map(({ address }) => address)).toEqual(['a:1', 'd:1', 'e:1']);
});

test('the connection to a removed node is kept until a member is connected', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1', { topology: topology(1, 'n4', ['d:1']) });
  bench.pass(250);
  bench.welcome('d:1', { topology: topology(1, 'n4', ['d:1']) });
  bench.cut('a:1');
  bench.say('d:1', { type: 'topology', topology: topology(1, 'n5', ['e:1'], 9) });
  const write = bench.submit(WRITE);
  expect(bench.sentTo('d:1')).toEqual([`write ${write}`]);
  bench.say('d:1', written(write));
  expect(bench.closes).toEqual([]);
  bench.pass(250);
  bench.welcome('e:1', { topology: topology(1, 'n5', ['e:1'], 9) });
  expect(bench.closes).toEqual([bench.connection('d:1')]);
});

test('the client keeps its connections if a restarted node reports members without their addresses', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1', { topology: topology(1, 'n2') });
  bench.pass(250);
  for (const address of ['b:1', 'c:1']) bench.welcome(address, { topology: topology(1, 'n2') });
  bench.cut('a:1');
  bench.passAlive(100, ['b:1', 'c:1']);
  const members = ['a:1', '', ''].map((client, place) => ({ id: `n${place + 1}`, client }));
  bench.welcome('a:1', {
    topology: { term: 1, leader: null, membersIndex: 0, isDiskDegraded: false, members },
  });
  bench.forgetSent();
  const write = bench.submit(WRITE);
  expect(bench.sentTo('b:1')).toEqual([`write ${write}`]);
  expect(bench.closes).toEqual([]);
});

test('the client connects to discovered members only after 250 ms, so a short-lived application never does', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1', { topology: topology(1, 'n4', ['a:1', 'd:1']) });
  bench.pass(249);
  expect(bench.dials.map(({ address }) => address)).toEqual(['a:1']);
  bench.pass(1);
  expect(bench.dials.map(({ address }) => address)).toEqual(['a:1', 'd:1']);
});

test('with discover: false, only the given endpoints are used', () => {
  const bench = new EngineBench({ seeds: ['b:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.welcome('b:1');
  const write = bench.submit(WRITE);
  expect(bench.sentTo('b:1')).toEqual([`write ${write}`]);
  expect(bench.dials.map(({ address }) => address)).toEqual(['b:1']);
});

test('a member with an unusable address is not connected to', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  const members = ['', '0.0.0.0:7400', '[::]:7400', 'no address', 'host:0'].map((client) => ({
    id: 'x',
    client,
  }));
  bench.welcome('a:1', {
    topology: { term: 1, leader: 'n1', membersIndex: 0, isDiskDegraded: false, members },
  });
  expect(bench.dials).toHaveLength(1);
});

test('two addresses of one node need only one connection, and the second is used when the first breaks', () => {
  const bench = new EngineBench({ seeds: ['a:1', 'alias:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1');
  bench.welcome('alias:1', { nodeId: 'n1' });
  expect(bench.closes).toEqual([bench.connection('alias:1')]);
  bench.passAlive(3_000, ['a:1']);
  expect(bench.dials).toHaveLength(2);
  bench.cut('a:1');
  expect(bench.dials.map(({ address }) => address)).toEqual(['a:1', 'alias:1', 'alias:1']);
});

test('if two nodes swap their addresses, the client reconnects to both', () => {
  const bench = EngineBench.threeNodes();
  bench.cut('b:1');
  bench.cut('c:1');
  bench.passAlive(2_000, ['a:1']);
  const members = [
    { id: 'n1', client: 'a:1' },
    { id: 'n3', client: 'b:1' },
    { id: 'n2', client: 'c:1' },
  ];
  bench.welcome('b:1', {
    nodeId: 'n3',
    topology: { term: 2, leader: 'n2', membersIndex: 0, isDiskDegraded: false, members },
  });
  bench.cut('c:1');
  bench.passAlive(2_000, ['a:1', 'b:1']);
  bench.welcome('c:1', {
    nodeId: 'n2',
    topology: { term: 2, leader: 'n2', membersIndex: 0, isDiskDegraded: false, members },
  });
  expect(bench.engine.status().endpoints.map(({ node, state }) => [node, state])).toEqual([
    ['n1', 'connected'],
    ['n3', 'connected'],
    ['n2', 'connected'],
  ]);
});

test('a stopping node gets no new requests, responds to the open ones, and is then disconnected', () => {
  const bench = EngineBench.threeNodes();
  const before = bench.submit(WRITE);
  bench.say('a:1', { type: 'goodbye' });
  const after = bench.submit(WRITE);
  expect(bench.sentTo('a:1')).toEqual([`write ${before}`]);
  expect(bench.sentTo('b:1')).toEqual([`write ${after}`]);
  expect(bench.closes).toEqual([]);
  bench.say('a:1', written(before));
  expect(bench.result(before)).toBe('ok');
  expect(bench.closes).toEqual([bench.connection('a:1')]);
});

test('requests that a stopping node rejects are sent to another node in the same turn', () => {
  const bench = EngineBench.threeNodes();
  const write = bench.submit(WRITE);
  bench.say('a:1', { type: 'goodbye' }, failed(write, 'SHUTTING_DOWN'));
  expect(bench.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('no node gets more open requests than it allows, and waiting ones keep their deadline', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.welcomeWith('a:1', { maxInFlight: 2 });
  const [first, second, third, fourth] = [WRITE, WRITE, WRITE, WRITE].map((work) =>
    bench.submit(work, 1_000),
  );
  expect(bench.sentTo('a:1')).toEqual([`write ${first}`, `write ${second}`]);
  bench.say('a:1', written(first ?? 0));
  expect(bench.sentTo('a:1')).toEqual([`write ${third}`]);
  bench.passAlive(1_000, ['a:1']);
  expect(bench.result(third ?? 0)).toBe('TIMEOUT unknown');
  expect(bench.result(fourth ?? 0)).toBe('TIMEOUT not-applied');
});

test('writes that wait for a busy leader do not delay local reads', () => {
  const bench = new EngineBench();
  bench.submit({ kind: 'connect' });
  for (const address of ['a:1', 'b:1', 'c:1']) bench.welcomeWith(address, { maxInFlight: 1 });
  bench.forgetSent();
  const [sent, waiting, read] = [bench.submit(WRITE), bench.submit(WRITE), bench.submit(LOCAL_READ)];
  expect(bench.sentTo('a:1')).toEqual([`write ${sent}`]);
  expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
  bench.say('b:1', answered(read, 'local'));
  expect(bench.result(waiting)).toBeUndefined();
});

test('the client limits the pending bytes on a connection, more strictly until the first response has arrived', () => {
  const bench = EngineBench.threeNodes();
  const large = { kind: 'write', operation: new Uint8Array(1024 * 1024) } as const;
  const [first] = Array.from({ length: 20 }, () => bench.engine.submit(large, 5_000, bench.now));
  bench.drain();
  expect(bench.sentTo('a:1')).toHaveLength(1);
  bench.say('a:1', written(first ?? 0));
  expect(bench.sentTo('a:1')).toHaveLength(7);
});

test('a full request queue rejects a request immediately with OVERLOADED and retryAfterMs', () => {
  const bench = new EngineBench();
  const ids = Array.from({ length: MAX_LARGE_WRITES + 1 }, () =>
    bench.engine.submit(LARGE_WRITE, 5_000, bench.now),
  );
  bench.drain();
  expect(bench.settled.size).toBe(1);
  const last = ids.at(-1) ?? 0;
  expect(bench.result(last)).toBe('OVERLOADED not-applied');
  expect(bench.error(last).details.retryAfterMs).toBeGreaterThan(0);
});

test('a request that exceeds the limit of the node is rejected without sending it', () => {
  const bench = EngineBench.threeNodes();
  const work = { kind: 'write', operation: new Uint8Array(LIMITS.maxRequestBytes + 1) } as const;
  const id = bench.submit(work);
  expect(bench.result(id)).toBe('REQUEST_TOO_LARGE not-applied');
  expect(bench.sentTo('a:1')).toEqual([]);
});

test('a full request queue still accepts deletions and renewals, and sends the renewals first', () => {
  const bench = new EngineBench();
  const first = bench.engine.submit(WRITE, 5_000, bench.now);
  for (let count = 0; count <= MAX_LARGE_WRITES; count += 1)
    bench.engine.submit(LARGE_WRITE, 5_000, bench.now);
  const free = bench.engine.submit(DELETE, 5_000, bench.now);
  const renew = bench.engine.submit(RENEWAL, 5_000, bench.now);
  bench.drain();
  expect([free, renew].map((id) => bench.result(id))).toEqual([undefined, undefined]);
  for (const address of ['a:1', 'b:1', 'c:1']) bench.welcomeWith(address, { maxInFlight: 10 });
  expect(bench.sentTo('a:1').slice(0, 2)).toEqual([`write ${renew}`, `write ${first}`]);
});

test('renewals are sent even if slow requests have used up the in-flight limit of the connection', () => {
  const bench = EngineBench.threeNodes({}, { ...LIMITS, maxInFlight: 2 });
  for (const work of [READ, READ, READ]) bench.submit(work);
  bench.forgetSent();
  const renewals = [RENEWAL, RENEWAL, RENEWAL].map((work) => bench.submit(work));
  expect(bench.sentTo('a:1')).toEqual(renewals.slice(0, 2).map((id) => `write ${id}`));
});

const EMPTY = { kind: 'write', operation: new Uint8Array(0) } as const;

test('a renewal is sent immediately while large writes are waiting for their responses', () => {
  const bench = onQuickLine();
  const large = {
    kind: 'write',
    operation: new Uint8Array(MAX_LINK_BYTES / 8 - payloadSizeUpperBound(EMPTY)),
  } as const;
  for (let count = 0; count < 20; count += 1) bench.submit(large);
  const renewal = bench.submit(RENEWAL);
  expect(bench.sentTo('a:1').at(-1)).toBe(`write ${renewal}`);
});

test('a request queue that is too full even for deletions still accepts a renewal', () => {
  const bench = new EngineBench();
  for (let count = 0; count < MAX_LARGE_WRITES; count += 1)
    bench.engine.submit(LARGE_WRITE, 5_000, bench.now);
  for (let count = 0; count < 2 ** 16; count += 1) bench.engine.submit(DELETE, 5_000, bench.now);
  const [rejected, renewal] = [DELETE, RENEWAL].map((work) => bench.engine.submit(work, 5_000, bench.now));
  bench.drain();
  expect(bench.result(rejected ?? 0)).toBe('OVERLOADED not-applied');
  expect(bench.result(renewal ?? 0)).toBeUndefined();
});

test('holdWrites delays later writes but not reads, and a second hold does not delay the writes of the first', () => {
  const bench = EngineBench.threeNodes();
  bench.forgetSent();
  const first = bench.engine.holdWrites();
  const [one, read] = [bench.submit(WRITE), bench.submit(READ)];
  const second = bench.engine.holdWrites();
  const two = bench.submit(WRITE);
  expect(bench.sentTo('a:1')).toEqual([`read ${read}`]);
  bench.engine.releaseWrites(first);
  bench.drain();
  expect(bench.sentTo('a:1')).toEqual([`write ${one}`]);
  bench.engine.releaseWrites(second);
  bench.drain();
  expect(bench.sentTo('a:1')).toEqual([`write ${two}`]);
});
