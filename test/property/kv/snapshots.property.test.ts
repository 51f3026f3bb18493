import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import {
  ALL_IN_MEMORY,
  createStateMachine,
  type StateCapture,
  type StateMachine,
  StateRestorer,
  type StateRow,
} from '../../../src/kv/index.ts';
import { StateRowReader } from '../../../src/wire/snapshots/state-codec.ts';
import { plainBytes } from '../../support/plain-bytes.ts';
import { runs } from '../../support/runs.ts';
import { stateStream } from '../../support/state-stream.ts';
import { responsesOf } from './all-responses.ts';
import { anyTurns, LIMITS, RecordedLog, type Turn } from './recorded-log.ts';

/** `paces` contains the number of turns between two checks, and is repeated. */
function written(capture: StateCapture, play: (turns: number) => void, paces: readonly number[]): Uint8Array {
  const rows: StateRow[] = [];
  let step = 0;
  play(paces.at(-1) ?? 0);
  for (const page of capture.pages(1)) {
    rows.push(...page);
    play(paces[step % paces.length] ?? 0);
    step += 1;
  }
  capture.release();
  return stateStream(rows);
}

/** `cuts` contains the lengths of the chunks, and is repeated. */
function restored(stream: Uint8Array, cuts: readonly number[], memory = ALL_IN_MEMORY): StateMachine {
  const reader = new StateRowReader();
  const restorer = new StateRestorer(LIMITS, memory);
  let at = 0;
  for (let chunk = 0; at < stream.length; chunk += 1) {
    const end = at + (cuts[chunk % cuts.length] ?? stream.length);
    for (const row of reader.push(stream.slice(at, end))) restorer.add(row);
    at = end;
  }
  expect(reader.isDone).toBe(true);
  return restorer.finish();
}

const paces = fc.array(fc.nat({ max: 3 }), { minLength: 1, maxLength: 8 });
const cuts = fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1, maxLength: 8 });

test('a restored state equals the captured one, whatever was applied while it was being written', async () => {
  await fc.assert(
    fc.property(anyTurns, anyTurns, anyTurns, paces, cuts, (before, meanwhile, later, pace, cut) => {
      const log = new RecordedLog();
      for (const turn of before) log.play(turn);
      const capture = log.machine.capture();
      const open: Turn[] = [...meanwhile];
      const play = (turns: number): void => {
        for (const turn of open.splice(0, turns)) log.play(turn);
      };
      const machine = restored(written(capture, play, pace), cut);

      const then = createStateMachine(LIMITS);
      log.replay(then, capture.appliedIndex);
      expect(capture).toMatchObject({ digest: then.digest(), compactRevision: then.history.compactRevision });
      expect(machine.estimatedBytes).toBe(then.estimatedBytes);
      expect([...responsesOf(machine)].map(plainBytes)).toEqual([...responsesOf(then)].map(plainBytes));

      // The restored state must also give equal answers afterwards, and the capture must not have changed the
      // original.
      play(open.length);
      for (const turn of later) log.play(turn);
      expect(log.replay(machine).map(plainBytes)).toEqual(log.resultsAfter(capture.appliedIndex));
      machine.cleanUp(Number.POSITIVE_INFINITY);
      log.machine.cleanUp(Number.POSITIVE_INFINITY);
      expect([...responsesOf(machine)].map(plainBytes)).toEqual(
        [...responsesOf(log.machine)].map(plainBytes),
      );
      expect(machine.history.eventCount).toBe(log.machine.history.eventCount);
    }),
    { numRuns: runs(150) },
  );
});

const beginnings = fc.record({
  ageMs: fc.option(fc.nat({ max: 100_000 }), { nil: undefined }),
  preserveTtls: fc.boolean(),
});

test('a snapshot with a row that begins a new cluster equals the snapshot of that cluster', async () => {
  await fc.assert(
    fc.property(anyTurns, beginnings, cuts, (turns, options, cut) => {
      const log = new RecordedLog();
      for (const turn of turns) log.play(turn);
      const beginning = { ...options, revision: 1e9, clusterId: 'ab' };
      const capture = log.machine.capture();
      const rows = [...capture.pages()].flat();
      capture.release();
      const checked = restored(stateStream(rows), cut, { ...ALL_IN_MEMORY, discardsValues: true });
      expect(checked.beginNewCluster(beginning)).toEqual(log.machine.beginNewCluster(beginning));

      const copied = restored(stateStream([...rows, { type: 'newCluster', ...beginning }]), cut);
      expect(copied.digest()).toBe(checked.digest());
      const rewritten = restored(stateStream([...log.machine.capture().pages()].flat()), cut);
      expect(copied.digest()).toBe(rewritten.digest());
      expect([...copied.capture().pages()].flat().map(plainBytes)).toEqual(
        [...rewritten.capture().pages()].flat().map(plainBytes),
      );
    }),
    { numRuns: runs(100) },
  );
});
