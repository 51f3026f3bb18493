import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import {
  createStateMachine,
  type Operation,
  type OperationResponse,
  type StateMachine,
} from '../../../src/kv/index.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';
import { numbersOf, responsesOf } from './all-responses.ts';
import { anyTurns, LIMITS, RecordedLog, type Turn } from './recorded-log.ts';

/**
 * One of these queries comes first after an interruption, and it must not see a partially applied operation.
 */
const looks: readonly ((machine: StateMachine) => unknown)[] = [
  (machine) => machine.digest(),
  (machine) => [...responsesOf(machine)].map(plainBytes),
  (machine) => machine.leasesDue(Number.MAX_SAFE_INTEGER, 1_000),
  ({ changes }) => changes.find(changes.front, 1_000, () => true).positions,
  (machine) => {
    const capture = machine.capture();
    const pages = [...capture.pages()].flat().map(plainBytes);
    capture.release();
    return pages;
  },
];

const someKeys = [0x61, 0x62, 0x80, 0xc3].map((byte): Operation => {
  const key = Uint8Array.of(byte);
  return { type: 'put', key, value: key, conditions: [], returnPrevious: false };
});

const deletionOfAll: Operation = {
  type: 'delete',
  target: { start: new Uint8Array(0), end: new Uint8Array(0) },
  conditions: [],
  returnPrevious: false,
};

/** Adds an entry in which this operation and others have much to do. */
function longer(turn: Turn): readonly Turn[] {
  if (turn.type !== 'operations') return [turn];
  return turn.operations.map((operation) => ({
    ...turn,
    operations: [...someKeys, operation, deletionOfAll, ...someKeys, deletionOfAll],
  }));
}

test('applying an entry in steps, with queries in between, gives the same results as applying it in one step', async () => {
  let unfinished = 0;
  const steps = fc.array(fc.record({ steps: fc.nat({ max: 12 }), look: fc.nat({ max: 2 * looks.length }) }), {
    minLength: 1,
  });
  await fc.assert(
    fc.property(anyTurns, steps, (turns, plan) => {
      const log = new RecordedLog();
      for (const turn of turns) for (const each of longer(turn)) log.play(each);
      const idle = createStateMachine(LIMITS);
      const busy = createStateMachine(LIMITS);
      const said: (readonly OperationResponse[])[] = [];
      for (let index = 1; index <= log.machine.appliedIndex; index += 1) {
        const responses = log.beginNext(idle);
        said.push(responses);
        const all = log.beginNext(busy);
        busy.advance(Number.POSITIVE_INFINITY);
        expect(busy.isUnfinished).toBe(false);
        const { steps: most, look: which } = plan[index % plan.length] ?? { steps: 0, look: 0 };
        idle.advance(most);
        if (idle.isUnfinished) unfinished += 1;
        if (responses.length === all.length) expect(numbersOf(idle)).toEqual(numbersOf(busy));
        const look = looks[which];
        if (look !== undefined) expect(look(idle)).toEqual(look(busy));
      }
      expect(idle.digest()).toBe(busy.digest());
      expect(plainBytes(said)).toEqual(plainBytes(log.resultsAfter(0).map(({ responses }) => responses)));
    }),
    { numRuns: runs(80) },
  );
  expect(unfinished).toBeGreaterThan(100);
});
