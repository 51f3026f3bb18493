import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import {
  anyExecution,
  leasedExecution,
  recordedLeaseExecution,
  singleKeyExecution,
} from '../../../simulator/histories/execution.ts';
import { checkBlackBox, checkLinearizability } from '../../../simulator/linearizability/index.ts';
import { runs } from '../../../support/runs.ts';

it('both checkers accept the history of operations that were executed one after the other', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(anyExecution(40), leasedExecution(40), recordedLeaseExecution(40)),
      ({ history, log }) => {
        expect(checkLinearizability(history, log)).toMatchObject({ verdict: 'legal', report: '' });
      },
    ),
    { numRuns: runs(200) },
  );
});

it('the search accepts the history of sequentially executed operations without a log', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(anyExecution(16), singleKeyExecution(40), leasedExecution(16), recordedLeaseExecution(16)),
      ({ history }) => {
        expect(checkBlackBox(history)).toEqual({ type: 'legal' });
      },
    ),
    { numRuns: runs(200) },
  );
});
