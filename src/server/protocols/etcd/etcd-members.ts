/** Describes the members as etcd's clients know them. */

import type { NodeStatus } from '../../../admin/status.ts';
import type { EtcdMember } from '../../../etcd/index.ts';
import { hasAddress } from '../../../wire/names/registrations.ts';
import { type MemberNumberInputs, memberNumberOf } from '../../cluster/members/member-numbers.ts';

type Members = Pick<NodeStatus, 'clusterId' | 'members' | 'invited' | 'registrations'>;

export function etcdMemberId(name: string, numbering: MemberNumberInputs): bigint {
  return BigInt(`0x${memberNumberOf(name, numbering)}`);
}

/**
 * Returns the members, and those that were added and have not joined. As in etcd, they are sorted by their
 * ids.
 */
export function etcdMembers(status: Members, scheme: 'http' | 'https'): readonly EtcdMember[] {
  const { members, invited, registrations } = status;
  const urlsOf = (address: string): readonly string[] => (address === '' ? [] : [`${scheme}://${address}`]);
  const started = members.map(({ id: name, role, peer, client, lastClient = client }): EtcdMember => {
    const registration = registrations.find((each) => each.name === name);
    // A node that has moved reports only its new address.
    const hasRegisteredUrls = registration !== undefined && hasAddress(registration, peer);
    return {
      id: etcdMemberId(name, status),
      reference: registration?.number ?? name,
      name,
      peerUrls: hasRegisteredUrls ? registration.peerUrls : urlsOf(peer),
      // `etcdctl endpoint health --cluster` must ask a member that is down, too.
      clientUrl: urlsOf(lastClient)[0] ?? '',
      isLearner: role === 'replica',
    };
  });
  const unstarted = { name: '', clientUrl: '', peerUrls: [], isLearner: false };
  const registered = registrations
    .filter(({ name }) => !members.some(({ id }) => id === name))
    .map(({ number, peerUrls, isReplica }) => ({
      ...unstarted,
      id: BigInt(`0x${number}`),
      reference: number,
      peerUrls,
      isLearner: isReplica,
    }));
  const named = invited
    .filter((name) => !registrations.some((each) => each.name === name))
    .map((name) => ({ ...unstarted, id: etcdMemberId(name, status), reference: name }));
  return [...started, ...registered, ...named].toSorted((one, other) => (one.id < other.id ? -1 : 1));
}
