/** The fallbacks for experimental APIs of Node.js (docs/internals/node-apis.md). */
import { AsyncLocalStorage } from 'node:async_hooks';
import crypto from 'node:crypto';
import util from 'node:util';
import vm from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';

import { tuneV8 } from '../../../src/cli/start/v8-tuning.ts';
import { colorize } from '../../../src/cli/terminal/format-error.ts';
import { transactScope } from '../../../src/client/transact-scope.ts';
import { chainStart } from '../../../src/storage/contract/hash-chain.ts';

function removeDuringTest<T extends object>(owner: T, name: keyof T): void {
  const original = owner[name];
  Reflect.deleteProperty(owner, name);
  onTestFinished(() => {
    owner[name] = original;
  });
}

test('the hash chain is the same without crypto.hash', () => {
  const expected = chainStart('incarnation');
  removeDuringTest(crypto, 'hash');
  expect(chainStart('incarnation')).toEqual(expected);
});

test('text has no color without util.styleText', () => {
  removeDuringTest(util, 'styleText');
  expect(colorize(true, 'red', 'text')).toBe('text');
});

test('a transaction returns its result without AsyncLocalStorage.disable', async () => {
  removeDuringTest(AsyncLocalStorage.prototype, 'disable');
  expect(await transactScope.run({}, () => Promise.resolve(7))).toBe(7);
});

test('the periodic garbage collection is skipped without vm.measureMemory', () => {
  removeDuringTest(vm, 'measureMemory');
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  tuneV8(128 * 1024 * 1024);
  expect(() => vi.runOnlyPendingTimers()).not.toThrow();
});
