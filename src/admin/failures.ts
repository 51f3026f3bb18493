/** Makes the error of a request from a node's response, or from the lack of one. */
import * as v from 'valibot';

import { messageOf } from '../base/thrown.ts';
import { errorFromProxyResponse } from '../network/proxy-failures.ts';
import {
  type ErrorCode,
  type ErrorDetails,
  isErrorCode,
  type Outcome,
  QuorateError,
} from '../wire/errors.ts';
import { fields } from './json.ts';

export const errorSchema = fields({
  code: v.custom<ErrorCode>((code) => typeof code === 'string' && isErrorCode(code)),
  message: v.string(),
  /** Missing if the port has rejected the request before any handler ran. */
  outcome: v.optional(v.picklist(['applied', 'not-applied', 'unknown'])),
  retryable: v.optional(v.boolean()),
  details: v.optional(
    fields({
      hint: v.exactOptional(v.string()),
      reason: v.exactOptional(v.string()),
      retryAfterMs: v.exactOptional(v.number()),
    }),
    {},
  ),
});

const NO_ANSWER = ['unreachable', 'late', 'malformed'] as const;

/**
 * Returns why a request got no valid response. Returns null if a node sent the error, or TLS rejected the
 * connection.
 */
export function requestFailureKind({ details }: QuorateError): (typeof NO_ANSWER)[number] | null {
  return NO_ANSWER.find((reason) => reason === details.reason) ?? null;
}

export function unreachableError(node: string, cause: unknown, outcome: Outcome): QuorateError {
  const message = `${node}: ${messageOf(cause)}`;
  return new QuorateError('UNAVAILABLE', message, { outcome, cause, details: { reason: 'unreachable' } });
}

export function responseTimeoutError(node: string, outcome: Outcome): QuorateError {
  return new QuorateError('UNAVAILABLE', `${node}: response timed out`, {
    outcome,
    details: { reason: 'late' },
  });
}

export function malformedResponseError(node: string, cause: unknown): QuorateError {
  const message = `${node} is not a Quorate node, or runs an incompatible version`;
  return new QuorateError('PROTOCOL_MISMATCH', message, {
    outcome: 'unknown',
    cause,
    details: { reason: 'malformed' },
  });
}

/** Returns the error in a response whose status is not 200. */
export function responseError(status: number, body: string, location?: string): QuorateError {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), errorSchema), body);
  // A proxy returns 502 or 504 if it has passed the request on and has lost the response.
  const mayBeFromProxy = status === 502 || status === 504;
  if (parsed.success) {
    const { code, message, details, outcome = mayBeFromProxy ? 'unknown' : 'not-applied' } = parsed.output;
    return new QuorateError(code, message, { outcome, details });
  }
  return errorFromProxyResponse(status, body, location);
}

/** Returns the same error with another outcome, and with `hint` if one is given. */
export function withOutcome(error: QuorateError, outcome: Outcome, hint?: string): QuorateError {
  const details: ErrorDetails = hint === undefined ? error.details : { ...error.details, hint };
  return new QuorateError(error.code, error.message, { outcome, details, cause: error.cause });
}

/**
 * Tracks a command that makes several changes, because the outcome of its last request is not that of the
 * command.
 */
export class ChangeTracker {
  #mayHaveApplied = false;

  /** Like `Promise.all`, but waits for every change before it rejects. */
  async all<T>(changes: readonly Promise<T>[]): Promise<T[]> {
    const results = await Promise.allSettled(changes);
    this.#mayHaveApplied ||= results.some(
      (each) => each.status === 'fulfilled' || !isNotApplied(each.reason),
    );
    return await Promise.all(changes);
  }

  /**
   * Returns the error of the whole command. Its outcome is `not-applied` only if no change can have taken
   * effect.
   */
  errorFor(error: unknown): unknown {
    return this.#mayHaveApplied && isNotApplied(error) ? withOutcome(error, 'unknown') : error;
  }
}

export function isNotApplied(error: unknown): error is QuorateError & { readonly outcome: 'not-applied' } {
  return QuorateError.is(error) && error.outcome === 'not-applied';
}
