import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { WatchUpdate } from '../../../src/client/engine/state/open-watch.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { runs } from '../../support/runs.ts';
import { EngineFixture, nodeAt } from '../../unit/client/engine-fixture.ts';
import { type History, WatchingNode } from './watching-node.ts';

const ADDRESSES = ['a:1', 'b:1', 'c:1'];

const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({ type: fc.constant('serve' as const), node: fc.nat(2), most: fc.nat(4) }),
  },
  {
    weight: 6,
    arbitrary: fc.record({ type: fc.constant('apply' as const), node: fc.nat(2), count: fc.nat(6) }),
  },
  { weight: 6, arbitrary: fc.record({ type: fc.constant('consume' as const), count: fc.nat(4) }) },
  {
    weight: 3,
    arbitrary: fc.record({ type: fc.constant('pass' as const), ms: fc.integer({ min: 1, max: 5_000 }) }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('cut' as const), node: fc.nat(2) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('silence' as const), node: fc.nat(2) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('reject' as const), node: fc.nat(2) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('goodbye' as const), node: fc.nat(2) }) },
);
type Step = typeof step extends fc.Arbitrary<infer Each> ? Each : never;

/** One watch that uses three nodes with different delays, which fail in all possible ways. */
class Run {
  readonly #fixture = EngineFixture.threeNodes();
  readonly #nodes: ReadonlyMap<string, WatchingNode>;
  readonly #silent = new Set<string>();
  readonly #watch: number;
  readonly #last: number;
  #consumed = 0;
  attachments = 0;

  constructor(history: History, from: number) {
    this.#nodes = new Map(ADDRESSES.map((address) => [address, new WatchingNode(history)]));
    this.#last = history.length - 1;
    this.#fixture.dials.length = 0;
    this.#watch = this.#fixture.watch({ from }, 1_000_000);
    this.#exchange();
  }

  happen(each: Step): void {
    if (each.type === 'consume') this.#consume(each.count);
    else if (each.type === 'pass') this.#fixture.advance(each.ms);
    else this.#happenAt(ADDRESSES[each.node] ?? '', each);
    this.#exchange();
  }

  #happenAt(address: string, each: Extract<Step, { node: number }>): void {
    const node = this.#node(address);
    switch (each.type) {
      case 'serve':
        return this.#say(address, () => node.serve(each.most));
      case 'apply':
        node.applied = Math.min(this.#last, node.applied + each.count);
        return;
      case 'reject':
        return this.#say(address, () => node.reject());
      case 'goodbye':
        return this.#say(address, () => [{ type: 'goodbye' }]);
      case 'silence':
        this.#silent.add(address);
        return;
      case 'cut':
        this.#silent.delete(address);
        if (this.#isConnected(address)) this.#fixture.disconnect(address);
    }
  }

  /** Repairs all faults and waits long enough. */
  finish(): readonly WatchUpdate[] {
    this.#silent.clear();
    for (const node of this.#nodes.values()) node.applied = this.#last;
    for (let round = 0; round < 40; round += 1) {
      this.#fixture.advance(250);
      this.#exchange();
      for (const [address, node] of this.#nodes) this.#say(address, () => node.serve(1_000));
      this.#consume(1_000);
      this.#exchange();
    }
    return this.#fixture.watchUpdates;
  }

  #node(address: string): WatchingNode {
    const node = this.#nodes.get(address);
    if (node === undefined) throw new Error(`no node at ${address}`);
    return node;
  }

  #isConnected(address: string): boolean {
    const { endpoints } = this.#fixture.engine.status();
    const state = endpoints.find((each) => each.address === address)?.state;
    return state === 'connected' || state === 'leaving';
  }

  #say(address: string, messages: () => readonly ServerMessage[]): void {
    if (this.#silent.has(address) || !this.#isConnected(address)) return;
    this.#fixture.receive(address, ...messages());
  }

  #consume(count: number): void {
    const told = this.#fixture.watchUpdates.filter((each) => each.type === 'changes');
    for (const { bytes } of told.slice(this.#consumed, this.#consumed + count)) {
      this.#fixture.engine.watches.consumed(this.#watch, bytes);
      this.#consumed += 1;
    }
    this.#fixture.drain();
  }

  /** Nodes receive messages, accept connections and answer, until no messages are left. */
  #exchange(): void {
    for (let isQuiet = false; !isQuiet;) {
      isQuiet = true;
      for (const { address, connection } of this.#fixture.dials.splice(0)) {
        if (connection !== this.#fixture.connection(address)) continue;
        isQuiet = false;
        this.#node(address).reset();
        if (!this.#silent.has(address)) this.#fixture.welcome(address, { nodeId: nodeAt(address) });
      }
      for (const address of ADDRESSES) {
        for (const message of this.#fixture.framesTo(address).flat()) {
          isQuiet = false;
          if (message.type === 'ping') {
            this.#say(address, () => [{ type: 'pong', nonce: message.nonce, revision: 0 }]);
          }
          if (message.type !== 'watch' && message.type !== 'credit' && message.type !== 'cancel') continue;
          if (message.type === 'watch') this.attachments += 1;
          const responses = this.#node(address).hear(message);
          if (responses.length > 0) this.#say(address, () => responses);
        }
      }
    }
  }
}

test('a watch receives the whole history despite all faults: without gaps or repetitions, and with complete revisions', async () => {
  let attachments = 0;
  let told = 0;
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(0, 0, 0, 1, 1, 3, 9), { minLength: 5, maxLength: 40 }),
      fc.integer({ min: 1, max: 5 }),
      fc.array(step, { minLength: 10, maxLength: 80 }),
      (history, from, steps) => {
        const run = new Run(history, from);
        for (const each of steps) run.happen(each);
        const news = run.finish();
        const heard = news.flatMap((each) =>
          each.type === 'changes' ? [[each.revision, each.events.length]] : [],
        );
        const expected = [...history.entries()].filter(([revision, count]) => revision >= from && count > 0);
        expect(heard).toEqual(expected);
        expect(news.filter(({ type }) => type === 'ended')).toEqual([]);
        attachments += run.attachments;
        told += heard.length;
      },
    ),
    { numRuns: runs(150) },
  );
  // Ensures that the faults have interrupted the watch often enough.
  expect(attachments).toBeGreaterThan(runs(300));
  expect(told).toBeGreaterThan(runs(500));
});
