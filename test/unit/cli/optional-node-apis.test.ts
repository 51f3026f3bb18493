/** The fallbacks for experimental APIs of Node.js (docs/internals/node-apis.md). */
import vm from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';

import { tuneV8 } from '../../../src/cli/commands/start/v8-tuning.ts';

function removeDuringTest<T extends object>(owner: T, name: keyof T): void {
  const original = owner[name];
  Reflect.deleteProperty(owner, name);
  onTestFinished(() => {
    owner[name] = original;
  });
}

test('the periodic garbage collection is skipped without vm.measureMemory', () => {
  removeDuringTest(vm, 'measureMemory');
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  tuneV8(128 * 1024 * 1024);
  expect(() => vi.runOnlyPendingTimers()).not.toThrow();
});
