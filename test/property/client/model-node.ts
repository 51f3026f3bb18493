import type { ClientMessage, ServerMessage, Topology } from '../../../src/wire/messages/client-protocol.ts';
import { readLevelName } from '../../../src/wire/messages/read-level.ts';

/** How a node reacts to its oldest open request. */
export type Reaction = 'response' | 'reject' | 'doubt' | 'overload' | 'turn-away' | 'ignore';

type RequestMessage = Extract<ClientMessage, { type: 'write' | 'read' }>;

/** A node as its client sees it: the state of its connection, and the requests that it has received. */
export class ModelNode {
  readonly id: string;
  readonly address: string;
  /** Rejects connections. */
  down = false;
  /** Accepts all input without answering, like a paused process. */
  silent = false;
  leaving = false;
  /** The number of the engine's connection to this node, or null. */
  connection: number | null = null;
  welcomed = false;
  readonly open = new Map<number, RequestMessage>();

  constructor(id: string, address: string) {
    this.id = id;
    this.address = address;
  }

  reset(): void {
    this.connection = null;
    this.welcomed = false;
    this.leaving = false;
    this.open.clear();
  }

  welcome(topology: Topology, maxInFlight: number): ServerMessage {
    const limits = { maxKeyBytes: 4_096, maxValueBytes: 1_048_576, maxRequestBytes: 1_572_864, maxInFlight };
    return {
      type: 'welcome',
      protocol: 1,
      clusterId: 'c',
      nodeId: this.id,
      topology,
      limits,
      originalClusters: [],
      revision: 0,
    };
  }
}

export function responseTo(request: RequestMessage): ServerMessage {
  const { id } = request;
  if (request.type === 'write') {
    return { type: 'writeResponse', id, term: 1, response: { type: 'put', revision: 2, previous: null } };
  }
  const keys = request.query.type === 'get' ? request.query.keys : [];
  const result = { type: 'get', records: keys.map(() => null) } as const;
  return {
    type: 'readResponse',
    id,
    term: 1,
    revision: 2,
    level: readLevelName(request.level),
    ageMs: 0,
    result,
  };
}
