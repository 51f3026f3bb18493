import { Engine, type EngineOutput } from '../../../src/client/engine/engine.ts';
import { type RequestPayload, writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { RequestResult } from '../../../src/client/engine/state/request.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import type { Operation } from '../../../src/wire/messages/client-protocol.ts';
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
      this.#engine.received(connection, [message], this.#time.now);
      this.#drain();
    });
    this.#cluster.applied = (operation) => this.#take(operation);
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
    const inCallOrder = ids.toSorted((a, b) => a - b);
    must(ids.join() === inCallOrder.join(), `writes to one key took effect in the order ${ids.join()}`);
  }

  #write({ key, timeoutMs, bytes }: Extract<Event, { type: 'write' }>): void {
    const name = `key ${key}`;
    const id = this.#engine.submit(putOf(name, this.#ids.length, bytes), timeoutMs, this.#time.now);
    const deadline = this.#time.now + timeoutMs;
    this.#known.set(id, { key: name, deadline, settlement: null, appliedAt: -1 });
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

  #drain(): void {
    const output = this.#engine.drain(this.#time.now);
    must(output.wakeAt > this.#time.now, `drained at ${this.#time.now}, again at ${output.wakeAt}`);
    for (const settlement of output.settled) this.#settle(settlement);
    for (const { connection, messages } of output.frames) {
      const node = this.#cluster.nodes.find((each) => each.connection === connection);
      if (node !== undefined) this.#cluster.send(node, messages);
    }
    for (const connection of output.closes) {
      const node = this.#cluster.nodes.find((each) => each.connection === connection);
      if (node !== undefined) node.connection = null;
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
    node.connection = null;
    this.#engine.lost(connection, new QuorateError('UNAVAILABLE', 'cut'), this.#time.now);
    this.#drain();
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
  return writePayload(put);
}

function must(holds: boolean, invariant: string): asserts holds {
  if (!holds) throw new Error(invariant);
}
