import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { FairQueue, type FairQueueOptions } from '../../../src/server/scheduling/fair-queue.ts';
import { runs } from '../../support/runs.ts';

interface Item {
  readonly owner: number;
  readonly bytes: number;
  readonly isAhead: boolean;
  /** Items with the same number are taken together; 0 means alone. */
  readonly batch: number;
  isOver: boolean;
}

const KIB = 1024;
const TURN_BYTES = 64 * KIB;

const OPTIONS: FairQueueOptions<Item> = {
  principalOf: ({ owner }) => owner,
  weightOf: () => 1,
  ownerOf: ({ owner }) => owner,
  bytesOf: ({ bytes }) => bytes,
  hasPriority: ({ isAhead }) => isAhead,
  isObsolete: ({ isOver }) => isOver,
  staysWith: (item, before) => item.batch !== 0 && item.batch === before.batch,
};

interface Line {
  readonly owner: number;
  items: Item[];
  creditBytes: number;
}

/** A simple implementation of the same rules that searches all items each time. */
class SimpleQueue {
  #fresh: Item[] = [];
  #lines: Line[] = [];

  push(item: Item): void {
    this.#fresh.push(item);
  }

  take(roomBytes: number): readonly Item[] {
    const bytes = this.#fresh.reduce((sum, item) => sum + (item.isAhead ? 0 : item.bytes), 0);
    if (this.#lines.length === 0 && bytes <= roomBytes) return this.takeAll();
    for (const item of this.#fresh) {
      const line = this.#lines.find(({ owner }) => owner === item.owner);
      if (line === undefined) this.#lines.push({ owner: item.owner, items: [item], creditBytes: 0 });
      else line.items.push(item);
    }
    this.#fresh = [];
    const taken = this.#lines.flatMap((line) => takeWhile(line, ({ isAhead }) => isAhead));
    this.#lines = this.#lines.filter(({ items }) => items.length > 0);
    let leftBytes = roomBytes;
    for (let line = this.#lines.shift(); line !== undefined; line = this.#lines.shift()) {
      if (leftBytes <= 0) {
        this.#lines.unshift(line);
        break;
      }
      const turn = takeTurn(line, leftBytes);
      line.creditBytes = Math.min(line.creditBytes, line.items[0]?.bytes ?? 0);
      leftBytes -= turn.reduce((sum, item) => sum + item.bytes, 0);
      taken.push(...turn);
      if (line.items.length > 0) this.#lines.push(line);
    }
    return taken;
  }

  takeAll(): readonly Item[] {
    const all = [...this.#lines.flatMap(({ items }) => items), ...this.#fresh];
    this.#lines = [];
    this.#fresh = [];
    return all.filter(({ isOver }) => !isOver);
  }
}

function takeTurn(line: Line, roomBytes: number): readonly Item[] {
  let leftBytes = roomBytes;
  let before: Item | undefined;
  line.creditBytes += TURN_BYTES;
  return takeWhile(line, (item) => {
    const isLate = leftBytes <= 0 || item.bytes > line.creditBytes;
    if (isLate && (before === undefined || !OPTIONS.staysWith(item, before))) return false;
    line.creditBytes -= item.bytes;
    leftBytes -= item.bytes;
    before = item;
    return true;
  });
}

/** Takes the first items of a line, without those that are over. */
function takeWhile(line: Line, isTaken: (item: Item) => boolean): Item[] {
  const open = line.items.filter(({ isOver }) => !isOver);
  const end = open.findIndex((item) => !isTaken(item));
  line.items = end === -1 ? [] : open.slice(end);
  return end === -1 ? open : open.slice(0, end);
}

const push = fc.record({
  does: fc.constant('push' as const),
  owner: fc.nat(5),
  bytes: fc.constantFrom(1, KIB, 50 * KIB, 200 * KIB),
  isAhead: fc.boolean(),
  batch: fc.nat(2),
});
const take = fc.record({
  does: fc.constant('take' as const),
  roomBytes: fc.constantFrom(-1, 0, 1, 60 * KIB, 300 * KIB),
});
const end = fc.record({ does: fc.constant('end' as const), back: fc.nat(20) });
const takeAll = fc.record({ does: fc.constant('takeAll' as const) });

type Step =
  | {
      readonly does: 'push';
      readonly owner: number;
      readonly bytes: number;
      readonly isAhead: boolean;
      readonly batch: number;
    }
  | { readonly does: 'take'; readonly roomBytes: number }
  | { readonly does: 'end'; readonly back: number }
  | { readonly does: 'takeAll' };

class Comparison {
  readonly #queue: FairQueue<Item>;
  readonly #simple = new SimpleQueue();
  readonly #items: Item[] = [];

  constructor(options = OPTIONS) {
    this.#queue = new FairQueue(options);
  }

  do(step: Step): void {
    if (step.does === 'push') this.#push({ ...step, isOver: false });
    else if (step.does === 'end') this.#end(step.back);
    else if (step.does === 'takeAll') this.#expectSame(this.#queue.takeAll(), this.#simple.takeAll());
    else this.#expectSame(this.#queue.take(step.roomBytes), this.#simple.take(step.roomBytes));
  }

  #push(item: Item): void {
    this.#items.push(item);
    this.#queue.push(item);
    this.#simple.push(item);
  }

  #end(back: number): void {
    const item = this.#items.at(-1 - back);
    if (item !== undefined) item.isOver = true;
  }

  #expectSame(taken: readonly Item[], expected: readonly Item[]): void {
    expect(taken.map((item) => this.#items.indexOf(item))).toEqual(
      expected.map((item) => this.#items.indexOf(item)),
    );
  }
}

test.each([
  ['of principals with a connection each', OPTIONS],
  ['of connections of one principal', { ...OPTIONS, principalOf: () => 'one', weightOf: () => 3 }],
])(
  'a short queue %s returns the same items in the same order as a simple one that searches all items',
  async (_, options) => {
    const step = fc.oneof(
      { weight: 12, arbitrary: push },
      { weight: 6, arbitrary: take },
      { weight: 4, arbitrary: end },
      { weight: 1, arbitrary: takeAll },
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (history) => {
        const comparison = new Comparison(options);
        for (const each of history) comparison.do(each);
      }),
      { numRuns: runs(1_000) },
    );
  },
);

test('a long queue without cancelled requests returns the same items as a simple reference queue', async () => {
  const step = fc.oneof({ weight: 2, arbitrary: push }, { weight: 1, arbitrary: take });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (history) => {
      const comparison = new Comparison();
      for (let count = 0; count < 1_000; count += 1) {
        comparison.do({ does: 'push', owner: 100, bytes: 200 * KIB, isAhead: false, batch: 0 });
      }
      for (const each of history) comparison.do(each);
    }),
    { numRuns: runs(100) },
  );
});
