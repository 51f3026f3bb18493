import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { createStateMachine } from '../../../src/kv/index.ts';
import type { KeyChange } from '../../../src/kv/records/change-log.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { inRange, latin1ToBytes, toLatin1Range } from '../../../src/kv/tables/key-text.ts';
import { runs } from '../../support/runs.ts';
import { request } from '../../unit/kv/store.ts';
import { anyOperation, anyRange } from './arbitraries.ts';
import { Reference } from './reference.ts';

const anyHistory = fc.array(anyOperation, { minLength: 10, maxLength: 60 });
const anyPieces = fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 1, maxLength: 4 });

function plainChange(change: KeyChange) {
  const { revision, text, isDeletion } = change;
  return { revision, key: latin1ToBytes(text), isDeletion, after: change.after(), before: change.before() };
}

/** Reads the changes page by page, as for a watch that is behind. */
function readFrom(
  { changes }: StateMachine,
  from: number,
  pieces: readonly number[],
  wanted: (text: string) => boolean,
) {
  const revisionAt = (place: number) =>
    changes.read(changes.find(place, 1, () => true).positions, place + 1)[0]?.revision;
  const found: ReturnType<typeof plainChange>[] = [];
  let place = changes.positionOf(from);
  for (let piece = 0; place < changes.end; piece += 1) {
    const maxLooks = pieces[piece % pieces.length] ?? 1;
    const { positions, next, isMidRevision } = changes.find(place, maxLooks, wanted);
    found.push(...changes.read(positions, next).map(plainChange));
    expect(next).toBeGreaterThan(place);
    expect(next).toBeLessThanOrEqual(place + maxLooks);
    expect(isMidRevision).toBe(revisionAt(next - 1) === revisionAt(next));
    if (isMidRevision) expect(revisionAt(place)).toBe(revisionAt(next));
    place = next;
  }
  return found;
}

test('changes can be read from any revision in the history, in pages of any size', async () => {
  await fc.assert(
    fc.property(anyHistory, anyPieces, anyRange, fc.nat({ max: 20 }), (operations, pieces, keys, above) => {
      const machine = createStateMachine();
      for (const [step, operation] of operations.entries()) {
        machine.apply(step + 1, 0, [request(operation)]);
        machine.cleanUp(pieces[step % pieces.length] ?? 0);
      }
      const model = new Reference();
      model.apply(0, operations);
      const range = toLatin1Range(keys);
      const from = Math.max(1, model.state.compactRevision) + above;
      const expected = model
        .changesFrom(from)
        .filter(({ key }) => inRange(key, range))
        .map(({ revision, key, before, after }) => ({
          revision,
          key: latin1ToBytes(key),
          isDeletion: after === null,
          after,
          before,
        }));
      expect(readFrom(machine, from, pieces, (text) => inRange(text, range))).toEqual(expected);
    }),
    { numRuns: runs(300) },
  );
});
