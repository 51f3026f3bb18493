import { expect, test } from 'vitest';

import { LeaderView } from '../../../../src/server/contract/leader-view.ts';
import { memberId } from '../../../../src/wire/names/member-id.ts';

const SELF = memberId('n4', '4'.repeat(32));
const LEADER = memberId('n1', '1'.repeat(32));

test('a node without a link to its leader reports that it has no leader', () => {
  const view = new LeaderView(SELF, 0);
  expect(view.hasReachableLeader).toBe(false);
  view.linkUp(LEADER);
  view.update({ term: 1, leader: LEADER, role: 'follower', isTransfer: false }, 1);
  expect(view.hasReachableLeader).toBe(true);
  view.linkDown(LEADER);
  expect(view).toMatchObject({ leader: LEADER, hasReachableLeader: false });

  view.update({ term: 2, leader: SELF, role: 'leader', isTransfer: false }, 2);
  expect(view.hasReachableLeader).toBe(true);
});
