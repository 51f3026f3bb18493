import { describe, expect, it } from 'vitest';
import type { ClientMessage, RequestedReadLevel } from '../../../../../src/wire/messages/client-protocol.ts';
import { Bench, get, HEARTBEAT_MS, increment, N2 } from '../loop-bench.ts';

const VOTERS = ['n1', 'n2', 'n3'];

function read(id: number, level: RequestedReadLevel, minRevision = 0): ClientMessage {
  const query = { type: 'get' as const, keys: [Uint8Array.of(1)] };
  return { type: 'read', id, timeoutMs: 5_000, level, minRevision, query };
}

function bounded(id: number, maxStalenessMs: number): ClientMessage {
  return read(id, { maxStalenessMs });
}

/** A follower that sent a read index request at 10 and got its response at 40. */
function informed(index = 0): Bench {
  const bench = new Bench(VOTERS);
  bench.follow(10);
  bench.say(bounded(1, 100), 10);
  bench.settle(10);
  bench.hear({ type: 'readIndexResponse', batch: 1, index }, 40);
  bench.settle(40);
  return bench;
}

describe('a read with bounded staleness on a follower', () => {
  it('reports an age measured from when the read index request was sent, not from its response', () => {
    const bench = informed();
    expect(bench.responses()).toMatchObject([{ type: 'readResponse', id: 1, level: 'bounded', ageMs: 31 }]);
    bench.say(bounded(2, 100), 59);
    expect(bench.responses().at(-1)).toMatchObject({ id: 2, ageMs: 50 });
    bench.settle(59);
    expect(bench.sent('readIndex')).toHaveLength(1);
  });

  it('waits until the follower has applied the read index that the leader returned', () => {
    const bench = informed(1);
    expect(bench.responses()).toEqual([]);
    const entries = [{ kind: 'noop', index: 1, term: 1, termId: 0 }] as const;
    const at = { prev: { index: 0, term: 0 }, entries, commit: 1, readSeq: 0, sentAt: 50, clusterTimeMs: 0 };
    bench.hearRaft({ type: 'append', from: N2, to: bench.loop.view.self, term: 1, ...at }, 50);
    expect(bench.responses()).toMatchObject([{ type: 'readResponse', id: 1, ageMs: 41 }]);
  });

  it('reuses the read index of a linearizable read, and requests a new one after half of its bound', () => {
    const bench = new Bench(VOTERS);
    bench.follow(10);
    bench.say(get(1), 10);
    bench.settle(10);
    bench.hear({ type: 'readIndexResponse', batch: 1, index: 0 }, 11);
    bench.settle(11);
    bench.say(bounded(2, 100), 50);
    bench.settle(50);
    expect(bench.sent('readIndex')).toHaveLength(1);
    bench.say(bounded(3, 100), 70);
    bench.settle(70);
    expect(bench.responses()).toMatchObject([{ id: 1 }, { id: 2, ageMs: 41 }, { id: 3, ageMs: 61 }]);
    expect(bench.sent('readIndex')).toHaveLength(2);
    // Without reads, no more requests are sent.
    bench.hear({ type: 'readIndexResponse', batch: 2, index: 0 }, 71);
    for (let now = 100; now < 300; now += HEARTBEAT_MS) bench.follow(now);
    expect(bench.sent('readIndex')).toHaveLength(2);
  });

  it('is rejected at once, with the age, if its bound has passed and the leader is silent', () => {
    const bench = informed();
    bench.say(bounded(2, 300), 309);
    expect(bench.responses().at(-1)).toMatchObject({ id: 2, type: 'readResponse', ageMs: 300 });
    bench.say(bounded(3, 300), 310);
    bench.settle(310);
    expect(bench.responses().at(-1)).toMatchObject({ id: 3, code: 'TOO_STALE', details: { ageMs: 301 } });
  });

  it('is rejected within 50 ms after its bound if the leader becomes silent, however short that bound is', () => {
    for (const boundMs of [1, 20, 50, 60, 80, 99, 150]) {
      const bench = informed();
      const from = Math.max(41, 10 + boundMs);
      bench.say(bounded(2, boundMs), from);
      let now = from;
      for (let wakeAt = bench.settle(now); bench.responses().length < 2; wakeAt = bench.settle(now))
        now = wakeAt;
      expect(bench.responses().at(-1)).toMatchObject({ code: 'TOO_STALE' });
      expect(now - from).toBeLessThanOrEqual(50);
    }
  });

  it('is not rejected after a process pause before the follower has read the messages of the leader', () => {
    const bench = new Bench(VOTERS);
    bench.follow(10);
    bench.say(bounded(1, 1_000), 10);
    const late = bench.settle(10) + 90;
    bench.loop.step({ type: 'paused', forMs: 90 }, late);
    expect(bench.settle(late)).toBe(late);
    bench.hear({ type: 'readIndexResponse', batch: 1, index: 0 }, late);
    bench.settle(late);
    expect(bench.responses()).toMatchObject([{ type: 'readResponse', id: 1, ageMs: late - 10 + 1 }]);
  });

  it('is rejected with TOO_STALE and no age if the link to the leader breaks before the first read index arrives', () => {
    const bench = new Bench(VOTERS);
    bench.follow(10);
    bench.say(bounded(1, 1_000), 10);
    bench.settle(10);
    bench.loop.step({ type: 'peerDown', peer: N2, closed: true }, 20);
    bench.settle(20);
    expect(bench.responses()).toMatchObject([{ id: 1, code: 'TOO_STALE' }]);
    expect(bench.responses()[0]).not.toHaveProperty('details.ageMs');
  });
});

it.each<RequestedReadLevel>(['linearizable', 'local', { maxStalenessMs: 1_000 }])(
  'a read of level %j waits until the node has reached its minRevision',
  (level) => {
    const bench = new Bench(['n1']);
    bench.settle(600);
    bench.say(read(1, level, 2), 601);
    bench.settle(601);
    expect(bench.responses()).toEqual([]);
    bench.say(increment(2), 602);
    bench.settle(602);
    expect(bench.responses().find(({ type }) => type === 'readResponse')).toMatchObject({
      id: 1,
      revision: 2,
    });
  },
);
