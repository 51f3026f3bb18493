import type { PeerIdentity } from '../../../src/transport/peers/handshake.ts';
import type { Genesis, JoinRequest, PeerHello } from '../../../src/wire/messages/peer-protocol.ts';

export const VOTERS: readonly string[] = ['n1', 'n2', 'n3'];

/**
 * Returns an id of 32 hex digits that identifies its node. `generation` is 0 for the node's first directory,
 * and 1 after a wipe.
 */
export function incarnationOf(id: string, generation = 0): string {
  return `${id.replace(/\D/gu, '')}${generation}`.padEnd(32, 'a');
}

export function clusterId(number: number): string {
  return String(number).padStart(32, 'c');
}

export function genesisOf(number = 1, voters: readonly string[] = VOTERS): Genesis {
  return {
    clusterId: clusterId(number),
    clusterName: 'test',
    voters: voters.map((id) => ({ id, incarnation: incarnationOf(id) })),
  };
}

export function identity(nodeId: string, change: Partial<PeerIdentity> = {}): PeerIdentity {
  return {
    minLevel: 3,
    maxLevel: 3,
    clusterName: 'test',
    nodeId,
    incarnation: incarnationOf(nodeId),
    processId: '0'.repeat(32),
    voters: VOTERS,
    client: `127.0.0.1:74${nodeId.replace(/\D/gu, '').padStart(2, '0')}`,
    zone: null,
    settings: { heartbeatMs: '50', maxRequestBytes: '1572864', maxKeyBytes: '4096' },
    ...change,
  };
}

/** The hello of `nodeId` to `expects`, by default from a new directory. */
export function hello(nodeId: string, expects: string, change: Partial<PeerHello> = {}): PeerHello {
  return { type: 'hello', clusterId: null, expects, ...identity(nodeId), ...change };
}

/** A request to be admitted from a node with an empty directory. */
export function joinRequest(nodeId: string): JoinRequest {
  const asker = { nodeId, incarnation: incarnationOf(nodeId), address: `${nodeId}:7401` };
  return {
    type: 'joinRequest',
    clusterName: 'test',
    clusterId: null,
    zone: null,
    memberSince: null,
    replaces: null,
    outline: null,
    minLevel: 3,
    maxLevel: 3,
    ...asker,
  };
}
