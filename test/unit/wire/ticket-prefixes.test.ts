import { expect, test } from 'vitest';
import { lineOf, ticketKey } from '../../../src/wire/keys/ticket-prefixes.ts';

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

test("the keys of a lock's tickets consist of its name and their numbers", () => {
  const line = lineOf('lock', 'jobs/nightly');
  expect(text(line)).toBe('~lock/jobs/nightly#');
  expect(text(ticketKey(line, 42))).toBe('~lock/jobs/nightly#0000000000000042');
  expect(text(ticketKey(line, Number.MAX_SAFE_INTEGER))).toBe('~lock/jobs/nightly#9007199254740991');
  expect(text(lineOf('election', 'ä'))).toBe('~election/ä#');
});

test('the key prefix of one lock is never a prefix of that of another lock, whatever their names are', () => {
  const names = ['a', 'a/b', 'a#', 'a#b', 'a%23', 'a%', 'a%25', 'a/', '/', '#', 'a#0000000000000042'];
  const lines = names.map((name) => text(lineOf('lock', name)));
  for (const line of lines) expect(lines.filter((other) => other.startsWith(line))).toEqual([line]);
});

test.each(['', '\udc80'])('the lock name %j is refused', (name) => {
  expect(() => lineOf('lock', name)).toThrow('the name of a lock must be a non-empty string');
});
