/**
 * What a follower and a leader do with a forwarded request. The simulator runs both together, under faults.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';

import type { MemberId } from '../../../../src/raft/contract/types.ts';
import {
  type LeaderRequestDeps,
  LeaderRequests,
} from '../../../../src/server/cluster/members/leader-requests.ts';
import { LeaderView } from '../../../../src/server/contract/leader-view.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import type { PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../../src/wire/names/member-id.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const idOf = (name: string): MemberId => memberId(name, '0'.repeat(32));
const n1 = idOf('n1');
const n2 = idOf('n2');
const n3 = idOf('n3');
const change = { type: 'remove', id: 'n4' } as const;
const sender = { principal: 'user:ops', credential: 'certificate:1F' } as const;

function unused(): never {
  throw new Error('not expected in this test');
}

/** Returns the node n3, which is connected to n1 and n2. */
function createNode(leader: MemberId, authorize: LeaderRequestDeps['authorize'] = () => Promise.resolve()) {
  const view = new LeaderView(n3, 0);
  const runtime = { raft: { status: unused, membershipAt: unused }, loop: { view } };
  const sent: (readonly [MemberId, PeerMessage])[] = [];
  const clock = new ManualClock();
  const requests = new LeaderRequests({
    clock,
    current: { serving: runtime },
    authorize,
    begin: unused,
    handle: unused,
    send: (peer, message) => void sent.push([peer, message]),
    newRequestId: () => `request ${sent.length}`,
  });
  const follow = (next: MemberId): void =>
    view.update(
      { term: view.term + 1, leader: next, role: next === n3 ? 'leader' : 'follower', isTransfer: false },
      0,
    );
  const turn = async (): Promise<void> => {
    requests.recheck();
    await nextTurn();
  };
  for (const peer of [n1, n2]) view.linkUp(peer);
  follow(leader);
  return { clock, view, sent, requests, follow, turn };
}

test('a change goes to the next leader only if the former one says that it has not begun', async () => {
  const { view, sent, requests, follow, turn } = createNode(n1);
  const failure = requests.changeMembers(change, sender, 1_000).catch((error: unknown) => error);
  await turn();
  follow(n2);
  await turn();
  expect(sent).toMatchObject([[n1, { type: 'adminRequest', task: change, ...sender }]]);

  requests.onResponse(n1, { type: 'adminResponse', request: 'request 0', result: { type: 'notLeader' } });
  await turn();
  await turn();
  view.linkDown(n2);
  follow(n1);
  await turn();
  expect(await failure).toMatchObject({ outcome: 'unknown' });
  expect(sent.map(([peer]) => peer)).toEqual([n1, n2]);
});

const transfer = { type: 'route', name: 'transfer', query: 'to=n2' } as const;

test('a route whose leader disconnects has the outcome unknown, and does not go to the next leader', async () => {
  const { view, sent, requests, follow, turn } = createNode(n1);
  const failure = requests.callRoute(transfer, sender, 1_000).catch((error: unknown) => error);
  await turn();
  view.linkDown(n1);
  follow(n2);
  await turn();
  expect(await failure).toMatchObject({ outcome: 'unknown' });
  expect(sent).toMatchObject([[n1, { task: transfer, ...sender }]]);
});

test('a follower does not pass on what another node has passed to it', async () => {
  const { sent, requests, turn } = createNode(n1);
  requests.onRequest(
    n2,
    { type: 'adminRequest', request: 'a', task: transfer, ...sender, timeoutMs: 1_000 },
    transfer,
  );
  await turn();
  expect(sent).toMatchObject([[n2, { result: { type: 'notLeader' } }]]);
});

test('a forwarded request times out although no event arrives', async () => {
  const { clock, requests } = createNode(n1);
  const failure = requests.changeMembers(change, sender, 1_000).catch((error: unknown) => error);
  await nextTurn();
  clock.advance(1_000);
  expect(await failure).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
});

const deny: LeaderRequestDeps['authorize'] = ({ principal, credential }) =>
  Promise.reject(new QuorateError('PERMISSION_DENIED', `${principal} ${credential}`));

test('the leader checks the permissions of the client whose change a follower has forwarded', async () => {
  const { sent, requests, turn } = createNode(n3, deny);
  requests.onRequest(
    n1,
    { type: 'adminRequest', request: 'a', task: change, ...sender, timeoutMs: 1_000 },
    change,
  );
  await turn();
  const result = { code: 'PERMISSION_DENIED', message: 'user:ops certificate:1F', outcome: 'not-applied' };
  expect(sent).toMatchObject([[n1, { request: 'a', result }]]);
});

test('at most 64 changes are open on a node', async () => {
  const { requests } = createNode(n1);
  const open = Array.from({ length: 64 }, () => requests.changeMembers(change, sender, 1_000));
  await expect(requests.changeMembers(change, sender, 1_000)).rejects.toMatchObject({ code: 'OVERLOADED' });
  requests.close();
  await Promise.allSettled(open);
});
