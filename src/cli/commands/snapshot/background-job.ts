/** What the loops of `snapshot save --every` share: failure reporting. */
import type { Logger } from 'pino';

import { QuorateError } from '../../../wire/errors.ts';
import { logError, toQuorateError } from '../../terminal/format-error.ts';

/** Reports a failure once for each error code, so that a long outage does not fill the journal. */
export class FailureReporter {
  readonly log: Logger;
  readonly #reported = new Set<string>();

  constructor(log: Logger) {
    this.log = log;
  }

  report(error: unknown, hint: string): void {
    const failure = toJobError(error);
    if (this.#reported.has(failure.code)) return;
    this.#reported.add(failure.code);
    logError(this.log, failure, hint);
  }

  /** Ends the outage, so that the next failure is reported again. */
  forget(): void {
    this.#reported.clear();
  }
}

/**
 * Converts a system error, such as ENOENT, to IO_FAILED. Otherwise it would be reported as a bug, with a
 * stack trace.
 */
export function toJobError(error: unknown): QuorateError {
  const isOfSystem = Error.isError(error) && 'syscall' in error;
  return isOfSystem ? new QuorateError('IO_FAILED', error.message, { cause: error }) : toQuorateError(error);
}
