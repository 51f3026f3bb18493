import { expect, test } from 'vitest';

import { codeOf, PRINCIPAL, Sessions } from './session-store.ts';

const INCREMENT = { type: 'increment', key: Uint8Array.of(1), by: 1n } as const;

test.for([
  ['the owner drops the acknowledged response', PRINCIPAL, 'SEQUENCE_ACKNOWLEDGED'],
  ['another principal drops nothing', 'user:other', 'resolve'],
] as const)('a renewal by %s, and uses up no sequence number', ([, principal, code]) => {
  const sessions = new Sessions();
  sessions.write(1, INCREMENT);
  const place = { session: sessions.id, sequence: 2, acknowledgedThrough: 1 };
  sessions.as(principal, { type: 'sessionRenew', ids: [sessions.id] }, place);
  expect(codeOf(sessions.resolve(1))).toBe(code);
  expect(sessions.write(2, INCREMENT)).toMatchObject({ value: 2n });
});
