/** The conditions for making a leader fail on purpose. */
import type { PeerStatus } from '../../raft/status.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { nameOf } from '../../wire/names/member-id.ts';
import type { NodeStatus } from '../status/node-status.ts';

/**
 * A drill (a failover test) is refused if a follower lags by more log entries than this. A healthy follower lags less,
 * even in a busy cluster.
 */
const ENTRIES_BEHIND_MAX = 1_000;
const SURVIVES_ONE = 3;

export type DrilledStatus = Pick<
  NodeStatus,
  'id' | 'role' | 'leader' | 'commitIndex' | 'shortOfSpace' | 'contested'
> & { readonly members: readonly Pick<NodeStatus['members'][number], 'id' | 'role' | 'linked'>[] };

/** Returns the reason why a drill (a failover test) must not run now, or null if it may run. */
export function drillRefusal(
  status: DrilledStatus,
  followers: readonly Pick<PeerStatus, 'id' | 'state' | 'match' | 'contactAt'>[],
  now: Millis,
  silentMsMax: Millis,
): string | null {
  const { id, role, leader, members, commitIndex, shortOfSpace, contested } = status;
  if (role !== 'leader')
    return `${id} is not the leader; ${leader === null ? 'there is none' : `${leader} is`}`;
  const voters = members.filter((each) => each.role === 'voter').length;
  if (voters < SURVIVES_ONE) return `a cluster of ${voters} does not survive the loss of one`;
  const heard = new Set(
    followers.filter(({ contactAt }) => now - contactAt <= silentMsMax).map((each) => nameOf(each.id)),
  );
  const silent = members.filter((each) => each.id !== id && !(each.linked && heard.has(each.id)));
  if (silent.length > 0)
    return `not all nodes are up: ${id} is not connected to ${silent.map(byId).join(', ')}`;
  const behind = followers.filter(
    ({ state, match }) => state !== 'replicate' || match < commitIndex - ENTRIES_BEHIND_MAX,
  );
  if (behind.length > 0)
    return `not all nodes are caught up: ${behind.map((each) => nameOf(each.id)).join(', ')}`;
  if (shortOfSpace.length > 0) return `short of disk space: ${shortOfSpace.join(', ')}`;
  return contested.length > 0 ? `two processes run as ${contested.join(', ')}` : null;
}

function byId({ id }: { readonly id: string }): string {
  return id;
}
