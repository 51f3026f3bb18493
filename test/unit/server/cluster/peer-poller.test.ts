/**
 * What a node concludes from the peer statuses of its peers. Names are single letters, and so are the ids of
 * clusters.
 */
import { expect, test } from 'vitest';

import { PeerPoller } from '../../../../src/server/cluster/members/peer-poller.ts';
import {
  mayRejoin,
  recoveryBlocker,
  splitBrainKindOf,
} from '../../../../src/server/cluster/members/peer-statuses.ts';
import { newIdentity } from '../../../../src/storage/directory/identity.ts';
import type { PeerStatus } from '../../../../src/wire/messages/peer-protocol.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';

const ids = (names: string) => names.split('').map(asMemberId);

function node(name: string, changes: Partial<PeerStatus> = {}): PeerStatus {
  const membership = { voterLists: [ids('abcde')], learners: [], membershipIndex: 0 };
  const view = { state: 'running', leader: null, linked: [], keepsLostWrites: false, log: null } as const;
  return {
    type: 'peerStatus',
    member: asMemberId(name),
    client: name,
    lineage: ['O'],
    ...membership,
    ...view,
    ...changes,
  };
}

const RETIRED = node('e', { state: 'idle' });
const LED = { leader: asMemberId('a') };
const MAJORITY = 'a quorum of voters is running (a, b, c)';

test.for([
  ['a minority', [node('a'), node('b')], [], null],
  ['a follower', [node('b', LED)], [], 'a is the leader'],
  ['a majority that is electing', [node('a'), node('b'), node('c')], [], MAJORITY],
  ['a majority that is starting', [], ['a', 'b', 'c'], MAJORITY],
  ['one node with links to a majority', [node('a', { linked: ids('bc') })], [], MAJORITY],
  ['a stale link to itself', [node('a', { linked: ids('be') })], [], null],
  [
    'a majority of newer voters',
    [node('a', { voterLists: [ids('abc')], membershipIndex: 5, linked: ids('b') })],
    [],
    'a quorum of voters is running (a, b)',
  ],
  ['the leader of an unrelated cluster', [node('a', { ...LED, lineage: ['X'] })], [], null],
  ['a recovered cluster', [node('a', { lineage: ['S', 'O'] })], [], 'a is running in recovered cluster S'],
] as const)('a retired node that receives %s checks the recovery', ([, heard, busy, blocker]) => {
  expect(recoveryBlocker({ own: RETIRED, heard, busy })).toBe(blocker);
});

const SERVING = node('a', { ...LED, linked: ids('bc') });

test.for([
  ['no initial member is chosen', true, [SERVING], null],
  ['it is the initial member itself', true, [SERVING], 'e'],
  ['the leader has no majority', false, [node('a', LED)], null],
  ['the initial member is silent', false, [SERVING], 'd'],
  ['the initial member is still chosen', false, [SERVING, node('d', { state: 'chosen' })], 'd'],
  ['the initial member has withdrawn', true, [SERVING, node('d', { state: 'idle' })], 'd'],
  ['the initial member was removed', true, [{ ...SERVING, voterLists: [ids('abce')] }], 'd'],
  ['a recovered cluster answers', false, [SERVING, node('d', { lineage: ['S', 'O'] })], null],
] as const)('if %s, "a retired node returns" is %s', ([, expected, heard, initialMember]) => {
  expect(
    mayRejoin({ own: RETIRED, heard, busy: [] }, initialMember === null ? null : asMemberId(initialMember)),
  ).toBe(expected);
});

const leading = (lineage: string): PeerStatus => node('a', { ...LED, lineage: lineage.split('') });

test.for([
  ['AO', 'BO', 'siblings'],
  ['CAO', 'DBO', 'siblings'],
  ['CAO', 'O', 'outlived'],
  ['AO', 'AO', null],
  ['AO', 'BX', null],
] as const)('the lineages %s and %s conflict in both directions: %s', ([one, other, rivalry]) => {
  expect([
    splitBrainKindOf(leading(one), leading(other)),
    splitBrainKindOf(leading(other), leading(one)),
  ]).toEqual([rivalry, rivalry]);
});

test('a node that is only polled raises the alarm too, logs it once, and clears it when the conflicting cluster is gone', () => {
  let nowMs = 0;
  const logged: string[] = [];
  const peerPoller = new PeerPoller({
    clock: { now: () => nowMs, schedule: () => expect.unreachable() },
    identity: newIdentity('b', (count) => new Uint8Array(count)),
    own: () => node('b', { lineage: ['B', 'O'] }),
    exchange: () => expect.unreachable(),
    others: () => [],
    formerPeers: () => [],
    alarm: ({ peer }) => logged.push(peer),
    returns: () => expect.unreachable(),
  });
  peerPoller.respond(leading('O'));
  expect(peerPoller.alarms).toEqual([]);
  peerPoller.respond(leading('AO'));
  peerPoller.respond(leading('AO'));
  expect(peerPoller.alarms).toMatchObject([{ peer: 'a', stopped: null }]);
  expect(logged).toEqual(['a']);
  nowMs = 10_001;
  expect(peerPoller.alarms).toEqual([]);
});
