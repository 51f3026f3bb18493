import { describe, expect, it } from 'vitest';

import type { ClientMessage, RequestedReadLevel } from '../../../../../src/wire/messages/client-protocol.ts';
import { put } from '../../../kv/store.ts';
import { commandEntry, get, HEARTBEAT_MS, heartbeat, increment, LoopFixture, N2 } from '../loop-fixture.ts';

const VOTERS = ['n1', 'n2', 'n3'];

function read(id: number, level: RequestedReadLevel, minRevision = 0): ClientMessage {
  const query = { type: 'get' as const, keys: [Uint8Array.of(1)] };
  return { type: 'read', id, timeoutMs: 5_000, level, minRevision, query };
}

function bounded(id: number, maxStalenessMs: number): ClientMessage {
  return read(id, { maxStalenessMs });
}

/** A follower that sent a read index request at 10 and got its response at 40. */
function informed(index = 0): LoopFixture {
  const fixture = new LoopFixture(VOTERS);
  fixture.becomeFollower(10);
  fixture.receiveFromClient(bounded(1, 100), 10);
  fixture.settle(10);
  fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 1, index }, 40);
  fixture.settle(40);
  return fixture;
}

describe('a read with bounded staleness on a follower', () => {
  // Guarantees: READ-2, READ-6, PARTITION-4
  it('reports an age measured from when the read index request was sent, not from its response', () => {
    const fixture = informed();
    expect(fixture.responses()).toMatchObject([{ type: 'readResponse', id: 1, level: 'bounded', ageMs: 31 }]);
    fixture.receiveFromClient(bounded(2, 100), 59);
    expect(fixture.responses().at(-1)).toMatchObject({ id: 2, ageMs: 50 });
    fixture.settle(59);
    expect(fixture.sent('readIndex')).toHaveLength(1);
  });

  it('waits until the follower has applied the read index that the leader returned', () => {
    const fixture = informed(1);
    expect(fixture.responses()).toEqual([]);
    const entries = [{ kind: 'noop', index: 1, term: 1, termId: 0 }] as const;
    const at = {
      prevLog: { index: 0, term: 0 },
      entries,
      leaderCommit: 1,
      readSeq: 0,
      sentAt: 50,
      clusterTimeMs: 0,
      quorumWriteLatencyMs: 0,
    };
    fixture.receiveRaft({ type: 'append', from: N2, to: fixture.loop.view.self, term: 1, ...at }, 50);
    expect(fixture.responses()).toMatchObject([{ type: 'readResponse', id: 1, ageMs: 41 }]);
  });

  it('needs a new read index if its bound has passed while it was queued', () => {
    const fixture = informed();
    fixture.receiveFromClient(read(2, { maxStalenessMs: 100 }, fixture.machine.revision + 1), 50);
    fixture.settle(50);
    const entries = [commandEntry(1, put('key', 'value'))];
    fixture.receiveRaft({ ...heartbeat(200, 1), entries, leaderCommit: 1 }, 200);
    expect(fixture.responses()).toMatchObject([{ id: 1 }]);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 2, index: 1 }, 210);
    fixture.settle(210);
    expect(fixture.responses().at(-1)).toMatchObject({ type: 'readResponse', id: 2, ageMs: 11 });
  });

  it('reuses the read index of a linearizable read, and requests a new one after half of its bound', () => {
    const fixture = new LoopFixture(VOTERS);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(get(1), 10);
    fixture.settle(10);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 1, index: 0 }, 11);
    fixture.settle(11);
    fixture.receiveFromClient(bounded(2, 100), 50);
    fixture.settle(50);
    expect(fixture.sent('readIndex')).toHaveLength(1);
    fixture.receiveFromClient(bounded(3, 100), 70);
    fixture.settle(70);
    expect(fixture.responses()).toMatchObject([{ id: 1 }, { id: 2, ageMs: 41 }, { id: 3, ageMs: 61 }]);
    expect(fixture.sent('readIndex')).toHaveLength(2);
    // Without reads, no more requests are sent.
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 2, index: 0 }, 71);
    for (let now = 100; now < 300; now += HEARTBEAT_MS) fixture.becomeFollower(now);
    expect(fixture.sent('readIndex')).toHaveLength(2);
  });

  // Guarantees: READ-2, PARTITION-4
  it('is rejected immediately, with the age, if its bound has passed and the leader is unresponsive', () => {
    const fixture = informed();
    fixture.receiveFromClient(bounded(2, 300), 309);
    expect(fixture.responses().at(-1)).toMatchObject({ id: 2, type: 'readResponse', ageMs: 300 });
    fixture.receiveFromClient(bounded(3, 300), 310);
    fixture.settle(310);
    expect(fixture.responses().at(-1)).toMatchObject({ id: 3, code: 'TOO_STALE', details: { ageMs: 301 } });
  });

  it('is rejected within 50 ms after its bound if the leader becomes unresponsive, however short that bound is', () => {
    for (const boundMs of [1, 20, 50, 60, 80, 99, 150]) {
      const fixture = informed();
      const from = Math.max(41, 10 + boundMs);
      fixture.receiveFromClient(bounded(2, boundMs), from);
      let now = from;
      for (let wakeAt = fixture.settle(now); fixture.responses().length < 2; wakeAt = fixture.settle(now)) {
        now = wakeAt;
      }
      expect(fixture.responses().at(-1)).toMatchObject({ code: 'TOO_STALE' });
      expect(now - from).toBeLessThanOrEqual(50);
    }
  });

  it('is not rejected after a process pause before the follower has read the messages of the leader', () => {
    const fixture = new LoopFixture(VOTERS);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(bounded(1, 1_000), 10);
    const late = fixture.settle(10) + 90;
    fixture.loop.step({ type: 'paused', forMs: 90 }, late);
    expect(fixture.settle(late)).toBe(late);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 1, index: 0 }, late);
    fixture.settle(late);
    expect(fixture.responses()).toMatchObject([{ type: 'readResponse', id: 1, ageMs: late - 10 + 1 }]);
  });

  it('is rejected with TOO_STALE and no age if the link to the leader breaks before the first read index arrives', () => {
    const fixture = new LoopFixture(VOTERS);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(bounded(1, 1_000), 10);
    fixture.settle(10);
    fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, 20);
    fixture.settle(20);
    expect(fixture.responses()).toMatchObject([{ id: 1, code: 'TOO_STALE' }]);
    expect(fixture.responses()[0]).not.toHaveProperty('details.ageMs');
  });
});

// Guarantees: READ-4
it.each<RequestedReadLevel>(['linearizable', 'local', { maxStalenessMs: 1_000 }])(
  'a read of level %j waits until the node has reached its minRevision',
  (level) => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.receiveFromClient(read(1, level, 2), 601);
    fixture.settle(601);
    expect(fixture.responses()).toEqual([]);
    fixture.receiveFromClient(increment(2), 602);
    fixture.settle(602);
    expect(fixture.responses().find(({ type }) => type === 'readResponse')).toMatchObject({
      id: 1,
      revision: 2,
    });
  },
);
