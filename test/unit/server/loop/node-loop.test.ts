import { describe, expect, it } from 'vitest';

import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { HEALTHY } from '../../../../src/raft/contract/message.ts';
import type { LoopEvent } from '../../../../src/server/contract/loop-types.ts';
import { readyStateOf } from '../../../../src/server/status/readiness.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { nodeId } from '../../storage/log-calls.ts';
import {
  get,
  HEARTBEAT_MS,
  heartbeat,
  increment,
  LoopFixture,
  N1,
  N2,
  renew,
  write,
} from './loop-fixture.ts';

/** Delivers an append of n2, the leader of the term, with entries that follow the log of n1. */
function told(
  fixture: LoopFixture,
  now: number,
  term: number,
  entries: readonly Entry[],
  commit: number,
): void {
  const { last } = fixture.raft.status();
  const message = {
    type: 'append',
    from: N2,
    to: N1,
    term,
    prevLog: last,
    entries,
    leaderCommit: commit,
  } as const;
  fixture.receiveRaft(
    { ...message, readSeq: 0, sentAt: now, clusterTimeMs: 0, quorumWriteLatencyMs: 0 },
    now,
  );
}

const add = (key: number) => ({ type: 'increment', key: Uint8Array.of(key), by: 1n }) as const;
const noop = (index: number, term: number): Entry => ({ kind: 'noop', index, term, termId: 0 });

/** Returns a restarted node with three entries, of which it knows two to be committed. */
function survivor(): LoopFixture {
  const fixture = new LoopFixture(['n1', 'n2', 'n3']);
  fixture.becomeFollower(10);
  told(fixture, 20, 1, [noop(1, 1), noop(2, 1), noop(3, 1)], 2);
  expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).toBe('ready');
  return fixture;
}

describe('entries that the last leader committed without informing anyone', () => {
  it('must be applied by the next leader before it is ready', () => {
    const fixture = survivor();
    let now = 20;
    while (fixture.raft.status().role === 'follower') now = fixture.settle(now);
    fixture.receiveRaft(
      { type: 'preVoteResponse', from: N2, to: N1, term: 2, granted: true, ahead: null },
      now,
    );
    fixture.receiveRaft(
      { type: 'voteResponse', from: N2, to: N1, term: 2, granted: true, clusterTime: null },
      now,
    );
    expect(fixture.raft.status()).toMatchObject({ role: 'leader', lastApplied: 2 });
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).not.toBe('ready');
    const response = {
      type: 'appendResponse',
      health: HEALTHY,
      from: N2,
      to: N1,
      term: 2,
      readSeq: 0,
      sentAt: now,
    } as const;
    fixture.receiveRaft({ ...response, result: { accepted: true, matchIndex: 4 } }, now);
    expect(fixture.raft.status().lastApplied).toBe(4);
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).toBe('ready');
  });

  it('must be applied by the followers of the next leader before they are ready', () => {
    const fixture = survivor();
    told(fixture, 2_000, 2, [noop(4, 2)], 2);
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).not.toBe('ready');
    told(fixture, 2_010, 2, [], 4);
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).toBe('ready');
  });
});

describe('a follower', () => {
  const N3 = nodeId('n3');
  const N4 = nodeId('n4');
  const FORMER = nodeId('n0');
  const NEW = [N1, N2, N3];
  const OLD = [FORMER, N2, N3];
  const learner = { voters: OLD, outgoing: [], learners: [N1] };
  const joint = { voters: NEW, outgoing: OLD, learners: [] };
  const final = { ...joint, outgoing: [] };

  it.each([
    ['is a learner', [learner], 2, false],
    ['has its vote in an uncommitted joint membership', [learner, joint], 2, false],
    ['has its vote in a committed joint membership', [learner, joint], 3, false],
    ['has its vote in an uncommitted final membership', [learner, joint, final], 3, false],
    ['has its vote in a committed final membership', [learner, joint, final], 4, true],
    ['votes before and after a change', [{ voters: [...NEW, N4], outgoing: NEW, learners: [] }], 2, true],
    ['is being removed', [{ voters: [N2, N3], outgoing: NEW, learners: [] }], 1, false],
  ])('is ready only with a committed vote; here it %s', (_what, memberships, committed, isReady) => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    const changes = memberships.map(
      (membership, at): Entry => ({ kind: 'membership', index: at + 2, term: 1, membership }),
    );
    told(fixture, 20, 1, [noop(1, 1), ...changes], committed);
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft }) === 'ready').toBe(isReady);
  });

  it('is not ready while it lacks entries that its leader has committed', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    const append = (entries: readonly Entry[], at: number): void => {
      const prev = { index: (entries[0]?.index ?? 6) - 1, term: entries[0]?.index === 1 ? 0 : 1 };
      const message = {
        type: 'append',
        from: N2,
        to: N1,
        term: 1,
        prevLog: prev,
        entries,
        leaderCommit: 5,
      } as const;
      fixture.receiveRaft(
        { ...message, readSeq: 0, sentAt: at, clusterTimeMs: 0, quorumWriteLatencyMs: 0 },
        at,
      );
    };
    const entries = [1, 2, 3, 4, 5].map((index) => ({ kind: 'noop', index, term: 1, termId: 0 }) as const);
    append([], 20);
    append(entries.slice(0, 3), 30);
    expect(fixture.raft.status()).toMatchObject({ commitIndex: 3, lastApplied: 3, leaderCommit: 5 });
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).not.toBe('ready');
    append(entries.slice(3), 40);
    expect(fixture.raft.status()).toMatchObject({ commitIndex: 5, lastApplied: 5, leaderCommit: 5 });
    expect(readyStateOf({ isCatchingUp: false, raft: fixture.raft })).toBe('ready');
  });
});

describe('a leader that returns a wrong log position for a write', () => {
  it('is rejected by the follower, which responds to the write with the outcome unknown', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1), 20);
    fixture.settle(20);
    const [{ batch } = { batch: 0 }] = fixture.sent('forward');
    const results = [{ accepted: true, term: 1, index: 1, ordinal: 7 }] as const;
    fixture.receiveFromPeer({ type: 'forwarded', batch, results }, 30);
    told(fixture, 40, 1, [noop(1, 1)], 1);
    expect(fixture.responses()).toMatchObject([{ type: 'failed', id: 1, outcome: 'unknown' }]);
    expect(fixture.sent('reject')).toMatchObject([{ code: 'FRAME_INVALID' }]);
  });
});

describe('a request whose id is already in flight', () => {
  it.for([
    ['write', increment(1)],
    ['read', get(1)],
  ] as const)('closes the connection, and no later request of its frame is executed: %s', ([, duplicate]) => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    const messages = [increment(1), duplicate, increment(2)];

    fixture.loop.step({ type: 'clientMessages', connection: 1, messages }, 20);
    fixture.settle(20);

    expect(fixture.responses()).toMatchObject([{ type: 'failed', id: 0, code: 'FRAME_INVALID' }]);
    expect(fixture.sent('forward').flatMap(({ requests }) => requests)).toHaveLength(1);
  });
});

describe('a follower that lags far behind', () => {
  it('removes reads that have timed out, however long it takes to catch up', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    for (let id = 1; id <= 500; id += 1) {
      const now = 10 + 2 * id;
      fixture.receiveFromClient(get(id, 1), now);
      fixture.settle(now);
      fixture.receiveFromPeer({ type: 'readIndexResponse', batch: id, index: 1_000 }, now);
      if (id % 20 === 0) fixture.receiveRaft(heartbeat(now, 1), now);
    }
    fixture.settle(1_020);
    expect(fixture.loop.openRequests).toBe(0);
    expect(fixture.loop.pendingCount).toBeLessThan(100);
  });
});

describe('a node that was paused between receiving a message and its turn', () => {
  it('starts no election as a follower before it has read the messages that arrived during the pause', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    for (let now = 50; now < 1_000; now += HEARTBEAT_MS) fixture.receiveRaft(heartbeat(now, 1), now);
    fixture.receiveFromPeer({ type: 'raft', message: heartbeat(1_000, 1) }, 1_000);
    fixture.loop.step({ type: 'paused', forMs: 580 }, 1_580);
    fixture.settle(1_580);
    expect(fixture.loop.view.leader).toBe(N2);
  });

  it('does not step down as the leader before it has read the responses that arrived during the pause', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeLeader(600);
    for (let now = 650; now < 1_000; now += HEARTBEAT_MS) fixture.acknowledge(1, now);
    const result = { accepted: true, matchIndex: 1 } as const;
    const response = {
      type: 'appendResponse',
      health: HEALTHY,
      from: N2,
      to: N1,
      term: 1,
      result,
      readSeq: 0,
      sentAt: 980,
    } as const;
    fixture.receiveFromPeer({ type: 'raft', message: response }, 1_000);
    fixture.loop.step({ type: 'paused', forMs: 590 }, 1_590);
    fixture.settle(1_590);
    expect(fixture.loop.view.isLeader).toBe(true);
  });
});

describe('a single node', () => {
  it('elects itself, responds to a write when it is applied, and then a read that includes it', () => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.receiveFromClient(increment(1), 600);
    fixture.settle(600);
    fixture.receiveFromClient(get(2), 600);
    fixture.settle(600);
    const [written, response] = fixture.responses();
    expect(written).toMatchObject({ type: 'writeResponse', id: 1, response: { value: 1n, revision: 2 } });
    expect(response).toMatchObject({ type: 'readResponse', id: 2, level: 'linearizable', ageMs: 0 });
  });

  it('reports the position of the last applied entry, and keeps no responses', () => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.receiveFromClient(increment(1), 600);
    fixture.settle(600);
    expect(fixture.loop.applier.applied).toStrictEqual({ index: 2, term: 1 });
  });

  it('acknowledges nothing while its disk is busy', () => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.receiveFromClient(increment(1), 600);
    fixture.loop.turn(600);
    expect(fixture.responses()).toEqual([]);
    fixture.settle(600);
    expect(fixture.responses()).toHaveLength(1);
  });

  it('measures the latency of writes, except those whose client disconnected before the response', () => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.receiveFromClient(increment(1), 600);
    fixture.settle(607);
    expect(fixture.meters.writes).toMatchObject({ count: 1, sumMs: 7 });
    fixture.receiveFromClient(increment(2), 610);
    fixture.loop.step({ type: 'clientClosed', connection: 1 }, 620);
    fixture.settle(620);
    expect(fixture.meters.writes).toMatchObject({ count: 1, sumMs: 7 });
  });

  it('informs its clients when it stops, and exits when the last one has disconnected', () => {
    const fixture = new LoopFixture(['n1']);
    fixture.settle(600);
    fixture.loop.step({ type: 'stop' }, 600);
    fixture.settle(600);
    expect(fixture.toClient.at(-1)).toEqual({ type: 'goodbye' });
    expect(fixture.stopped).toBe(false);
    fixture.loop.step({ type: 'clientClosed', connection: 1 }, 601);
    fixture.settle(601);
    expect(fixture.stopped).toBe(true);
  });
});

describe('a follower', () => {
  it('sends its term in a read index request, and a later read gets a request of its own', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10, 3);
    fixture.receiveFromClient(get(1), 10);
    fixture.settle(10);
    fixture.receiveFromClient(get(2), 11);
    fixture.settle(11);
    expect(fixture.sent('readIndex')).toEqual([
      { type: 'readIndex', batch: 1, term: 3 },
      { type: 'readIndex', batch: 2, term: 3 },
    ]);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 1, index: 0 }, 12);
    fixture.settle(12);
    expect(fixture.responses()).toMatchObject([{ type: 'readResponse', id: 1 }]);
  });

  it('repeats a read index request in a new term, and ignores a late response to the old request', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(get(1), 10);
    fixture.settle(10);
    fixture.becomeFollower(11, 2);
    expect(fixture.sent('readIndex').map(({ batch }) => batch)).toEqual([1, 2]);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 1, index: 0 }, 12);
    fixture.settle(12);
    expect(fixture.responses()).toEqual([]);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 2, index: 0 }, 13);
    fixture.settle(13);
    expect(fixture.responses()).toMatchObject([{ type: 'readResponse', id: 1 }]);
  });

  it.each<[string, LoopEvent]>([
    ['the link to the leader breaks', { type: 'peerDown', peer: N2, closed: true }],
  ])('reports a write as unknown if %s before its log position is known', (_, event) => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1), 10);
    fixture.settle(10);
    expect(fixture.sent('forward')).toHaveLength(1);
    fixture.loop.step(event, 11);
    fixture.settle(11);
    expect(fixture.responses()).toMatchObject([
      { type: 'failed', id: 1, code: 'UNAVAILABLE', outcome: 'unknown' },
    ]);
  });

  it('forwards renewals and other writes in separate batches, because the leader delays renewals', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(renew(1), 10);
    fixture.receiveFromClient(increment(2), 10);
    fixture.receiveFromClient(renew(3), 10);
    fixture.settle(10);
    const sizes = fixture.sent('forward').map(({ requests }) => requests.length);
    expect(sizes).toEqual([1, 2]);
  });

  it('forwards a write again if an entry of the next leader replaced it', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1), 10);
    fixture.settle(10);
    const results = [{ accepted: true, term: 1, index: 5, ordinal: 0 }] as const;
    fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results }, 11);
    fixture.becomeFollower(20, 2);
    fixture.receiveFromClient(write(2, add(2)), 21);
    fixture.settle(21);
    told(fixture, 22, 2, [noop(1, 2)], 1);
    const handedOver = fixture
      .sent('forward')
      .flatMap(({ requests }) => requests.map((each) => each.operation));
    expect(handedOver).toEqual([1, 2, 1].map((key) => encodeOperation(add(key))));
  });

  it('forwards a write again after one heartbeat interval if the leader rejected it as not applied', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1), 10);
    fixture.settle(10);
    const results = [
      { accepted: false as const, code: 'NO_QUORUM' as const, message: '', outcome: 'not-applied' as const },
    ];
    fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results }, 11);
    fixture.settle(11);
    expect(fixture.sent('forward')).toHaveLength(1);
    fixture.settle(11 + HEARTBEAT_MS);
    expect(fixture.sent('forward')).toHaveLength(2);
    expect(fixture.responses()).toEqual([]);
  });

  it('does not forward a write again if the leader failed it with an unknown outcome', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1), 10);
    fixture.settle(10);
    const results = [{ accepted: false, code: 'NO_QUORUM', message: '', outcome: 'unknown' }] as const;
    fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results }, 11);
    fixture.settle(11 + HEARTBEAT_MS);
    expect(fixture.sent('forward')).toHaveLength(1);
    expect(fixture.responses()).toMatchObject([{ id: 1, outcome: 'unknown' }]);
  });

  it('reports a write as unknown if its log position arrives after that entry was applied', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1), 10);
    fixture.settle(10);
    told(fixture, 20, 1, [noop(1, 1)], 1);
    const results = [{ accepted: true, term: 1, index: 1, ordinal: 0 }] as const;
    fixture.receiveFromPeer({ type: 'forwarded', batch: 1, results }, 30);
    fixture.settle(30);
    expect(fixture.responses()).toMatchObject([{ id: 1, code: 'UNAVAILABLE', outcome: 'unknown' }]);
  });

  it('reports a forwarded write as unknown if its deadline passes before the leader responds', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(increment(1, 100), 10);
    fixture.settle(10);
    fixture.settle(250);
    expect(fixture.responses()).toMatchObject([{ id: 1, code: 'TIMEOUT', outcome: 'unknown' }]);
  });

  it('does not use processor time while a read waits for an unreachable leader', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.becomeFollower(10);
    fixture.receiveFromClient(get(1), 10);
    fixture.settle(10);
    fixture.receiveFromPeer({ type: 'readIndexResponse', batch: 1, index: null }, 11);
    fixture.loop.step({ type: 'peerDown', peer: N2, closed: true }, 12);
    fixture.settle(12);
    expect(fixture.settle(11 + HEARTBEAT_MS)).toBeGreaterThan(11 + HEARTBEAT_MS);
  });

  // Guarantees: PARTITION-3
  it('without a leader, fails a write with NO_QUORUM at its deadline or after two election timeouts', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    fixture.receiveFromClient(increment(1, 500), 0);
    fixture.receiveFromClient(increment(2), 0);
    fixture.settle(500);
    expect(fixture.responses()).toMatchObject([{ id: 1, code: 'NO_QUORUM', outcome: 'not-applied' }]);
    fixture.settle(1_200);
    expect(fixture.responses().at(-1)).toMatchObject({ id: 2, code: 'NO_QUORUM', outcome: 'not-applied' });
    fixture.receiveFromClient(increment(3), 1_201);
    fixture.settle(1_201);
    expect(fixture.responses().at(-1)).toMatchObject({ id: 3, code: 'NO_QUORUM', outcome: 'not-applied' });
  });

  it('rejects more requests than a connection may have in flight', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3']);
    const { maxInFlightPerConnection: most } = DEFAULT_LIMITS;
    for (let id = 1; id <= most; id += 1) fixture.receiveFromClient(get(id), 0);
    expect(fixture.responses()).toEqual([]);
    fixture.receiveFromClient(get(most + 1), 0);
    expect(fixture.responses()).toMatchObject([{ id: most + 1, code: 'OVERLOADED', outcome: 'not-applied' }]);
  });
});

describe('a node that is short of CPU time', () => {
  it('applies fewer entries per turn after a late turn, and more again once its turns are on time', () => {
    const fixture = new LoopFixture(['n1', 'n2', 'n3'], { stepsPerTurn: 64 });
    const appliedInOneTurn = (now: number): number => {
      const before = fixture.machine.appliedIndex;
      fixture.loop.turn(now);
      return fixture.machine.appliedIndex - before;
    };
    const entries = Array.from({ length: 300 }, (_, at) => noop(at + 1, 1));
    told(fixture, 10, 1, entries, 0);
    const message = { ...heartbeat(20, 1), prevLog: { index: 300, term: 1 }, leaderCommit: 300 };
    fixture.receiveFromPeer({ type: 'raft', message }, 20);
    const full = appliedInOneTurn(20);
    fixture.loop.step({ type: 'paused', forMs: 100 }, 120);
    expect(appliedInOneTurn(120)).toBe(full / 2);
    expect(appliedInOneTurn(130)).toBeGreaterThan(full / 2);
  });
});
