import type { Millis } from '../../../base/clock.ts';
import { messageOf } from '../../../base/thrown.ts';
import type { ErrorCode, ErrorDetails, Outcome } from '../../../wire/errors.ts';
import type { ServerMessage } from '../../../wire/messages/client-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import type { LeaderView } from '../../contract/leader-view.ts';

/**
 * The retry delay that is suggested to clients, by error code. The delay for OVERLOADED is short because
 * queues drain quickly. The delay for NO_SPACE is one second because the node checks its free disk space once
 * a second.
 */
const RETRY_AFTER_MS: Partial<Record<ErrorCode, Millis>> = { OVERLOADED: 50, NO_SPACE: 1_000 };

/**
 * Describes why a request failed. `more` holds extra error details; `toFailedMessage` adds the leader and
 * retry delay.
 */
export type RequestFailure = readonly [
  code: ErrorCode,
  message: string,
  outcome: Outcome,
  more?: ErrorDetails,
];

/** Describes the failure of a request whose checking, reading or response has thrown an exception. */
export function internalErrorFailure(error: unknown, outcome: Outcome = 'not-applied'): RequestFailure {
  return ['INTERNAL', `request failed due to a bug in Quorate: ${messageOf(error)}`, outcome];
}

/**
 * Builds the `failed` message for a client, with the current leader and a retry delay if they are known. `id`
 * is the failed request, or 0 if the error concerns the whole connection.
 */
export function toFailedMessage(
  { leader }: LeaderView,
  id: number,
  ...[code, message, outcome, more]: RequestFailure
): ServerMessage {
  const retryAfterMs = RETRY_AFTER_MS[code];
  const details = {
    ...(leader === null ? {} : { leader: nodeNameOf(leader) }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...more,
  };
  return { type: 'failed', id, code, message, outcome, details };
}
