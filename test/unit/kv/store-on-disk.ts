import { createStateMachine } from '../../../src/kv/index.ts';
import { MemoryBlocks } from '../../simulator/disk/index.ts';
import { put, Store } from './store.ts';

export const KEY_COUNT = 10;

/** Returns a store with the keys `k0` to `k9`, whose values are all on a disk that needs `readMs` for each. */
export function storeOnDisk(readMs: number): Store {
  const cold = new MemoryBlocks();
  const preciseNow = (): number => readMs * cold.readCount;
  const memory = { keySeed: 0, blockBytes: 64, spill: { budgetBytes: 0, cold }, preciseNow };
  const store = new Store(createStateMachine(undefined, memory));
  for (let key = 0; key < KEY_COUNT; key += 1) store.run(put(`k${key}`, 'v'.repeat(100)));
  return store;
}
