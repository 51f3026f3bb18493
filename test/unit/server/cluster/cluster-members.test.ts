import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';

import type { MemberRecord, Membership, MembershipAt } from '../../../../src/raft/contract/membership.ts';
import type { MemberId } from '../../../../src/raft/contract/types.ts';
import {
  ClusterMembers,
  type MembershipRuntime,
} from '../../../../src/server/cluster/members/cluster-members.ts';
import { resolveSettings } from '../../../../src/server/config/resolve.ts';
import { MAX_MEMBERS } from '../../../../src/server/config/setting-kinds.ts';
import type { LoopEvent } from '../../../../src/server/contract/loop-types.ts';
import type { IdentityRecord } from '../../../../src/storage/index.ts';
import type { KnownMembers } from '../../../../src/transport/index.ts';
import type { JoinRequest, PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../../src/wire/names/member-id.ts';

const namesIn = (names: string): readonly string[] => names.split(' ').filter(Boolean);
const incarnationOf = (name: string, life = 0): string => `${name}${life}`.replace('n', '').padStart(32, '0');
const idOf = (name: string): MemberId => memberId(name, incarnationOf(name));
const recordOf = (name: string): MemberRecord => ({ id: idOf(name), address: `${name}:7401` });

function membershipOf(voters: string, learners = ''): Membership {
  const lists = { voters: namesIn(voters).map(idOf), outgoing: [], learners: namesIn(learners).map(idOf) };
  return { ...lists, roster: namesIn(`${voters} ${learners}`).map(recordOf) };
}

const EFFECTS = {
  clock: { now: () => 0 },
  disconnectedMs: () => 60_000,
  levels: { min: 3, max: 4 },
  failed: (error: unknown): void => expect.unreachable(String(error)),
};

/** The member directory of a node, and the members to which it was last told to connect. */
class Node {
  readonly members: ClusterMembers;
  readonly wiped: string[] = [];
  identity: IdentityRecord;
  linked: KnownMembers | null = null;

  constructor(id: string, initialMembers: string, peers: string, membership: MembershipAt | null = null) {
    const voters = namesIn(initialMembers).map((each) => ({ id: each, incarnation: incarnationOf(each) }));
    const genesis = { clusterId: 'c'.repeat(32), clusterName: 'test', voters };
    const marks = {
      memberSince: 0,
      replaces: null,
      distrusted: null,
      forked: null,
      retired: null,
      lastClients: [],
    };
    this.identity = { nodeId: id, incarnation: incarnationOf(id), genesis, membership, ...marks };
    const given = namesIn(peers).map((each) => `${each}=${each}:7401`);
    const flags = { id, data: '/nowhere', cluster: 'test', peers: given.join(), client: 'localhost:7400' };
    const settings = resolveSettings({ flags: { ...flags, peer: 'localhost:7401' } });
    this.members = new ClusterMembers(settings, this, {
      ...EFFECTS,
      wiped: (name) => void this.wiped.push(name),
    });
  }

  async saveMembership(membership: MembershipAt): Promise<void> {
    await Promise.resolve();
    this.identity = { ...this.identity, membership };
  }

  readonly links = { setMembers: (known: KnownMembers): void => void (this.linked = known) };

  becomes(membership: Membership, index: number, isCommitted = true): void {
    this.members.onMembershipChanged({ membership, index, isCommitted }, this.links);
  }

  get linkedWith(): readonly string[] {
    return [...new Set(this.linked?.peers.map(({ id }) => id) ?? [])];
  }
}

test('a new node stays connected to the current members while it replays older memberships from the log', () => {
  const today = { index: 50, membership: membershipOf('n1 n2 n3', 'n4') };
  const n4 = new Node('n4', 'n1', 'n2 n4', today);
  n4.becomes({ voters: [idOf('n1')], outgoing: [], learners: [] }, 0);
  n4.becomes(membershipOf('n1', 'n2'), 20);
  expect(n4.linkedWith).toEqual(['n1', 'n2', 'n3', 'n4']);
  n4.becomes(membershipOf('n1 n2 n4'), 60);
  expect(n4.linkedWith).toEqual(['n1', 'n2', 'n4']);
});

test('an initial node that missed membership changes stores the current members and connects to them', async () => {
  const n3 = new Node('n3', 'n1 n2 n3', 'n1 n2 n3');
  n3.becomes({ voters: namesIn('n1 n2 n3').map(idOf), outgoing: [], learners: [] }, 0);
  const told = { index: 40, membership: membershipOf('n1 n3 n4') };
  await n3.members.adoptMembership(told, n3.links);
  expect(n3.linkedWith).toEqual(['n1', 'n3', 'n4']);
  expect(n3.identity.membership).toEqual(told);
});

test('a leader that returns with a long uncommitted tail learns the current members', async () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  n1.becomes(membershipOf('n1 n2 n3'), 10);
  n1.becomes(membershipOf('n1 n2'), 60, false);
  await n1.members.adoptMembership({ index: 40, membership: membershipOf('n1 n4 n5') }, n1.links);
  expect(n1.linkedWith).toEqual(expect.arrayContaining(['n4', 'n5']));
  n1.becomes(membershipOf('n1 n4 n5'), 40);
  expect(n1.linkedWith).toEqual(['n1', 'n4', 'n5']);
});

test('a node drops a membership of another history, and follows the changes of its own log again', async () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  const committed = { index: 10, membership: membershipOf('n1 n2 n3') };
  const pending = membershipOf('n1 n2 n3', 'n4');
  n1.becomes(committed.membership, committed.index);
  await n1.members.adoptMembership({ index: 90, membership: membershipOf('n1 n2 n5') }, n1.links);
  n1.becomes(pending, 30, false);
  const status = { commitIndex: 20, membership: pending, membershipIndex: 30 };
  const saved = n1.members.revertToLog({ status: () => status, membershipAt: () => committed }, n1.links);
  expect(n1.linkedWith).toEqual(['n1', 'n2', 'n3', 'n4']);
  // The change commits while the identity file still has index 90.
  n1.becomes(pending, 30);
  await saved;
  await setImmediate();
  expect(n1.identity.membership).toEqual({ index: 30, membership: pending });
});

test('a member that announces a new address is dialed there, and the leader stores the address once it connects', () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  n1.becomes(membershipOf('n1 n2 n3'), 10);
  const address = '10.0.0.9:7401';
  const asked = { ...QUESTION, address };
  expect(n1.members.respondToJoin(asked, null, n1.links)).toMatchObject({ type: 'admitted', index: 10 });
  expect(n1.linked?.peers).toContainEqual({ id: 'n3', address: { host: '10.0.0.9', port: 7401 } });
  expect(n1.members.movedMemberJoinRequests(() => 'n3:7401')).toEqual([]);
  expect(n1.members.movedMemberJoinRequests(() => address)).toEqual([asked]);

  const roster = membershipOf('n1 n2 n3').roster?.map((each) =>
    each.id === idOf('n3') ? { ...each, address } : each,
  );
  n1.becomes({ ...membershipOf('n1 n2 n3'), roster: roster ?? [] }, 20);
  expect(n1.members.movedMemberJoinRequests(() => address)).toEqual([]);
});

test('if two members reach a third at different addresses, its address in the log changes only once', () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  const n2 = new Node('n2', 'n1 n2 n3', 'n1 n2 n3');
  const moves: string[] = [];
  let index = 10;
  const write = (address: string): void => {
    const { roster = [], ...lists } = membershipOf('n1 n2 n3');
    const moved = roster.map((each) => (each.id === idOf('n3') ? { ...each, address } : each));
    index += 10;
    for (const node of [n1, n2]) node.becomes({ ...lists, roster: moved }, index);
  };
  write('n3:7401');
  const reached = new Map([
    [n1, '10.0.0.9:7401'],
    [n2, '192.168.0.9:7401'],
  ]);
  for (const [node, address] of reached) {
    node.members.respondToJoin({ ...QUESTION, address }, null, node.links);
  }
  for (let round = 0; round < 10; round += 1) {
    for (const [node, reachedAt] of reached) {
      for (const { address } of node.members.movedMemberJoinRequests(() => reachedAt)) {
        moves.push(address);
        write(address);
      }
    }
  }
  expect(moves).toEqual(['10.0.0.9:7401']);
});

test.each([
  ['logs the new address of a member that was reached there', 7, ['10.0.0.9:7401']],
  ['does not log an unconfirmed address from a node that was not yet a member', null, []],
])('the leader %s', (_why, memberSince, written) => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  const membership = membershipOf('n1 n2 n3');
  n1.becomes(membership, 10);
  const posted: LoopEvent[] = [];
  const status = { id: idOf('n1'), leader: idOf('n1'), role: 'leader', mayReconfigure: true } as const;
  const runtime: MembershipRuntime = {
    raft: { status: () => ({ ...status, membership }) },
    loop: { view: { isLeader: true, linkIdOf: () => 1 }, isCaughtUp: () => true },
    post: (event) => void posted.push(event),
  };
  n1.members.handleForwardedJoin({ ...QUESTION, address: '10.0.0.9:7401', memberSince }, runtime);
  const addresses = posted.flatMap((event) =>
    event.type === 'reconfigure' ? (event.membership.roster ?? []) : [],
  );
  expect(addresses.filter(({ id }) => id === idOf('n3')).map(({ address }) => address)).toEqual(written);
});

test('a member stays connected until the change that removes it is committed', () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  n1.becomes(membershipOf('n1 n2 n3'), 10);
  n1.becomes(membershipOf('n1 n2'), 20, false);
  expect(n1.linkedWith).toEqual(['n1', 'n2', 'n3']);
  n1.becomes(membershipOf('n1 n2'), 20);
  expect(n1.linkedWith).toEqual(['n1', 'n2']);
});

test('an uncommitted membership that is overwritten after a restart is forgotten', async () => {
  const before = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  before.becomes(membershipOf('n1 n2 n3'), 10);
  before.becomes(membershipOf('n1 n2 n3', 'n4'), 60, false);
  await setImmediate();

  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3', before.identity.membership);
  n1.becomes(membershipOf('n1 n2 n3', 'n4'), 60, false);
  n1.becomes(membershipOf('n1 n2 n3', 'n5'), 50);
  expect(n1.linkedWith).toEqual(['n1', 'n2', 'n3', 'n5']);
});

const QUESTION: JoinRequest = {
  type: 'joinRequest',
  clusterName: 'test',
  clusterId: null,
  nodeId: 'n3',
  incarnation: incarnationOf('n3'),
  address: 'n3:7401',
  memberSince: 0,
  replaces: null,
  outline: null,
  zone: null,
  minLevel: 3,
  maxLevel: 3,
};

test.each<[string, Partial<JoinRequest>, string[]]>([
  ['an empty voter', { nodeId: 'n2' }, ['n2']],
  ['an empty replica', { nodeId: 'n3' }, ['n3']],
  ['a new member', { nodeId: 'n4' }, []],
  ['a new member that was just added', { incarnation: incarnationOf('n3') }, []],
  ['a node that is repairing itself', { replaces: incarnationOf('n3') }, []],
  ['a node with an outdated directory', { memberSince: 0 }, []],
])('only a member that lost its directory is reported as wiped, and only once: %s', (_, request, wiped) => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  n1.becomes({ ...membershipOf('n1 n2', 'n3'), invited: ['n4'] }, 40);
  const empty = { ...QUESTION, memberSince: null, incarnation: 'e'.repeat(32), ...request };
  n1.members.respondToJoin(empty, null, n1.links);
  n1.members.respondToJoin(empty, null, n1.links);
  expect(n1.wiped).toEqual(wiped);
});

function responseOf(question: Partial<JoinRequest>): PeerMessage {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  n1.becomes(membershipOf('n1 n2 n4'), 40);
  n1.becomes(membershipOf('n1 n2 n4', 'n5'), 50, false);
  return n1.members.respondToJoin({ ...QUESTION, ...question }, null, n1.links);
}

test.each([
  ['is a member passes', { nodeId: 'n4', incarnation: incarnationOf('n4') }, { type: 'admitted', index: 40 }],
  ['was removed fails with MEMBER_REPLACED', {}, { code: 'MEMBER_REPLACED' }],
  [
    'joined after the newest known membership change fails with UNAVAILABLE',
    { memberSince: 45 },
    { code: 'UNAVAILABLE' },
  ],
  [
    'is new gets a hint to run quorate member add',
    { nodeId: 'n9', memberSince: null },
    { message: expect.stringContaining('quorate member add n9') },
  ],
  ['has lost its data fails with UNAVAILABLE', { nodeId: 'n2', memberSince: null }, { code: 'UNAVAILABLE' }],
  [
    'was added by an uncommitted change is rejected',
    { nodeId: 'n5', incarnation: incarnationOf('n5') },
    { type: 'reject' },
  ],
  ['belongs to another cluster is rejected', { clusterId: 'd'.repeat(32) }, { code: 'WRONG_CLUSTER' }],
] as const)('a request for admission from a node that %s', (_who, question, response) => {
  expect(responseOf(question)).toMatchObject(response);
});

test.each([
  ['10.0.0.4:7401', 'WRONG_NODE'],
  ['[::1]:7401', 'WRONG_NODE'],
  ['node-4.example.org:7401', 'WRONG_NODE'],
  ['node-4', 'INVALID_ARGUMENT'],
  ['\u001bc:7401', 'INVALID_ARGUMENT'],
  ['a"b:7401', 'INVALID_ARGUMENT'],
  ['n\u00f6de:7401', 'INVALID_ARGUMENT'],
  // Connecting to these would throw an exception.
  ['foo^bar:7401', 'INVALID_ARGUMENT'],
  ['10.0.0.256:7401', 'INVALID_ARGUMENT'],
  ['node.1:7401', 'INVALID_ARGUMENT'],
  [`${'x'.repeat(255)}:7401`, 'INVALID_ARGUMENT'],
])(
  'a request for admission with the address %j is rejected with %s, so that no node stores the address',
  (address, code) => {
    expect(responseOf({ memberSince: null, address })).toMatchObject({ type: 'reject', code });
  },
);

test('a node believes in a recovered cluster only at an address of its roster, not at one that a copy of a member reports', () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n3');
  const request = {
    type: 'joinRequest',
    clusterName: 'test',
    clusterId: 'c'.repeat(32),
    nodeId: 'n3',
    incarnation: incarnationOf('n3'),
    address: 'rehearsal:7401',
    zone: null,
    memberSince: 0,
    replaces: null,
    outline: null,
    minLevel: 3,
    maxLevel: 4,
  } as const;
  n1.members.respondToJoin(request, null, n1.links);
  expect(n1.linked?.peers).toContainEqual({ id: 'n3', address: { host: 'rehearsal', port: 7401 } });
  expect(n1.members.rosterContaining('rehearsal:7401')).toBeNull();
  expect(n1.members.rosterContaining('n3:7401')).not.toBeNull();
});

const GREETING: JoinRequest = {
  ...QUESTION,
  clusterId: 'c'.repeat(32),
  nodeId: 'n5',
  incarnation: incarnationOf('n5'),
  address: 'n5:7401',
  memberSince: 41,
};

/** Returns n3 after the removal of n4 at index 40. n1 was once removed too, and has been added again. */
function absentNode(): Node {
  const membership = { ...membershipOf('n1 n2 n3'), removed: ['n1', 'n4'] };
  return new Node('n3', 'n1 n2 n3', 'n1 n2 n3', { index: 40, membership });
}

const askedBy = ({ members }: Node): string => members.others.map(({ id }) => id).join(' ');

test.each<[string, Partial<JoinRequest>, string]>([
  ['asks a member that joined later', {}, 'n1 n2 n5'],
  ['ignores a removed member', { nodeId: 'n4', memberSince: 30 }, 'n1 n2'],
  ['ignores a node that is not a member yet', { memberSince: null }, 'n1 n2'],
  ['ignores a member of another cluster, such as a recovered one', { clusterId: 'd'.repeat(32) }, 'n1 n2'],
  ['ignores an invalid address', { address: 'foo^bar:7401' }, 'n1 n2'],
])('a node that is connected to no member %s', (_, greeting, asked) => {
  const n3 = absentNode();
  n3.members.recordGreeting({ ...GREETING, ...greeting }, null);
  expect(askedBy(n3)).toBe(asked);
});

test.each([
  ['a removed node is ignored, whatever it reports', 'n4', 'n4', false],
  ['a node that was added again is followed', 'n1', 'n1', true],
  ['a removed name is followed without TLS, because it may have been added again', 'n4', null, true],
])('the greeting of %s', (_, nodeId, certified, isFollowed) => {
  expect(absentNode().members.recordGreeting({ ...GREETING, nodeId }, certified)).toBe(isFollowed);
});

test('a leader whose --peers misspells a member rejects a change, instead of writing an empty address', () => {
  const n1 = new Node('n1', 'n1 n2 n3', 'n1 n2 n33');
  const membership = { voters: namesIn('n1 n2 n3').map(idOf), outgoing: [], learners: [] };
  const status = { id: idOf('n1'), leader: idOf('n1'), role: 'leader', mayReconfigure: true } as const;
  const runtime: MembershipRuntime = {
    raft: { status: () => ({ ...status, membership }) },
    loop: { view: { isLeader: true, linkIdOf: () => 1 }, isCaughtUp: () => true },
    post: () => expect.unreachable('nothing may be proposed'),
  };
  expect(() => n1.members.change({ type: 'add', id: 'n4', isReplica: false }, runtime)).toThrow(
    'the leader n1 has no address for n3',
  );
});

test('a node forgets and ignores greetings while it is connected to a quorum', () => {
  const n3 = absentNode();
  n3.members.recordGreeting(GREETING, null);
  n3.members.onLinkUp(idOf('n1'), null);
  expect(askedBy(n3)).toBe('n1 n2');
  n3.members.recordGreeting(GREETING, null);
  n3.members.onLinkDown(idOf('n1'));
  expect(askedBy(n3)).toBe('n1 n2');
});

test('greetings under many names neither fill the memory nor shut out a member', () => {
  const n3 = absentNode();
  for (let count = 0; count < 1_000; count += 1) {
    n3.members.recordGreeting({ ...GREETING, nodeId: `x${count}` }, null);
  }
  n3.members.recordGreeting(GREETING, null);
  expect(n3.members.others).toHaveLength(2 + MAX_MEMBERS);
  expect(askedBy(n3)).toContain('n5');
});
