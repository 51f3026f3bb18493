/** Turns what a handler has thrown into the texts that are stored with its job, or into a warning. */

import { isObject } from '../../base/is-object.ts';
import { isErrorLike } from '../../base/thrown.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';
import { type JobFailure, MAX_TEXT_LENGTHS } from '../../wire/keys/queue-keys.ts';
import { describeValue } from '../arguments/checked-options.ts';

/** The inner errors of an AggregateError, and the causes, that a failure names. */
const MAX_INNER_ERRORS = 8;

/** Never throws, because the attempt must be recorded as failed. */
export function toJobFailure(thrown: unknown): JobFailure {
  const failure: { error: string; cause?: string; stack?: string } = { error: 'an object' };
  try {
    failure.error = cut(describe(thrown), MAX_TEXT_LENGTHS.error);
    if (!isErrorLike(thrown)) return failure;
    if (typeof thrown.stack === 'string') failure.stack = cut(thrown.stack, MAX_TEXT_LENGTHS.stack);
    const causes: string[] = [];
    for (let { cause } = thrown; cause !== undefined && causes.length < MAX_INNER_ERRORS;) {
      causes.push(describe(cause));
      failure.cause = cut(causes.join(': '), MAX_TEXT_LENGTHS.cause);
      cause = isErrorLike(cause) ? cause.cause : undefined;
    }
  } catch {
    // A getter has thrown, or an object is circular. The failure has the parts that were readable.
  }
  return failure;
}

/** Returns the warning for an error of a job handler. Node.js prints `detail` below the message. */
export function toJobWarning(
  title: string,
  job: Record<'attempt' | 'maxAttempts', number>,
  cause: unknown,
): Error {
  const { error, stack } = toJobFailure(cause);
  const message = `${title}: error in attempt ${job.attempt} of ${job.maxAttempts}: ${error}`;
  return Object.assign(new Error(message, { cause }), { name: 'QuorateWarning', detail: stack });
}

/** Counts the bytes in JSON, so that a failure fits into a note (ops/spec.ts). */
function cut(text: string, maxBytes: number): string {
  let reason = '';
  let bytes = 0;
  for (const character of text) {
    const json = JSON.stringify(character);
    bytes += (character <= '~' ? json : encoder.encode(json)).length - '""'.length;
    if (bytes > maxBytes) break;
    reason += character;
  }
  return reason;
}

function describe(thrown: unknown): string {
  if (!isObject(thrown)) return String(thrown);
  const message = 'message' in thrown ? describe(thrown.message ?? '') : '';
  const inner: readonly unknown[] = 'errors' in thrown && Array.isArray(thrown.errors) ? thrown.errors : [];
  const parts = [message, inner.slice(0, MAX_INNER_ERRORS).map(describe).join('; ')].filter(
    (part) => part !== '',
  );
  if (parts.length > 0) return parts.join(': ');
  if (isErrorLike(thrown)) return describe(thrown.name);
  const json = JSON.stringify(thrown, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
  return json ?? describeValue(thrown);
}
