import type { Compare } from './records.ts';
import { defineOp } from './spec.ts';

/**
 * A transaction: evaluates comparisons, then atomically executes one of two lists of steps as one revision.
 * All comparisons, including those of nested transactions, are evaluated before the first step. Each step
 * sees the effects of the earlier steps. If a step fails, all steps are undone. A transaction may change each
 * key only once (wire/operations/txn-check.ts).
 */
export interface Txn<Step> {
  readonly type: 'txn';
  /**
   * The comparisons. If all of them hold, the steps in `do` are executed; otherwise the steps in `otherwise`.
   */
  readonly when: readonly Compare[];
  readonly do: readonly Step[];
  readonly otherwise: readonly Step[];
}

export const txn = defineOp({
  tag: 5,
  since: 3,
  priority: 'sheddable',
  permission: 'keys',
  request: { when: 'compares', do: 'steps', otherwise: 'steps' },
  response: {
    /** Whether all comparisons of the transaction were true, so that its `do` branch was executed. */
    succeeded: 'bool',
    /** One result for each executed step. */
    results: 'results',
  },
});
