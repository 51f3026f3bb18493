import { expect, test } from 'vitest';

import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { DEFAULT_STEPS_PER_TURN, LoopFixture } from './loop-fixture.ts';

const TRANSACTIONS = 4;
const KEYS_EACH = 100;
const NOW = 1_000;

/** Commits four transactions at once, and returns the most keys that one event-loop turn has applied. */
function mostKeysPerTurn(keyBytes: number): number {
  const fixture = new LoopFixture(['n1'], { stepsPerTurn: DEFAULT_STEPS_PER_TURN });
  let most = 0;
  const settle = (): void => {
    for (let isBusy = true; isBusy;) {
      const before = fixture.machine.keyCount;
      isBusy = fixture.loop.turn(NOW) <= NOW || fixture.writes.length > 0;
      most = Math.max(most, fixture.machine.keyCount - before);
      for (const { seq } of fixture.writes.splice(0)) {
        fixture.loop.step({ type: 'persisted', through: seq }, NOW);
      }
    }
  };
  settle();
  for (let id = 1; id <= TRANSACTIONS; id += 1) {
    const put = { type: 'put', value: Buffer.alloc(0), conditions: [], returnPrevious: false } as const;
    const puts = Array.from({ length: KEYS_EACH }, (_, at) => ({
      ...put,
      key: Buffer.from(`${id}/${at}/`.padEnd(keyBytes, 'x')),
    }));
    const operation = encodeOperation({ type: 'txn', when: [], do: puts, otherwise: [] });
    fixture.receiveFromClient(
      { type: 'write', id, timeoutMs: 5_000, session: 0n, sequence: 0, operation },
      NOW,
    );
  }
  settle();
  expect(fixture.machine.keyCount).toBe(TRANSACTIONS * KEYS_EACH);
  return most;
}

test('transactions with short keys are applied in one turn, and those with long keys in parts', () => {
  expect(mostKeysPerTurn(16)).toBe(TRANSACTIONS * KEYS_EACH);
  expect(mostKeysPerTurn(4_000)).toBeLessThan(KEYS_EACH);
});
