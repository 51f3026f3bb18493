/** What a client costs while it only watches and renews, and how soon it still notices a silent node. */
import { describe, expect, test } from 'vitest';

import type { WatchUrgency } from '../../../src/client/engine/state/open-watch.ts';
import { EngineBench, LARGE_WRITE, LOCAL_READ, newLeader, RENEWAL, WRITE } from './engine-fixture.ts';

const ALL = ['a:1', 'b:1', 'c:1'];
const FOLLOWERS = ['b:1', 'c:1'];
const STEP_MS = 50;

/** Advances the time while the `responsive` nodes answer pings and send nothing else. Returns the pings of each node. */
function countPings(bench: EngineBench, forMs: number, responsive = ALL): readonly number[] {
  const pinged: string[] = [];
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += STEP_MS) {
    bench.pass(STEP_MS);
    for (const address of responsive) {
      for (const message of bench.framesTo(address).flat()) {
        if (message.type !== 'ping') continue;
        pinged.push(address);
        bench.say(address, { type: 'pong', nonce: message.nonce, revision: 0 });
      }
    }
  }
  return ALL.map((address) => pinged.filter((each) => each === address).length);
}

/** Returns a client that has measured the round trips to its three nodes. The leader is at a:1. */
function quietClient(): EngineBench {
  const bench = EngineBench.threeNodes();
  countPings(bench, 2_000);
  return bench;
}

/** Opens a watch on the leader, and returns a function that names its node. */
function watchOnLeader(
  bench: EngineBench,
  urgency: WatchUrgency = 'normal',
): () => string | null | undefined {
  bench.forgetSent();
  const id = bench.watch({ prefersLeader: true, urgency, progressMs: 60_000 });
  const [request] = bench.framesTo('a:1').flat();
  bench.say('a:1', { type: 'progress', id: request?.type === 'watch' ? request.id : 0, revision: 0 });
  return () => bench.engine.watches.status(id, bench.now)?.node;
}

/** Opens one watch on each node, and returns a function that names their nodes. */
function watchOnEachNode(bench: EngineBench, urgency: WatchUrgency): () => readonly unknown[] {
  const ids = ALL.map(() => bench.watch({ urgency, progressMs: 60_000 }));
  for (const address of ALL) {
    for (const { type, ...request } of bench.framesTo(address).flat()) {
      if (type === 'watch' && 'id' in request)
        bench.say(address, { type: 'progress', id: request.id, revision: 0 });
    }
  }
  return () => ids.map((id) => bench.engine.watches.status(id, bench.now)?.node);
}

test('an idle client pings the followers only often enough for their idle limit of 30 s', () => {
  expect(countPings(quietClient(), 60_000)).toEqual([13, 3, 3]);
});

test('a client measures all nodes for a while after a local read', () => {
  const bench = quietClient();
  bench.engine.abort(bench.submit(LOCAL_READ), null);
  expect(countPings(bench, 9_000)).toEqual([6, 6, 6]);
  countPings(bench, 3_000);
  expect(countPings(bench, 9_000)).toEqual([2, 0, 0]);
});

test('an idle client reports within six seconds that all nodes are silent', () => {
  const bench = quietClient();
  bench.pass(5_500);
  expect(bench.engine.service(bench.now)).toBe('lost');
});

describe('a watch leaves a silent node', () => {
  test('within five seconds', () => {
    const bench = quietClient();
    const node = watchOnLeader(bench);
    countPings(bench, 4_000, FOLLOWERS);
    expect(node()).toBe('n1');
    countPings(bench, 1_000, FOLLOWERS);
    expect(node()).not.toBe('n1');
  });

  test('within a second after another node reports a new leader, even with low urgency', () => {
    const bench = quietClient();
    const nodes = watchOnEachNode(bench, 'low');
    expect(nodes()).toContain('n1');
    bench.say('b:1', newLeader(2, 'n2'));
    countPings(bench, 1_000, FOLLOWERS);
    expect(nodes()).not.toContain('n1');
  });

  test('within a second if no node has accepted it yet', () => {
    const bench = quietClient();
    const id = bench.watch({ prefersLeader: true });
    countPings(bench, 1_000, FOLLOWERS);
    expect(bench.engine.watches.status(id, bench.now)?.node).not.toBe('n1');
  });

  test('within eleven seconds with low urgency', () => {
    const bench = quietClient();
    bench.say('a:1', newLeader(2, 'n2'));
    bench.say('b:1', newLeader(2, 'n2'));
    const nodes = watchOnEachNode(bench, 'low');
    countPings(bench, 10_500, FOLLOWERS);
    expect(nodes()).not.toContain('n1');
  });

  test('within a second if it waits for a lock', () => {
    const bench = quietClient();
    const node = watchOnLeader(bench, 'high');
    countPings(bench, 1_000, FOLLOWERS);
    expect(node()).not.toBe('n1');
  });
});

test('a watch stays on a node that is only late with a pong', () => {
  const bench = quietClient();
  const node = watchOnLeader(bench);
  bench.submit(WRITE);
  countPings(bench, 2_000, FOLLOWERS);
  expect(node()).toBe('n1');
});

describe('a renewal', () => {
  test('causes no ping while the leader may hold it, and moves to another node with most of its time left', () => {
    const bench = quietClient();
    const id = bench.submit(RENEWAL, 6_600);
    bench.pass(950);
    expect(bench.framesTo('a:1').flat()).toMatchObject([{ type: 'write' }]);
    bench.pass(600);
    expect(FOLLOWERS.flatMap((address) => bench.sentTo(address))).toEqual([`write ${id}`]);
  });

  test('with little time left moves as soon as any other request', () => {
    const bench = quietClient();
    const id = bench.submit(RENEWAL, 1_500);
    bench.pass(500);
    expect(FOLLOWERS.flatMap((address) => bench.sentTo(address))).toEqual([`write ${id}`]);
  });

  test('does not delay a write that needs the connection for itself', () => {
    const bench = quietClient();
    const ids = [bench.submit(RENEWAL, 6_600), bench.submit(LARGE_WRITE)];
    expect(bench.sentTo('a:1')).toEqual(ids.map((id) => `write ${id}`));
  });
});

/** Refuses every connection to a:1, and returns the number of attempts. */
function countDials(bench: EngineBench, forMs: number): number {
  let count = 0;
  for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += STEP_MS) {
    bench.dials.length = 0;
    countPings(bench, STEP_MS, FOLLOWERS);
    if (!bench.dials.some(({ address }) => address === 'a:1')) continue;
    count += 1;
    bench.cut('a:1');
  }
  return count;
}

describe('a lost node is dialed', () => {
  test('not during the election, and rarely while an inactive client has a leader', () => {
    const bench = quietClient();
    countPings(bench, 10_000);
    bench.cut('a:1');
    expect(countDials(bench, 1_000)).toBe(0);
    for (const address of FOLLOWERS) bench.say(address, newLeader(2, 'n2'));
    expect(countDials(bench, 30_000)).toBe(4);
  });

  test('every one to two seconds while no node knows a leader', () => {
    const bench = quietClient();
    countPings(bench, 10_000);
    bench.cut('a:1');
    for (const address of FOLLOWERS) bench.say(address, newLeader(2, null));
    expect(countDials(bench, 15_000)).toBe(10);
  });

  test('every one to two seconds while the client makes requests', () => {
    const bench = quietClient();
    bench.cut('a:1');
    for (const address of FOLLOWERS) bench.say(address, newLeader(2, 'n2'));
    bench.engine.abort(bench.submit(WRITE), null);
    expect(countDials(bench, 9_000)).toBe(6);
  });

  test('every one to two seconds while the client is connected to a minority', () => {
    const bench = quietClient();
    countPings(bench, 10_000);
    bench.cut('b:1');
    bench.cut('a:1');
    bench.say('c:1', newLeader(2, 'n3'));
    expect(countDials(bench, 9_000)).toBe(6);
  });

  test('immediately when the client loses its other nodes too', () => {
    const bench = quietClient();
    bench.cut('a:1');
    expect(countDials(bench, 100)).toBe(0);
    for (const address of FOLLOWERS) bench.cut(address);
    expect(bench.dials).toMatchObject([{ address: 'a:1' }]);
  });
});
