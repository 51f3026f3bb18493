import { expect, test } from 'vitest';

import { toSequentialKey, waitQueuePrefix } from '../../../src/wire/keys/wait-queue-keys.ts';

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

test("the keys of a lock's sequential keys consist of its name and their numbers", () => {
  const waitQueue = waitQueuePrefix('lock', 'jobs/nightly');
  expect(text(waitQueue)).toBe('~lock/jobs/nightly#');
  expect(text(toSequentialKey(waitQueue, 42))).toBe('~lock/jobs/nightly#0000000000000042');
  expect(text(toSequentialKey(waitQueue, Number.MAX_SAFE_INTEGER))).toBe(
    '~lock/jobs/nightly#9007199254740991',
  );
  expect(text(waitQueuePrefix('election', 'ä'))).toBe('~election/ä#');
});

test('the key prefix of one lock is never a prefix of that of another lock, whatever their names are', () => {
  const names = ['a', 'a/b', 'a#', 'a#b', 'a%23', 'a%', 'a%25', 'a/', '/', '#', 'a#0000000000000042'];
  const waitQueues = names.map((name) => text(waitQueuePrefix('lock', name)));
  for (const waitQueue of waitQueues) {
    expect(waitQueues.filter((other) => other.startsWith(waitQueue))).toEqual([waitQueue]);
  }
});

test.each(['', '\udc80'])('the lock name %j is rejected', (name) => {
  expect(() => waitQueuePrefix('lock', name)).toThrow('lock name must be a non-empty string');
});
