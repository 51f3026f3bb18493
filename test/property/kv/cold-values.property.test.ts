import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { createStateMachine, type StateCapture, type StateMachine } from '../../../src/kv/index.ts';
import { MemoryBlocks } from '../../simulator/disk/index.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';
import { stateStream } from '../../support/state-stream.ts';
import { responsesOf } from './all-responses.ts';
import { anyTurns, LIMITS, RecordedLog } from './recorded-log.ts';

function withMemory(budgetBytes: number, blockBytes: number): [StateMachine, MemoryBlocks] {
  const cold = new MemoryBlocks();
  return [createStateMachine(LIMITS, { keySeed: 0, blockBytes, spill: { budgetBytes, cold } }), cold];
}

function written(capture: StateCapture): Uint8Array {
  const stream = stateStream([...capture.pages()].flat());
  capture.release();
  return stream;
}

const memories = fc.record({
  budgetBytes: fc.nat({ max: 60 }),
  blockBytes: fc.integer({ min: 1, max: 24 }),
  /** The number of entries between two complete comparisons. */
  entries: fc.integer({ min: 1, max: 30 }),
});

test('the memory limit for values does not affect responses, digests or snapshots', async () => {
  let coldReads = 0;
  await fc.assert(
    fc.property(anyTurns, memories, (turns, { budgetBytes, blockBytes, entries }) => {
      const log = new RecordedLog();
      for (const turn of turns) log.play(turn);
      const [machine, cold] = withMemory(budgetBytes, blockBytes);
      const roomy = createStateMachine(LIMITS);
      while (machine.appliedIndex < log.machine.appliedIndex) {
        const through = Math.min(machine.appliedIndex + entries, log.machine.appliedIndex);
        expect(log.replay(machine, through).map(plainBytes)).toEqual(
          log.replay(roomy, through).map(plainBytes),
        );
        expect([...responsesOf(machine)].map(plainBytes)).toEqual([...responsesOf(roomy)].map(plainBytes));
        expect(written(machine.capture())).toEqual(written(roomy.capture()));
        machine.cleanUp(100);
      }
      coldReads += machine.values.coldReads;
      expect(cold.size === 0).toBe(machine.values.coldBytes === 0);
    }),
    { numRuns: runs(150) },
  );
  expect(coldReads).toBeGreaterThan(runs(1_000));
});
