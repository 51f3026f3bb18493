import type { Server } from 'node:net';

import type { MemberId } from '../../../src/raft/contract/types.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../../src/wire/names/endpoints.ts';

function isNodeId(name: string): name is MemberId {
  return name.length > 0;
}

export function nodeId(name: string): MemberId {
  if (!isNodeId(name)) throw new Error('a node has a name');
  return name;
}

/** An append with one entry of this size, or a heartbeat for null. */
export function append(dataBytes: number | null): PeerMessage {
  const data = new Uint8Array(dataBytes ?? 0);
  const entries = dataBytes === null ? [] : [{ kind: 'command' as const, index: 1, term: 1, data }];
  const head = { from: nodeId('n2'), to: nodeId('n1'), term: 1 };
  const prev = { index: 0, term: 0 };
  return {
    type: 'raft',
    message: {
      type: 'append',
      ...head,
      prevLog: prev,
      entries,
      leaderCommit: 0,
      readSeq: 0,
      sentAt: 0,
      clusterTimeMs: 0,
      quorumWriteLatencyMs: 0,
    },
  };
}

/** A large message that must not be dropped. */
export function forward(batch: number, operationBytes: number): PeerMessage {
  const requests = [
    {
      session: 0n,
      sequence: 0,
      principal: 'user:ci' as const,
      credential: '',
      operation: new Uint8Array(operationBytes).fill(7),
    },
  ];
  return { type: 'forward', batch, maxDelayMs: 0, requests };
}

/** A small message that must not be dropped. */
export function readIndexRequest(batch: number): PeerMessage {
  return { type: 'readIndex', batch };
}

export function endpointOf(server: Pick<Server, 'address'>): Endpoint {
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('not bound to a port');
  return { host: bound.address, port: bound.port };
}
