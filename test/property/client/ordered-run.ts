import { Engine, type EngineOutput } from '../../../src/client/engine/engine.ts';
import type { RequestPayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { RequestResult } from '../../../src/client/engine/state/request.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { Operation, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { EventQueue } from '../raft/event-queue.ts';
import { Random } from '../raft/random.ts';
import { StoreCluster, type StoreNode } from './store-cluster.ts';

export type Event =
  | {
      readonly type: 'write';
      readonly key: number;
      readonly count: number;
      readonly timeoutMs: number;
      readonly bytes: number;
    }
  | { readonly type: 'pass'; readonly ms: number }
  | { readonly type: 'elect'; readonly node: number }
  | { readonly type: 'cut'; readonly node: number }
  | { readonly type: 'pause'; readonly node: number; readonly paused: boolean }
  | { readonly type: 'busy'; readonly percent: number }
  | { readonly type: 'full'; readonly full: boolean }
  | { readonly type: 'expire' }
  | { readonly type: 'hold'; readonly ms: number }
  | { readonly type: 'abort'; readonly write: number };

interface Known {
  readonly key: string;
  readonly deadline: number;
  settlement: RequestResult | null;
  /**
   * When a node last reported that the request had no effect. Requests that were already sent at that time
   * may overtake it.
   */
  rejectedAt: number;
  /** Whether the write waits for room in the session and lets others pass. */
  lenient: boolean;
  sentAt: number;
  appliedAt: number;
}

/** The time without faults after the last event. All requests that have not timed out must succeed in it. */
const CALM_MS = 60_000;

export class OrderedRun {
  readonly #time = new EventQueue();
  readonly #engine: Engine;
  readonly #cluster: StoreCluster;
  readonly #known = new Map<number, Known>();
  readonly #ids: number[] = [];
  /** The requests of each key, in the order in which they took effect. */
  readonly #applied = new Map<string, number[]>();
  #timer = 0;
  applied = 0;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#cluster = new StoreCluster(this.#time, random, (connection, message) => {
      this.#hear(message);
      this.#engine.received(connection, [message], this.#time.now);
      this.#drain();
    });
    this.#cluster.applied = (operation) => this.#take(operation);
    this.#cluster.answered = (message) => this.#hear(message);
    this.#cluster.roundTripMs = random.pick([1, 10, 80]);
    const seeds = ['a:1', 'b:1', 'c:1'];
    const options = {
      seeds,
      discover: true,
      clusterId: null,
      clientName: 'model',
      retry: true,
      sessions: true,
    };
    this.#engine = new Engine(options, () => random.uint32() / 2 ** 32);
  }

  happen(event: Event): void {
    switch (event.type) {
      case 'write':
        for (let count = 0; count < event.count; count += 1) this.#write(event);
        return this.#drain();
      case 'pass':
        return this.#time.runUntil(this.#time.now + event.ms);
      case 'elect':
        return this.#cluster.elect(event.node === 3 ? null : event.node);
      case 'cut':
        return this.#cut(this.#node(event.node));
      case 'pause':
        return this.#cluster.pause(this.#node(event.node), event.paused);
      case 'busy':
        this.#cluster.busy = event.percent;
        return;
      case 'full':
        this.#cluster.full = event.full;
        return;
      case 'expire':
        return this.#cluster.expireSession();
      case 'hold': {
        const release = this.#engine.queues.holdWrites();
        return this.#time.after(event.ms, () => {
          release();
          this.#drain();
        });
      }
      case 'abort': {
        const id = this.#ids[event.write];
        if (id !== undefined) this.#engine.abort(id, 'model');
        return this.#drain();
      }
    }
  }

  finish(): void {
    this.#cluster.busy = 0;
    this.#cluster.full = false;
    for (const node of this.#cluster.nodes) this.#cluster.pause(node, false);
    this.#cluster.elect(1);
    this.#time.runUntil(this.#time.now + CALM_MS);
    for (const [id, { settlement, deadline }] of this.#known) {
      must(settlement !== null, `write ${id} waits still, until ${deadline}; it is ${this.#time.now}`);
    }
    must(this.#engine.openRequests <= 1, 'more is open than what keeps the session alive');
    for (const ids of this.#applied.values()) this.#checkOrder(ids);
  }

  #checkOrder(ids: readonly number[]): void {
    for (const [at, later] of ids.entries()) {
      for (const earlier of ids.slice(at + 1)) {
        if (earlier > later) continue;
        const one = this.#knownAs(earlier);
        const two = this.#knownAs(later);
        const mayPass = one.lenient || two.sentAt <= one.rejectedAt;
        must(mayPass, `write ${later} to ${one.key} took effect before ${earlier}`);
      }
    }
  }

  #write({ key, timeoutMs, bytes }: Extract<Event, { type: 'write' }>): void {
    const name = `key ${key}`;
    const id = this.#engine.submit(putOf(name, this.#ids.length, bytes), timeoutMs, this.#time.now);
    const deadline = this.#time.now + timeoutMs;
    const never = { settlement: null, rejectedAt: -1, lenient: false, sentAt: Infinity, appliedAt: -1 };
    this.#known.set(id, { key: name, deadline, ...never });
    this.#ids.push(id);
  }

  #take(operation: Operation): void {
    if (operation.type !== 'put') return;
    const index = Number(Buffer.from(operation.value).toString().split(' ')[0]);
    const id = this.#ids[index] ?? -1;
    const known = this.#knownAs(id);
    must(known.appliedAt === -1, `write ${id} took effect twice`);
    known.appliedAt = this.#time.now;
    this.#applied.set(known.key, [...(this.#applied.get(known.key) ?? []), id]);
    this.applied += 1;
  }

  #hear(message: ServerMessage): void {
    if (message.type !== 'failed' && message.type !== 'writeResponse') return;
    const known = this.#known.get(message.id);
    if (known === undefined) return;
    if (message.type === 'failed') {
      known.rejectedAt = this.#time.now;
      known.lenient ||= message.code === 'NO_SPACE';
    } else if (message.response.type === 'failure') {
      known.rejectedAt = this.#time.now;
      known.lenient ||= message.response.failure.code === 'TOO_MANY_UNACKNOWLEDGED';
    }
  }

  #drain(): void {
    const output = this.#engine.drain(this.#time.now);
    must(output.wakeAt > this.#time.now, `drained at ${this.#time.now}, again at ${output.wakeAt}`);
    for (const settlement of output.settled) this.#settle(settlement);
    for (const { connection, messages } of output.frames) {
      for (const message of messages) {
        const known = message.type === 'write' ? this.#known.get(message.id) : undefined;
        if (known !== undefined) known.sentAt = Math.min(known.sentAt, this.#time.now);
      }
      const node = this.#cluster.nodes.find((each) => each.connection === connection);
      if (node !== undefined) this.#cluster.send(node, messages);
    }
    for (const connection of output.closes) {
      const node = this.#cluster.nodes.find((each) => each.connection === connection);
      if (node !== undefined) this.#hangUp(node);
    }
    this.#dial(output);
    this.#wakeAt(output.wakeAt);
  }

  #wakeAt(wakeAt: number): void {
    this.#timer += 1;
    const timer = this.#timer;
    if (wakeAt === Infinity) return;
    this.#time.after(wakeAt - this.#time.now, () => {
      if (timer === this.#timer) this.#drain();
    });
  }

  #dial({ dials }: EngineOutput): void {
    for (const { connection, address } of dials) {
      this.#time.after(1, () => {
        const node = this.#cluster.nodes.find((each) => each.address === address);
        if (node === undefined) throw new Error(`dialed ${address}`);
        node.connection = connection;
        this.#engine.opened(connection, this.#time.now);
        this.#drain();
      });
    }
  }

  #cut(node: StoreNode): void {
    const { connection } = node;
    if (connection === null) return;
    this.#hangUp(node);
    this.#engine.lost(connection, new QuorateError('UNAVAILABLE', 'cut'), this.#time.now);
    this.#drain();
  }

  /** The engine only learns now that requests were rejected without a response. */
  #hangUp(node: StoreNode): void {
    node.connection = null;
    for (const known of this.#known.values()) if (known.rejectedAt !== -1) known.rejectedAt = this.#time.now;
  }

  #node(index: number): StoreNode {
    const node = this.#cluster.nodes[index];
    if (node === undefined) throw new Error(`no node ${index}`);
    return node;
  }

  #settle(settlement: RequestResult): void {
    const known = this.#knownAs(settlement.id);
    must(known.settlement === null, `write ${settlement.id} was settled twice`);
    must(this.#time.now <= known.deadline + 0.001, `write ${settlement.id} was settled too late`);
    const isDone = known.appliedAt !== -1;
    if (!settlement.ok) {
      must(!isDone || settlement.error.outcome === 'unknown', `write ${settlement.id} is called not applied`);
    } else if (
      settlement.response.type === 'writeResponse' &&
      settlement.response.response.type !== 'failure'
    ) {
      must(isDone, `write ${settlement.id} is called done, and is not`);
    }
    known.settlement = settlement;
  }

  #knownAs(id: number): Known {
    const known = this.#known.get(id);
    if (known === undefined) throw new Error(`nobody asked for write ${id}`);
    return known;
  }
}

/** A put that returns the previous record. */
function putOf(key: string, index: number, bytes: number): RequestPayload {
  const value = Buffer.from(`${index} ${'.'.repeat(bytes)}`);
  const put = { type: 'put', key: Buffer.from(key), value, conditions: [], returnPrevious: true } as const;
  return { kind: 'write', operation: encodeOperation(put) };
}

function must(holds: boolean, invariant: string): asserts holds {
  if (!holds) throw new Error(invariant);
}
