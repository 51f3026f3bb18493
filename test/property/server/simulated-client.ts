import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import {
  type ResponseMessage,
  type Asked,
  check,
  COUNTER_KEY,
  type Ledger,
  putKey,
  PUTS_PREFIX,
} from './ledger.ts';
import type { SimulatedServer, World } from './simulated-server.ts';

/** A request must be settled by its deadline, plus the time for the messages. */
const SLACK_MS = 60;

export interface ClientWorld extends World {
  readonly ledger: Ledger;
  /** From this time on there are no faults, and all requests must succeed. */
  readonly calmFrom: number;
  /** Returns the next number of this kind, which is unique in the run. */
  nextId(): number;
}

/** One connection to one process. */
export class SimulatedClient {
  readonly #world: ClientWorld;
  readonly connection: number;
  readonly server: SimulatedServer;
  readonly #incarnation: number;
  readonly #open = new Map<number, Asked>();
  /** Cancelled by the client. One answer may still arrive. */
  readonly #cancelled = new Set<number>();
  #arrival: number;
  #departure: number;
  leaving = false;
  closed = false;

  constructor(world: ClientWorld, server: SimulatedServer) {
    this.#world = world;
    this.server = server;
    this.connection = world.nextId();
    this.#incarnation = server.incarnation;
    this.#arrival = world.time.now;
    this.#departure = world.time.now;
    server.post({ type: 'clientOpened', connection: this.connection, principal: 'user:simulated' });
    this.#say({ type: 'hello', minProtocol: 1, maxProtocol: 1, client: 'simulated', clusterId: null });
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** True while the process at the other end of the connection runs. */
  get isServed(): boolean {
    return this.server.incarnation === this.#incarnation;
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    if (this.isServed) this.server.post({ type: 'clientClosed', connection: this.connection });
    for (const asked of this.#open.values()) this.#world.ledger.abandoned(asked);
    this.#open.clear();
  }

  ask(): void {
    const { random, ledger, time } = this.#world;
    const id = this.#world.nextId();
    const kind = random.pick(['increment', 'increment', 'put', 'get', 'get', 'count', 'local'] as const);
    const waits = kind === 'local' && random.chance(30);
    const minRevision = waits ? ledger.certain.revision + random.between(0, 2) : 0;
    const asked: Asked = { id, kind, askedAt: time.now, lowerBound: ledger.certain, minRevision };
    this.#open.set(id, asked);
    const timeoutMs = time.now < this.#world.calmFrom ? random.pick([60, 600, 2_000]) : 2_000;
    this.#world.note(
      () => `client ${this.connection} asks ${this.server.id}: ${kind} ${id}, ${timeoutMs} ms`,
    );
    this.#say(request(asked, timeoutMs));
    this.#expectBy(asked, timeoutMs);
    if (random.chance(5)) time.after(random.between(0, 100), () => this.#cancel(asked));
  }

  hear(messages: readonly ServerMessage[]): void {
    const { time, random } = this.#world;
    this.#arrival = Math.max(this.#arrival, time.now + random.between(0, 3));
    time.after(this.#arrival - time.now, () => {
      if (this.closed) return;
      for (const message of messages) {
        if (message.type === 'goodbye') this.leaving = true;
        if (message.type === 'writeResponse' || message.type === 'readResponse' || message.type === 'failed')
          this.#answered(message);
      }
    });
  }

  #answered(response: ResponseMessage): void {
    this.#world.note(() => `client ${this.connection} hears ${describe(response)}`);
    const asked = this.#open.get(response.id);
    if (asked === undefined) {
      check(
        this.#cancelled.delete(response.id),
        `request ${response.id} is answered, and nobody waits for it`,
      );
      return;
    }
    this.#open.delete(response.id);
    this.#world.ledger.answered(asked, response);
    const calm = asked.askedAt >= this.#world.calmFrom && asked.minRevision === 0;
    check(!calm || response.type !== 'failed', `request ${asked.id} failed though all is well`);
  }

  #cancel(asked: Asked): void {
    if (this.closed || !this.#open.delete(asked.id)) return;
    this.#world.note(() => `client ${this.connection} cancels ${asked.id}`);
    this.#world.ledger.abandoned(asked);
    this.#cancelled.add(asked.id);
    this.#say({ type: 'cancel', id: asked.id });
  }

  #expectBy(asked: Asked, timeoutMs: number): void {
    const { time } = this.#world;
    const from = time.now;
    time.after(timeoutMs + SLACK_MS, () => {
      if (this.closed || !this.isServed || !this.#open.has(asked.id)) return;
      // The server was paused. From its resumption on, the request may take its full time again.
      if (this.server.pausedUntil > from) {
        const asleepMs = Math.max(0, this.server.pausedUntil - time.now);
        return time.after(asleepMs, () => this.#expectBy(asked, timeoutMs));
      }
      check(false, `${this.server.id} has not answered ${asked.kind} ${asked.id} within ${timeoutMs} ms`);
    });
  }

  #say(message: ClientMessage): void {
    const { time, random } = this.#world;
    this.#departure = Math.max(this.#departure, time.now + random.between(0, 3));
    time.after(this.#departure - time.now, () => {
      if (this.closed || !this.isServed) return;
      this.server.post({ type: 'clientMessages', connection: this.connection, messages: [message] });
    });
  }
}

function request({ id, kind, minRevision }: Asked, timeoutMs: number): ClientMessage {
  if (kind === 'increment' || kind === 'put') {
    const operation: Operation =
      kind === 'increment'
        ? { type: 'increment', key: COUNTER_KEY, by: 1n }
        : {
            type: 'put',
            key: putKey(id),
            value: putKey(id),
            conditions: [{ type: 'absent' }],
            returnPrevious: false,
          };
    return { type: 'write', id, timeoutMs, session: 0n, sequence: 0, operation: encodeOperation(operation) };
  }
  const range = { start: Uint8Array.of(PUTS_PREFIX), end: Uint8Array.of(PUTS_PREFIX + 1) };
  const query =
    kind === 'count'
      ? ({ type: 'scan', range, limit: 0, reverse: false, keysOnly: false, countOnly: true } as const)
      : ({ type: 'get', keys: [COUNTER_KEY] } as const);
  return {
    type: 'read',
    id,
    timeoutMs,
    level: kind === 'local' ? 'local' : 'linearizable',
    minRevision,
    query,
  };
}

function describe(response: ResponseMessage): string {
  return JSON.stringify(response, (_key, value: unknown) => (typeof value === 'bigint' ? `${value}` : value));
}
