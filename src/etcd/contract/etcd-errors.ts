/** etcd's errors: their gRPC status codes, and the exact messages by which clients recognize them. */

import { messageOf } from '../../base/thrown.ts';
import { type ErrorCode, QuorateError } from '../../wire/errors.ts';
import { IMPORTING_MESSAGE } from '../../wire/messages/failure-to-error.ts';
import { TooManyFields } from '../protobuf/wire.ts';

/** The gRPC status codes (https://grpc.io/docs/guides/status-codes). */
export const GRPC = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
type GrpcCode = (typeof GRPC)[keyof typeof GRPC];

export class EtcdError extends Error {
  readonly code: GrpcCode;

  constructor(code: GrpcCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * The node could not serve a writing call, and is certain that the call has changed nothing and never will.
 */
export class NotAppliedError extends EtcdError {}

const { INVALID_ARGUMENT, NOT_FOUND, OUT_OF_RANGE, RESOURCE_EXHAUSTED, FAILED_PRECONDITION, UNAVAILABLE } =
  GRPC;

/** The status code and message of each error that etcd clients recognize. */
export const ETCD_ERRORS = {
  emptyKey: [INVALID_ARGUMENT, 'etcdserver: key is not provided'],
  keyNotFound: [INVALID_ARGUMENT, 'etcdserver: key not found'],
  valueProvided: [INVALID_ARGUMENT, 'etcdserver: value is provided'],
  leaseProvided: [INVALID_ARGUMENT, 'etcdserver: lease is provided'],
  tooManyOps: [INVALID_ARGUMENT, 'etcdserver: too many operations in txn request'],
  duplicateKey: [INVALID_ARGUMENT, 'etcdserver: duplicate key given in txn request'],
  invalidSort: [INVALID_ARGUMENT, 'etcdserver: invalid sort option'],
  invalidAlarm: [INVALID_ARGUMENT, 'etcdserver: invalid alarm option'],
  invalidCompare: [INVALID_ARGUMENT, 'etcdserver: invalid compare option'],
  requestTooLarge: [INVALID_ARGUMENT, 'etcdserver: request is too large'],
  compacted: [OUT_OF_RANGE, 'etcdserver: mvcc: required revision has been compacted'],
  futureRevision: [OUT_OF_RANGE, 'etcdserver: mvcc: required revision is a future revision'],
  leaseTtlTooLarge: [OUT_OF_RANGE, 'etcdserver: too large lease TTL'],
  leaseNotFound: [NOT_FOUND, 'etcdserver: requested lease not found'],
  leaseExists: [FAILED_PRECONDITION, 'etcdserver: lease already exists'],
  invalidUrls: [INVALID_ARGUMENT, 'etcdserver: given member URLs are invalid'],
  authFailed: [INVALID_ARGUMENT, 'etcdserver: authentication failed, invalid user ID or password'],
  invalidAuthManagement: [INVALID_ARGUMENT, 'etcdserver: invalid auth management'],
  authNotEnabled: [FAILED_PRECONDITION, 'etcdserver: authentication is not enabled'],
  userEmpty: [INVALID_ARGUMENT, 'etcdserver: user name is empty'],
  roleEmpty: [INVALID_ARGUMENT, 'etcdserver: role name is empty'],
  permissionNotGiven: [INVALID_ARGUMENT, 'etcdserver: permission not given'],
  noPasswordUser: [GRPC.UNKNOWN, 'auth: authentication failed, password was given for no password user'],
  userExists: [FAILED_PRECONDITION, 'etcdserver: user name already exists'],
  userNotFound: [FAILED_PRECONDITION, 'etcdserver: user name not found'],
  roleExists: [FAILED_PRECONDITION, 'etcdserver: role name already exists'],
  roleNotFound: [FAILED_PRECONDITION, 'etcdserver: role name not found'],
  roleNotGranted: [FAILED_PRECONDITION, 'etcdserver: role is not granted to the user'],
  permissionNotGranted: [FAILED_PRECONDITION, 'etcdserver: permission is not granted to the role'],
  noRootUser: [FAILED_PRECONDITION, 'etcdserver: root user does not exist'],
  noRootRole: [FAILED_PRECONDITION, 'etcdserver: root user does not have root role'],
  peerUrlsExist: [FAILED_PRECONDITION, 'etcdserver: Peer URLs already exists'],
  /** etcd has no such error. */
  standalone: [
    FAILED_PRECONDITION,
    'etcdserver: cannot add members in standalone mode; start the node with --peers instead',
  ],
  placementDecides: [
    FAILED_PRECONDITION,
    'etcdserver: voters are managed by the placement policy; see quorate placement',
  ],
  notLearner: [FAILED_PRECONDITION, 'etcdserver: can only promote a learner member'],
  learnerNotReady: [
    FAILED_PRECONDITION,
    'etcdserver: can only promote a learner member which is in sync with leader',
  ],
  tooFewStarted: [
    FAILED_PRECONDITION,
    'etcdserver: re-configuration failed due to not enough started members',
  ],
  /**
   * This exact message makes etcd's Go client retry a write on another node. It does not retry most other
   * errors.
   */
  retryOnNextNode: [UNAVAILABLE, 'there is no connection available'],
  memberNotFound: [NOT_FOUND, 'etcdserver: member not found'],
  noSpace: [RESOURCE_EXHAUSTED, 'etcdserver: mvcc: database space exceeded'],
  tooManyRequests: [RESOURCE_EXHAUSTED, 'etcdserver: too many requests'],
  permissionDenied: [GRPC.PERMISSION_DENIED, 'etcdserver: permission denied'],
  invalidToken: [GRPC.UNAUTHENTICATED, 'etcdserver: invalid auth token'],
  notLeader: [FAILED_PRECONDITION, 'etcdserver: not leader'],
  badTransferee: [FAILED_PRECONDITION, 'etcdserver: bad leader transferee'],
  noLeader: [UNAVAILABLE, 'etcdserver: no leader'],
  /** etcd has no such error. With this status code its clients try again. */
  importing: [UNAVAILABLE, `etcdserver: ${IMPORTING_MESSAGE}`],
  stopped: [UNAVAILABLE, 'etcdserver: server stopped'],
  timeout: [UNAVAILABLE, 'etcdserver: request timed out'],
  timeoutByLeader: [UNAVAILABLE, 'etcdserver: request timed out, possibly due to previous leader failure'],
} as const satisfies Record<string, readonly [GrpcCode, string]>;

export function etcdError(name: keyof typeof ETCD_ERRORS): EtcdError {
  const [code, message] = ETCD_ERRORS[name];
  return new EtcdError(code, message);
}

/** Converts any error to the matching etcd error. If etcd has no equivalent, the original message is kept. */
export function toEtcdError(error: unknown): EtcdError {
  if (error instanceof EtcdError) return error;
  if (error instanceof TooManyFields) return etcdError('requestTooLarge');
  if (!QuorateError.is(error)) return new EtcdError(GRPC.INTERNAL, messageOf(error));
  // If the write may have been applied, report a timeout, which to etcd clients means that the outcome is
  // unknown. Any other UNAVAILABLE error could make the client retry the write and apply it twice.
  if (error.outcome === 'unknown' && error.code !== 'INTERNAL') {
    return etcdError(error.code === 'TIMEOUT' ? 'timeout' : 'timeoutByLeader');
  }
  // etcd has no read limits, and its message for too many operations would point to the wrong limit.
  if (error.code === 'TOO_MANY_OPERATIONS' && error.details.at !== undefined) {
    return new EtcdError(GRPC.INVALID_ARGUMENT, `etcdserver: ${error.message}`);
  }
  const known = ETCD_ERROR_BY_CODE[error.code];
  return known === undefined ? new EtcdError(GRPC.UNKNOWN, `etcdserver: ${error.message}`) : etcdError(known);
}

const ETCD_ERROR_BY_CODE: Partial<Record<ErrorCode, keyof typeof ETCD_ERRORS>> = {
  // A put with `ignore_value` or `ignore_lease` fails with CONFLICT if the key does not exist.
  CONFLICT: 'keyNotFound',
  COMPACTED: 'compacted',
  FUTURE_REVISION: 'futureRevision',
  LEASE_NOT_FOUND: 'leaseNotFound',
  LEASE_EXISTS: 'leaseExists',
  DUPLICATE_KEY: 'duplicateKey',
  TOO_MANY_OPERATIONS: 'tooManyOps',
  KEY_TOO_LARGE: 'requestTooLarge',
  VALUE_TOO_LARGE: 'requestTooLarge',
  REQUEST_TOO_LARGE: 'requestTooLarge',
  NO_SPACE: 'noSpace',
  OVERLOADED: 'tooManyRequests',
  TOO_MANY_LEASES: 'tooManyRequests',
  PERMISSION_DENIED: 'permissionDenied',
  UNAUTHENTICATED: 'invalidToken',
  IMPORTING: 'importing',
  NO_QUORUM: 'noLeader',
  REPAIRING: 'noLeader',
  SHUTTING_DOWN: 'stopped',
  UNAVAILABLE: 'stopped',
  TIMEOUT: 'timeout',
};
