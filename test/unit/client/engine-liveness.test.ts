import { describe, expect, test, vi } from 'vitest';

import { type RequestPayload, writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import {
  DISCOVERY_DELAY_MS,
  SEED_TIMEOUT_MS,
  STALE_LEADER_RESEND_DELAY_MS,
} from '../../../src/client/engine/rules/timeouts-and-limits.ts';
import { PendingRequests } from '../../../src/client/engine/state/pending-requests.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { ClientMessage } from '../../../src/wire/messages/client-protocol.ts';
import { EngineFixture, newLeader, READ, readResponse, WRITE } from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

const OTHERS = ['b:1', 'c:1'];

test('an idle connection is pinged, and an unresponsive node is abandoned within five seconds', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.advanceWithPongs(4_500, OTHERS);
  const pings = fixture.framesTo('a:1').flat();
  expect(pings).toEqual([{ type: 'ping', nonce: 1 }]);
  expect(fixture.closes).toEqual([fixture.dials[0]?.connection]);
});

test('a node that responds to its pings is kept, however long there is no other traffic', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.advanceWithPongs(60_000);
  expect(fixture.closes).toEqual([]);
});

test('a client also sends pings to a node that sends data all the time, because the node would otherwise close the connection', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.clearSent();
  fixture.advanceWithPongs(42_000);
  expect(fixture.framesTo('a:1').flat()).toEqual([1, 2, 3].map((nonce) => ({ type: 'ping', nonce })));
});

test('if the leader hangs, reads move to other nodes within a second, writes become unknown, and new requests go elsewhere', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE);
  const read = fixture.submit(READ);
  fixture.clearSent();
  fixture.advanceWithPongs(1_100, OTHERS);
  expect(fixture.sentTo('a:1')).toEqual([`cancel ${read}`]);
  expect([...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).toEqual([`read ${read}`]);
  const next = fixture.submit(WRITE);
  expect([...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).toEqual([`write ${next}`]);
  expect(fixture.result(write)).toBeUndefined();
  fixture.advanceWithPongs(2_900, OTHERS);
  expect(fixture.result(write)).toBe('UNAVAILABLE unknown');
});

test('a large write that is still being sent is not sent to a second node, which would have to share the bandwidth', () => {
  const fixture = EngineFixture.threeNodes({ sessions: true });
  const value = new Uint8Array(1_000_000);
  const put = { type: 'put', key: Uint8Array.of(1), value, conditions: [], returnPrevious: false } as const;
  const id = fixture.submit(writePayload(put));
  const response = { type: 'sessionOpen', revision: 1, session: 9n } as const;
  fixture.receive('a:1', { type: 'writeResponse', id: id + 1, term: 1, response });
  expect(fixture.sentTo('a:1')).toContain(`write ${id}`);
  // At 5 Mbit/s the node has nothing to answer before this time.
  fixture.advanceWithPongs(1_600, ['b:1', 'c:1']);
  expect([...fixture.sentTo('a:1'), ...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).toEqual([]);
  fixture.disconnect('a:1');
  expect([...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).toEqual([`write ${id}`]);
});

/** Three nodes with n1 as the leader, and a session. Puts values of these sizes at once. */
function uploading(...values: readonly number[]): {
  readonly fixture: EngineFixture;
  readonly ids: number[];
} {
  const fixture = EngineFixture.threeNodes({ sessions: true });
  const terms = { conditions: [], returnPrevious: false };
  const ids = values.map((bytes, at) => {
    const put = { type: 'put', key: Uint8Array.of(at), value: new Uint8Array(bytes), ...terms } as const;
    return fixture.engine.submit(writePayload(put), 60_000, fixture.now);
  });
  fixture.drain();
  fixture.now += 1;
  const response = { type: 'sessionOpen', revision: 1, session: 9n } as const;
  fixture.receive('a:1', { type: 'writeResponse', id: (ids.at(-1) ?? 0) + 1, term: 1, response });
  expect(fixture.sentTo('a:1')).toContain(`write ${ids[0]}`);
  return { fixture, ids };
}

test('large writes on a slow line are sent once each, although their node cannot respond in the meantime', () => {
  const { fixture, ids } = uploading(...Array<number>(10).fill(100_000));
  // At 1 Mbit/s, a frame with two of them takes 1.6 s.
  for (let at = 0; at < ids.length; at += 2) {
    fixture.advanceWithPongs(1_600, OTHERS);
    fixture.receive('a:1', ...ids.slice(at, at + 2).map((id) => putResponse(id)));
  }
  expect([...fixture.sentTo('b:1'), ...fixture.sentTo('c:1'), ...fixture.closes]).toEqual([]);
  expect(ids.map((id) => fixture.result(id))).toEqual(ids.map(() => 'ok'));
});

test('a connection stays open if an upload takes longer than a node may be unresponsive', () => {
  const { fixture, ids } = uploading(1_000_000);
  fixture.advanceWithPongs(8_000, OTHERS);
  expect(fixture.closes).toEqual([]);
  fixture.receive('a:1', ...ids.map((id) => putResponse(id)));
  // A node that hangs after that is no longer excused by an upload.
  fixture.submit(READ);
  fixture.advanceWithPongs(5_000, OTHERS);
  expect(fixture.closes).toEqual([fixture.dials[0]?.connection]);
});

test('if a node hangs while a new client uploads its first megabytes, the client disconnects within five seconds', () => {
  const { fixture } = uploading(...Array<number>(40).fill(100_000));
  fixture.advanceWithPongs(2_600, OTHERS);
  expect([...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).not.toEqual([]);
  fixture.advanceWithPongs(2_400, OTHERS);
  expect(fixture.closes).toEqual([fixture.dials[0]?.connection]);
});

test('on a fast line, a node that hangs during an upload is detected as fast as any other', () => {
  const { fixture, ids } = uploading(1_000_000);
  fixture.advanceWithPongs(50, OTHERS);
  fixture.receive('a:1', ...ids.map((id) => putResponse(id)));
  const value = new Uint8Array(1_000_000);
  const put = { type: 'put', key: Uint8Array.of(1), value, conditions: [], returnPrevious: false } as const;
  fixture.submit(writePayload(put));
  fixture.advanceWithPongs(1_100, OTHERS);
  expect([...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).toHaveLength(1);
});

test('a leader that was avoided for its silence gets requests again as soon as it sends any message', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.advanceWithPongs(2_100, OTHERS);
  const elsewhere = fixture.submit(WRITE);
  expect(fixture.sentTo('b:1')).toEqual([`write ${elsewhere}`]);
  fixture.receive('a:1', { type: 'pong', nonce: 1, revision: 0 });
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('a:1')).toEqual([`write ${write}`]);
});

test('no request is sent to the only node while it is unresponsive, so at the deadline it is certain that nothing was applied', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1');
  fixture.advance(2_100);
  const write = fixture.submit(WRITE, 500);
  fixture.advance(500);
  expect(fixture.result(write)).toBe('UNAVAILABLE not-applied');
  expect(fixture.error(write).message).toMatch(/no response from n1/);
});

test('a read that a running node does not respond to is sent to another node well before its deadline', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(READ, 3_000);
  fixture.clearSent();
  fixture.advanceWithPongs(999);
  expect(fixture.sentTo('b:1')).toEqual([]);
  fixture.advanceWithPongs(1);
  expect(fixture.sentTo('a:1')).toEqual([`cancel ${read}`]);
  expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
  fixture.receive('b:1', readResponse(read));
  expect(fixture.result(read)).toBe('ok');
});

test('if a read was sent to a second node, a late response from the first is used and the second request is cancelled', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(READ);
  fixture.advanceWithPongs(1_100, OTHERS);
  expect(fixture.sentTo('b:1')).toEqual([`read ${read}`]);
  // The line is busy with the response to the first request, and a third one would only increase the load.
  fixture.advanceWithPongs(1_100, ['c:1']);
  expect(fixture.sentTo('c:1')).toEqual([]);
  fixture.receive('a:1', readResponse(read));
  expect(fixture.result(read)).toBe('ok');
  expect(fixture.sentTo('b:1')).toEqual([`cancel ${read}`]);
  fixture.receive('b:1', readResponse(read));
  expect(fixture.closes).toEqual([]);
});

test('a write that a responsive leader does not respond to is sent again only when another node becomes the leader', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit({ kind: 'repeat', operation: new Uint8Array(10) }, 5_000);
  fixture.clearSent();
  fixture.advanceWithPongs(3_000);
  expect(fixture.sentTo('a:1')).toEqual([]);
  expect(fixture.sentTo('b:1')).toEqual([]);
  fixture.receive('b:1', newLeader(2, 'n2'));
  fixture.advanceWithPongs(1_000);
  expect(fixture.sentTo('a:1')).toEqual([`cancel ${write}`]);
  expect(fixture.sentTo('b:1')).toEqual([`write ${write}`]);
});

test('the client does not scan all waiting requests each time that the timer of one of them is due', () => {
  const fixture = EngineFixture.threeNodes();
  for (let count = 0; count < 200; count += 1) {
    fixture.submit({ kind: 'repeat', operation: new Uint8Array(10) }, 60_000);
    fixture.advanceWithPongs(1);
  }
  const looks = vi.spyOn(PendingRequests.prototype, 'all');
  fixture.advanceWithPongs(30_000);
  expect(looks.mock.calls.length).toBeLessThan(10);
  looks.mockRestore();
});

test('with only one node, a pending read is neither cancelled nor sent again', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1');
  fixture.clearSent();
  const read = fixture.submit(READ, 3_000);
  fixture.advanceWithPongs(2_900, ['a:1']);
  expect(fixture.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('a pause of the client is not mistaken for a silence of the nodes', () => {
  const fixture = EngineFixture.threeNodes();
  const write = fixture.submit(WRITE, 60_000);
  fixture.advance(600);
  expect(fixture.framesTo('a:1').flat()).toContainEqual({ type: 'ping', nonce: 1 });
  // This process is paused, and the pongs wait in its sockets.
  fixture.now += 20_000;
  fixture.drain();
  expect(fixture.closes).toEqual([]);
  for (const address of ['a:1', ...OTHERS]) fixture.receive(address, { type: 'pong', nonce: 1, revision: 0 });
  fixture.advanceWithPongs(2_000);
  expect(fixture.closes).toEqual([]);
  expect(fixture.result(write)).toBeUndefined();
});

test('if the timer of the client fires late, an unresponsive node gets a little more time before it is disconnected', () => {
  const fixture = EngineFixture.threeNodes();
  // Shortly before the time limit for an unanswered ping.
  fixture.advance(4_499);
  fixture.now += 100;
  fixture.drain();
  expect(fixture.closes).toEqual([]);
  for (const address of OTHERS) fixture.receive(address, { type: 'pong', nonce: 1, revision: 0 });
  fixture.advance(100);
  expect(fixture.closes).toEqual([fixture.dials[0]?.connection]);
});

test('a busy node that accepts a connection late is not connected to again, which would increase its load', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  const read = fixture.submit(READ, 60_000);
  fixture.advance(9_999);
  // A pause of this process is added to that.
  fixture.now += 15_000;
  fixture.drain();
  fixture.welcome('a:1');
  expect(fixture.dials).toHaveLength(1);
  expect(fixture.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('after a client is paused past the deadlines, a read whose response has arrived succeeds and the others time out', () => {
  const fixture = EngineFixture.threeNodes();
  const read = fixture.submit(READ, 1_000);
  const another = fixture.submit(READ, 1_000);
  const unsent = fixture.engine.submit(WRITE, 1_000, fixture.now);
  fixture.now += 3_000;
  fixture.drain();
  expect(fixture.result(unsent)).toBe('TIMEOUT not-applied');
  fixture.receive('a:1', readResponse(read));
  expect(fixture.result(read)).toBe('ok');
  expect(fixture.result(another)).toBeUndefined();
  // This process is late again, and nothing has arrived.
  fixture.now += 100;
  fixture.drain();
  expect(fixture.result(another)).toBe('TIMEOUT not-applied');
});

test('an unreachable endpoint is tried repeatedly, at most a second apart', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false, random: () => 0.999 });
  fixture.submit({ kind: 'connect' }, 60_000);
  const at: number[] = [];
  for (let attempt = 0; attempt < 10; attempt += 1) {
    fixture.disconnect('a:1', 'ECONNREFUSED');
    fixture.now = fixture.wakeAt;
    fixture.drain();
    at.push(Math.round(fixture.now));
  }
  const gaps = at.map((time, index) => time - (at[index - 1] ?? 0));
  expect(gaps).toEqual(
    [25, 50, 100, 200, 400, 800, 1_000, 999, 1_000, 999].map((gap) => expect.closeTo(gap, -1)),
  );
});

test('an endpoint that accepts the connection but sends no hello is abandoned after ten seconds', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.engine.opened(1, fixture.now);
  fixture.advance(9_999);
  expect(fixture.closes).toEqual([]);
  fixture.advance(1);
  expect(fixture.closes).toEqual([1]);
  // The node may be working off a backlog, so the next attempt gets twice the time.
  fixture.advance(20_000);
  expect(fixture.closes).toEqual([1]);
  fixture.advance(100);
  expect(fixture.closes).toEqual([1, 2]);
});

test('the reconnect delay is reset after a connection that worked, and grows after one that closed immediately', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false, random: () => 0.999 });
  fixture.submit({ kind: 'connect' }, 60_000);
  const redialAfter = (livedMs: number): number => {
    fixture.welcome('a:1');
    fixture.advanceWithPongs(livedMs, ['a:1']);
    fixture.disconnect('a:1');
    const cutAt = fixture.now;
    fixture.now = fixture.wakeAt;
    fixture.drain();
    return Math.round(fixture.now - cutAt);
  };
  expect([0, 0, 0, 1_001, 0].map(redialAfter)).toEqual([25, 50, 100, 25, 50]);
});

test('a node of another cluster than the first is disconnected, and the next hello to it names the expected cluster', () => {
  const fixture = new EngineFixture({ seeds: ['a:1', 'b:1'], discover: false });
  const connect = fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1');
  fixture.advanceWithPongs(SEED_TIMEOUT_MS, ['a:1']);
  fixture.welcome('b:1', { clusterId: 'c2' });
  expect(fixture.result(connect)).toBe('ok');
  expect(fixture.closes).toEqual([fixture.connection('b:1')]);
  fixture.advanceWithPongs(6_000, ['a:1']);
  fixture.engine.opened(fixture.connection('b:1'), fixture.now);
  fixture.drain();
  expect(fixture.framesTo('b:1').flat()).toEqual([
    expect.objectContaining({ type: 'hello', clusterId: 'c1' }),
  ]);
});

test('only a client that has lost all its connections says in its hello that it is reconnecting', () => {
  const fixture = new EngineFixture({ seeds: ['a:1', 'b:1'], discover: false });
  const nextHello = (address: string) => {
    fixture.engine.opened(fixture.connection(address), fixture.now);
    fixture.drain();
    return fixture.framesTo(address).flat().at(-1);
  };
  fixture.submit({ kind: 'connect' });
  expect(nextHello('a:1')).not.toHaveProperty('isReconnecting');
  fixture.welcome('a:1');
  expect(nextHello('b:1')).not.toHaveProperty('isReconnecting');
  fixture.disconnect('a:1');
  fixture.advanceWithPongs(1_000, []);
  expect(nextHello('a:1')).toMatchObject({ type: 'hello', isReconnecting: true });
});

test('if all endpoints reject permanently, the call fails immediately with WRONG_CLUSTER', () => {
  const fixture = new EngineFixture({ seeds: ['a:1', 'b:1'], discover: false, clusterId: 'mine' });
  const connect = fixture.submit({ kind: 'connect' });
  const write = fixture.submit(WRITE);
  fixture.welcome('a:1', { clusterId: 'theirs' });
  expect(fixture.result(connect)).toBeUndefined();
  fixture.engine.opened(fixture.connection('b:1'), fixture.now);
  fixture.receive('b:1', failedResponse(0, 'WRONG_CLUSTER'));
  expect([connect, write].map((id) => fixture.result(id))).toEqual(
    Array(2).fill('WRONG_CLUSTER not-applied'),
  );
});

test('if one endpoint is in the wrong cluster and one is down, the call fails with UNAVAILABLE and names both causes', () => {
  const fixture = new EngineFixture({ seeds: ['a:1', 'b:1'], discover: false, clusterId: 'mine' });
  const write = fixture.submit(WRITE, 1_000);
  fixture.welcome('a:1', { clusterId: 'theirs' });
  fixture.disconnect('b:1', 'connect ECONNREFUSED b:1');
  fixture.advance(1_000);
  expect(fixture.result(write)).toBe('UNAVAILABLE not-applied');
  expect(fixture.error(write).message).toMatch(
    /a:1: .* belongs to cluster theirs.*b:1: connect ECONNREFUSED/,
  );
});

test('if another cluster has replaced the expected one, calls fail with WRONG_CLUSTER although old members are down', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'] });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1');
  fixture.advance(DISCOVERY_DELAY_MS);
  for (const address of ['b:1', 'c:1', 'a:1']) fixture.disconnect(address);
  const write = fixture.submit(WRITE, 1_000);
  fixture.advance(100);
  fixture.welcome('a:1', { clusterId: 'theirs' });
  fixture.advance(1_000);
  expect(fixture.result(write)).toBe('WRONG_CLUSTER not-applied');
});

test('a malformed frame closes its connection, and the endpoint is tried again soon', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' });
  fixture.welcome('a:1');
  const read = fixture.submit(READ);
  fixture.engine.drop(
    fixture.connection('a:1'),
    new QuorateError('FRAME_INVALID', 'not MessagePack'),
    fixture.now,
  );
  fixture.drain();
  fixture.advance(100);
  fixture.welcome('a:1');
  expect(fixture.sentTo('a:1')).toEqual([`read ${read}`]);
});

test('a node that reconnects and reports in its hello that it is the leader gets the next write', () => {
  const fixture = EngineFixture.threeNodes();
  fixture.disconnect('a:1');
  fixture.receive('b:1', newLeader(2, null));
  fixture.advance(2_000);
  fixture.welcome('a:1', {
    topology: { term: 3, leader: 'n1', membersIndex: 0, isDiskDegraded: false, members: [] },
  });
  const write = fixture.submit(WRITE);
  expect(fixture.sentTo('a:1')).toEqual([`write ${write}`]);
});

test('if a starting node rejects a connection with retryAfterMs, the client reconnects only after that time', () => {
  const fixture = new EngineFixture({ seeds: ['a:1'], discover: false });
  fixture.submit({ kind: 'connect' }, 60_000);
  fixture.engine.opened(fixture.connection('a:1'), fixture.now);
  fixture.receive('a:1', {
    type: 'failed',
    id: 0,
    code: 'NO_QUORUM',
    message: 'it starts',
    outcome: 'not-applied',
    details: { retryAfterMs: 4_000 },
  });
  fixture.advance(3_999);
  expect(fixture.dials).toHaveLength(1);
  fixture.advance(1);
  expect(fixture.dials).toHaveLength(2);
});

function putOf(value: number): RequestPayload {
  const terms = { conditions: [], returnPrevious: false } as const;
  return writePayload({ type: 'put', key: Uint8Array.of(1), value: Uint8Array.of(value), ...terms });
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
    const fixture = EngineFixture.threeNodes({ sessions: true });
    const first = fixture.submit(putOf(1));
    fixture.receive('a:1', { type: 'writeResponse', id: first + 1, term: 1, response: session });
    const second = fixture.submit(putOf(2));
    const read = fixture.submit(READ);
    const before = fixture
      .framesTo('a:1')
      .flat()
      .filter(({ type }) => type === 'write');
    fixture.advanceWithPongs(400, OTHERS);
    for (const address of OTHERS) fixture.receive(address, newLeader(2, 'n2'));
    fixture.advanceWithPongs(STALE_LEADER_RESEND_DELAY_MS, OTHERS);
    expect(fixture.sentTo('a:1')).toEqual([`cancel ${first}`, `cancel ${second}`, `cancel ${read}`]);
    const after = fixture.framesTo('b:1').flat();
    expect(after.map((message) => ('id' in message ? message.id : 0))).toEqual([first, second, read]);
    expect(numbersOf(after)).toEqual(numbersOf(before));
    expect(numbersOf(after)).toHaveLength(2);
  });

  test('keeps its requests if it has reported the next leader itself', () => {
    const fixture = EngineFixture.threeNodes({ sessions: true });
    const read = fixture.submit(READ);
    fixture.clearSent();
    fixture.receive('b:1', newLeader(2, 'n2'));
    fixture.advanceWithPongs(STALE_LEADER_RESEND_DELAY_MS - 1);
    for (const address of ['a:1', 'c:1']) fixture.receive(address, newLeader(2, 'n2'));
    fixture.advanceWithPongs(STALE_LEADER_RESEND_DELAY_MS);
    expect([...fixture.sentTo('a:1'), ...fixture.sentTo('b:1'), ...fixture.sentTo('c:1')]).toEqual([]);
    fixture.receive('a:1', readResponse(read));
    expect(fixture.result(read)).toBe('ok');
  });
});
