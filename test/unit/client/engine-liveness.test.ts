import { describe, expect, test, vi } from 'vitest';

import { PendingRequests } from '../../../src/client/engine/state/pending-requests.ts';
import {
  DISCOVERY_DELAY_MS,
  SEED_TIMEOUT_MS,
  STALE_LEADER_RESEND_DELAY_MS,
} from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { ClientMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { answered, EngineBench, newLeader, READ, WRITE } from './engine-fixture.ts';
import { failed, written } from './scripted-node.ts';

const OTHERS = ['b:1', 'c:1'];

test('an idle connection is pinged, and an unresponsive node is abandoned within five seconds', () => {
  const bench = EngineBench.threeNodes();
  bench.passAlive(4_500, OTHERS);
  const pings = bench.framesTo('a:1').flat();
  expect(pings).toEqual([{ type: 'ping', nonce: 1 }]);
  expect(bench.closes).toEqual([bench.dials[0]?.connection]);
});

test('a node that responds to its pings is kept, however long there is no other traffic', () => {
  const bench = EngineBench.threeNodes();
  bench.passAlive(60_000);
  expect(bench.closes).toEqual([]);
});

test('a client also sends pings to a node that sends data all the time, because the node would otherwise close the connection', () => {
  const bench = EngineBench.threeNodes();
  bench.forgetSent();
  bench.passAlive(42_000);
  expect(bench.framesTo('a:1').flat()).toEqual([1, 2, 3].map((nonce) => ({ type: 'ping', nonce })));
});

test('if the leader hangs, reads move to other nodes within a second, writes become unknown, and new requests go elsewhere', () => {
  const bench = EngineBench.threeNodes();
  const [write, read] = [bench.submit(WRITE), bench.submit(READ)];
  bench.forgetSent();
  bench.passAlive(1_100, OTHERS);
  expect(bench.sentTo('a:1')).toEqual([`cancel ${read}`]);
  expect([...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).toEqual([`read ${read}`]);
  const next = bench.submit(WRITE);
  expect([...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).toEqual([`write ${next}`]);
  expect(bench.result(write)).toBeUndefined();
  bench.passAlive(2_900, OTHERS);
  expect(bench.result(write)).toBe('UNAVAILABLE unknown');
});

test('a large write that is still being sent is not sent to a second node, which would have to share the bandwidth', () => {
  const bench = EngineBench.threeNodes({ sessions: true });
  const value = new Uint8Array(1_000_000);
  const put = { type: 'put', key: Uint8Array.of(1), value, conditions: [], returnPrevious: false } as const;
  const id = bench.submit({ kind: 'write', operation: encodeOperation(put) });
  const response = { type: 'sessionOpen', revision: 1, session: 9n } as const;
  bench.say('a:1', { type: 'writeResponse', id: id + 1, term: 1, response });
  expect(bench.sentTo('a:1')).toContain(`write ${id}`);
  // At 5 Mbit/s the node has nothing to answer before this time.
  bench.passAlive(1_600, ['b:1', 'c:1']);
  expect([...bench.sentTo('a:1'), ...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).toEqual([]);
  bench.cut('a:1');
  expect([...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).toEqual([`write ${id}`]);
});

/** Three nodes with n1 as the leader, and a session. Puts values of these sizes at once. */
function uploading(...values: readonly number[]): { readonly bench: EngineBench; readonly ids: number[] } {
  const bench = EngineBench.threeNodes({ sessions: true });
  const terms = { conditions: [], returnPrevious: false };
  const ids = values.map((bytes, at) => {
    const put = { type: 'put', key: Uint8Array.of(at), value: new Uint8Array(bytes), ...terms } as const;
    return bench.engine.submit({ kind: 'write', operation: encodeOperation(put) }, 60_000, bench.now);
  });
  bench.drain();
  bench.now += 1;
  const response = { type: 'sessionOpen', revision: 1, session: 9n } as const;
  bench.say('a:1', { type: 'writeResponse', id: (ids.at(-1) ?? 0) + 1, term: 1, response });
  expect(bench.sentTo('a:1')).toContain(`write ${ids[0]}`);
  return { bench, ids };
}

test('large writes on a slow line are sent once each, although their node cannot respond in the meantime', () => {
  const { bench, ids } = uploading(...Array<number>(10).fill(100_000));
  // At 1 Mbit/s, a frame with two of them takes 1.6 s.
  for (let at = 0; at < ids.length; at += 2) {
    bench.passAlive(1_600, OTHERS);
    bench.say('a:1', ...ids.slice(at, at + 2).map((id) => written(id)));
  }
  expect([...bench.sentTo('b:1'), ...bench.sentTo('c:1'), ...bench.closes]).toEqual([]);
  expect(ids.map((id) => bench.result(id))).toEqual(ids.map(() => 'ok'));
});

test('a connection stays open if an upload takes longer than a node may be unresponsive', () => {
  const { bench, ids } = uploading(1_000_000);
  bench.passAlive(8_000, OTHERS);
  expect(bench.closes).toEqual([]);
  bench.say('a:1', ...ids.map((id) => written(id)));
  // A node that hangs after that is no longer excused by an upload.
  bench.submit(READ);
  bench.passAlive(5_000, OTHERS);
  expect(bench.closes).toEqual([bench.dials[0]?.connection]);
});

test('if a node hangs while a new client uploads its first megabytes, the client disconnects within five seconds', () => {
  const { bench } = uploading(...Array<number>(40).fill(100_000));
  bench.passAlive(2_600, OTHERS);
  expect([...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).not.toEqual([]);
  bench.passAlive(2_400, OTHERS);
  expect(bench.closes).toEqual([bench.dials[0]?.connection]);
});

test('on a fast line, a node that hangs during an upload is detected as fast as any other', () => {
  const { bench, ids } = uploading(1_000_000);
  bench.passAlive(50, OTHERS);
  bench.say('a:1', ...ids.map((id) => written(id)));
  const value = new Uint8Array(1_000_000);
  const put = { type: 'put', key: Uint8Array.of(1), value, conditions: [], returnPrevious: false } as const;
  bench.submit({ kind: 'write', operation: encodeOperation(put) });
  bench.passAlive(1_100, OTHERS);
  expect([...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).toHaveLength(1);
});

test('a leader that was avoided for its silence gets requests again as soon as it sends any message', () => {
  const bench = EngineBench.threeNodes();
  bench.passAlive(2_100, OTHERS);
  const elsewhere = bench.submit(WRITE);
  expect(bench.sentTo('b:1')).toEqual([`write ${elsewhere}`]);
  bench.say('a:1', { type: 'pong', nonce: 1, revision: 0 });
  const write = bench.submit(WRITE);
  expect(bench.sentTo('a:1')).toEqual([`write ${write}`]);
});

test('no request is sent to the only node while it is unresponsive, so at the deadline it is certain that nothing was applied', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1');
  bench.pass(2_100);
  const write = bench.submit(WRITE, 500);
  bench.pass(500);
  expect(bench.result(write)).toBe('UNAVAILABLE not-applied');
  expect(bench.error(write).message).toMatch(/no response from n1/);
});

test('a read that a running node does not respond to is sent to another node well before its deadline', () => {
  const bench = EngineBench.threeNodes();
  const read = bench.submit(READ, 3_000);
  bench.forgetSent();
  bench.passAlive(999);
  expect(bench.sentTo('b:1')).toEqual([]);
  bench.passAlive(1);
  expect(bench.sentTo('a:1')).toEqual([`cancel ${read}`]);
  expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
  bench.say('b:1', answered(read));
  expect(bench.result(read)).toBe('ok');
});

test('if a read was sent to a second node, a late response from the first is used and the second request is cancelled', () => {
  const bench = EngineBench.threeNodes();
  const read = bench.submit(READ);
  bench.passAlive(1_100, OTHERS);
  expect(bench.sentTo('b:1')).toEqual([`read ${read}`]);
  // The line is busy with the response to the first request, and a third one would only increase the load.
  bench.passAlive(1_100, ['c:1']);
  expect(bench.sentTo('c:1')).toEqual([]);
  bench.say('a:1', answered(read));
  expect(bench.result(read)).toBe('ok');
  expect(bench.sentTo('b:1')).toEqual([`cancel ${read}`]);
  bench.say('b:1', answered(read));
  expect(bench.closes).toEqual([]);
});

test('a write that a responsive leader does not respond to is sent again only when another node becomes the leader', () => {
  const bench = EngineBench.threeNodes();
  const write = bench.submit({ kind: 'repeat', operation: new Uint8Array(10) }, 5_000);
  bench.forgetSent();
  bench.passAlive(3_000);
  expect(bench.sentTo('a:1')).toEqual([]);
  expect(bench.sentTo('b:1')).toEqual([]);
  bench.say('b:1', newLeader(2, 'n2'));
  bench.passAlive(1_000);
  expect(bench.sentTo('a:1')).toEqual([`cancel ${write}`]);
  expect(bench.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('the client does not scan all waiting requests each time that the timer of one of them is due', () => {
  const bench = EngineBench.threeNodes();
  for (let count = 0; count < 200; count += 1) {
    bench.submit({ kind: 'repeat', operation: new Uint8Array(10) }, 60_000);
    bench.passAlive(1);
  }
  const looks = vi.spyOn(PendingRequests.prototype, 'all');
  bench.passAlive(30_000);
  expect(looks.mock.calls.length).toBeLessThan(10);
  looks.mockRestore();
});

test('with only one node, a pending read is neither cancelled nor sent again', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1');
  bench.forgetSent();
  const read = bench.submit(READ, 3_000);
  bench.passAlive(2_900, ['a:1']);
  expect(bench.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('a pause of the client is not mistaken for a silence of the nodes', () => {
  const bench = EngineBench.threeNodes();
  const write = bench.submit(WRITE, 60_000);
  bench.pass(600);
  expect(bench.framesTo('a:1').flat()).toContainEqual({ type: 'ping', nonce: 1 });
  // This process is paused, and the pongs wait in its sockets.
  bench.now += 30_000;
  bench.drain();
  expect(bench.closes).toEqual([]);
  for (const address of ['a:1', ...OTHERS]) bench.say(address, { type: 'pong', nonce: 1, revision: 0 });
  bench.passAlive(2_000);
  expect(bench.closes).toEqual([]);
  expect(bench.result(write)).toBeUndefined();
});

test('if the timer of the client fires late, an unresponsive node gets a little more time before it is disconnected', () => {
  const bench = EngineBench.threeNodes();
  // Shortly before the time limit for an unanswered ping.
  bench.pass(4_499);
  bench.now += 100;
  bench.drain();
  expect(bench.closes).toEqual([]);
  for (const address of OTHERS) bench.say(address, { type: 'pong', nonce: 1, revision: 0 });
  bench.pass(100);
  expect(bench.closes).toEqual([bench.dials[0]?.connection]);
});

test('a busy node that accepts a connection late is not connected to again, which would increase its load', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  const read = bench.submit(READ, 60_000);
  bench.pass(9_999);
  // A pause of this process is added to that.
  bench.now += 30_000;
  bench.drain();
  bench.welcome('a:1');
  expect(bench.dials).toHaveLength(1);
  expect(bench.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('after a client is paused past the deadlines, a read whose response has arrived succeeds and the others time out', () => {
  const bench = EngineBench.threeNodes();
  const [read, another] = [bench.submit(READ, 1_000), bench.submit(READ, 1_000)];
  const unsent = bench.engine.submit(WRITE, 1_000, bench.now);
  bench.now += 3_000;
  bench.drain();
  expect(bench.result(unsent)).toBe('TIMEOUT not-applied');
  bench.say('a:1', answered(read));
  expect(bench.result(read)).toBe('ok');
  expect(bench.result(another)).toBeUndefined();
  // This process is late again, and nothing has arrived.
  bench.now += 100;
  bench.drain();
  expect(bench.result(another)).toBe('TIMEOUT not-applied');
});

test('an unreachable endpoint is tried repeatedly, at most a second apart', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false, random: () => 0.999 });
  bench.submit({ kind: 'connect' }, 60_000);
  const at: number[] = [];
  for (let attempt = 0; attempt < 10; attempt += 1) {
    bench.cut('a:1', 'ECONNREFUSED');
    bench.now = bench.wakeAt;
    bench.drain();
    at.push(Math.round(bench.now));
  }
  const gaps = at.map((time, index) => time - (at[index - 1] ?? 0));
  expect(gaps).toEqual(
    [25, 50, 100, 200, 400, 800, 1_000, 999, 1_000, 999].map((gap) => expect.closeTo(gap, -1)),
  );
});

test('an endpoint that accepts the connection but sends no hello is abandoned after ten seconds', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.engine.opened(1, bench.now);
  bench.pass(9_999);
  expect(bench.closes).toEqual([]);
  bench.pass(1);
  expect(bench.closes).toEqual([1]);
  // The node may be working off a backlog, so the next attempt gets twice the time.
  bench.pass(20_000);
  expect(bench.closes).toEqual([1]);
  bench.pass(100);
  expect(bench.closes).toEqual([1, 2]);
});

test('the reconnect delay is reset after a connection that worked, and grows after one that closed immediately', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false, random: () => 0.999 });
  bench.submit({ kind: 'connect' }, 60_000);
  const redialAfter = (livedMs: number): number => {
    bench.welcome('a:1');
    bench.passAlive(livedMs, ['a:1']);
    bench.cut('a:1');
    const cutAt = bench.now;
    bench.now = bench.wakeAt;
    bench.drain();
    return Math.round(bench.now - cutAt);
  };
  expect([0, 0, 0, 1_001, 0].map(redialAfter)).toEqual([25, 50, 100, 25, 50]);
});

test('a node of another cluster than the first is disconnected, and the next hello to it names the expected cluster', () => {
  const bench = new EngineBench({ seeds: ['a:1', 'b:1'], discover: false });
  const connect = bench.submit({ kind: 'connect' });
  bench.welcome('a:1');
  bench.passAlive(SEED_TIMEOUT_MS, ['a:1']);
  bench.welcome('b:1', { clusterId: 'c2' });
  expect(bench.result(connect)).toBe('ok');
  expect(bench.closes).toEqual([bench.connection('b:1')]);
  bench.passAlive(6_000, ['a:1']);
  bench.engine.opened(bench.connection('b:1'), bench.now);
  bench.drain();
  expect(bench.framesTo('b:1').flat()).toEqual([expect.objectContaining({ type: 'hello', clusterId: 'c1' })]);
});

test('only a client that has lost all its connections says in its hello that it is reconnecting', () => {
  const bench = new EngineBench({ seeds: ['a:1', 'b:1'], discover: false });
  const nextHello = (address: string) => {
    bench.engine.opened(bench.connection(address), bench.now);
    bench.drain();
    return bench.framesTo(address).flat().at(-1);
  };
  bench.submit({ kind: 'connect' });
  expect(nextHello('a:1')).not.toHaveProperty('isReconnecting');
  bench.welcome('a:1');
  expect(nextHello('b:1')).not.toHaveProperty('isReconnecting');
  bench.cut('a:1');
  bench.passAlive(1_000, []);
  expect(nextHello('a:1')).toMatchObject({ type: 'hello', isReconnecting: true });
});

test('if all endpoints reject permanently, the call fails immediately with WRONG_CLUSTER', () => {
  const bench = new EngineBench({ seeds: ['a:1', 'b:1'], discover: false, clusterId: 'mine' });
  const [connect, write] = [bench.submit({ kind: 'connect' }), bench.submit(WRITE)];
  bench.welcome('a:1', { clusterId: 'theirs' });
  expect(bench.result(connect)).toBeUndefined();
  bench.engine.opened(bench.connection('b:1'), bench.now);
  bench.say('b:1', failed(0, 'WRONG_CLUSTER'));
  expect([connect, write].map((id) => bench.result(id))).toEqual(Array(2).fill('WRONG_CLUSTER not-applied'));
});

test('if one endpoint is in the wrong cluster and one is down, the call fails with UNAVAILABLE and names both causes', () => {
  const bench = new EngineBench({ seeds: ['a:1', 'b:1'], discover: false, clusterId: 'mine' });
  const write = bench.submit(WRITE, 1_000);
  bench.welcome('a:1', { clusterId: 'theirs' });
  bench.cut('b:1', 'connect ECONNREFUSED b:1');
  bench.pass(1_000);
  expect(bench.result(write)).toBe('UNAVAILABLE not-applied');
  expect(bench.error(write).message).toMatch(/a:1: .* belongs to cluster theirs.*b:1: connect ECONNREFUSED/);
});

test('if another cluster has replaced the expected one, calls fail with WRONG_CLUSTER although old members are down', () => {
  const bench = new EngineBench({ seeds: ['a:1'] });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1');
  bench.pass(DISCOVERY_DELAY_MS);
  for (const address of ['b:1', 'c:1', 'a:1']) bench.cut(address);
  const write = bench.submit(WRITE, 1_000);
  bench.pass(100);
  bench.welcome('a:1', { clusterId: 'theirs' });
  bench.pass(1_000);
  expect(bench.result(write)).toBe('WRONG_CLUSTER not-applied');
});

test('a malformed frame closes its connection, and the endpoint is tried again soon', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' });
  bench.welcome('a:1');
  const read = bench.submit(READ);
  bench.engine.drop(bench.connection('a:1'), new QuorateError('FRAME_INVALID', 'not MessagePack'), bench.now);
  bench.drain();
  bench.pass(100);
  bench.welcome('a:1');
  expect(bench.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('a node that reconnects and reports in its hello that it is the leader gets the next write', () => {
  const bench = EngineBench.threeNodes();
  bench.cut('a:1');
  bench.say('b:1', newLeader(2, null));
  bench.pass(2_000);
  bench.welcome('a:1', {
    topology: { term: 3, leader: 'n1', membersIndex: 0, isDiskDegraded: false, members: [] },
  });
  const write = bench.submit(WRITE);
  expect(bench.sentTo('a:1')).toEqual([`write ${write}`]);
});

test('if a starting node rejects a connection with retryAfterMs, the client reconnects only after that time', () => {
  const bench = new EngineBench({ seeds: ['a:1'], discover: false });
  bench.submit({ kind: 'connect' }, 60_000);
  bench.engine.opened(bench.connection('a:1'), bench.now);
  bench.say('a:1', {
    type: 'failed',
    id: 0,
    code: 'NO_QUORUM',
    message: 'it starts',
    outcome: 'not-applied',
    details: { retryAfterMs: 4_000 },
  });
  bench.pass(3_999);
  expect(bench.dials).toHaveLength(1);
  bench.pass(1);
  expect(bench.dials).toHaveLength(2);
});

function putOf(value: number): Uint8Array {
  const terms = { conditions: [], returnPrevious: false } as const;
  return encodeOperation({ type: 'put', key: Uint8Array.of(1), value: Uint8Array.of(value), ...terms });
}

/** Returns the session numbers of the writes. */
function numbersOf(messages: readonly ClientMessage[]): readonly (readonly number[])[] {
  return messages.flatMap((each) =>
    each.type === 'write' && each.sequence > 0 ? [[each.id, each.sequence]] : [],
  );
}

describe('a leader that has been replaced', () => {
  const session = { type: 'sessionOpen', revision: 1, session: 9n } as const;
  test('loses its open requests to the new leader if it is unresponsive, and writes keep their sequence numbers and order', () => {
    const bench = EngineBench.threeNodes({ sessions: true });
    const first = bench.submit({ kind: 'write', operation: putOf(1) });
    bench.say('a:1', { type: 'writeResponse', id: first + 1, term: 1, response: session });
    const second = bench.submit({ kind: 'write', operation: putOf(2) });
    const read = bench.submit(READ);
    const before = bench
      .framesTo('a:1')
      .flat()
      .filter(({ type }) => type === 'write');
    bench.passAlive(400, OTHERS);
    for (const address of OTHERS) bench.say(address, newLeader(2, 'n2'));
    bench.passAlive(STALE_LEADER_RESEND_DELAY_MS, OTHERS);
    expect(bench.sentTo('a:1')).toEqual([`cancel ${first}`, `cancel ${second}`, `cancel ${read}`]);
    const after = bench.framesTo('b:1').flat();
    expect(after.map((message) => ('id' in message ? message.id : 0))).toEqual([first, second, read]);
    expect(numbersOf(after)).toEqual(numbersOf(before));
    expect(numbersOf(after)).toHaveLength(2);
  });

  test('keeps its requests if it has reported the next leader itself', () => {
    const bench = EngineBench.threeNodes({ sessions: true });
    const read = bench.submit(READ);
    bench.forgetSent();
    bench.say('b:1', newLeader(2, 'n2'));
    bench.passAlive(STALE_LEADER_RESEND_DELAY_MS - 1);
    for (const address of ['a:1', 'c:1']) bench.say(address, newLeader(2, 'n2'));
    bench.passAlive(STALE_LEADER_RESEND_DELAY_MS);
    expect([...bench.sentTo('a:1'), ...bench.sentTo('b:1'), ...bench.sentTo('c:1')]).toEqual([]);
    bench.say('a:1', answered(read));
    expect(bench.result(read)).toBe('ok');
  });
});
