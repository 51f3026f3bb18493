/** What the loops of `snapshot save --every` share: pauses, and reports on standard error. */
import type { Writable } from 'node:stream';
import { QuorateError } from '../../wire/errors.ts';
import { formatError, toQuorateError, withHint } from '../terminal/format-error.ts';
import type { OutputFormat } from '../terminal/output.ts';

/** Reports a failure once for each error code, so that a long outage does not fill the journal. */
export class FailureReporter {
  readonly #stderr: Writable;
  readonly #isJson: boolean;
  readonly #reported = new Set<string>();

  constructor(stderr: Writable, format: OutputFormat) {
    this.#stderr = stderr;
    this.#isJson = format === 'json';
  }

  report(error: unknown, hint: string): void {
    const failure = toJobError(error);
    if (this.#reported.has(failure.code)) return;
    this.#reported.add(failure.code);
    // The job writes nothing to the cluster, so no outcome is unknown.
    const { code, message } = failure;
    const plain = new QuorateError(code, message, { outcome: 'not-applied', details: failure.details });
    this.#stderr.write(formatError(withHint(plain, hint), this.#isJson));
  }

  /** Ends the outage, so that the next failure is reported again. */
  forget(): void {
    this.#reported.clear();
  }

  note(message: string): void {
    this.#stderr.write(`${this.#isJson ? JSON.stringify({ message }) : message}\n`);
  }
}

/**
 * Converts a system error, such as ENOENT, to IO_FAILED. Otherwise it would be reported as a bug, with a stack trace.
 */
export function toJobError(error: unknown): QuorateError {
  const isOfSystem = error instanceof Error && 'syscall' in error;
  return isOfSystem ? new QuorateError('IO_FAILED', error.message, { cause: error }) : toQuorateError(error);
}
