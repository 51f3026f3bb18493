import { describe, expect, it } from 'vitest';
import type { ClientMessage } from '../../../../src/wire/messages/client-protocol.ts';
import type { PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { ALL, bytes, put } from '../../kv/store.ts';
import { Bench, get, heartbeat, increment, N1, N2, renew } from './loop-bench.ts';
import { from } from './sender.ts';

const VOTERS = ['n1', 'n2', 'n3'];

function forward(batch: number): PeerMessage {
  const operation = encodeOperation({ type: 'increment', key: Uint8Array.of(1), by: 1n });
  return {
    type: 'forward',
    batch,
    requests: [{ session: 0n, sequence: 0, principal: 'user:ci', credential: '', operation }],
  };
}

function leader(): Bench {
  const bench = new Bench(VOTERS);
  bench.lead(600);
  expect(bench.loop.view.isLeader).toBe(true);
  return bench;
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
  it('stays the leader while the only messages from its follower are forwarded writes', () => {
    const bench = leader();
    for (let now = 650; now <= 3_000; now += 50) {
      bench.hear(forward(now), now);
      bench.settle(now);
    }
    expect(bench.loop.view.isLeader).toBe(true);
  });

  it('applies the configured weight of a principal to writes that a follower forwards', () => {
    const bench = new Bench(VOTERS, { principalWeights: new Map([['user:ci', 3]]) });
    bench.lead(600);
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
    bench.hear({ type: 'forward', batch: 1, requests }, 610);
    bench.settle(610);
    bench.acknowledge(bench.lastSent, 610);
    while (bench.loop.turn(610) <= 610);
    expect(bench.machine.tableOccupancies.fences.count).toBe(768);
  });

  it('does not lower its admission limit for reads because a client does not read its responses', () => {
    const bench = leader();
    const at = {
      minRevision: 0,
      timeoutMs: 1_000,
      query: { type: 'get', keys: [Uint8Array.of(1)] },
    } as const;
    bench.loop.step({ type: 'clientSlow', connection: 1, isSlow: true }, 610);
    for (let id = 1; id <= 700; id += 1) bench.say({ type: 'read', id, level: 'local', ...at }, 610);
    for (let now = 650; now <= 1_950; now += 50) bench.acknowledge(1, now);
    expect(bench.responses()).toHaveLength(700);
    bench.loop.step({ type: 'clientSlow', connection: 1, isSlow: false }, 1_960);
    for (let id = 701; id <= 1_400; id += 1) bench.say(get(id), 1_960);
    expect(bench.responses()).toHaveLength(700);
  });

  it('does not disconnect a client as idle while it is slow to read, only after it has caught up', () => {
    const bench = leader();
    bench.loop.step({ type: 'clientSlow', connection: 1, isSlow: true }, 610);
    for (let now = 650; now <= 60_000; now += 50) bench.acknowledge(1, now);
    bench.loop.step({ type: 'clientSlow', connection: 1, isSlow: false }, 60_010);
    for (let now = 60_050; now <= 90_000; now += 50) bench.acknowledge(1, now);
    expect(bench.closed).toEqual([]);
    for (let now = 90_050; now <= 105_100; now += 50) bench.acknowledge(1, now);
    expect(bench.closed).toEqual([1]);
  });

  it('does not disconnect an idle in-process client, such as an etcd client that waits for changes', () => {
    const bench = leader();
    bench.loop.step({ type: 'clientOpened', ...from(2), isLocal: true }, 610);
    for (let now = 650; now <= 45_100; now += 50) bench.acknowledge(1, now);
    expect(new Set(bench.closed)).toEqual(new Set([1]));
  });

  it('does not disconnect a slow client as idle after an earlier message from it is processed', () => {
    const bench = leader();
    bench.loop.step({ type: 'clientSlow', connection: 1, isSlow: true }, 610);
    bench.say({ type: 'ping', nonce: 1 }, 620);
    for (let now = 650; now <= 60_000; now += 50) bench.acknowledge(1, now);
    expect(bench.closed).toEqual([]);
  });

  it('does not lower its admission limit for reads because a client waits for future revisions', () => {
    const bench = leader();
    const query = { type: 'get' as const, keys: [Uint8Array.of(1)] };
    const ask = { type: 'read', level: 'linearizable', timeoutMs: 1_000, minRevision: 2 ** 50 } as const;
    for (let id = 1; id <= 700; id += 1) bench.say({ ...ask, id, query }, 610);
    for (let now = 650; now <= 1_950; now += 50) bench.acknowledge(1, now);
    expect(bench.responses()).toHaveLength(700);
    for (let id = 701; id <= 1_400; id += 1) bench.say(get(id), 1_960);
    expect(bench.responses()).toHaveLength(700);
  });

  it('answers only some of the slow reads in each turn, even if their results are small', () => {
    const bench = new Bench(VOTERS, { reads: { maxUs: 16 } });
    bench.lead(600);
    const scan = { type: 'scan', range: ALL, limit: 0, reverse: false, keysOnly: false } as const;
    const filter = { minModRevision: 1, maxModRevision: 1, minCreateRevision: 0, maxCreateRevision: 0 };
    const count = { type: 'historical', revision: 0, filter, read: { ...scan, countOnly: true } } as const;
    const pages = Array.from({ length: 30 }, () => ({ ...scan, countOnly: false }));
    const many = { type: 'txn', when: [], do: pages, otherwise: [] } as const;
    for (const query of [count, many]) {
      const before = bench.responses().length;
      const ask = { type: 'read', timeoutMs: 5_000, level: 'local', minRevision: 0, query } as const;
      for (let id = 1; id <= 20; id += 1) bench.say({ ...ask, id }, 610);
      expect(bench.responses().length - before).toBeLessThan(10);
      for (let turn = 0; turn < 20; turn += 1) bench.loop.turn(611);
      expect(bench.responses().length - before).toBe(20);
    }
  });

  it('has only a few large uncommitted writes in its log, and renewals do not wait for them', () => {
    const bench = new Bench(VOTERS, { maxUncommittedBytes: 64 * MIB });
    bench.lead(600);
    for (let id = 1; id <= 9; id += 1) bench.say(putOf(id, MIB), 610);
    bench.settle(610);
    const lastIndex = (): number => bench.raft.status().last.index;
    expect(lastIndex()).toBe(5);
    bench.say(renew(10), 620);
    bench.settle(670);
    expect(lastIndex()).toBe(6);
    bench.acknowledge(6, 680);
    for (let turn = 1; turn < 4; turn += 1) bench.loop.turn(680);
    expect([bench.responses().length, lastIndex()]).toEqual([5, 10]);
    bench.acknowledge(10, 690);
    bench.acknowledge(11, 700);
    for (let turn = 1; turn < 4; turn += 1) bench.loop.turn(700);
    expect(bench.responses()).toHaveLength(10);
  });

  it('applies a large amount of committed entries in parts, so that heartbeats are not delayed', () => {
    const bench = leader();
    const entries = 8;
    for (let id = 1; id <= entries; id += 1) {
      bench.say(increment(id), 610);
      bench.settle(610);
    }
    bench.acknowledge(1 + entries, 620);
    expect(bench.responses().length).toBeLessThan(entries);
    for (let turn = 1; turn < entries; turn += 1) bench.loop.turn(620);
    expect(bench.responses()).toHaveLength(entries);
  });

  it('tells a follower the log position of its write before the write is committed', () => {
    const bench = leader();
    bench.hear(forward(7), 610);
    bench.settle(610);
    const results = [{ accepted: true, term: 1, index: 2, ordinal: 0 }];
    expect(bench.sent('forwarded')).toEqual([{ type: 'forwarded', batch: 7, results }]);
  });

  it('returns the log positions of all forwarded writes at once, before they are applied', () => {
    const bench = new Bench(VOTERS, { maxUncommittedBytes: 64 * MIB });
    bench.lead(600);
    const almostAll = 4 * MIB - 10 * KIB;
    for (let id = 1; id <= 4; id += 1) bench.say(putOf(id, almostAll / 4), 610);
    bench.settle(610);
    const requests = [1, 2, 3].map(() => ({
      session: 0n,
      sequence: 0,
      principal: 'user:ci' as const,
      credential: '',
      operation: valueOf(20 * KIB),
    }));
    bench.hear({ type: 'forward', batch: 7, requests }, 620);
    bench.say(putOf(5, MIB), 620);
    bench.settle(620);
    const [response] = bench.sent('forwarded');
    expect(response?.results).toMatchObject([0, 1, 2].map((ordinal) => ({ accepted: true, ordinal })));
  });

  it('answers no write or read until a quorum has confirmed it', () => {
    const bench = leader();
    bench.say(increment(1), 610);
    bench.say(get(2), 610);
    bench.settle(610);
    expect(bench.responses()).toEqual([]);
    bench.acknowledge(2, 611);
    expect(bench.responses()).toHaveLength(2);
    expect(bench.responses()).toContainEqual(expect.objectContaining({ type: 'writeResponse', id: 1 }));
    expect(bench.responses()).toContainEqual(expect.objectContaining({ type: 'readResponse', id: 2 }));
  });

  it('does not answer the earlier requests of a follower after that follower has reconnected', () => {
    const bench = leader();
    bench.hear({ type: 'readIndex', batch: 1 }, 610);
    bench.settle(610);
    bench.hear(forward(1), 611);
    bench.loop.step({ type: 'peerDown', peer: N2, closed: true }, 611);
    bench.loop.step({ type: 'peerUp', peer: N2, client: '' }, 611);
    bench.settle(611);
    bench.acknowledge(2, 612);
    expect(bench.sent('readIndexResponse')).toEqual([]);
    expect(bench.sent('forwarded')).toEqual([]);
    expect(bench.loop.pendingCount).toBe(0);
    expect(bench.loop.oldestReadIndexRequestAt).toBe(Infinity);
  });

  it('forwards its pending writes to the new leader when it is deposed, before later writes of the same client', () => {
    const bench = leader();
    bench.say(increment(1), 700);
    bench.say(renew(2), 700);
    bench.hear({ type: 'raft', message: heartbeat(700, 2) }, 700);
    bench.settle(700);
    expect(bench.sent('forward')).toHaveLength(2);
    bench.say(increment(3), 701);
    bench.settle(701);
    expect(bench.sent('forward')).toHaveLength(3);
  });

  it('keeps writes that arrive during a leadership transfer, and forwards them to the successor', () => {
    const bench = leader();
    bench.loop.step({ type: 'stop' }, 610);
    bench.say(increment(1), 610);
    bench.hear(forward(3), 610);
    bench.settle(610);
    expect(bench.sent('forwarded')).toMatchObject([
      { results: [{ accepted: false, outcome: 'not-applied' }] },
    ]);
    const last = { index: 1, term: 1 };
    const head = { from: N2, to: N1, term: 2 };
    bench.hearRaft({ type: 'vote', ...head, last, reason: 'transfer' }, 612);
    bench.hearRaft(
      {
        type: 'append',
        ...head,
        prev: last,
        entries: [],
        commit: 1,
        readSeq: 0,
        sentAt: 0,
        clusterTimeMs: 0,
      },
      613,
    );
    expect(bench.sent('forward')).toHaveLength(1);
    expect(bench.responses()).toEqual([]);
    expect(bench.toClient.at(-1)).toEqual({ type: 'goodbye' });
  });

  it('continues to run briefly after a leadership transfer, so that followers learn the new leader', () => {
    const bench = leader();
    bench.loop.step({ type: 'clientClosed', connection: 1 }, 610);
    bench.loop.step({ type: 'stop' }, 610);
    bench.settle(610);
    const last = { index: 1, term: 1 };
    const head = { from: N2, to: N1, term: 2 };
    bench.hearRaft({ type: 'vote', ...head, last, reason: 'transfer' }, 612);
    bench.hearRaft(
      {
        type: 'append',
        ...head,
        prev: last,
        entries: [],
        commit: 1,
        readSeq: 0,
        sentAt: 0,
        clusterTimeMs: 0,
      },
      613,
    );
    bench.hear(forward(4), 650);
    bench.settle(650);
    expect(bench.sent('forwarded')).toMatchObject([{ batch: 4, results: [{ accepted: false }] }]);
    expect(bench.stopped).toBe(false);
    bench.settle(713);
    expect(bench.stopped).toBe(true);
  });

  it('tries the leadership transfer again while it is stopping if the successor does not take over', () => {
    const bench = leader();
    bench.loop.step({ type: 'stop' }, 610);
    for (let now = 610; now <= 1_310; now += 50) bench.acknowledge(1, now);
    const offers = bench.sent('raft').filter(({ message }) => message.type === 'timeoutNow');
    // Twelve offers, one with each heartbeat, go to the first successor. After an election timeout, another one is
    // chosen.
    expect(offers.length).toBeGreaterThan(12);
    expect(bench.stopped).toBe(false);
  });
});
