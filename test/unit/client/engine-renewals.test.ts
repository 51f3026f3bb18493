/** When a renewal also goes through other nodes than the leader. */
import { expect, test } from 'vitest';

import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { EngineFixture, LARGE_WRITE, READ, RENEWAL, readResponse, WRITE } from './engine-fixture.ts';
import { failedResponse, putResponse } from './scripted-node.ts';

const ALL = ['a:1', 'b:1', 'c:1'];
const FOLLOWERS = ['b:1', 'c:1'];
/** The time that a default lease has left at its renewal. */
const LEFT_MS = 6_666;
const STEP_MS = 50;

function renewed(id: number): ServerMessage {
  const response = { type: 'leaseRenew', revision: 1, ttlsMs: [10_000] } as const;
  return { type: 'writeResponse', id, term: 1, response };
}

/**
 * Advances the time, and returns the messages about request `id`. The `responsive` nodes answer pings.
 * Otherwise the leader keeps sending parts of earlier responses.
 */
function trace(fixture: EngineFixture, id: number, forMs: number, responsive: readonly string[]): string[] {
  const sent: string[] = [];
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += STEP_MS) {
    if (!responsive.includes('a:1')) fixture.engine.onBytes(fixture.connection('a:1'), fixture.now);
    fixture.advance(STEP_MS);
    for (const address of ALL) {
      for (const message of fixture.framesTo(address).flat()) {
        if ('id' in message && message.id === id) sent.push(`${message.type} ${address}`);
        if (message.type !== 'ping' || !responsive.includes(address)) continue;
        fixture.receive(address, { type: 'pong', nonce: message.nonce, revision: 0 });
      }
    }
  }
  return sent;
}

function renewBehind(payload = READ): { fixture: EngineFixture; id: number } {
  const fixture = EngineFixture.threeNodes();
  trace(fixture, 0, 2_000, ALL);
  fixture.submit(payload, 60_000);
  return { fixture, id: fixture.submit(RENEWAL, LEFT_MS) };
}

test.each([
  ['an upload', LARGE_WRITE],
  ['a download', READ],
])('a renewal behind %s also goes through a follower', (_, payload) => {
  const { fixture, id } = renewBehind(payload);
  expect(trace(fixture, id, 2_500, FOLLOWERS)).toEqual(['write a:1', 'write b:1']);
  fixture.receive('b:1', renewed(id));
  expect(fixture.result(id)).toBe('ok');
});

test('if that follower is stalled, the renewal goes through the other one', () => {
  const { fixture, id } = renewBehind();
  expect(trace(fixture, id, 4_000, ['c:1'])).toEqual(['write a:1', 'write b:1', 'write c:1']);
});

test.each(ALL)('each node gets one copy of a renewal, and the response from %s counts', (address) => {
  const { fixture, id } = renewBehind();
  expect(trace(fixture, id, 6_500, FOLLOWERS)).toEqual(['write a:1', 'write b:1', 'write c:1']);
  fixture.receive(address, renewed(id));
  expect(fixture.result(id)).toBe('ok');
});

test('a renewal returns to a leader that has rejected its first copy', () => {
  const { fixture, id } = renewBehind();
  trace(fixture, id, 2_500, FOLLOWERS);
  fixture.receive('a:1', failedResponse(id, 'OVERLOADED'));
  expect(trace(fixture, id, 1_500, FOLLOWERS)).toEqual(['write a:1']);
});

test('a renewal that can only return to the leader first cancels its open copy there', () => {
  const { fixture, id } = renewBehind();
  trace(fixture, id, 2_500, FOLLOWERS);
  for (const address of FOLLOWERS) fixture.disconnect(address);
  expect(trace(fixture, id, 500, [])).toEqual(['cancel a:1', 'write a:1']);
});

test('a renewal stays with a leader that answers pings while its disk is slow', () => {
  const { fixture, id } = renewBehind();
  expect(trace(fixture, id, 6_500, ALL)).toEqual(['write a:1']);
});

test('reads behind a download move to the followers only as fast as those respond', () => {
  const fixture = EngineFixture.threeNodes();
  const [first = 0] = Array.from({ length: 100 }, () => fixture.submit(READ));
  trace(fixture, 0, 1_500, FOLLOWERS);
  fixture.advance(300);
  expect(FOLLOWERS.map((address) => fixture.sentTo(address).length)).toEqual([4, 4]);
  fixture.receive('b:1', readResponse(first));
  fixture.engine.onBytes(fixture.connection('a:1'), fixture.now);
  fixture.advance(250);
  expect(FOLLOWERS.map((address) => fixture.sentTo(address).length)).toEqual([1, 0]);
});

test('a renewal stays with a leader whose slow responses leave no silence for a ping', () => {
  const fixture = EngineFixture.threeNodes();
  trace(fixture, 0, 2_000, ALL);
  const earlier = Array.from({ length: 20 }, () => fixture.submit(WRITE, 60_000));
  const id = fixture.submit(RENEWAL, LEFT_MS);
  const sent = earlier.flatMap((each) => {
    fixture.receive('a:1', putResponse(each));
    return trace(fixture, id, 200, ALL);
  });
  expect(sent).toEqual(['write a:1']);
});

test('a read that times out at the leader behind a download is retried there', () => {
  const fixture = EngineFixture.threeNodes();
  const earlier = fixture.submit(READ);
  const id = fixture.submit(READ);
  trace(fixture, id, 1_000, FOLLOWERS);
  fixture.receive('a:1', readResponse(earlier), failedResponse(id, 'TIMEOUT'));
  expect(trace(fixture, id, 500, FOLLOWERS)).toEqual(['read a:1']);
});

test('such a read does not time out while the reads that have overtaken it are answered', () => {
  const fixture = EngineFixture.threeNodes();
  const read = (): number => fixture.engine.submit(READ, 5_000, fixture.now, null, false);
  const earlier = read();
  const id = read();
  const later = Array.from({ length: 8 }, read);
  trace(fixture, id, 1_000, FOLLOWERS);
  fixture.receive('a:1', readResponse(earlier), failedResponse(id, 'TIMEOUT'));
  for (const each of [...later, id]) {
    trace(fixture, id, 1_000, FOLLOWERS);
    fixture.receive('a:1', readResponse(each));
  }
  expect(fixture.result(id)).toBe('ok');
});
