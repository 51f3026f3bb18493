import { describe, expect, it } from 'vitest';

import type { LoopMessage } from '../../../../src/server/contract/loop-types.ts';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { ALL, bytes, put } from '../../kv/store.ts';
import { get, heartbeat, increment, LoopFixture, N1, N2, renew } from './loop-fixture.ts';
import { originOf } from './sender.ts';

const VOTERS = ['n1', 'n2', 'n3'];

function forward(batch: number): LoopMessage {
  const operation = encodeOperation({ type: 'increment', key: Uint8Array.of(1), by: 1n });
  return {
    type: 'forward',
    maxDelayMs: 0,
    batch,
    requests: [{ session: 0n, sequence: 0, principal: 'user:ci', credential: '', operation }],
  };
}

function leader(): LoopFixture {
  const fixture = new LoopFixture(VOTERS);
  fixture.becomeLeader(600);
  expect(fixture.loop.view.isLeader).toBe(true);
  return fixture;
}

const KIB = 1024;
const MIB = 1024 * KIB;

function valueOf(size: number): Uint8Array {
  return encodeOperation(put('large', 'v'.repeat(size)));
}

function putOf(id: number, size: number): ClientMessage {
  return { type: 'write', id, timeoutMs: 5_000, session: 0n, sequence: 0, operation: valueOf(size) };
}

describe('a leader', () => {
  it('that loses quorum fails a write in its log as unknown, and a later one as not applied', () => {
    const fixture = leader();
    fixture.receiveFromClient(increment(1, 30_000), 600);
    for (let now = 600; now <= 20_000; now += 50) fixture.settle(now);
    fixture.receiveFromClient(increment(2), 20_000);
    fixture.settle(20_000);
    expect(fixture.responses()).toMatchObject([
      { id: 1, code: 'NO_QUORUM', outcome: 'unknown' },
      { id: 2, code: 'NO_QUORUM', outcome: 'not-applied' },
    ]);
  });

  it('fails a write in its log as unknown when its deadline passes', () => {
    const fixture = leader();
    fixture.receiveFromClient(increment(1, 100), 600);
    for (let now = 600; now <= 850; now += 50) fixture.settle(now);
    expect(fixture.responses()).toMatchObject([{ id: 1, code: 'TIMEOUT', outcome: 'unknown' }]);
  });

  it('stays the leader while the only messages from its follower are forwarded writes', () => {
    const fixture = leader();
    for (let now = 650; now <= 3_000; now += 50) {
      fixture.receiveFromPeer(forward(now), now);
      fixture.settle(now);
    }
    expect(fixture.loop.view.isLeader).toBe(true);
  });

  it('applies the configured weight of a principal to writes that a follower forwards', () => {
    const fixture = new LoopFixture(VOTERS, { principalWeights: new Map([['user:ci', 3]]) });
    fixture.becomeLeader(600);
    const requests = Array.from({ length: 1_000 }, (_, number) => ({
      session: 0n,
      sequence: 0,
      principal: 'user:ci' as const,
      credential: '',
      operation: encodeOperation({
        type: 'fenceSet',
        prefix: bytes(`p${number}/`),
        waitQueue: bytes('~lock/a#'),
      }),
    }));
    fixture.receiveFromPeer({ type: 'forward', batch: 1, maxDelayMs: 0, requests }, 610);
    fixture.settle(610);
    fixture.acknowledge(fixture.lastSent, 610);
    while (fixture.loop.turn(610) <= 610);
    expect(fixture.machine.tableOccupancies.fences.count).toBe(768);
  });

  it('does not lower its admission limit for reads because a client does not read its responses', () => {
    const fixture = leader();
    const at = {
      minRevision: 0,
      timeoutMs: 1_000,
      query: { type: 'get', keys: [Uint8Array.of(1)] },
    } as const;
    fixture.loop.step({ type: 'clientSlow', connection: 1, isSlow: true }, 610);
    for (let id = 1; id <= 700; id += 1) {
      fixture.receiveFromClient({ type: 'read', id, level: 'local', ...at }, 610);
    }
    for (let now = 650; now <= 1_950; now += 50) fixture.acknowledge(1, now);
    expect(fixture.responses()).toHaveLength(700);
    fixture.loop.step({ type: 'clientSlow', connection: 1, isSlow: false }, 1_960);
    for (let id = 701; id <= 1_400; id += 1) fixture.receiveFromClient(get(id), 1_960);
    expect(fixture.responses()).toHaveLength(700);
  });

  it('does not disconnect a client as idle while it is slow to read, only after it has caught up', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'clientSlow', connection: 1, isSlow: true }, 610);
    for (let now = 650; now <= 60_000; now += 50) fixture.acknowledge(1, now);
    fixture.loop.step({ type: 'clientSlow', connection: 1, isSlow: false }, 60_010);
    for (let now = 60_050; now <= 90_000; now += 50) fixture.acknowledge(1, now);
    expect(fixture.closed).toEqual([]);
    for (let now = 90_050; now <= 105_100; now += 50) fixture.acknowledge(1, now);
    expect(fixture.closed).toEqual([1]);
  });

  it('does not disconnect an idle in-process client, such as an etcd client that waits for changes', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'clientOpened', ...originOf(2), isLocal: true }, 610);
    for (let now = 650; now <= 45_100; now += 50) fixture.acknowledge(1, now);
    expect(new Set(fixture.closed)).toEqual(new Set([1]));
  });

  it('does not disconnect a slow client as idle after an earlier message from it is processed', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'clientSlow', connection: 1, isSlow: true }, 610);
    fixture.receiveFromClient({ type: 'ping', nonce: 1 }, 620);
    for (let now = 650; now <= 60_000; now += 50) fixture.acknowledge(1, now);
    expect(fixture.closed).toEqual([]);
  });

  it('does not lower its admission limit for reads because a client waits for future revisions', () => {
    const fixture = leader();
    const query = { type: 'get' as const, keys: [Uint8Array.of(1)] };
    const ask = { type: 'read', level: 'linearizable', timeoutMs: 1_000, minRevision: 2 ** 50 } as const;
    for (let id = 1; id <= 700; id += 1) fixture.receiveFromClient({ ...ask, id, query }, 610);
    for (let now = 650; now <= 1_950; now += 50) fixture.acknowledge(1, now);
    expect(fixture.responses()).toHaveLength(700);
    for (let id = 701; id <= 1_400; id += 1) fixture.receiveFromClient(get(id), 1_960);
    expect(fixture.responses()).toHaveLength(700);
  });

  it('serves only some of the slow reads in each turn, even if their results are small', () => {
    const fixture = new LoopFixture(VOTERS, { reads: { maxUs: 16 } });
    fixture.becomeLeader(600);
    const scan = { type: 'scan', range: ALL, limit: 0, reverse: false, keysOnly: false } as const;
    const filter = { minModRevision: 1, maxModRevision: 1, minCreateRevision: 0, maxCreateRevision: 0 };
    const count = { type: 'historical', revision: 0, filter, read: { ...scan, countOnly: true } } as const;
    const pages = Array.from({ length: 30 }, () => ({ ...scan, countOnly: false }));
    const many = { type: 'txn', when: [], do: pages, otherwise: [] } as const;
    for (const query of [count, many]) {
      const before = fixture.responses().length;
      const ask = { type: 'read', timeoutMs: 5_000, level: 'local', minRevision: 0, query } as const;
      for (let id = 1; id <= 20; id += 1) fixture.receiveFromClient({ ...ask, id }, 610);
      expect(fixture.responses().length - before).toBeLessThan(10);
      for (let turn = 0; turn < 20; turn += 1) fixture.loop.turn(611);
      expect(fixture.responses().length - before).toBe(20);
    }
  });

  it('has only a few large uncommitted writes in its log, and renewals do not wait for them', () => {
    const fixture = new LoopFixture(VOTERS, { maxUncommittedBytes: 64 * MIB });
    fixture.becomeLeader(600);
    for (let id = 1; id <= 9; id += 1) fixture.receiveFromClient(putOf(id, MIB), 610);
    fixture.settle(610);
    const lastIndex = (): number => fixture.raft.status().last.index;
    expect(lastIndex()).toBe(5);
    fixture.receiveFromClient(renew(10), 620);
    fixture.settle(670);
    expect(lastIndex()).toBe(6);
    fixture.acknowledge(6, 680);
    for (let turn = 1; turn < 4; turn += 1) fixture.loop.turn(680);
    expect([fixture.responses().length, lastIndex()]).toEqual([5, 10]);
    fixture.acknowledge(10, 690);
    fixture.acknowledge(11, 700);
    for (let turn = 1; turn < 4; turn += 1) fixture.loop.turn(700);
    expect(fixture.responses()).toHaveLength(10);
  });

  it('applies a large amount of committed entries in parts, so that heartbeats are not delayed', () => {
    const fixture = leader();
    const entries = 8;
    for (let id = 1; id <= entries; id += 1) {
      fixture.receiveFromClient(increment(id), 610);
      fixture.settle(610);
    }
    fixture.acknowledge(1 + entries, 620);
    expect(fixture.responses().length).toBeLessThan(entries);
    for (let turn = 1; turn < entries; turn += 1) fixture.loop.turn(620);
    expect(fixture.responses()).toHaveLength(entries);
  });

  it('with thousands of clients announces only its successor, if that is elected soon', () => {
    const fixture = leader();
    for (let connection = 2; connection <= 2_000; connection += 1) fixture.connect(connection);
    const announced = (): unknown[] => {
      const messages = fixture.toClient.splice(0);
      return [
        ...new Set(messages.flatMap((each) => (each.type === 'topology' ? [each.topology.leader] : []))),
      ];
    };
    announced();
    const vote = {
      type: 'vote',
      from: N2,
      to: N1,
      lastLog: { index: 1, term: 1 },
      reason: 'transfer',
    } as const;
    fixture.receiveRaft({ ...vote, term: 2 }, 700);
    fixture.receiveRaft(heartbeat(800, 2), 800);
    expect(announced()).toEqual(['n2']);
    fixture.receiveRaft({ ...vote, term: 3 }, 900);
    fixture.settle(1_899);
    expect(announced()).toEqual([]);
    fixture.settle(1_900);
    expect(announced()).toEqual([null]);
  });

  it('tells a follower the log position of its write before the write is committed', () => {
    const fixture = leader();
    fixture.receiveFromPeer(forward(7), 610);
    fixture.settle(610);
    const results = [{ accepted: true, term: 1, index: 2, ordinal: 0 }];
    expect(fixture.sent('forwarded')).toEqual([{ type: 'forwarded', batch: 7, results }]);
  });

  it('returns the log positions of all forwarded writes immediately, before they are applied', () => {
    const fixture = new LoopFixture(VOTERS, { maxUncommittedBytes: 64 * MIB });
    fixture.becomeLeader(600);
    const almostAll = 4 * MIB - 10 * KIB;
    for (let id = 1; id <= 4; id += 1) fixture.receiveFromClient(putOf(id, almostAll / 4), 610);
    fixture.settle(610);
    const requests = [1, 2, 3].map(() => ({
      session: 0n,
      sequence: 0,
      principal: 'user:ci' as const,
      credential: '',
      operation: valueOf(20 * KIB),
    }));
    fixture.receiveFromPeer({ type: 'forward', batch: 7, maxDelayMs: 0, requests }, 620);
    fixture.receiveFromClient(putOf(5, MIB), 620);
    fixture.settle(620);
    const [response] = fixture.sent('forwarded');
    expect(response?.results).toMatchObject([0, 1, 2].map((ordinal) => ({ accepted: true, ordinal })));
  });

  // Guarantees: READ-1
  it('serves no write or read until a quorum has confirmed it', () => {
    const fixture = leader();
    fixture.receiveFromClient(increment(1), 610);
    fixture.receiveFromClient(get(2), 610);
    fixture.settle(610);
    expect(fixture.responses()).toEqual([]);
    fixture.acknowledge(2, 611);
    expect(fixture.responses()).toHaveLength(2);
    expect(fixture.responses()).toContainEqual(expect.objectContaining({ type: 'writeResponse', id: 1 }));
    expect(fixture.responses()).toContainEqual(expect.objectContaining({ type: 'readResponse', id: 2 }));
  });

  it('does not respond to the earlier requests of a follower after that follower has reconnected', () => {
    const fixture = leader();
    fixture.receiveFromPeer({ type: 'readIndex', batch: 1 }, 610);
    fixture.settle(610);
    fixture.receiveFromPeer(forward(1), 611);
    fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, 611);
    fixture.loop.step({ type: 'peerUp', peer: N2, client: '' }, 611);
    fixture.settle(611);
    fixture.acknowledge(2, 612);
    expect(fixture.sent('readIndexResponse')).toEqual([]);
    expect(fixture.sent('forwarded')).toEqual([]);
    expect(fixture.loop.pendingCount).toBe(0);
    expect(fixture.loop.oldestReadIndexRequestAt).toBe(Infinity);
  });

  it('forwards its pending writes to the new leader when it is deposed, before later writes of the same client', () => {
    const fixture = leader();
    fixture.receiveFromClient(increment(1), 700);
    fixture.receiveFromClient(renew(2), 700);
    fixture.receiveFromPeer({ type: 'raft', message: heartbeat(700, 2) }, 700);
    fixture.settle(700);
    expect(fixture.sent('forward')).toHaveLength(2);
    fixture.receiveFromClient(increment(3), 701);
    fixture.settle(701);
    expect(fixture.sent('forward')).toHaveLength(3);
  });

  it('keeps writes that arrive during a leadership transfer, and forwards them to the successor', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'stop' }, 610);
    fixture.receiveFromClient(increment(1), 610);
    fixture.receiveFromPeer(forward(3), 610);
    fixture.settle(610);
    expect(fixture.sent('forwarded')).toMatchObject([
      { results: [{ accepted: false, outcome: 'not-applied' }] },
    ]);
    const last = { index: 1, term: 1 };
    const head = { from: N2, to: N1, term: 2 };
    fixture.receiveRaft({ type: 'vote', ...head, lastLog: last, reason: 'transfer' }, 612);
    fixture.receiveRaft(
      {
        type: 'append',
        ...head,
        prevLog: last,
        entries: [],
        leaderCommit: 1,
        readSeq: 0,
        sentAt: 0,
        clusterTimeMs: 0,
        quorumWriteLatencyMs: 0,
      },
      613,
    );
    expect(fixture.sent('forward')).toHaveLength(1);
    expect(fixture.responses()).toEqual([]);
    expect(fixture.toClient.at(-1)).toEqual({ type: 'goodbye' });
  });

  it('continues to run briefly after a leadership transfer, so that followers learn the new leader', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'clientClosed', connection: 1 }, 610);
    fixture.loop.step({ type: 'stop' }, 610);
    fixture.settle(610);
    const last = { index: 1, term: 1 };
    const head = { from: N2, to: N1, term: 2 };
    fixture.receiveRaft({ type: 'vote', ...head, lastLog: last, reason: 'transfer' }, 612);
    fixture.receiveRaft(
      {
        type: 'append',
        ...head,
        prevLog: last,
        entries: [],
        leaderCommit: 1,
        readSeq: 0,
        sentAt: 0,
        clusterTimeMs: 0,
        quorumWriteLatencyMs: 0,
      },
      613,
    );
    fixture.receiveFromPeer(forward(4), 650);
    fixture.settle(650);
    expect(fixture.sent('forwarded')).toMatchObject([{ batch: 4, results: [{ accepted: false }] }]);
    expect(fixture.stopped).toBe(false);
    fixture.settle(713);
    expect(fixture.stopped).toBe(true);
  });

  it('tries the leadership transfer again while it is stopping if the successor does not take over', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'stop' }, 610);
    for (let now = 610; now <= 1_310; now += 50) fixture.acknowledge(1, now);
    const offers = fixture.sent('raft').filter(({ message }) => message.type === 'timeoutNow');
    // Twelve offers, one with each heartbeat, go to the first successor. After an election timeout, another
    // one is chosen.
    expect(offers.length).toBeGreaterThan(12);
    expect(fixture.stopped).toBe(false);
  });
});
