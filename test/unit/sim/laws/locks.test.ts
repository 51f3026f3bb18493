import { expect, test } from 'vitest';
import { LockBook } from '../../../../src/sim/laws/service/locks.ts';

const newBook = (): LockBook => new LockBook(() => 7);

/** Token 42 was granted and has counted to 2. Token 57 comes after it. */
function twoHolders(): LockBook {
  const book = newBook();
  book.fenced();
  book.granted(42, book.known);
  for (const count of [0, 1]) {
    book.counted(count, book.known);
    book.updates();
    book.held(42, book.known);
    book.updated();
  }
  book.granted(57, book.known);
  return book;
}

test('successive lock holders that each continue a shared counter violate no invariant', () => {
  const book = twoHolders();
  const asleep = book.known;
  book.counted(2, asleep);
  book.refused();
  book.isOver(2, 0);
  expect(book.figures).toEqual({ grants: 2, refusals: 1 });
});

test('granting a lower fencing token after a higher one is a violation, unless the requests were concurrent', () => {
  const book = newBook();
  const before = book.known;
  book.granted(57, before);
  book.granted(42, before);
  expect(() => book.granted(42, book.known)).toThrow(
    'each lock holder gets a larger token is broken at 7.0 ms: 42 was granted after 57',
  );
});

test('a successful write with an old fencing token after the next one was granted is a violation', () => {
  const book = twoHolders();
  expect(() => book.held(42, book.known)).toThrow('42 held although 57 had been granted');
  book.held(57, book.known);
});

test('a successful write without a fencing token to a fenced prefix is a violation', () => {
  const book = newBook();
  const before = book.known;
  book.fenced();
  book.trespassed('a put', before);
  expect(() => book.trespassed('a put', book.known)).toThrow('a put was done');
});

test('a counter below the number of acknowledged updates, or above the number of started ones, is a violation', () => {
  const book = twoHolders();
  expect(() => book.counted(1, book.known)).toThrow('2 were acknowledged, and 1 are there');
  expect(() => book.counted(3, book.known)).toThrow('2 were begun, and 3 are there');
  book.updates();
  book.counted(3, book.known);
});

test('a lock ticket that is left in the store at the end of a run is a violation', () => {
  expect(() => twoHolders().isOver(2, 1)).toThrow('1 tickets are left');
});
