import { expect, test } from 'vitest';

import { applyRules } from '../../support/access-rules.ts';
import { codeOf, PRINCIPAL, Sessions } from './session-store.ts';
import { increment, put } from './store.ts';

const PUT = put('a', '1');

function after(...predecessors: readonly number[]) {
  return { order: { predecessors, canceled: [] } };
}

function canceling(...canceled: readonly number[]) {
  return { order: { predecessors: [], canceled } };
}

// Guarantees: WRITE-5
test('a write is executed only after all of its predecessors, and can be resent with its number', () => {
  const sessions = new Sessions();
  sessions.write(2, PUT);
  expect(codeOf(sessions.write(3, PUT, after(1, 2)))).toBe('OUT_OF_ORDER');
  sessions.write(1, PUT);
  expect(sessions.write(3, PUT, after(1, 2))).toMatchObject({ type: 'put', revision: 4 });
});

test('a predecessor that has failed in the state machine counts as executed', () => {
  const sessions = new Sessions();
  sessions.write(1, put('a', 'text'));
  expect(codeOf(sessions.write(2, increment('a', 1n)))).toBe('NOT_A_COUNTER');
  expect(codeOf(sessions.write(3, PUT, after(1)))).toBe('put');
});

test('a predecessor that is canceled or only acknowledged does not count as executed', () => {
  const sessions = new Sessions();
  sessions.resolve(2);
  expect(codeOf(sessions.write(3, PUT, after(1)))).toBe('OUT_OF_ORDER');
  expect(codeOf(sessions.write(3, PUT, { ...after(2), acknowledgedThrough: 1 }))).toBe('OUT_OF_ORDER');
});

test('a predecessor whose credential was no longer valid does not count as executed', () => {
  const sessions = new Sessions();
  sessions.withoutSession(applyRules('user ci use *'));
  const place = { session: sessions.id, sequence: 1, credential: 'token:0123456789abcdef' };
  expect(codeOf(sessions.as(PRINCIPAL, PUT, place))).toBe('UNAUTHENTICATED');
  expect(codeOf(sessions.write(2, PUT, after(1)))).toBe('OUT_OF_ORDER');
});

test('the retry of an executed write gets its response after its predecessor was acknowledged', () => {
  const sessions = new Sessions();
  sessions.write(1, PUT);
  const response = sessions.write(2, PUT, after(1));
  expect(sessions.write(2, PUT, { ...after(1), acknowledgedThrough: 1 })).toEqual(response);
});

// Guarantees: WRITE-5
test('a write cancels only those of the named writes that were not executed, and resolve tells them apart', () => {
  const sessions = new Sessions();
  const response = sessions.write(1, PUT);
  expect(codeOf(sessions.write(3, PUT, canceling(1, 2, 3, 500)))).toBe('put');
  expect(codeOf(sessions.write(2, PUT))).toBe('WRITE_CANCELED');
  expect(sessions.resolve(1)).toMatchObject({ resolution: { type: 'applied', response } });
  expect(sessions.resolve(2)).toMatchObject({ resolution: { type: 'never' } });
});
