import { expect, it } from 'vitest';

import { checkReplay } from '../../../../src/sim/linearizability/index.ts';
import type { History } from '../../../../src/sim/linearizability/index.ts';
import { settleUnknown } from '../../../../src/sim/linearizability/settle-unknown.ts';
import { parseDrawing } from '../../../support/histories/notation.ts';

/** Returns the history for the order checker, with unknown results resolved from the log. */
function settled(drawing: string): History {
  const { history, log } = parseDrawing(drawing);
  const replay = checkReplay(history, log ?? []);
  if (replay.type === 'illegal') throw new Error(replay.violations.map(({ message }) => message).join('\n'));
  return settleUnknown(history, replay).history;
}

it('an unknown write must have returned before the first of all later changes did', () => {
  const [lost, , quick] = settled(`
      a    [put x=1 …)
      b      [put x=2 @3                  ]
      c        [put x=3 @4]
      log  put x=1; put x=2; put x=3`);

  expect(lost).toMatchObject({ client: 'a (call 1, given up)', outcome: { output: { revision: 2 } } });
  expect(lost?.returnMs).toBe(quick?.returnMs);
});

it('an unknown write without later returned operations may still be in progress', () => {
  const [lost] = settled(`
      a    [put x=2 …)
      b    [put x=1 @2]
      log  put x=1; put x=2`);

  expect(lost).toMatchObject({ client: 'a', returnMs: Infinity, outcome: { type: 'unknown' } });
});

it('an unknown write that is not in the log did not happen', () => {
  const left = settled(`
      a    [put x=2 …)
      b    [put x=1 @2]
      log  put x=1`);

  expect(left.map(({ client }) => client)).toEqual(['b']);
});
