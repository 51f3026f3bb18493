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
  WRITE_CANCELED: EXIT.conflict,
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
  NOT_BOOTSTRAPPED: EXIT.unavailable,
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
 * Errors that keep their own exit code if the outcome is unknown. None of them implies that nothing was
 * changed.
 */
const KEEPS_EXIT_CODE: ReadonlySet<ErrorCode> = new Set(['ABORTED', 'LOCK_LOST', 'IO_FAILED', 'INTERNAL']);

/**
 * Returns the exit code for an error. `EXIT.unknown` tells a script to check the result before it retries.
 */
export function exitCodeOf(error: QuorateError): ExitCode {
  if (error.outcome === 'unknown' && !KEEPS_EXIT_CODE.has(error.code)) return EXIT.unknown;
  return BY_CODE[error.code] ?? EXIT.failed;
}
