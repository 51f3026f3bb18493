import { describe, expect, test } from 'vitest';

import type { Operation } from '../../../../../src/kv/contract/operation-and-query-types.ts';
import { isImport, SPECS } from '../../../../../src/ops/index.ts';
import type { MemberId } from '../../../../../src/raft/contract/types.ts';
import {
  TRANSFER_RETRY_INTERVAL_MS,
  VOTER_UNAVAILABLE_AFTER_MS,
} from '../../../../../src/server/maintenance/space/pressure-tracker.ts';
import type { ClientMessage } from '../../../../../src/wire/messages/client-protocol.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../../src/wire/operations/operation-codec.ts';
import { OPERATIONS } from '../../../wire/samples.ts';
import { get, increment, LoopFixture, N1, N2 } from '../../loop/loop-fixture.ts';

const N3 = asMemberId('n3');
const VOTERS = ['n1', 'n2', 'n3'];
const HEARTBEAT_MS = 50;

function write(id: number, operation: Operation): ClientMessage {
  const encoded = encodeOperation(operation);
  return { type: 'write', id, timeoutMs: 5_000, session: 0n, sequence: 0, operation: encoded };
}

function says(fixture: LoopFixture, peer: MemberId, isLow: boolean, now: number): void {
  fixture.receiveFromPeer({ type: 'space', of: 'disk', isLow }, now, peer);
  fixture.settle(now);
}

function looks(fixture: LoopFixture, isLow: boolean, now: number): void {
  fixture.loop.step({ type: 'space', of: 'disk', isLow }, now);
  fixture.settle(now);
}

/** n1 is the leader and connected with n2 and n3. */
function leader(): LoopFixture {
  const fixture = new LoopFixture(VOTERS);
  fixture.becomeLeader(600);
  fixture.loop.step({ type: 'peerUp', peer: N3, client: '' }, 600);
  fixture.settle(600);
  return fixture;
}

/** Returns a leader whose followers are both short of space. */
function fullLeader(): LoopFixture {
  const fixture = leader();
  says(fixture, N2, true, 610);
  says(fixture, N3, true, 610);
  return fixture;
}

/** n1 leads five nodes. n2 has all its entries, and both are short of space. */
function shortLeaderOfFive(): LoopFixture {
  const fixture = new LoopFixture([...VOTERS, 'n4', 'n5']);
  for (const peer of [N2, N3]) fixture.loop.step({ type: 'peerUp', peer, client: '' }, 600);
  fixture.settle(600);
  const response = { to: N1, term: 1, granted: true };
  for (const from of [N2, N3]) {
    fixture.receiveRaft({ type: 'preVoteResponse', from, ...response, ahead: null }, 600);
  }
  for (const from of [N2, N3]) {
    fixture.receiveRaft({ type: 'voteResponse', from, ...response, clusterTime: null }, 600);
  }
  fixture.acknowledge(1, 600);
  says(fixture, N2, true, 610);
  looks(fixture, true, 610);
  return fixture;
}

function rejectedIds(fixture: LoopFixture): readonly number[] {
  return fixture.responses().flatMap((each) => (each.type === 'failed' ? [each.id] : []));
}

describe('while no majority has disk space, a leader', () => {
  test('rejects writes that add data before they enter the log, and says when to try again', () => {
    const fixture = fullLeader();
    const writes = fixture.writes.length;
    fixture.receiveFromClient(write(1, OPERATIONS.put), 620);
    fixture.receiveFromClient(increment(2), 620);
    fixture.receiveFromClient(write(3, OPERATIONS.txn), 620);
    fixture.loop.turn(620);
    const rejection = {
      code: 'NO_SPACE',
      outcome: 'not-applied',
      details: { leader: 'n1', retryAfterMs: 1_000 },
    };
    expect(fixture.responses()).toMatchObject([1, 2, 3].map((id) => ({ type: 'failed', id, ...rejection })));
    expect(fixture.responses()[0]).toMatchObject({ message: expect.stringContaining('(low: n2, n3)') });
    expect(fixture.writes).toHaveLength(writes);
  });

  test('grants only as many new leases as its memory allows', () => {
    const fixture = new LoopFixture(['n1'], {
      limits: { ...DEFAULT_LIMITS, clientMemoryBytes: 100 * 5 * 1_024 },
    });
    fixture.settle(600);
    const grant = (id: number): void => {
      fixture.receiveFromClient(write(id, { type: 'leaseGrant', id: 0n, ttlMs: 60_000 }), 610);
      fixture.settle(610);
    };
    for (let id = 1; id <= 101; id += 1) {
      looks(fixture, true, 610);
      grant(id);
    }
    expect(fixture.responses().at(-1)).toMatchObject({ id: 101, code: 'NO_SPACE' });
    looks(fixture, false, 610);
    grant(102);
    expect(fixture.machine.leaseCount).toBe(101);
  });

  test('accepts all other requests: deletes, existing counters, leases, sessions, compactions and reads', () => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.receiveFromClient(increment(1), 600);
    fixture.settle(600);
    looks(fixture, true, 610);
    expect(fixture.loop.space.rejection).not.toBeNull();
    // Sheddable operations add data, only a leader proposes an expiry, and an import needs an empty store.
    const others = Object.values(OPERATIONS).filter(
      (operation) =>
        !['sheddable', 'expiry'].includes(SPECS[operation.type].priority) && !isImport(operation),
    );
    const counter: Operation = { type: 'increment', key: Uint8Array.of(1), by: 1n };
    const operations = [...others, counter];
    operations.forEach((operation, place) => fixture.receiveFromClient(write(2 + place, operation), 620));
    fixture.receiveFromClient(get(50), 620);
    fixture.settle(620);
    while (fixture.loop.turn(670) === 670);
    expect(rejectedIds(fixture)).toEqual([]);
    expect(fixture.responses()).toHaveLength(1 + operations.length + 1);
  });

  test('rejects the records of an import, which could fill the disk or the memory like any write', () => {
    const fixture = fullLeader();
    fixture.receiveFromClient(write(1, OPERATIONS.importBatch), 620);
    fixture.settle(620);
    expect(fixture.responses()).toMatchObject([{ type: 'failed', code: 'NO_SPACE' }]);
  });

  test('also rejects forwarded writes, and the follower informs its client', () => {
    const fixture = fullLeader();
    const operation = encodeOperation(OPERATIONS.put);
    fixture.receiveFromPeer(
      {
        type: 'forward',
        maxDelayMs: 0,
        batch: 7,
        requests: [{ session: 0n, sequence: 0, principal: 'user:ci', credential: '', operation }],
      },
      620,
    );
    fixture.settle(620);
    const [response] = fixture.sent('forwarded');
    expect(response).toMatchObject({ batch: 7, results: [{ code: 'NO_SPACE', outcome: 'not-applied' }] });

    const follower = new LoopFixture(VOTERS);
    follower.becomeFollower(10);
    follower.receiveFromClient(write(1, OPERATIONS.put), 10);
    follower.settle(10);
    follower.receiveFromPeer({ type: 'forwarded', batch: 1, results: response?.results ?? [] }, 11);
    follower.settle(11);
    expect(follower.responses()).toMatchObject([
      { id: 1, code: 'NO_SPACE', outcome: 'not-applied', details: { retryAfterMs: 1_000 } },
    ]);
  });

  test('accepts writes again as soon as one of the nodes has space', () => {
    const fixture = fullLeader();
    says(fixture, N3, false, 620);
    fixture.receiveFromClient(increment(1), 620);
    fixture.settle(620);
    expect(rejectedIds(fixture)).toEqual([]);
    expect(fixture.loop.space.membersUnderPressure).toEqual(['n2']);
  });

  test('counts its own disk among those that are low on space', () => {
    const fixture = leader();
    looks(fixture, true, 610);
    expect(fixture.loop.space.rejection).toBeNull();
    says(fixture, N3, true, 610);
    expect(fixture.loop.space.rejection).toContain('(low: n1, n3)');
  });
});

test('writes are rejected when two of four nodes are low on space, because the other two are not a quorum', () => {
  const fixture = new LoopFixture([...VOTERS, 'n4']);
  for (const peer of [N2, N3]) fixture.loop.step({ type: 'peerUp', peer, client: '' }, 10);
  says(fixture, N2, true, 10);
  expect(fixture.loop.space.rejection).toBeNull();
  says(fixture, N3, true, 10);
  expect(fixture.loop.space.rejection).not.toBeNull();
});

describe('low disk space', () => {
  test('is reported to all nodes after each check', () => {
    const fixture = leader();
    looks(fixture, true, 610);
    looks(fixture, true, 1_610);
    looks(fixture, false, 2_610);
    expect(fixture.sent('space').map(({ isLow }) => isLow)).toEqual([true, true, true, true, false, false]);
  });

  test('is remembered for a disconnected node until it returns and no longer reports it', () => {
    const fixture = fullLeader();
    fixture.loop.step({ type: 'peerDown', peer: N3, closed: true }, 620);
    fixture.settle(620);
    expect(fixture.loop.space.membersUnderPressure).toEqual(['n2', 'n3']);
    fixture.loop.step({ type: 'peerUp', peer: N3, client: '' }, 700);
    says(fixture, N2, true, 1_700);
    expect(fixture.loop.space.membersUnderPressure).toEqual(['n2']);
    expect(fixture.loop.space.rejection).toBeNull();
  });

  test('is forgotten for a node that has left the cluster', () => {
    const fixture = fullLeader();
    const membership = { voters: [N1, N2], outgoing: [], learners: [] };
    fixture.loop.step({ type: 'reconfigure', membership }, 620);
    fixture.settle(620);
    fixture.acknowledge(2, 630);
    fixture.acknowledge(3, 640);
    fixture.settle(1_700);
    expect(fixture.raft.status().membership).toEqual(membership);
    expect(fixture.loop.space.membersUnderPressure).toEqual(['n2']);
  });

  test('is assumed for a long disconnected node if another node is short, so that writes are rejected', () => {
    const fixture = leader();
    says(fixture, N2, true, 610);
    fixture.loop.step({ type: 'peerDown', peer: N3, closed: true }, 700);
    const rejections = [0, VOTER_UNAVAILABLE_AFTER_MS - 1, VOTER_UNAVAILABLE_AFTER_MS].map((afterMs) => {
      says(fixture, N2, true, 700 + afterMs);
      return fixture.loop.space.rejection;
    });
    expect(rejections).toEqual([null, null, expect.stringContaining('(low: n2, not connected: n3)')]);
  });

  test('is not assumed for a disconnected node while no other node is low on space', () => {
    const fixture = leader();
    fixture.loop.step({ type: 'peerDown', peer: N3, closed: true }, 700);
    fixture.settle(700 + 2 * VOTER_UNAVAILABLE_AFTER_MS);
    expect(fixture.loop.space.rejection).toBeNull();
  });
});

/**
 * Continues as a leader that is short of space, while n2 acknowledges all entries. Returns how often
 * leadership was offered so far.
 */
function offersWhileShort(fixture: LoopFixture, fromMs: number, untilMs: number): number {
  for (let now = fromMs; now <= untilMs; now += HEARTBEAT_MS) {
    if ((now - fromMs) % 1_000 === 0) looks(fixture, true, now);
    fixture.acknowledge(1, now);
  }
  return fixture.sent('raft').filter(({ message }) => message.type === 'timeoutNow').length;
}

describe('a leader that is low on space itself', () => {
  test('transfers leadership to a node with enough space, and tries again if that node does not take over', () => {
    const fixture = leader();
    const once = offersWhileShort(fixture, 610, 610 + TRANSFER_RETRY_INTERVAL_MS - HEARTBEAT_MS);
    // One attempt is repeated with each heartbeat for an election timeout.
    expect(once).toBeGreaterThan(0);
    expect(once).toBeLessThanOrEqual(13);
    expect(
      offersWhileShort(fixture, 610 + TRANSFER_RETRY_INTERVAL_MS, 710 + TRANSFER_RETRY_INTERVAL_MS),
    ).toBeGreaterThan(once);
  });

  test('remains the leader if the other nodes are low on space too', () => {
    const fixture = fullLeader();
    expect(offersWhileShort(fixture, 620, 2_620)).toBe(0);
  });

  test('does not hand over to a node that is low on space too, however long its log is', () => {
    const fixture = shortLeaderOfFive();
    expect(fixture.raft.status()).toMatchObject({ role: 'leader', transferTarget: N3 });
  });

  test('keeps its clients until the leadership transfer is complete if it is stopped during a leadership transfer', () => {
    const fixture = shortLeaderOfFive();
    says(fixture, N2, false, 615);
    fixture.loop.step({ type: 'stop' }, 620);
    fixture.settle(620);
    expect(fixture.raft.status().transferTarget).toBe(N2);
    expect(fixture.toClient.map(({ type }) => type)).not.toContain('goodbye');
  });
});

test('the cluster can do without a node only if the other connected nodes with enough space are a majority', () => {
  const fixture = leader();
  expect(fixture.loop.space.hasQuorumWithoutSelf).toBe(true);
  says(fixture, N3, true, 610);
  expect(fixture.loop.space.hasQuorumWithoutSelf).toBe(false);
  says(fixture, N3, false, 620);
  expect(fixture.loop.space.hasQuorumWithoutSelf).toBe(true);
  fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, 620);
  expect(fixture.loop.space.hasQuorumWithoutSelf).toBe(false);
});

describe('memory pressure', () => {
  test('makes the leader reject writes as low disk space does, and the rejection mentions memory', () => {
    const fixture = leader();
    fixture.receiveFromPeer({ type: 'space', of: 'memory', isLow: true }, 611, N2);
    fixture.receiveFromPeer({ type: 'space', of: 'disk', isLow: true }, 611, N2);
    fixture.receiveFromPeer({ type: 'space', of: 'memory', isLow: true }, 611, N3);
    fixture.loop.turn(611);
    expect(fixture.loop.space.rejection).toBe('too few nodes have enough disk space or memory (low: n2, n3)');
    expect([fixture.loop.space.membersLowOn('disk'), fixture.loop.space.membersLowOn('memory')]).toEqual([
      [N2],
      [N2, N3],
    ]);
    fixture.receiveFromPeer({ type: 'space', of: 'disk', isLow: false }, 612, N2);
    fixture.loop.turn(1_612);
    expect(fixture.loop.space.rejection).toContain('have enough memory');
    fixture.receiveFromPeer({ type: 'space', of: 'memory', isLow: false }, 1_613, N2);
    fixture.loop.turn(2_613);
    expect(fixture.loop.space.rejection).toBeNull();
  });
});
