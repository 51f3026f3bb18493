import { expect, it } from 'vitest';

import { parseDrawing } from '../../../simulator/histories/notation.ts';
import type { History } from '../../../simulator/linearizability/index.ts';
import { checkReplay } from '../../../simulator/linearizability/index.ts';
import { resolveUnknownWrites } from '../../../simulator/linearizability/resolve-unknown-writes.ts';

/** Returns the history for the order checker, with unknown results resolved from the log. */
function settled(drawing: string): History {
  const { history, log } = parseDrawing(drawing);
  const replay = checkReplay(history, log ?? []);
  if (replay.type === 'illegal') throw new Error(replay.violations.map(({ message }) => message).join('\n'));
  return resolveUnknownWrites(history, replay).history;
}

it('a logged write with an unknown outcome gets the earliest return time of the writes after it in the log', () => {
  const [lost, , quick] = settled(`
      a    [put x=1 …)
      b      [put x=2 @3                  ]
      c        [put x=3 @4]
      log  put x=1; put x=2; put x=3`);

  expect(lost).toMatchObject({ client: 'a (call 1, given up)', outcome: { output: { revision: 2 } } });
  expect(lost?.returnMs).toBe(quick?.returnMs);
});

it('a logged write with an unknown outcome stays open if no write after it in the log has returned', () => {
  const [lost] = settled(`
      a    [put x=2 …)
      b    [put x=1 @2]
      log  put x=1; put x=2`);

  expect(lost).toMatchObject({ client: 'a', returnMs: Infinity, outcome: { type: 'unknown' } });
});

it('a write with an unknown outcome that is not in the log is removed from the history', () => {
  const left = settled(`
      a    [put x=2 …)
      b    [put x=1 @2]
      log  put x=1`);

  expect(left.map(({ client }) => client)).toEqual(['b']);
});
