import { describe, expect, test } from 'vitest';
import { DEFAULT_LIMITS } from '../../../../../src/wire/defaults.ts';
import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import {
  GONE_AFTER_MS,
  TRANSFER_RETRY_MS,
} from '../../../../../src/server/maintenance/space/shortage-tracker.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { OPERATIONS } from '../../../wire/samples.ts';
import { Bench, get, increment, N1, N2 } from '../../loop/loop-bench.ts';

const N3 = asMemberId('n3');
const VOTERS = ['n1', 'n2', 'n3'];
const HEARTBEAT_MS = 50;

function write(id: number, operation: Operation): ClientMessage {
  const encoded = encodeOperation(operation);
  return { type: 'write', id, timeoutMs: 5_000, session: 0n, sequence: 0, operation: encoded };
}

function says(bench: Bench, peer: MemberId, isShort: boolean, now: number): void {
  bench.hear({ type: 'space', of: 'disk', isShort }, now, peer);
  bench.settle(now);
}

function looks(bench: Bench, isShort: boolean, now: number): void {
  bench.loop.step({ type: 'space', of: 'disk', isShort }, now);
  bench.settle(now);
}

/** n1 is the leader and connected with n2 and n3. */
function leader(): Bench {
  const bench = new Bench(VOTERS);
  bench.lead(600);
  bench.loop.step({ type: 'peerUp', peer: N3, client: '' }, 600);
  bench.settle(600);
  return bench;
}

/** Returns a leader whose followers are both short of space. */
function fullLeader(): Bench {
  const bench = leader();
  says(bench, N2, true, 610);
  says(bench, N3, true, 610);
  return bench;
}

/** n1 leads five nodes. n2 has all its entries, and both are short of space. */
function shortLeaderOfFive(): Bench {
  const bench = new Bench([...VOTERS, 'n4', 'n5']);
  for (const peer of [N2, N3]) bench.loop.step({ type: 'peerUp', peer, client: '' }, 600);
  bench.settle(600);
  const response = { to: N1, term: 1, granted: true };
  for (const from of [N2, N3])
    bench.hearRaft({ type: 'preVoteResponse', from, ...response, ahead: null }, 600);
  for (const from of [N2, N3])
    bench.hearRaft({ type: 'voteResponse', from, ...response, clusterTime: null }, 600);
  bench.acknowledge(1, 600);
  says(bench, N2, true, 610);
  looks(bench, true, 610);
  return bench;
}

function rejectedIds(bench: Bench): readonly number[] {
  return bench.responses().flatMap((each) => (each.type === 'failed' ? [each.id] : []));
}

describe('while no majority has disk space, a leader', () => {
  test('rejects writes that add data before they enter the log, and says when to try again', () => {
    const bench = fullLeader();
    const writes = bench.writes.length;
    bench.say(write(1, OPERATIONS.put), 620);
    bench.say(increment(2), 620);
    bench.say(write(3, OPERATIONS.txn), 620);
    bench.loop.turn(620);
    const rejection = {
      code: 'NO_SPACE',
      outcome: 'not-applied',
      details: { leader: 'n1', retryAfterMs: 1_000 },
    };
    expect(bench.responses()).toMatchObject([1, 2, 3].map((id) => ({ type: 'failed', id, ...rejection })));
    expect(bench.responses()[0]).toMatchObject({ message: expect.stringContaining('(short: n2, n3)') });
    expect(bench.writes).toHaveLength(writes);
  });

  test('grants only as many new leases as its memory allows', () => {
    const bench = new Bench(['n1'], { limits: { ...DEFAULT_LIMITS, clientMemoryBytes: 100 * 5 * 1_024 } });
    bench.settle(600);
    const grant = (id: number): void => {
      bench.say(write(id, { type: 'leaseGrant', id: 0n, ttlMs: 60_000 }), 610);
      bench.settle(610);
    };
    for (let id = 1; id <= 101; id += 1) {
      looks(bench, true, 610);
      grant(id);
    }
    expect(bench.responses().at(-1)).toMatchObject({ id: 101, code: 'NO_SPACE' });
    looks(bench, false, 610);
    grant(102);
    expect(bench.machine.leaseCount).toBe(101);
  });

  test('accepts all other requests: deletes, existing counters, leases, sessions, compactions and reads', () => {
    const bench = new Bench(['n1']);
    bench.settle(600);
    bench.say(increment(1), 600);
    bench.settle(600);
    looks(bench, true, 610);
    expect(bench.loop.space.rejection).not.toBeNull();
    const {
      put: _put,
      txn: _txn,
      queuePush: _push,
      leaseExpire: _own,
      sessionExpire: _too,
      keyExpire: _keys,
      ...rest
    } = OPERATIONS;
    const {
      importBegin: _begin,
      importBatch: _batch,
      importFinish: _finish,
      importAbort: _abort,
      ...others
    } = rest;
    const counter: Operation = { type: 'increment', key: Uint8Array.of(1), by: 1n };
    const operations = Object.values({ ...others, increment: counter });
    operations.forEach((operation, place) => bench.say(write(2 + place, operation), 620));
    bench.say(get(50), 620);
    bench.settle(620);
    while (bench.loop.turn(670) === 670);
    expect(rejectedIds(bench)).toEqual([]);
    expect(bench.responses()).toHaveLength(1 + operations.length + 1);
  });

  test('rejects the records of an import, which could fill the disk or the memory like any write', () => {
    const bench = fullLeader();
    bench.say(write(1, OPERATIONS.importBatch), 620);
    bench.settle(620);
    expect(bench.responses()).toMatchObject([{ type: 'failed', code: 'NO_SPACE' }]);
  });

  test('also rejects forwarded writes, and the follower informs its client', () => {
    const bench = fullLeader();
    const operation = encodeOperation(OPERATIONS.put);
    bench.hear(
      {
        type: 'forward',
        batch: 7,
        requests: [{ session: 0n, sequence: 0, principal: 'user:ci', credential: '', operation }],
      },
      620,
    );
    bench.settle(620);
    const [response] = bench.sent('forwarded');
    expect(response).toMatchObject({ batch: 7, results: [{ code: 'NO_SPACE', outcome: 'not-applied' }] });

    const follower = new Bench(VOTERS);
    follower.follow(10);
    follower.say(write(1, OPERATIONS.put), 10);
    follower.settle(10);
    follower.hear({ type: 'forwarded', batch: 1, results: response?.results ?? [] }, 11);
    follower.settle(11);
    expect(follower.responses()).toMatchObject([
      { id: 1, code: 'NO_SPACE', outcome: 'not-applied', details: { retryAfterMs: 1_000 } },
    ]);
  });

  test('accepts writes again as soon as one of the nodes has space', () => {
    const bench = fullLeader();
    says(bench, N3, false, 620);
    bench.say(increment(1), 620);
    bench.settle(620);
    expect(rejectedIds(bench)).toEqual([]);
    expect(bench.loop.space.shortMembers).toEqual(['n2']);
  });

  test('counts its own disk among those that are short of space', () => {
    const bench = leader();
    looks(bench, true, 610);
    expect(bench.loop.space.rejection).toBeNull();
    says(bench, N3, true, 610);
    expect(bench.loop.space.rejection).toContain('(short: n1, n3)');
  });
});

test('writes are rejected when two of four nodes are short of space, because the other two are no majority', () => {
  const bench = new Bench([...VOTERS, 'n4']);
  for (const peer of [N2, N3]) bench.loop.step({ type: 'peerUp', peer, client: '' }, 10);
  says(bench, N2, true, 10);
  expect(bench.loop.space.rejection).toBeNull();
  says(bench, N3, true, 10);
  expect(bench.loop.space.rejection).not.toBeNull();
});

describe('a shortage of disk space', () => {
  test('is reported to all nodes after each check', () => {
    const bench = leader();
    looks(bench, true, 610);
    looks(bench, true, 1_610);
    looks(bench, false, 2_610);
    expect(bench.sent('space').map(({ isShort }) => isShort)).toEqual([true, true, true, true, false, false]);
  });

  test('is remembered for a disconnected node until it returns and no longer reports it', () => {
    const bench = fullLeader();
    bench.loop.step({ type: 'peerDown', peer: N3, closed: true }, 620);
    bench.settle(620);
    expect(bench.loop.space.shortMembers).toEqual(['n2', 'n3']);
    bench.loop.step({ type: 'peerUp', peer: N3, client: '' }, 700);
    says(bench, N2, true, 1_700);
    expect(bench.loop.space.shortMembers).toEqual(['n2']);
    expect(bench.loop.space.rejection).toBeNull();
  });

  test('is forgotten for a node that has left the cluster', () => {
    const bench = fullLeader();
    const membership = { voters: [N1, N2], outgoing: [], learners: [] };
    bench.loop.step({ type: 'reconfigure', membership }, 620);
    bench.settle(620);
    bench.acknowledge(2, 630);
    bench.acknowledge(3, 640);
    bench.settle(1_700);
    expect(bench.raft.status().membership).toEqual(membership);
    expect(bench.loop.space.shortMembers).toEqual(['n2']);
  });

  test('is assumed for a long disconnected node if another node is short, so that writes are rejected', () => {
    const bench = leader();
    says(bench, N2, true, 610);
    bench.loop.step({ type: 'peerDown', peer: N3, closed: true }, 700);
    const rejections = [0, GONE_AFTER_MS - 1, GONE_AFTER_MS].map((afterMs) => {
      says(bench, N2, true, 700 + afterMs);
      return bench.loop.space.rejection;
    });
    expect(rejections).toEqual([null, null, expect.stringContaining('(short: n2, not connected: n3)')]);
  });

  test('is not assumed for a disconnected node while no other node is short of space', () => {
    const bench = leader();
    bench.loop.step({ type: 'peerDown', peer: N3, closed: true }, 700);
    bench.settle(700 + 2 * GONE_AFTER_MS);
    expect(bench.loop.space.rejection).toBeNull();
  });
});

/**
 * Continues as a leader that is short of space, while n2 acknowledges all entries. Returns how often leadership was
 * offered so far.
 */
function offersWhileShort(bench: Bench, fromMs: number, untilMs: number): number {
  for (let now = fromMs; now <= untilMs; now += HEARTBEAT_MS) {
    if ((now - fromMs) % 1_000 === 0) looks(bench, true, now);
    bench.acknowledge(1, now);
  }
  return bench.sent('raft').filter(({ message }) => message.type === 'timeoutNow').length;
}

describe('a leader that is short of space itself', () => {
  test('transfers leadership to a node with enough space, and tries again if that node does not take over', () => {
    const bench = leader();
    const once = offersWhileShort(bench, 610, 610 + TRANSFER_RETRY_MS - HEARTBEAT_MS);
    // One attempt is repeated with each heartbeat for an election timeout.
    expect(once).toBeGreaterThan(0);
    expect(once).toBeLessThanOrEqual(13);
    expect(offersWhileShort(bench, 610 + TRANSFER_RETRY_MS, 710 + TRANSFER_RETRY_MS)).toBeGreaterThan(once);
  });

  test('remains the leader if the other nodes are short of space too', () => {
    const bench = fullLeader();
    expect(offersWhileShort(bench, 620, 2_620)).toBe(0);
  });

  test('does not hand over to a node that is short of space too, however long its log is', () => {
    const bench = shortLeaderOfFive();
    expect(bench.raft.status()).toMatchObject({ role: 'leader', transferTarget: N3 });
  });

  test('keeps its clients until the leadership transfer is complete if it is stopped during a leadership transfer', () => {
    const bench = shortLeaderOfFive();
    says(bench, N2, false, 615);
    bench.loop.step({ type: 'stop' }, 620);
    bench.settle(620);
    expect(bench.raft.status().transferTarget).toBe(N2);
    expect(bench.toClient.map(({ type }) => type)).not.toContain('goodbye');
  });
});

test('the cluster can do without a node only if the other connected nodes with enough space are a majority', () => {
  const bench = leader();
  expect(bench.loop.space.hasQuorumWithoutSelf).toBe(true);
  says(bench, N3, true, 610);
  expect(bench.loop.space.hasQuorumWithoutSelf).toBe(false);
  says(bench, N3, false, 620);
  expect(bench.loop.space.hasQuorumWithoutSelf).toBe(true);
  bench.loop.step({ type: 'peerDown', peer: N2, closed: true }, 620);
  expect(bench.loop.space.hasQuorumWithoutSelf).toBe(false);
});

describe('a shortage of memory', () => {
  test('makes the leader reject writes as a disk shortage does, and the rejection mentions memory', () => {
    const bench = leader();
    bench.hear({ type: 'space', of: 'memory', isShort: true }, 611, N2);
    bench.hear({ type: 'space', of: 'disk', isShort: true }, 611, N2);
    bench.hear({ type: 'space', of: 'memory', isShort: true }, 611, N3);
    bench.loop.turn(611);
    expect(bench.loop.space.rejection).toBe('too few nodes have enough disk space or memory (short: n2, n3)');
    expect([bench.loop.space.membersShortOf('disk'), bench.loop.space.membersShortOf('memory')]).toEqual([
      [N2],
      [N2, N3],
    ]);
    bench.hear({ type: 'space', of: 'disk', isShort: false }, 612, N2);
    bench.loop.turn(1_612);
    expect(bench.loop.space.rejection).toContain('have enough memory');
    bench.hear({ type: 'space', of: 'memory', isShort: false }, 1_613, N2);
    bench.loop.turn(2_613);
    expect(bench.loop.space.rejection).toBeNull();
  });
});
