import { Engine, type EngineOptions } from '../../../src/client/engine/engine.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { DialRequest } from '../../../src/client/engine/state/node-connection.ts';
import type { WatchParams, WatchUpdate } from '../../../src/client/engine/state/open-watch.ts';
import type { RequestResult } from '../../../src/client/engine/state/request.ts';
import { OPS } from '../../../src/ops/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type {
  ClientLimits,
  ClientMessage,
  ServerMessage,
  Topology,
} from '../../../src/wire/messages/client-protocol.ts';
import { LIMITS } from './scripted-node.ts';

export interface EngineFixtureOptions extends Partial<EngineOptions> {
  readonly random?: () => number;
}

/** Returns a write of these bytes that names no key, so that it waits for no other write. */
export function unorderedWrite(operation: Uint8Array): RequestPayload {
  return { kind: 'write', operation, scope: { parts: [], onlyDeletes: false } };
}

/** The engine only uses the kind of an operation, so its content does not matter. */
export const WRITE = unorderedWrite(Uint8Array.of(1, OPS.put.tag, 0, 0, 0, 0, 0, 0, 0, 0));
/** A value of a million bytes. `MAX_LARGE_WRITES` puts of it fill the queue of a client. */
export const LARGE_VALUE: Uint8Array = new Uint8Array(1_000_000);
export const LARGE_WRITE = unorderedWrite(Buffer.concat([Uint8Array.of(1, OPS.put.tag), LARGE_VALUE]));
export const MAX_LARGE_WRITES = 269;
export const DELETE = unorderedWrite(Uint8Array.of(1, OPS.delete.tag));
export const RENEWAL: RequestPayload = { kind: 'repeat', operation: Uint8Array.of(1, OPS.leaseRenew.tag) };
export const READ: RequestPayload = readAt('linearizable');
export const LOCAL_READ: RequestPayload = readAt('local');

function readAt(level: 'linearizable' | 'local'): RequestPayload {
  return { kind: 'read', level, minRevision: 0, query: { type: 'get', keys: [Uint8Array.of(1)] } };
}

/** The engine with a manual clock, and nodes whose messages come from the test. */
export class EngineFixture {
  readonly engine: Engine;
  readonly settled = new Map<number, RequestResult>();
  /** The events of all watches, in order. */
  readonly watchUpdates: WatchUpdate[] = [];
  /** The latest connection attempt by address. */
  readonly connections = new Map<string, number>();
  readonly dials: DialRequest[] = [];
  readonly closes: number[] = [];
  readonly warnings: QuorateError[] = [];
  now = 0;
  wakeAt = 0;
  #sent = new Map<number, ClientMessage[][]>();

  constructor({ random = () => 0.5, ...options }: EngineFixtureOptions = {}) {
    const seeds = ['a:1', 'b:1', 'c:1'];
    this.engine = new Engine(
      {
        seeds,
        discover: true,
        clusterId: null,
        clientName: 'test',
        retry: true,
        sessions: false,
        ...options,
      },
      random,
    );
  }

  /** The client is connected with three nodes, and n1 at a:1 is the leader. */
  static threeNodes(options: EngineFixtureOptions = {}, limits = LIMITS): EngineFixture {
    const fixture = new EngineFixture(options);
    fixture.submit({ kind: 'connect' });
    for (const address of ['a:1', 'b:1', 'c:1']) fixture.welcomeWith(address, limits);
    fixture.clearSent();
    return fixture;
  }

  submit(work: RequestPayload, timeoutMs = 5_000): number {
    const id = this.engine.submit(work, timeoutMs, this.now);
    this.drain();
    return id;
  }

  /** Starts a watch, by default of all keys that begin with `a`. */
  watch(terms: Partial<WatchParams> = {}, timeoutMs = 5_000): number {
    const range = { start: Uint8Array.of(97), end: Uint8Array.of(98) };
    const usual = { range, from: 1, filter: 'all', previous: false, progressMs: 5_000 } as const;
    const id = this.engine.watch({ ...usual, ...terms }, timeoutMs, this.now);
    this.drain();
    return id;
  }

  drain(): void {
    const output = this.engine.drain(this.now);
    for (const dial of output.dials) this.connections.set(dial.address, dial.connection);
    this.dials.push(...output.dials);
    this.closes.push(...output.closes);
    for (const { connection, messages } of output.frames) {
      const frames = this.#sent.get(connection) ?? [];
      frames.push([...messages]);
      this.#sent.set(connection, frames);
    }
    for (const settlement of output.settled) {
      if (this.settled.has(settlement.id)) throw new Error(`request ${settlement.id} settled twice`);
      this.settled.set(settlement.id, settlement);
    }
    if (output.warning !== null) this.warnings.push(output.warning);
    this.watchUpdates.push(...output.news);
    this.wakeAt = output.wakeAt;
    if (this.wakeAt <= this.now) throw new Error(`asks for a wake-up at ${this.wakeAt}, now is ${this.now}`);
  }

  connection(address: string): number {
    const connection = this.connections.get(address);
    if (connection === undefined) throw new Error(`${address} was never dialed`);
    return connection;
  }

  welcome(address: string, changes: Partial<Extract<ServerMessage, { type: 'welcome' }>> = {}): void {
    const connection = this.connection(address);
    this.engine.opened(connection, this.now);
    this.drain();
    this.receive(address, {
      type: 'welcome',
      protocol: 1,
      clusterId: 'c1',
      nodeId: nodeAt(address),
      topology: topology(1, 'n1'),
      limits: LIMITS,
      revision: 0,
      originalClusters: [],
      ...changes,
    });
  }

  welcomeWith(address: string, limits: Partial<ClientLimits>): void {
    this.welcome(address, { limits: { ...LIMITS, ...limits } });
  }

  receive(address: string, ...messages: readonly ServerMessage[]): void {
    this.engine.received(this.connection(address), messages, this.now);
    this.drain();
  }

  /**
   * Answers the read with which the client checks the revision after an outage. It must be the only request
   * sent.
   */
  answerRevisionRead(address: string, revision: number): void {
    const sent = this.sentTo(address);
    const [, id] = /^read (\d+)$/.exec(sent.join()) ?? [];
    if (id === undefined) throw new Error(`expected one read, but ${address} got: ${sent.join()}`);
    const result = { type: 'get', records: [] } as const;
    this.receive(address, {
      type: 'readResponse',
      id: Number(id),
      term: 1,
      revision,
      level: 'linearizable',
      ageMs: 0,
      result,
    });
  }

  disconnect(address: string, reason = 'cut'): void {
    this.engine.lost(this.connection(address), new QuorateError('UNAVAILABLE', reason), this.now);
    this.drain();
  }

  /** Advances the time and drains the engine whenever it has requested that, as the SDK does. */
  advance(ms: number): void {
    const until = this.now + ms;
    while (this.wakeAt <= until) {
      this.now = this.wakeAt;
      this.drain();
    }
    this.now = until;
    this.drain();
  }

  /** Advances the time while all nodes answer their pings. */
  advanceWithPongs(ms: number, addresses: readonly string[] = ['a:1', 'b:1', 'c:1']): void {
    const until = this.now + ms;
    while (this.now < until) {
      this.advance(Math.min(100, until - this.now));
      for (const address of addresses) this.receive(address, { type: 'pong', nonce: 1, revision: 0 });
    }
  }

  /** Returns the ids of all requests to the node since the last call, without hello and pings. */
  sentTo(address: string): string[] {
    return this.framesTo(address)
      .flat()
      .flatMap((message) => {
        if (message.type === 'hello' || message.type === 'ping') return [];
        return [`${message.type} ${message.id}`];
      });
  }

  /** Returns all frames to the node since the last call. */
  framesTo(address: string): readonly (readonly ClientMessage[])[] {
    const connection = this.connection(address);
    const frames = this.#sent.get(connection) ?? [];
    this.#sent.delete(connection);
    return frames;
  }

  clearSent(): void {
    this.#sent = new Map();
  }

  /**
   * Returns `ok`, or the code and the outcome of the failure. Returns undefined while the request is open.
   */
  result(id: number): string | undefined {
    const settlement = this.settled.get(id);
    if (settlement === undefined) return undefined;
    return settlement.ok ? 'ok' : `${settlement.error.code} ${settlement.error.outcome}`;
  }

  error(id: number): QuorateError {
    const settlement = this.settled.get(id);
    if (settlement === undefined || settlement.ok) throw new Error(`request ${id} has not failed`);
    return settlement.error;
  }
}

/** Returns the id of the node at an address: a:1 is n1, b:1 is n2, and so on. */
export function nodeAt(address: string): string {
  return `n${address.charCodeAt(0) - 'a'.charCodeAt(0) + 1}`;
}

export function topology(
  term: number,
  leader: string | null,
  addresses = ['a:1', 'b:1', 'c:1'],
  membersIndex = 0,
): Topology {
  const members = addresses.map((client) => ({ id: nodeAt(client), client }));
  return { term, leader, membersIndex, members, isDiskDegraded: false };
}

export function newLeader(term: number, leader: string | null): ServerMessage {
  return { type: 'topology', topology: topology(term, leader) };
}

export function readResponse(
  id: number,
  level: 'linearizable' | 'local' = 'linearizable',
  revision = 1,
): ServerMessage {
  const result = { type: 'get', records: [null] } as const;
  return { type: 'readResponse', id, term: 1, revision, level, ageMs: 0, result };
}
