import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import type { ErrorCode } from '../../../src/wire/errors.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import type {
  ClientMessage,
  Operation,
  OperationResponse,
  ServerMessage,
  Topology,
} from '../../../src/wire/messages/client-protocol.ts';
import { readLevelName } from '../../../src/wire/messages/read-level.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodePrefixedOperation } from '../../../src/wire/operations/session-prefix.ts';
import { isSheddable } from '../../../src/wire/operations/write-priority.ts';
import type { EventQueue } from '../raft/event-queue.ts';
import type { Random } from '../raft/random.ts';

type Write = Extract<ClientMessage, { type: 'write' }>;

/** A session holds few responses, so that it is sometimes full. */
const LIMITS = {
  ...STATE_LIMITS,
  maxSessions: 4,
  maxUnacknowledged: 1_024,
  maxSessionBytes: 4_096,
  maxAllBytes: 16_384,
};

/** A write that waits for the log, with the callback for its result. */
interface Proposal {
  readonly write: Write;
  readonly tell: (message: ServerMessage) => void;
}

export interface StoreNode {
  readonly id: string;
  readonly address: string;
  /** The topology that this node knows. It can be older than that of the others. */
  topology: Topology;
  /** The number of the client's connection, or null. */
  connection: number | null;
  /** The node is paused, and processes its messages afterwards. */
  paused: boolean;
  down: boolean;
  readonly missed: (() => void)[];
  /** The arrival time of the last message in each direction. Messages do not overtake each other. */
  arrival: { to: number; from: number };
}

/**
 * Three nodes with one log and a real state machine. Writes are applied in the order in which the leader
 * received them.
 */
export class StoreCluster {
  readonly nodes: readonly StoreNode[];
  readonly #time: EventQueue;
  readonly #random: Random;
  readonly #machine = createStateMachine(LIMITS);
  readonly #hear: (connection: number, message: ServerMessage) => void;
  #proposals: Proposal[] = [];
  #leader: string | null = 'n1';
  #term = 1;
  #session = 0n;
  /** The percentage of writes that a leader rejects. */
  busy = 0;
  full = false;
  roundTripMs = 2;
  /** Each write that took effect, in order. */
  applied: (operation: Operation) => void = () => {};

  constructor(time: EventQueue, random: Random, hear: (connection: number, message: ServerMessage) => void) {
    this.#time = time;
    this.#random = random;
    this.#hear = hear;
    const places = ['a:1', 'b:1', 'c:1'].map((address, index) => ({ id: `n${index + 1}`, address }));
    const members = places.map(({ id, address }) => ({ id, client: address }));
    this.nodes = places.map((place) => ({
      ...place,
      topology: { term: 1, leader: 'n1', membersIndex: 0, isDiskDegraded: false, members },
      connection: null,
      paused: false,
      down: false,
      missed: [],
      arrival: { to: 0, from: 0 },
    }));
  }

  /**
   * Elects this node, or none for null. Some of the last leader's writes are in the log, and the result of
   * the others is unknown.
   */
  elect(index: number | null): void {
    this.#commit(this.#random.between(0, this.#proposals.length));
    const lost = this.#proposals;
    this.#proposals = [];
    for (const { write, tell } of lost) tell(rejection(write, 'NO_QUORUM', 'unknown'));
    this.#term += 1;
    this.#leader = index === null ? null : (this.nodes[index]?.id ?? null);
    const term = this.#term;
    const leader = this.#leader;
    for (const node of this.nodes) {
      this.#time.after(this.#random.between(0, 20), () =>
        this.#awake(node, () => {
          if (node.topology.term > term) return;
          node.topology = { ...node.topology, term, leader };
          this.#say(node, { type: 'topology', topology: node.topology });
        }),
      );
    }
  }

  expireSession(): void {
    this.#apply(
      { type: 'write', id: 0, timeoutMs: 0, session: 0n, sequence: 0, operation: new Uint8Array() },
      {
        type: 'sessionClose',
        id: this.#session,
      },
    );
  }

  pause(node: StoreNode, paused: boolean): void {
    node.paused = paused;
    if (paused) return;
    for (const act of node.missed.splice(0)) act();
  }

  /** Delivers messages of the client to the node. */
  send(node: StoreNode, messages: readonly ClientMessage[]): void {
    const { connection } = node;
    node.arrival.to = this.#arrivalAfter(node.arrival.to);
    this.#time.after(node.arrival.to - this.#time.now, () =>
      this.#awake(node, () => {
        if (node.connection !== connection) return;
        for (const message of messages) this.#receive(node, message);
      }),
    );
  }

  #awake(node: StoreNode, act: () => void): void {
    if (node.paused) node.missed.push(act);
    else act();
  }

  #arrivalAfter(last: number): number {
    return Math.max(last, this.#time.now + (this.roundTripMs * this.#random.between(25, 75)) / 100);
  }

  #say(node: StoreNode, message: ServerMessage): void {
    const { connection } = node;
    if (connection === null) return;
    node.arrival.from = this.#arrivalAfter(node.arrival.from);
    this.#time.after(node.arrival.from - this.#time.now, () => {
      if (node.connection === connection) this.#hear(connection, message);
    });
  }

  #receive(node: StoreNode, message: ClientMessage): void {
    switch (message.type) {
      case 'hello': {
        const limits = {
          maxKeyBytes: 4_096,
          maxValueBytes: 1_048_576,
          maxRequestBytes: 1_572_864,
          maxInFlight: 256,
        };
        const { topology } = node;
        return this.#say(node, {
          type: 'welcome',
          protocol: 1,
          clusterId: 'c',
          nodeId: node.id,
          topology,
          limits,
          revision: 0,
          originalClusters: [],
        });
      }
      case 'ping':
        return this.#say(node, { type: 'pong', nonce: message.nonce, revision: 0 });
      case 'read': {
        const keys = message.query.type === 'get' ? message.query.keys : [];
        const result = { type: 'get', records: keys.map(() => null) } as const;
        const facts = {
          term: 1,
          revision: this.#machine.revision,
          level: readLevelName(message.level),
          ageMs: 0,
        };
        return this.#say(node, { type: 'readResponse', id: message.id, ...facts, result });
      }
      case 'write':
        return this.#take(node, message, (response) => {
          this.#awake(node, () => this.#say(node, response));
        });
      case 'cancel':
        return;
      case 'watch':
      case 'credit':
      case 'requestProgress':
        throw new Error('nobody watches here');
    }
  }

  /** A node that is not the leader forwards the write if it knows the leader. */
  #take(node: StoreNode, write: Write, tell: (message: ServerMessage) => void): void {
    const { leader } = node.topology;
    if (leader === null || this.#leader === null) return tell(rejection(write, 'NO_QUORUM', 'not-applied'));
    const grows = isSheddable(write.operation);
    if (grows && this.full) return tell(rejection(write, 'NO_SPACE', 'not-applied', 100));
    if (grows && this.#random.chance(this.busy)) {
      return tell(rejection(write, 'OVERLOADED', 'not-applied', 50));
    }
    this.#proposals.push({ write, tell });
    this.#time.after(this.roundTripMs / 2, () => this.#commit(1));
  }

  #commit(count: number): void {
    for (const { write, tell } of this.#proposals.splice(0, count)) {
      const response = this.#apply(write);
      if (response.type === 'sessionOpen') this.#session = response.session;
      tell({ type: 'writeResponse', id: write.id, term: 1, response });
    }
  }

  #apply({ session, sequence, operation }: Write, own?: Operation): OperationResponse {
    const before = this.#machine.revision;
    const encoded = { session, sequence, principal: 'node' as const, credential: '', operation };
    const { requests } =
      own === undefined
        ? decodeEnvelope(encodeEnvelope(0, [encoded]))
        : {
            requests: [
              {
                session,
                sequence,
                acknowledgedThrough: 0,
                principal: 'node' as const,
                credential: '',
                operation: own,
              },
            ],
          };
    const [response] = this.#machine.apply(this.#machine.appliedIndex + 1, 0, requests);
    if (response === undefined) throw new Error('one request, one response');
    if (this.#machine.revision > before) {
      const decoded = decodePrefixedOperation(operation, DEFAULT_LIMITS);
      if (decoded.ok) this.applied(decoded.value.operation);
    }
    return response;
  }
}

function rejection(
  { id }: Write,
  code: ErrorCode,
  outcome: 'not-applied' | 'unknown',
  retryAfterMs = 0,
): ServerMessage {
  return { type: 'failed', id, code, outcome, message: code, details: { retryAfterMs } };
}
