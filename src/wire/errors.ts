import { printableLines, printableMessage } from '../base/printable.ts';
import { isErrorLike, messageOf } from '../base/thrown.ts';

/** Whether a failed write took effect. `unknown` means that it may have taken effect, or still may. */
export type Outcome = 'applied' | 'not-applied' | 'unknown';

/**
 * The properties of an error code. `retryable` means that the same call may succeed later or on another node.
 * `outcome` is the default for the code, which an individual error may override.
 */
interface CodeInfo {
  readonly retryable: boolean;
  readonly outcome: Outcome;
}

/** The request had no effect, and repeating it would fail again. */
const REJECTED = { retryable: false, outcome: 'not-applied' } as const;
/** The request had no effect, and may succeed later. */
const TRANSIENT = { retryable: true, outcome: 'not-applied' } as const;
/** The request may have taken effect, and repeating it would not help. */
const UNKNOWN = { retryable: false, outcome: 'unknown' } as const;

export const ERROR_CODES = {
  CONFLICT: REJECTED,
  FENCED: REJECTED,
  LOCK_LOST: UNKNOWN,
  DRILL_REJECTED: TRANSIENT,
  INIT_REJECTED: REJECTED,
  RECOVERY_REJECTED: REJECTED,
  NOT_BOOTSTRAPPED: TRANSIENT,
  NOT_FOUND: REJECTED,
  NO_QUORUM: TRANSIENT,
  TRANSFER_REJECTED: TRANSIENT,
  TOO_STALE: TRANSIENT,
  TIMEOUT: { retryable: true, outcome: 'unknown' },
  UNAVAILABLE: TRANSIENT,
  OVERLOADED: TRANSIENT,
  NO_SPACE: TRANSIENT,
  ABORTED: UNKNOWN,
  CLOSED: REJECTED,
  SHUTTING_DOWN: TRANSIENT,
  INVALID_ARGUMENT: REJECTED,
  KEY_TOO_LARGE: REJECTED,
  VALUE_TOO_LARGE: REJECTED,
  REQUEST_TOO_LARGE: REJECTED,
  RESULT_TOO_LARGE: REJECTED,
  VALUE_INVALID: REJECTED,
  NOT_A_COUNTER: REJECTED,
  COUNTER_OVERFLOW: REJECTED,
  COMPACTED: REJECTED,
  FUTURE_REVISION: REJECTED,
  DUPLICATE_KEY: REJECTED,
  TOO_MANY_OPERATIONS: REJECTED,
  LEASE_NOT_FOUND: REJECTED,
  LEASE_EXISTS: REJECTED,
  TOO_MANY_SESSIONS: TRANSIENT,
  TOO_MANY_LEASES: TRANSIENT,
  TOO_MANY_FENCES: REJECTED,
  SESSION_EXPIRED: UNKNOWN,
  SESSION_NOT_OWNED: UNKNOWN,
  SEQUENCE_ACKNOWLEDGED: UNKNOWN,
  WRITE_CANCELED: REJECTED,
  OUT_OF_ORDER: TRANSIENT,
  TOO_MANY_UNACKNOWLEDGED: TRANSIENT,
  UNAUTHENTICATED: REJECTED,
  PERMISSION_DENIED: REJECTED,
  ACCESS_CHANGE_REJECTED: REJECTED,
  IMPORTING: TRANSIENT,
  IMPORT_REJECTED: REJECTED,
  WRONG_CLUSTER: REJECTED,
  HISTORY_FORKED: REJECTED,
  WRONG_NODE: REJECTED,
  MEMBER_RUNNING: REJECTED,
  MEMBER_UNKNOWN: REJECTED,
  MEMBER_REPLACED: REJECTED,
  PROTOCOL_MISMATCH: REJECTED,
  CONFIG_INVALID: REJECTED,
  RESOURCE_UNAVAILABLE: TRANSIENT,
  ADDRESS_IN_USE: REJECTED,
  DATA_LOCKED: REJECTED,
  DATA_DIR_UNUSABLE: REJECTED,
  FORMAT_UNSUPPORTED: REJECTED,
  CORRUPT: REJECTED,
  REPAIRING: TRANSIENT,
  IO_FAILED: UNKNOWN,
  FRAME_INVALID: UNKNOWN,
  INTERNAL: UNKNOWN,
} as const satisfies Record<string, CodeInfo>;

/**
 * The stable code of a {@link QuorateError}. The error reference describes each code.
 *
 * @useDeclaredType
 */
export type ErrorCode = keyof typeof ERROR_CODES;

/**
 * The meaning of each error code, for docs/reference/errors.md. It is separate from `ERROR_CODES`, so that
 * bundlers can leave it out of browser builds.
 */
export const ERROR_DESCRIPTIONS = {
  CONFLICT: 'A write condition failed.',
  FENCED: "The write's fencing token is missing or stale.",
  LOCK_LOST: 'The lock or leadership was lost while the withLock callback or the command was running.',
  DRILL_REJECTED:
    'The cluster is not healthy enough for a drill, or drills are disabled on this node (CLI and HTTP only).',
  INIT_REJECTED:
    'Bootstrap was rejected because an uninitialized node detected an existing cluster (init only).',
  RECOVERY_REJECTED:
    'Recovery was rejected: the cluster does not need it, or writes could be lost (recover only).',
  NOT_BOOTSTRAPPED:
    'The cluster is not bootstrapped yet: a node is waiting for init, is missing or has different settings.',
  NOT_FOUND: 'The key or fence does not exist (CLI and HTTP only).',
  NO_QUORUM: 'This node is not connected to a leader with a quorum.',
  TRANSFER_REJECTED:
    'The target of a transfer is unreachable, lagging, slow or outside a preferred zone (not in the SDK).',
  TOO_STALE: 'This node cannot guarantee the requested staleness bound; see ageMs.',
  TIMEOUT: 'The call timed out before a response arrived.',
  UNAVAILABLE: 'No endpoint could be reached.',
  OVERLOADED: 'The node is overloaded or the client queue is full; retry after retryAfterMs.',
  NO_SPACE:
    'Too many nodes are low on disk space or memory. Writes that add data are rejected, but not deletes.',
  ABORTED: 'The caller canceled the request with its AbortSignal.',
  CLOSED: 'The client was closed.',
  SHUTTING_DOWN: 'The node is shutting down; use another node.',
  INVALID_ARGUMENT: 'A request argument is invalid; see the error message.',
  KEY_TOO_LARGE: 'The key exceeds the size limit.',
  VALUE_TOO_LARGE: 'The value exceeds the size limit.',
  REQUEST_TOO_LARGE: 'The request exceeds the size limit.',
  RESULT_TOO_LARGE: 'The result exceeds the response size limit or the session storage quota.',
  VALUE_INVALID: "The application's codec cannot decode the stored value.",
  NOT_A_COUNTER: 'The value is not a decimal 64-bit integer.',
  COUNTER_OVERFLOW: 'The increment would overflow a 64-bit integer.',
  COMPACTED: 'The requested revision has been compacted; compactRevision is the oldest available revision.',
  FUTURE_REVISION: 'The requested revision does not exist yet.',
  DUPLICATE_KEY: 'A transaction writes the same key more than once.',
  TOO_MANY_OPERATIONS: 'The transaction exceeds the operation limit or reads too much data.',
  LEASE_NOT_FOUND: 'The lease has expired, was revoked, or never existed.',
  LEASE_EXISTS: 'A lease with the requested ID already exists.',
  TOO_MANY_SESSIONS: 'The principal has reached its session quota, which depends on the remaining capacity.',
  TOO_MANY_LEASES: 'The principal has reached its lease quota, which depends on the remaining capacity.',
  TOO_MANY_FENCES:
    'The principal has reached its fenced prefix quota, which depends on the remaining capacity.',
  SESSION_EXPIRED:
    'The session expired or was closed. This attempt was not applied, but an earlier one may have been.',
  SESSION_NOT_OWNED: 'The session belongs to another principal. Whether the write was applied is unknown.',
  SEQUENCE_ACKNOWLEDGED: 'The client acknowledged this response earlier, so the session no longer stores it.',
  WRITE_CANCELED: 'The write was canceled by resolve() or a later write, and will never be applied.',
  OUT_OF_ORDER: 'An earlier write of the session must be executed first. The SDK retries automatically.',
  TOO_MANY_UNACKNOWLEDGED: 'The session has too many unacknowledged responses.',
  UNAUTHENTICATED: 'The certificate, token or password is missing or invalid.',
  PERMISSION_DENIED: 'The principal does not have the required permission.',
  ACCESS_CHANGE_REJECTED:
    'A user, role or token change conflicts with the current access rules. Nothing was changed.',
  IMPORTING: 'An import is in progress. Key and lease requests are rejected until it finishes.',
  IMPORT_REJECTED:
    'An import or export cannot proceed: the target is not empty, or source and target differ (CLI only).',
  WRONG_CLUSTER: 'The remote node or the data directory belongs to a different cluster.',
  HISTORY_FORKED: 'Nodes with the same cluster ID have diverged because data was replaced by an older copy.',
  WRONG_NODE: 'The node at this address has an unexpected ID.',
  MEMBER_RUNNING: 'Another process is already running as this member, using another data directory.',
  MEMBER_UNKNOWN:
    'A peer does not recognize this node and data directory as a member; the node requests to join.',
  MEMBER_REPLACED: 'The member that used this data directory was replaced; the node requests to rejoin.',
  PROTOCOL_MISMATCH:
    'The protocol versions are incompatible, or an operation requires a higher feature level.',
  CONFIG_INVALID: 'A setting is unknown, missing or out of range, or Node.js is too old.',
  RESOURCE_UNAVAILABLE: 'An address, host name or file required at startup is not available yet.',
  ADDRESS_IN_USE: 'The port is in use by another process.',
  DATA_LOCKED: 'The data directory is locked by another process.',
  DATA_DIR_UNUSABLE: 'The directory is not writable or is not a Quorate data directory.',
  FORMAT_UNSUPPORTED:
    'This version of Quorate does not support the on-disk format or the message format used by a peer.',
  CORRUPT: 'Stored data failed a checksum or integrity check and cannot be used.',
  REPAIRING: 'The node may have lost acknowledged data. It does not vote or serve requests until it rejoins.',
  IO_FAILED: 'A disk read or write failed. A node exits if the failure affects its Raft log.',
  FRAME_INVALID: 'A frame was malformed or too large, so the connection was closed.',
  INTERNAL: 'A bug in Quorate; please report it.',
} as const satisfies Record<ErrorCode, string>;

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERROR_CODES, code);
}

/** Structured details of an error. Each field is set only for the errors to which it applies. */
export interface ErrorDetails {
  /** The node ID of the leader, if it is known. */
  readonly leader?: string;
  /**
   * The specific cause of a failed administrative request, such as an access change, a membership change or
   * an import.
   */
  readonly reason?: string;
  /** How long to wait before retrying, in milliseconds. */
  readonly retryAfterMs?: number;
  /** For a failed condition: the key's current `modRevision`, or 0 if the key does not exist. */
  readonly currentRevision?: number;
  /**
   * For a `CONFLICT` of `transact`: a key that another write has changed, or the start of such a range. It
   * includes the prefix of its namespace.
   */
  readonly key?: string;
  /** If `key` is the start of a range: its end (exclusive), or `''` if it has no upper bound. */
  readonly rangeEnd?: string;
  /** The fencing token of the lock's current holder; 0 if the lock is free. */
  readonly current?: number;
  /** The limit that the request exceeded. Size limits are in bytes. */
  readonly limit?: number;
  /** The size or count that exceeded `limit`. */
  readonly actual?: number;
  /** What the user can do about the error; printed after `hint:`. */
  readonly hint?: string;
  /** The oldest revision that can be read. */
  readonly compactRevision?: number;
  /** The current revision of the store. */
  readonly revision?: number;
  /** The path of the transaction step that failed, such as `do[1].otherwise[0]`. */
  readonly at?: string;
  /** An upper bound on how stale the node's state is, in milliseconds; missing if it is unknown. */
  readonly ageMs?: number;
  /**
   * Set by the SDK if a write's outcome is unknown. It identifies the write, so that `db.resolve` can look it
   * up.
   */
  readonly operation?: string;
}

/** Options of the {@link QuorateError} constructor. */
export interface QuorateErrorInit {
  /**
   * Whether the write took effect.
   *
   * @defaultValue the usual outcome of the error code
   */
  readonly outcome?: Outcome;
  /** Structured details of the error. */
  readonly details?: ErrorDetails;
  /** The underlying error. */
  readonly cause?: unknown;
}

/**
 * Marks the errors of all copies of this class. It is not part of the type, because each copy would have its
 * own.
 */
const MARK = Symbol.for('quorate.error');

/** The error type of all Quorate APIs. Recognize it with `QuorateError.is`, and branch on its `code`. */
export class QuorateError extends Error {
  /** The name of the error class. */
  override readonly name = 'QuorateError';
  /** The stable error code. Use it instead of matching the message. */
  readonly code: ErrorCode;
  /** True if the same call may succeed later or on another node. Check `outcome` before repeating a write. */
  readonly retryable: boolean;
  /**
   * Whether the failed write took effect. `not-applied` means that it did not and never will, so it is safe
   * to repeat. `unknown` means that it may have taken effect, or still may. In that case `db.resolve(error)`
   * returns the outcome, and cancels the write if it was not applied yet.
   */
  readonly outcome: Outcome;
  /** Structured details, which depend on the code. */
  readonly details: ErrorDetails;

  /**
   * Creates an error, for example to simulate a failure in a test.
   *
   * @param code - The error code, which determines `retryable`.
   * @param message - A description of the failure. Control characters are escaped, and a very long message
   * is shortened.
   * @param init - The outcome, details and cause.
   */
  constructor(code: ErrorCode, message: string, init: QuorateErrorInit = {}) {
    super(printableMessage(message), init.cause === undefined ? undefined : { cause: init.cause });
    this.code = code;
    this.retryable = ERROR_CODES[code].retryable;
    this.outcome = init.outcome ?? ERROR_CODES[code].outcome;
    const { details = {} } = init;
    this.details = details.hint === undefined ? details : { ...details, hint: printableLines(details.hint) };
  }

  static {
    Object.defineProperty(QuorateError.prototype, MARK, { value: true });
  }

  /**
   * Returns the error as it appears in HTTP responses. Without this method, `JSON.stringify` would omit
   * `message`.
   */
  toJSON(): Pick<QuorateError, 'code' | 'message' | 'outcome' | 'retryable' | 'details'> {
    const { code, message, outcome, retryable, details } = this;
    return { code, message, outcome, retryable, details };
  }

  /**
   * Returns whether a value is a `QuorateError`, even if it comes from another realm or another copy of the
   * package.
   *
   * @param value - Any caught value.
   */
  static is(value: unknown): value is QuorateError {
    return isErrorLike(value) && MARK in value;
  }

  /**
   * Makes `instanceof QuorateError` the same as `QuorateError.is`. A subclass keeps the usual meaning.
   *
   * @param value - The left operand of `instanceof`.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return this === QuorateError ? QuorateError.is(value) : super[Symbol.hasInstance](value);
  }
}

/**
 * Creates an error without a stack trace. An overloaded node creates thousands of errors for rejected
 * requests. Their stack traces are of no use, and capturing one takes ten times as long as the rest of
 * creating the error.
 */
export function withoutStackTrace(make: () => QuorateError): QuorateError {
  const { stackTraceLimit } = Error;
  // Use `Reflect.set`, which does not throw if the application has frozen `Error`. The error then keeps its
  // stack trace.
  Reflect.set(Error, 'stackTraceLimit', 0);
  try {
    return make();
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}

/** Whether a thrown value is a `QuorateError` with this code. */
export function hasCode<Code extends ErrorCode>(
  thrown: unknown,
  code: Code,
): thrown is QuorateError & { readonly code: Code } {
  return QuorateError.is(thrown) && thrown.code === code;
}

/** Creates an error whose `details.hint` tells the user what to do next. */
export function errorWithHint(
  code: ErrorCode,
  message: string,
  hint: string,
  init: Omit<QuorateErrorInit, 'details'> = {},
): QuorateError {
  return new QuorateError(code, message, { ...init, details: { hint } });
}

/** Creates the error for something of `actual` bytes, which exceeds `limit`. */
export function tooLargeError(code: ErrorCode, what: string, actual: number, limit: number): QuorateError {
  const message = `${what} is too large: ${actual} bytes; the limit is ${limit}`;
  return new QuorateError(code, message, { details: { limit, actual } });
}

/** Creates an INVALID_ARGUMENT error. `hint` tells the user what to do next. */
export function invalidArgumentError(message: string, hint?: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message, hint === undefined ? {} : { details: { hint } });
}

/** Creates an error with the message "`what`: message of `cause`". */
export function wrapError(
  code: ErrorCode,
  what: string,
  cause: unknown,
  init: Omit<QuorateErrorInit, 'cause'> = {},
): QuorateError {
  return new QuorateError(code, `${what}: ${messageOf(cause)}`, { ...init, cause });
}

/** Returns a TIMEOUT for a call that has certainly had no effect. */
export function timeoutWithoutEffect(message: string): QuorateError {
  return new QuorateError('TIMEOUT', message, { outcome: 'not-applied' });
}
