/** Builds the node's response to `hello`, the first message of a client connection. */

import type { MemberId } from '../../../raft/contract/types.ts';
import type { ErrorCode, ErrorDetails } from '../../../wire/errors.ts';
import type { ClientMessage, ServerMessage } from '../../../wire/messages/client-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { CLIENT_PROTOCOL, negotiateVersion } from '../../../wire/versions.ts';
import type { NodeLimits } from '../../config/settings.ts';
import type { NodeIdentity } from '../../contract/loop-types.ts';
import type { MemberDirectory } from './member-directory.ts';

type Hello = Extract<ClientMessage, { type: 'hello' }>;
type Welcome = Omit<Extract<ServerMessage, { type: 'welcome' }>, 'revision'>;
type HelloRejection = readonly [code: ErrorCode, message: string, details?: ErrorDetails];

const RESTORED_HINT = 'a cluster restored from a backup has a new ID: create a new client';

export function respondToHello(
  { minProtocol: min, maxProtocol: max, clusterId: expectedId }: Hello,
  members: MemberDirectory,
  { clusterId, originalClusters = [], self }: NodeIdentity,
  limits: NodeLimits,
): Welcome | HelloRejection {
  const protocol = negotiateVersion(CLIENT_PROTOCOL, { min, max });
  if (protocol === null) {
    const own = `${CLIENT_PROTOCOL.min} to ${CLIENT_PROTOCOL.max}`;
    return [
      'PROTOCOL_MISMATCH',
      `this node supports client protocol ${own}, but the client supports ${min} to ${max}`,
    ];
  }
  if (expectedId !== null && expectedId !== clusterId && !originalClusters.includes(expectedId)) {
    const message = `this node belongs to cluster ${clusterId}, not to ${expectedId}`;
    return ['WRONG_CLUSTER', message, { hint: RESTORED_HINT }];
  }
  if (!members.hasSelf) return notMemberRejection(self);
  const { maxKeyBytes, maxValueBytes, maxRequestBytes, maxInFlightPerConnection: maxInFlight } = limits;
  return {
    type: 'welcome',
    protocol,
    clusterId,
    nodeId: nodeNameOf(self),
    topology: members.topology(),
    limits: { maxKeyBytes, maxValueBytes, maxRequestBytes, maxInFlight },
    originalClusters,
  };
}

/** Returns the error for all new clients of a node that is not a member of its cluster. */
export function notMemberRejection(self: MemberId): HelloRejection {
  const message = `${nodeNameOf(self)} is not a member: it is still joining or has been removed`;
  return ['NO_QUORUM', message];
}
