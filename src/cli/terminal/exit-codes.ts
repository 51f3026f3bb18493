import type { ErrorCode, QuorateError } from '../../wire/errors.ts';

/** The exit codes of `quorate`, for scripts. */
export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  conflict: 4,
  unavailable: 5,
  unknown: 6,
  unhealthy: 7,
  lockLost: 8,
  interrupted: 130,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** The exit code for each error code. Errors that are not listed exit with `EXIT.failed`. */
const BY_CODE: Partial<Record<ErrorCode, ExitCode>> = {
  NOT_FOUND: EXIT.notFound,
  LEASE_NOT_FOUND: EXIT.notFound,
  CONFLICT: EXIT.conflict,
  FENCED: EXIT.conflict,
  LEASE_EXISTS: EXIT.conflict,
  INIT_REJECTED: EXIT.conflict,
  RECOVERY_REJECTED: EXIT.conflict,
  ACCESS_CHANGE_REJECTED: EXIT.conflict,
  IMPORT_REJECTED: EXIT.conflict,
  RESOLVED_NEVER: EXIT.conflict,
  // Another process has replaced this node in the cluster, so restarting it does not help.
  MEMBER_RUNNING: EXIT.conflict,
  MEMBER_REPLACED: EXIT.conflict,
  INVALID_ARGUMENT: EXIT.usage,
  CONFIG_INVALID: EXIT.usage,
  KEY_TOO_LARGE: EXIT.usage,
  VALUE_TOO_LARGE: EXIT.usage,
  REQUEST_TOO_LARGE: EXIT.usage,
  RESULT_TOO_LARGE: EXIT.usage,
  DUPLICATE_KEY: EXIT.usage,
  TOO_MANY_OPERATIONS: EXIT.usage,
  NO_QUORUM: EXIT.unavailable,
  NOT_FOUNDED: EXIT.unavailable,
  TRANSFER_REJECTED: EXIT.unavailable,
  IMPORTING: EXIT.unavailable,
  TOO_STALE: EXIT.unavailable,
  TIMEOUT: EXIT.unavailable,
  UNAVAILABLE: EXIT.unavailable,
  OVERLOADED: EXIT.unavailable,
  NO_SPACE: EXIT.unavailable,
  SHUTTING_DOWN: EXIT.unavailable,
  // The node's disk has a problem that an operator must examine.
  CORRUPT: EXIT.unhealthy,
  REPAIRING: EXIT.unhealthy,
  IO_FAILED: EXIT.unhealthy,
  LOCK_LOST: EXIT.lockLost,
  ABORTED: EXIT.interrupted,
};

/**
 * Errors after which a write may or may not have been applied. If the error's outcome is `unknown`, the command exits
 * with `EXIT.unknown`, so that a script knows to check the result before it retries.
 */
const MAY_HAVE_APPLIED: ReadonlySet<ErrorCode> = new Set([
  'TIMEOUT',
  'UNAVAILABLE',
  'NO_QUORUM',
  'SHUTTING_DOWN',
  'FRAME_INVALID',
  'WRONG_CLUSTER',
  'HISTORY_FORKED',
  // With these three errors, the cluster can no longer tell whether the write took effect.
  'SESSION_EXPIRED',
  'SESSION_NOT_OWNED',
  'SEQUENCE_ACKNOWLEDGED',
]);

export function exitCodeOf(error: QuorateError): ExitCode {
  if (error.outcome === 'unknown' && MAY_HAVE_APPLIED.has(error.code)) return EXIT.unknown;
  return BY_CODE[error.code] ?? EXIT.failed;
}
