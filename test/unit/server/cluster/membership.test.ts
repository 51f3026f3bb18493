import { describe, expect, test } from 'vitest';

import type { Membership, Registration } from '../../../../src/raft/contract/membership.ts';
import type { MemberId } from '../../../../src/raft/contract/types.ts';
import { planMemberChange } from '../../../../src/server/cluster/members/member-change-plans.ts';
import {
  type MembershipContext,
  planAddressChange,
  planFeatureLevelUpgrade,
  planJoin,
} from '../../../../src/server/cluster/members/membership-plans.ts';
import { SupportedFeatureLevels } from '../../../../src/server/cluster/members/supported-feature-levels.ts';
import { nextMembership } from '../../../../src/server/cluster/placement/choose-voters.ts';
import { decodeMembership, encodeMembership } from '../../../../src/wire/log/membership-codec.ts';
import type { MemberChange } from '../../../../src/wire/messages/member-change.ts';
import { decodePeerFrame, encodePeerMessages } from '../../../../src/wire/messages/peer-codec.ts';
import { memberId } from '../../../../src/wire/names/member-id.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

/** `n3` is its first directory, `n3'` the next one. */
const idOf = (text: string): MemberId => {
  const name = text.replaceAll("'", '');
  return memberId(name, String(text.length - name.length).padStart(32, '0'));
};
const ids = (texts: string): Membership['voters'] => texts.split(' ').filter(Boolean).map(idOf);
const recordOf = (text: string) => ({ id: idOf(text), address: `${text.replaceAll("'", '')}:7401` });

interface Given {
  readonly voters?: string;
  readonly learners?: string;
  readonly invited?: readonly string[];
  readonly extras?: Pick<Membership, 'registrations' | 'placement'>;
  readonly up?: string;
  readonly awayMs?: number;
  readonly role?: 'leader' | 'follower';
  readonly mayReconfigure?: boolean;
}

function situation(given: Given = {}): MembershipContext {
  const { voters = 'n1 n2 n3', learners = '', invited, up = 'n1 n2 n3', awayMs = 60_000 } = given;
  const lists = { voters: ids(voters), outgoing: [], learners: ids(learners) };
  const membership = { ...lists, ...given.extras, ...(invited === undefined ? {} : { invited }) };
  const { role = 'leader', mayReconfigure = true } = given;
  return {
    status: { id: idOf('n1'), membership, leader: idOf('n1'), role, mayReconfigure },
    roster: `${voters} ${learners}`.split(' ').filter(Boolean).map(recordOf),
    isUp: (id) => ids(up).includes(id),
    disconnectedMs: () => awayMs,
    isCaughtUp: (id) => ids(up).includes(id),
    numberOf: (name) => `f${name.slice(1)}`,
  };
}

const add = (id: string): MemberChange => ({ type: 'add', id, isReplica: false });
const remove = (id: string): MemberChange => ({ type: 'remove', id });

const ask = (text: string, given: Given, replaces: string | null = null): Membership | string =>
  planJoin({ ...recordOf(text), replaces: replaces === null ? null : idOf(replaces) }, situation(given));

const become = (learner: string, match: number, up: string): Membership | null =>
  nextMembership(situation({ learners: learner }).status.membership, idOf('n1'), (id) => ({
    isConnected: ids(up).includes(id),
    isCaughtUp: match >= 10,
    isAbsent: false,
    isFit: true,
  }))?.membership ?? null;

describe('a requested membership change', () => {
  test('invites a new node by name, even if that node has not connected yet', () => {
    expect(planMemberChange(add('n4'), situation())).toMatchObject({
      voters: ids('n1 n2 n3'),
      invited: ['n4'],
    });
  });

  test('is rejected if it adds a node with an invalid id', () => {
    expect(() => planMemberChange(add(''), situation())).toThrow('invalid node ID');
  });

  test('removes a node whether or not it is running, and it can be added again', () => {
    const without = planMemberChange(remove('n3'), situation({ up: 'n1 n2' }));
    expect(without?.voters).toEqual(ids('n1 n2'));
    expect(planMemberChange(add('n3'), situation({ voters: 'n1 n2' }))).toMatchObject({ invited: ['n3'] });
  });

  test('has no effect if the membership is already as requested', () => {
    expect(planMemberChange(add('n3'), situation())).toBeNull();
    expect(planMemberChange(add('n4'), situation({ invited: ['n4'] }))).toBeNull();
    expect(planMemberChange(remove('n9'), situation())).toBeNull();
  });

  test.each([
    ['the remaining voters have no quorum', remove('n1'), { up: 'n1 n2' }, 'NO_QUORUM'],
    ['another change is under way', remove('n3'), { mayReconfigure: false }, 'CONFLICT'],
    ['another node leads', remove('n3'), { role: 'follower' }, 'NO_QUORUM'],
  ] as const)('is rejected if %s', (_why, wish, given, code) => {
    expect(() => planMemberChange(wish, situation(given))).toThrow(expect.objectContaining({ code }));
  });
});

describe('a node that asks to be admitted', () => {
  test.each([
    ['has been invited', 'n4', { invited: ['n4'] }, null],
    ['has a new data directory and the old one is long gone', "n3'", { up: 'n1 n2' }, null],
    ['has found its data corrupt', "n3'", { up: 'n1 n2', awayMs: 0 }, 'n3'],
  ] as const)('is added as a learner if it %s', (_why, text, given, replaces) => {
    expect(ask(text, given, replaces)).toMatchObject({ voters: ids('n1 n2 n3'), learners: [idOf(text)] });
  });

  test('replaces an earlier learner with the same name whose directory is lost', () => {
    const given = { voters: 'n1 n2 n3', learners: "n3'", up: 'n1 n2' };
    expect(ask("n3''", given)).toMatchObject({ learners: [idOf("n3''")] });
  });

  test.each([
    ['its name is new', 'n4', {}, null, /quorate member add n4/u],
    ['its id is in use with another directory', "n3'", {}, 'n3', /is already running with another/u],
    [
      'its previous incarnation may be restarting',
      "n3'",
      { up: 'n1 n2', awayMs: 4_999 },
      null,
      /may still reconnect/u,
    ],
    [
      'members are changing',
      "n3'",
      { up: 'n1 n2', mayReconfigure: false },
      null,
      /another membership change is in progress/u,
    ],
  ] as const)('waits while %s', (_why, text, given, replaces, sentence) => {
    expect(ask(text, given, replaces)).toMatch(sentence);
  });
});

test('a member that was reached at another address is contacted there by all nodes', () => {
  const moved = { ...recordOf('n3'), address: '10.0.0.9:7401' };
  expect(planAddressChange(moved, situation())?.roster).toContainEqual(moved);
  expect(planAddressChange(recordOf('n3'), situation())).toBeNull();
});

test.each(['localhost:7401', '127.0.0.1:7401', '[::1]:7401'])(
  '%s is not accepted as the address of a member if others run on other hosts',
  (address) => {
    expect(planAddressChange({ ...recordOf('n3'), address }, situation())).toBeNull();
    const applicant = { ...recordOf('n4'), address, replaces: null };
    expect(planJoin(applicant, situation({ invited: ['n4'] }))).toContain('set its address in --peers');

    const local = {
      ...situation({ invited: ['n4'] }),
      roster: [{ id: idOf('n1'), address: 'localhost:7411' }],
    };
    expect(planJoin(applicant, local)).toMatchObject({ learners: [idOf('n4')] });
  },
);

describe('a learner', () => {
  test('replaces the voter with the same name when it has caught up, and not before', () => {
    expect(become("n3'", 9, "n1 n2 n3'")).toBeNull();
    expect(become("n3'", 10, "n1 n2 n3'")).toMatchObject({ voters: ids("n1 n2 n3'"), learners: [] });
    expect(become('n4', 10, 'n1 n2 n3 n4')).toMatchObject({ voters: ids('n1 n2 n3 n4'), learners: [] });
  });

  test('is removed when the voter with the same name returns with its data', () => {
    expect(become("n3'", 10, 'n1 n2 n3')).toMatchObject({ voters: ids('n1 n2 n3'), learners: [] });
  });
});

/**
 * n1 is the leader and supports level 4. The other nodes support the given levels, and connect at the same
 * time.
 */
function raised(others: Readonly<Record<string, number>>, given: Given = {}, connectedMs = 10_000) {
  const clock = new ManualClock();
  const supported = new SupportedFeatureLevels({ now: () => clock.now() }, 5);
  for (const [id, level] of Object.entries(others)) supported.linkUp(idOf(id), level);
  clock.advance(connectedMs);
  return planFeatureLevelUpgrade(situation(given), supported);
}

describe('the feature level of the cluster', () => {
  test('increases to the highest one that all members support', () => {
    expect(raised({ n2: 5, n3: 5 })).toMatchObject({
      level: 5,
      voters: ids('n1 n2 n3'),
      roster: [],
    });
    expect(raised({ n2: 4, n3: 5 })).toMatchObject({ level: 4 });
  });

  test.each([
    ['an old member', raised({ n2: 3, n3: 5 })],
    ['a member that is not connected', raised({ n2: 5 })],
    ['a member that has only just connected', raised({ n2: 5, n3: 5 }, {}, 9_999)],
    ['the only member, which has just started', raised({}, { voters: 'n1' }, 9_999)],
    ['an old learner', raised({ n2: 5, n3: 5, n4: 3 }, { learners: 'n4' })],
    ['a membership change in progress', raised({ n2: 5, n3: 5 }, { mayReconfigure: false })],
  ])('is not raised because of %s', (_what, next) => {
    expect(next).toBeNull();
  });

  test.each([
    ['does not wait in a new cluster', [4], 4],
    ['waits in a new cluster that has had an older node', [3, 4], undefined],
  ])('%s', (_what, levelsOfPeer, level) => {
    const supported = new SupportedFeatureLevels(new ManualClock(), 4, { isNewCluster: true });
    for (const each of levelsOfPeer) supported.linkUp(idOf('n2'), each);
    expect(planFeatureLevelUpgrade(situation({ voters: 'n1 n2' }), supported)?.level).toBe(level);
  });

  test('is raised without a missing member if that cannot run an older version', () => {
    const supported = new SupportedFeatureLevels(new ManualClock(), 5);
    expect(planFeatureLevelUpgrade(situation({}), supported, 4)).toMatchObject({ level: 4 });
  });
});

const register = (...peerUrls: string[]): MemberChange => ({
  type: 'register',
  id: 'b2',
  peerUrls,
  isReplica: false,
});
const promote = (id: string): MemberChange => ({ type: 'promote', id });

describe('a member that is added by its peer address', () => {
  const waiting: Registration = { number: 'a1', name: null, peerUrls: ['http://N4:7401'], isReplica: true };
  const unclaimed: Given = { extras: { registrations: [waiting] } };
  const claimed = { registrations: [{ ...waiting, name: 'n4' }] };
  const joined: Given = { learners: 'n4', extras: claimed, up: 'n1 n2 n3 n4' };
  const placement = { voters: [{ zone: 'a', count: 3 }], leaderZones: [], replaceAfterMs: 30_000 };

  test('gets the name of the node that joins with that address, and of no other', () => {
    expect(ask('n5', unclaimed)).toContain('no pending member matches its --peers address n5:7401');
    expect(ask('n4', unclaimed)).toMatchObject({ learners: ids('n4'), ...claimed });
    const second = { id: idOf('n5'), address: 'n4:7401', replaces: null };
    expect(planJoin(second, situation({ ...joined, up: 'n1 n2 n3' }))).toContain('n5 is not a member');
  });

  test('is not claimed by a member that has lost its data and has moved to that address', () => {
    const moved = { id: idOf("n3'"), address: 'n4:7401', replaces: null };
    expect(planJoin(moved, situation({ ...unclaimed, up: 'n1 n2' }))).toMatchObject({
      registrations: [waiting],
    });
  });

  test('is removed by its number, before and after it has joined', () => {
    for (const given of [unclaimed, joined]) {
      const next = planMemberChange(remove('a1'), situation(given));
      expect(next).toMatchObject({ learners: [] });
      expect(next).not.toHaveProperty('registrations');
    }
  });

  test('is added once, however often the request arrives', () => {
    expect(planMemberChange({ ...waiting, type: 'register', id: 'a1' }, situation(joined))).toBeNull();
  });

  test('stays a replica until it is promoted', () => {
    const condition = { isConnected: true, isCaughtUp: true, isAbsent: false, isFit: true };
    expect(nextMembership(situation(joined).status.membership, idOf('n1'), () => condition)).toBeNull();
    expect(planMemberChange(promote('a1'), situation(joined))).toMatchObject({
      voters: ids('n1 n2 n3 n4'),
      learners: [],
      registrations: [{ number: 'a1', name: 'n4', isReplica: false }],
    });
  });

  test.each<[string, MemberChange, Given]>([
    ['invalidAddress', register(), {}],
    ['invalidAddress', register('http://n4:0'), {}],
    ['invalidAddress', register(`http://n4:1?${'x'.repeat(255)}`), {}],
    ['invalidAddress', { type: 'update', id: 'n2', peerUrls: ['http://127.0.0.1:1'] }, {}],
    ['addressInUse', register('http://n9:1', 'https://n2:7401'), {}],
    ['addressInUse', register('http://n4:7401'), unclaimed],
    ['addressInUse', { type: 'update', id: 'n2', peerUrls: ['http://n4:7401'] }, unclaimed],
    ['notFound', promote('n9'), {}],
    ['notReplica', promote('n4'), { learners: 'n4' }],
    ['notCaughtUp', promote('a1'), unclaimed],
    ['notCaughtUp', promote('n4'), { ...joined, up: 'n1 n2 n3' }],
    ['placed', promote('n4'), { ...joined, extras: { ...claimed, placement } }],
  ])('is rejected as %s: %j', (reason, change, given) => {
    expect(() => planMemberChange(change, situation(given))).toThrow(
      expect.objectContaining({ details: { reason } }),
    );
  });

  test.each([{}, { level: 2 }, { placement }])('is stored in the log, together with %j', (rest) => {
    const { status, roster } = situation({
      extras: { registrations: [waiting, { ...waiting, number: 'b', name: 'n3' }] },
    });
    const membership = { ...status.membership, roster, ...rest };
    expect(decodeMembership(encodeMembership(membership))).toEqual(membership);
    const message = {
      type: 'admitted',
      clients: [],
      genesis: { clusterId: 'a'.repeat(32), clusterName: 'c', voters: [] },
      membership,
      index: 1,
    } as const;
    expect(decodePeerFrame(encodePeerMessages([message]), { maxFrameBytes: 4_096 })).toMatchObject({
      value: [message],
    });
  });
});
