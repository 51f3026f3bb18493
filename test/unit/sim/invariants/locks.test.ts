import { expect, test } from 'vitest';

import { LockChecker } from '../../../simulator/invariants/service/locks.ts';

const newBook = (): LockChecker => new LockChecker(() => 7);

/** Token 42 was granted and has counted to 2. Token 57 comes after it. */
function twoHolders(): LockChecker {
  const book = newBook();
  book.onFencingEnabled();
  book.onGranted(42, book.known);
  for (const count of [0, 1]) {
    book.checkCounter(count, book.known);
    book.onUpdateSent();
    book.onTokenAccepted(42, book.known);
    book.onUpdateAcknowledged();
  }
  book.onGranted(57, book.known);
  return book;
}

test('successive lock holders that each continue a shared counter violate no invariant', () => {
  const book = twoHolders();
  const asleep = book.known;
  book.checkCounter(2, asleep);
  book.onRejected();
  book.checkFinalState(2, 0);
  expect(book.stats).toEqual({ grants: 2, rejections: 1 });
});

test('granting a lower fencing token after a higher one is a violation, unless the requests were concurrent', () => {
  const book = newBook();
  const before = book.known;
  book.onGranted(57, before);
  book.onGranted(42, before);
  expect(() => book.onGranted(42, book.known)).toThrow(
    'each lock holder gets a larger token is broken at 7.0 ms: 42 was granted after 57',
  );
});

test('a successful write with an old fencing token after the next one was granted is a violation', () => {
  const book = twoHolders();
  expect(() => book.onTokenAccepted(42, book.known)).toThrow(
    'token 42 was accepted after token 57 was granted',
  );
  book.onTokenAccepted(57, book.known);
});

test('a successful write without a fencing token to a fenced prefix is a violation', () => {
  const book = newBook();
  const before = book.known;
  book.onFencingEnabled();
  book.onUnfencedWrite('a put', before);
  expect(() => book.onUnfencedWrite('a put', book.known)).toThrow('a put succeeded without a valid token');
});

test('a counter below the number of acknowledged updates, or above the number of started ones, is a violation', () => {
  const book = twoHolders();
  expect(() => book.checkCounter(1, book.known)).toThrow('2 updates were acknowledged, but the counter is 1');
  expect(() => book.checkCounter(3, book.known)).toThrow('2 updates were sent, but the counter is 3');
  book.onUpdateSent();
  book.checkCounter(3, book.known);
});

test('a sequential key of a lock that is left in the store at the end of a run is a violation', () => {
  expect(() => twoHolders().checkFinalState(2, 1)).toThrow('1 sequential keys are left');
});
