import type { MembershipAt } from '../../raft/contract/membership.ts';
import { memberId } from '../../wire/names/member-id.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';

/** Returns the cluster's initial membership: the voters in the genesis record. It applies until the first change. */
export function genesisMembership(genesis: Genesis): MembershipAt {
  const voters = genesis.voters.map(({ id, incarnation }) => memberId(id, incarnation)).toSorted();
  return { index: 0, membership: { voters, outgoing: [], learners: [] } };
}
