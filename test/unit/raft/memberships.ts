/** Builds memberships from strings in which each letter is a node. */
import type { Entry, MemberId, Membership } from '../../../src/raft/index.ts';
import { nodeId } from '../../property/raft/ids.ts';

export const ids = (names: string): readonly MemberId[] => names.split('').map(nodeId);
export const members = (voters: string, outgoing = '', learners = ''): Membership => ({
  voters: ids(voters),
  outgoing: ids(outgoing),
  learners: ids(learners),
});

export const change = (index: number, membership: Membership): Entry => ({
  kind: 'membership',
  index,
  term: 1,
  membership,
});
