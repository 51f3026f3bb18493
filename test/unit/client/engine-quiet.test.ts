/** What a client costs while it only watches and renews, and how soon it still notices a silent node. */
import { describe, expect, test } from 'vitest';

import type { WatchUrgency } from '../../../src/client/engine/state/open-watch.ts';
import { EngineFixture, LARGE_WRITE, LOCAL_READ, newLeader, RENEWAL, WRITE } from './engine-fixture.ts';

const ALL = ['a:1', 'b:1', 'c:1'];
const FOLLOWERS = ['b:1', 'c:1'];
const STEP_MS = 50;

/**
 * Advances the time while the `responsive` nodes answer pings and send nothing else. Returns the pings of
 * each node.
 */
function countPings(fixture: EngineFixture, forMs: number, responsive = ALL): readonly number[] {
  const pinged: string[] = [];
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += STEP_MS) {
    fixture.advance(STEP_MS);
    for (const address of responsive) {
      for (const message of fixture.framesTo(address).flat()) {
        if (message.type !== 'ping') continue;
        pinged.push(address);
        fixture.receive(address, { type: 'pong', nonce: message.nonce, revision: 0 });
      }
    }
  }
  return ALL.map((address) => pinged.filter((each) => each === address).length);
}

/** Returns a client that has measured the round trips to its three nodes. The leader is at a:1. */
function quietClient(): EngineFixture {
  const fixture = EngineFixture.threeNodes();
  countPings(fixture, 2_000);
  return fixture;
}

/** Opens a watch on the leader, and returns a function that names its node. */
function watchOnLeader(
  fixture: EngineFixture,
  urgency: WatchUrgency = 'normal',
): () => string | null | undefined {
  fixture.clearSent();
  const id = fixture.watch({ prefersLeader: true, urgency, progressMs: 60_000 });
  const [request] = fixture.framesTo('a:1').flat();
  fixture.receive('a:1', { type: 'progress', id: request?.type === 'watch' ? request.id : 0, revision: 0 });
  return () => fixture.engine.watches.status(id, fixture.now)?.node;
}

/** Opens one watch on each node, and returns a function that names their nodes. */
function watchOnEachNode(fixture: EngineFixture, urgency: WatchUrgency): () => readonly unknown[] {
  const ids = ALL.map(() => fixture.watch({ urgency, progressMs: 60_000 }));
  for (const address of ALL) {
    for (const { type, ...request } of fixture.framesTo(address).flat()) {
      if (type === 'watch' && 'id' in request) {
        fixture.receive(address, { type: 'progress', id: request.id, revision: 0 });
      }
    }
  }
  return () => ids.map((id) => fixture.engine.watches.status(id, fixture.now)?.node);
}

test('an idle client pings the followers only often enough for their idle limit of 30 s', () => {
  expect(countPings(quietClient(), 60_000)).toEqual([13, 3, 3]);
});

test('a client measures all nodes for a while after a local read', () => {
  const fixture = quietClient();
  fixture.engine.abort(fixture.submit(LOCAL_READ), null);
  expect(countPings(fixture, 9_000)).toEqual([6, 6, 6]);
  countPings(fixture, 3_000);
  expect(countPings(fixture, 9_000)).toEqual([2, 0, 0]);
});

test('an idle client reports within six seconds that all nodes are silent', () => {
  const fixture = quietClient();
  fixture.advance(5_500);
  expect(fixture.engine.service(fixture.now)).toBe('lost');
});

describe('a watch leaves a silent node', () => {
  test('within five seconds', () => {
    const fixture = quietClient();
    const node = watchOnLeader(fixture);
    countPings(fixture, 4_000, FOLLOWERS);
    expect(node()).toBe('n1');
    countPings(fixture, 1_000, FOLLOWERS);
    expect(node()).not.toBe('n1');
  });

  test('within a second after another node reports a new leader, even with low urgency', () => {
    const fixture = quietClient();
    const nodes = watchOnEachNode(fixture, 'low');
    expect(nodes()).toContain('n1');
    fixture.receive('b:1', newLeader(2, 'n2'));
    countPings(fixture, 1_000, FOLLOWERS);
    expect(nodes()).not.toContain('n1');
  });

  test('within a second if no node has accepted it yet', () => {
    const fixture = quietClient();
    const id = fixture.watch({ prefersLeader: true });
    countPings(fixture, 1_000, FOLLOWERS);
    expect(fixture.engine.watches.status(id, fixture.now)?.node).not.toBe('n1');
  });

  test('within eleven seconds with low urgency', () => {
    const fixture = quietClient();
    fixture.receive('a:1', newLeader(2, 'n2'));
    fixture.receive('b:1', newLeader(2, 'n2'));
    const nodes = watchOnEachNode(fixture, 'low');
    countPings(fixture, 10_500, FOLLOWERS);
    expect(nodes()).not.toContain('n1');
  });

  test('within a second if it waits for a lock', () => {
    const fixture = quietClient();
    const node = watchOnLeader(fixture, 'high');
    countPings(fixture, 1_000, FOLLOWERS);
    expect(node()).not.toBe('n1');
  });
});

test('a watch stays on a node that is only late with a pong', () => {
  const fixture = quietClient();
  const node = watchOnLeader(fixture);
  fixture.submit(WRITE);
  countPings(fixture, 2_000, FOLLOWERS);
  expect(node()).toBe('n1');
});

describe('a renewal', () => {
  test('causes no ping while the leader may hold it, and moves to another node with most of its time left', () => {
    const fixture = quietClient();
    const id = fixture.submit(RENEWAL, 6_600);
    fixture.advance(950);
    expect(fixture.framesTo('a:1').flat()).toMatchObject([{ type: 'write' }]);
    fixture.advance(600);
    expect(FOLLOWERS.flatMap((address) => fixture.sentTo(address))).toEqual([`write ${id}`]);
  });

  test('with little time left moves as soon as any other request', () => {
    const fixture = quietClient();
    const id = fixture.submit(RENEWAL, 1_500);
    fixture.advance(500);
    expect(FOLLOWERS.flatMap((address) => fixture.sentTo(address))).toEqual([`write ${id}`]);
  });

  test('does not delay a write that needs the connection for itself', () => {
    const fixture = quietClient();
    const ids = [fixture.submit(RENEWAL, 6_600), fixture.submit(LARGE_WRITE)];
    expect(fixture.sentTo('a:1')).toEqual(ids.map((id) => `write ${id}`));
  });
});

/** Refuses every connection to a:1, and returns the number of attempts. */
function countDials(fixture: EngineFixture, forMs: number): number {
  let count = 0;
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += STEP_MS) {
    fixture.dials.length = 0;
    countPings(fixture, STEP_MS, FOLLOWERS);
    if (!fixture.dials.some(({ address }) => address === 'a:1')) continue;
    count += 1;
    fixture.disconnect('a:1');
  }
  return count;
}

describe('a lost node is dialed', () => {
  test('not during the election, and rarely while an inactive client has a leader', () => {
    const fixture = quietClient();
    countPings(fixture, 10_000);
    fixture.disconnect('a:1');
    expect(countDials(fixture, 1_000)).toBe(0);
    for (const address of FOLLOWERS) fixture.receive(address, newLeader(2, 'n2'));
    expect(countDials(fixture, 30_000)).toBe(4);
  });

  test('every one to two seconds while no node knows a leader', () => {
    const fixture = quietClient();
    countPings(fixture, 10_000);
    fixture.disconnect('a:1');
    for (const address of FOLLOWERS) fixture.receive(address, newLeader(2, null));
    expect(countDials(fixture, 15_000)).toBe(10);
  });

  test('every one to two seconds while the client makes requests', () => {
    const fixture = quietClient();
    fixture.disconnect('a:1');
    for (const address of FOLLOWERS) fixture.receive(address, newLeader(2, 'n2'));
    fixture.engine.abort(fixture.submit(WRITE), null);
    expect(countDials(fixture, 9_000)).toBe(6);
  });

  test('every one to two seconds while the client is connected to a minority', () => {
    const fixture = quietClient();
    countPings(fixture, 10_000);
    fixture.disconnect('b:1');
    fixture.disconnect('a:1');
    fixture.receive('c:1', newLeader(2, 'n3'));
    expect(countDials(fixture, 9_000)).toBe(6);
  });

  test('immediately when the client loses its other nodes too', () => {
    const fixture = quietClient();
    fixture.disconnect('a:1');
    expect(countDials(fixture, 100)).toBe(0);
    for (const address of FOLLOWERS) fixture.disconnect(address);
    expect(fixture.dials).toMatchObject([{ address: 'a:1' }]);
  });
});
