import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { connect } from '../../../src/client/index.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

test('a write with --fence succeeds with the sequential key of the lock holder, and exits with 4 with another key', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await using lock = await db.lock('jobs');
  const quorate = async (sequentialKey: string, ...line: readonly string[]): Promise<number> =>
    await runCli([...line, '--fence', sequentialKey], fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } }));
  const [held = '', other = ''] = [lock.token, lock.token - 1].map(
    (token) => `~lock/jobs#${String(token).padStart(16, '0')}`,
  );
  for (const write of [
    ['put', 'a', 'x'],
    ['increment', 'n'],
    ['delete', 'a'],
  ]) {
    expect([await quorate(held, ...write), await quorate(other, ...write)], write[0]).toEqual([0, 4]);
  }
  expect(await quorate('jobs', 'put', 'a', 'x')).toBe(2);
  expect(await db.get('a')).toBeUndefined();
});

test('txn accepts a fence in the same text form as --fence', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await using lock = await db.lock('jobs');
  const txn = async (fence: unknown): Promise<string> => {
    const input = JSON.stringify({ do: [{ put: 'a', value: 'x', fence }] });
    const io = fakeIo({ input, env: { QUORATE_ENDPOINTS: store.node.url } });
    return `${await runCli(['txn'], io)} ${io.captured.err()}`;
  };
  const sequentialKey = `~lock/jobs#${String(lock.token).padStart(16, '0')}`;
  expect(await txn(sequentialKey)).toBe('0 ');
  expect(await txn({ lock: 'jobs', token: lock.token })).toBe('0 ');
  expect(await txn('~lock/jobs#0000000000000001')).toMatch(/^4 error\[FENCED\]/);
  // This is the value if $QUORATE_FENCE is not set.
  expect(await txn('')).toMatch(
    /^2 error\[INVALID_ARGUMENT\]: invalid transaction: line 1, column 39: invalid fence "": it must be the sequential key of a lock/,
  );
});

test('a fence on a prefix can be set, listed and removed, and a write that it rejects exits with 4', async () => {
  await using store = await StoreNode.start();
  const quorate = async (line: string): Promise<string> => {
    const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
    const code = await runCli(line.split(' '), io);
    return `${code} ${io.captured.out()}${io.captured.err()}`;
  };
  expect(await quorate('fence set jobs/ nightly#1')).toBe('0 jobs/\n');
  expect(await quorate('fence list -o json')).toBe(
    '0 {"prefix":"jobs/","waitQueue":"~lock/nightly%231#","principal":"node"}\n',
  );
  expect(await quorate('fence list -o raw')).toBe('0 jobs/\t~lock/nightly%231#\n');
  expect(await quorate('put jobs/1 x')).toMatch(/^4 error\[FENCED\]: .*the lock is not held/);
  expect(await quorate('fence remove jobs/')).toBe('0 jobs/\n');
  expect(await quorate('fence remove jobs/')).toMatch(/^3 error\[NOT_FOUND\]/);
  expect(await quorate('put jobs/1 x')).toMatch(/^0 /);
});
