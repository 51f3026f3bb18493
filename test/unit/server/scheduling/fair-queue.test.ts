import { describe, expect, it } from 'vitest';

import { FairQueue } from '../../../../src/server/scheduling/fair-queue.ts';

interface Item {
  /** `a`, or `a:1` for one of several connections of a principal. */
  readonly owner: string;
  readonly number: number;
  readonly bytes: number;
  /** Items with the same number are taken together; 0 means alone. */
  readonly batch: number;
  isOver: boolean;
}

const KIB = 1024;
/** Items of this size are prioritized, and no others. */
const AHEAD = 7;

class QueueFixture {
  /** How often the queue has checked an item. */
  asked = 0;
  readonly queue = new FairQueue<Item>({
    principalOf: ({ owner }) => owner.split(':')[0],
    weightOf: ({ owner }) => (owner.startsWith('fleet') ? 3 : 1),
    ownerOf: ({ owner }) => owner,
    bytesOf: ({ bytes }) => bytes,
    hasPriority: ({ bytes }) => {
      this.asked += 1;
      return bytes === AHEAD;
    },
    isObsolete: ({ isOver }) => {
      this.asked += 1;
      return isOver;
    },
    staysWith: (item, before) => item.batch !== 0 && item.batch === before.batch,
  });
  readonly items: Item[] = [];

  push(owner: string, count: number, bytes: number, batch = 0): this {
    for (let number = 1; number <= count; number += 1) {
      const item = { owner, number, bytes, batch, isOver: false };
      this.items.push(item);
      this.queue.push(item);
    }
    return this;
  }

  take(roomBytes: number): string {
    return this.queue.take(roomBytes).map(nameOf).join(' ');
  }
}

function nameOf({ owner, number }: Item): string {
  return `${owner}${number}`;
}

describe('a fair queue with a byte budget that covers all items', () => {
  it('returns all items together, in the order of arrival', () => {
    const fixture = new QueueFixture().push('a', 2, 10).push('b', 1, 10).push('a', 1, 10);
    expect([fixture.take(40), fixture.queue.length, fixture.take(40)]).toEqual(['a1 a2 b1 a1', 0, '']);
  });
});

describe('a fair queue with a byte budget that is too small for all items', () => {
  it('does not let owners accumulate unused shares, so a new owner is served soon', () => {
    const fixture = new QueueFixture().push('a', 400, 10 * KIB).push('b', 400, 10 * KIB);
    for (let take = 0; take < 50; take += 1) fixture.take(1);
    expect(fixture.push('c', 1, 100).take(600 * KIB)).toContain('c1');
  });

  it('gives each owner the same number of bytes per round, so small requests do not wait for large ones', () => {
    const fixture = new QueueFixture().push('a', 3, 1024 * KIB).push('b', 2, 1024 * KIB);
    expect(fixture.take(1)).toBe('a1');
    fixture.push('c', 3, KIB);
    expect([fixture.take(4 * KIB), fixture.take(4 * KIB)]).toEqual(['b1', 'c1 c2 c3 a2']);
  });

  it('serves a principal with a hundred connections as often as a principal with one', () => {
    const fixture = new QueueFixture();
    for (let connection = 1; connection <= 100; connection += 1) fixture.push(`a:${connection}`, 2, 60 * KIB);
    fixture.push('b', 5, 60 * KIB);
    expect(fixture.take(600 * KIB)).toBe('a:11 b1 a:21 b2 a:31 b3 a:41 b4 a:51 b5');
  });

  it('serves a principal with weight 3 three times in a row, even if the budget runs out in between', () => {
    const taken = 'fleet:11 fleet:21 fleet:12 a1 fleet:22 fleet:13 fleet:23 a2';
    const fill = (): QueueFixture =>
      new QueueFixture()
        .push('fleet:1', 5, 60 * KIB)
        .push('fleet:2', 5, 60 * KIB)
        .push('a', 5, 60 * KIB);
    expect(fill().take(480 * KIB)).toBe(taken);
    const fixture = fill();
    expect(Array.from({ length: 8 }, () => fixture.take(1)).join(' ')).toBe(taken);
  });

  it('alternates between the connections of one principal', () => {
    const fixture = new QueueFixture()
      .push('a:1', 3, 60 * KIB)
      .push('a:2', 1, 60 * KIB)
      .push('a:3', 1, KIB);
    expect(fixture.take(240 * KIB)).toBe('a:11 a:21 a:31 a:12 a:13');
  });

  it('returns no item for a budget of zero, and at least one item of any size for a positive budget', () => {
    const fixture = new QueueFixture().push('a', 2, 1024 * KIB);
    expect([fixture.take(0), fixture.take(-5), fixture.take(1), fixture.queue.length]).toEqual([
      '',
      '',
      'a1',
      1,
    ]);
  });

  it('returns prioritized items immediately, without charging them to the budget', () => {
    const fixture = new QueueFixture().push('a', 2, 1024 * KIB).push('b', 2, AHEAD);
    expect([fixture.take(0), fixture.queue.length]).toEqual(['b1 b2', 2]);
    fixture.push('b', 1, AHEAD);
    expect([fixture.take(1), fixture.queue.length]).toEqual(['b1 a1', 1]);
  });

  it('keeps the items of one owner in order', () => {
    const fixture = new QueueFixture().push('a', 1, KIB).push('a', 1, AHEAD).push('b', 1, KIB);
    expect([fixture.take(0), fixture.take(1), fixture.take(0)]).toEqual(['', 'a1', 'a1']);
    expect(
      new QueueFixture()
        .push('a', 2, KIB)
        .push('a', 1, AHEAD)
        .take(4 * KIB),
    ).toBe('a1 a2 a1');
  });

  it('returns the items of a batch together, and then makes their owner wait longer', () => {
    const fixture = new QueueFixture()
      .push('a', 3, 60 * KIB, 1)
      .push('a', 1, 60 * KIB, 2)
      .push('b', 4, 60 * KIB);
    expect([fixture.take(KIB), fixture.take(KIB)]).toEqual(['a1 a2 a3', 'b1']);
    expect(fixture.take(1024 * KIB)).toBe('b2 b3 a1 b4');
  });

  it('does not charge for cancelled items, and drops them even if it returns nothing', () => {
    const fixture = new QueueFixture();
    for (let round = 0; round < 10; round += 1) {
      fixture.push('a', 50, KIB);
      for (const item of fixture.items) item.isOver = true;
      fixture.take(0);
    }
    expect(fixture.queue.length).toBeLessThan(128);
    fixture.push('a', 1, KIB);
    expect([fixture.take(1), fixture.queue.length]).toEqual(['a1', 0]);
  });

  it('returns all items except cancelled ones from takeAll', () => {
    const fixture = new QueueFixture().push('a', 2, KIB).push('b', 1, KIB);
    fixture.take(1);
    fixture.push('c', 1, KIB);
    const [, second] = fixture.items;
    if (second !== undefined) second.isOver = true;
    expect(fixture.queue.takeAll().map(nameOf)).toEqual(['b1', 'c1']);
    expect(fixture.queue.length).toBe(0);
  });
});

describe('a fair queue with thousands of waiting items', () => {
  const OWNERS = 5_000;

  function crowd(): QueueFixture {
    const fixture = new QueueFixture();
    for (let owner = 0; owner < OWNERS; owner += 1) fixture.push(`${owner}-`, 1, KIB);
    fixture.take(1);
    return fixture;
  }

  it('examines only a small part of the items in each call of take', () => {
    const fixture = crowd();
    fixture.asked = 0;
    for (let take = 0; take < 100; take += 1) fixture.push('a', 1, AHEAD).take(1);
    expect(fixture.asked / 100).toBeLessThan(OWNERS / 10);
  });

  it('soon returns a prioritized item that waited behind a cancelled one, even with a budget of zero', () => {
    const fixture = crowd().push('a', 1, KIB).push('a', 1, AHEAD);
    fixture.take(0);
    for (const item of fixture.items) if (item.owner === 'a' && item.bytes === KIB) item.isOver = true;
    const taken = Array.from({ length: 50 }, () => fixture.take(0));
    expect(taken.join('')).toBe('a1');
  });
});
