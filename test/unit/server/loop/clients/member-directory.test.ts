import { expect, test } from 'vitest';

import type { Entry } from '../../../../../src/raft/contract/entry.ts';
import { asMemberId } from '../../../../../src/wire/names/member-id.ts';
import { LoopFixture, N1, N2 } from '../loop-fixture.ts';

const N3 = asMemberId('n3');

function append(fixture: LoopFixture, entries: readonly Entry[], commit: number): void {
  const { last } = fixture.raft.status();
  const message = {
    type: 'append',
    from: N2,
    to: N1,
    term: 1,
    prevLog: last,
    entries,
    leaderCommit: commit,
  } as const;
  fixture.receiveRaft({ ...message, readSeq: 0, sentAt: 10, clusterTimeMs: 0, quorumWriteLatencyMs: 0 }, 10);
}

test('a joining node accepts clients once its log lists it as a member, and reports only committed members', () => {
  const fixture = new LoopFixture(['n2', 'n3']);
  fixture.becomeFollower(10);
  expect(fixture.toClient).toMatchObject([{ type: 'failed', id: 0, code: 'NO_QUORUM' }]);
  expect(fixture.closed).toEqual([1]);

  const membership = { voters: [N2, N3], outgoing: [], learners: [N1] };
  const data: Entry = { kind: 'noop', index: 1, term: 1, termId: 0 };
  append(fixture, [data, { kind: 'membership', index: 2, term: 1, membership }], 1);
  fixture.connect(2);
  expect(fixture.toClient.at(-1)).toMatchObject({
    type: 'welcome',
    topology: { membersIndex: 0, members: [{ id: 'n2' }, { id: 'n3' }] },
  });
  append(fixture, [], 2);
  expect(fixture.toClient.at(-1)).toMatchObject({
    type: 'topology',
    topology: { membersIndex: 2, members: [{ id: 'n1' }, { id: 'n2' }, { id: 'n3' }] },
  });
});

test('a node that replaces its lost directory appears to clients as one member with its current address', () => {
  const lost = asMemberId('n3#1');
  const next = asMemberId('n3#2');
  const fixture = new LoopFixture(['n1', 'n2']);
  fixture.becomeFollower(10);
  fixture.loop.step({ type: 'peerUp', peer: next, client: 'n3:7400' }, 10);
  const membership = { voters: [N1, N2, lost], outgoing: [], learners: [next] };
  const data: Entry = { kind: 'noop', index: 1, term: 1, termId: 0 };
  append(fixture, [data, { kind: 'membership', index: 2, term: 1, membership }], 2);
  append(fixture, [], 2);
  expect(fixture.toClient.at(-1)).toMatchObject({
    topology: { members: [{ id: 'n1' }, { id: 'n2' }, { id: 'n3', client: 'n3:7400' }] },
  });
});
