import { runInNewContext } from 'node:vm';

import { errorCodeOf } from '../../base/thrown.ts';
import { QuorateError } from '../../wire/errors.ts';

/** Runs a function that blocks the event loop and changes nothing. Ctrl-C ends it at once, with ABORTED. */
export function runUntilInterrupted<Result>(work: () => Result): Result {
  try {
    return runInNewContext('work()', { work }, { breakOnSigint: true, displayErrors: false });
  } catch (error) {
    if (errorCodeOf(error) !== 'ERR_SCRIPT_EXECUTION_INTERRUPTED') throw error;
    throw new QuorateError('ABORTED', 'interrupted', { outcome: 'not-applied' });
  }
}
