/** Converts a node's `failed` messages and the state machine's failure responses into `QuorateError`s. */
import type {
  Condition,
  Failure,
  KvRecord,
  Operation,
  QuotaFailure,
  TxnStep,
} from '../../kv/contract/operation-and-query-types.ts';
import { isBytes } from '../bytes/is-bytes.ts';
import { lenientDecoder } from '../bytes/text-coders.ts';
import { type ErrorDetails, QuorateError } from '../errors.ts';

export const IMPORTING_MESSAGE = 'the cluster is unavailable while an import is in progress';

export const FINISH_UPGRADE = 'finish the upgrade, then wait ten seconds';

/**
 * How nodes reject an operation that is newer than the node, or than the cluster's feature level. Released
 * nodes have no code for this, so these texts must not change.
 */
const MISSING_OPERATION = /^unknown operation kind|^(this \w+ requires feature level[^;]*)/u;

/** Returns the error for a node's `failed` message. */
export function errorFromFailedMessage(
  failed: Pick<QuorateError, 'code' | 'message' | 'outcome' | 'details'>,
): QuorateError {
  const { code, message } = failed;
  const missing = MISSING_OPERATION.exec(message);
  if (missing === null) return new QuorateError(code, message, failed);
  const cause = missing[1] ?? 'a node is too old for this operation';
  return new QuorateError('PROTOCOL_MISMATCH', `${cause}; ${FINISH_UPGRADE}`, failed);
}

/**
 * Returns the error for an operation or read that the state machine has rejected. With the `operation`, the
 * error for a failed condition names the key and the condition.
 */
export function errorFromFailure(failure: Failure, operation?: Operation | TxnStep): QuorateError {
  if (failure.code === 'TXN_FAILED') {
    const { code, message, details } = errorFromFailure(failure.cause, stepAt(operation, failure.at));
    return new QuorateError(code, `${failure.at}: ${message}`, { details: { ...details, at: failure.at } });
  }
  const error = (message: string, details: ErrorDetails = {}): QuorateError =>
    new QuorateError(failure.code, message, { details });
  switch (failure.code) {
    case 'CONFLICT':
      return conflictError(failure.current, operation);
    case 'FENCED': {
      const current = failure.current ?? 0;
      const holder = current === 0 ? 'the lock is not held' : `the current token is ${current}`;
      const hint = 'pass the current fencing token (quorate fence list)';
      return error(`the fencing token is missing or stale: ${holder}`, { current, hint });
    }
    case 'NOT_A_COUNTER':
      return error('the value is not a decimal 64-bit integer');
    case 'COUNTER_OVERFLOW':
      return error(`incrementing ${failure.value} would overflow a 64-bit integer`);
    case 'COMPACTED': {
      const { compactRevision } = failure;
      return error(`the oldest available revision is ${compactRevision}`, { compactRevision });
    }
    case 'FUTURE_REVISION':
      return error(`the current revision is ${failure.revision}`, { revision: failure.revision });
    case 'DUPLICATE_KEY':
      return error('duplicate key in transaction');
    case 'RESULT_TOO_LARGE': {
      const { limit } = failure;
      const hint =
        'read fewer keys per request, or use a scan. Limits below 8 MiB reflect the remaining response ' +
        'quota for this user: see quorate session list';
      return error(`the result exceeds ${limit} bytes`, { limit, hint });
    }
    case 'TOO_MANY_OPERATIONS': {
      const { limit, unit = 'bytes' } = failure;
      const hint = 'compare or scan fewer or smaller ranges';
      return error(`the transaction reads more than ${limit} ${unit}`, { limit, hint });
    }
    case 'LEASE_NOT_FOUND':
      return error(`lease ${failure.lease} does not exist; it may have expired or been revoked`);
    case 'LEASE_EXISTS':
      return error(`lease ${failure.lease} already exists`);
    case 'TOO_MANY_SESSIONS':
    case 'TOO_MANY_LEASES':
    case 'TOO_MANY_FENCES':
      return quotaError(failure);
    case 'SESSION_EXPIRED':
      return error('the session has expired or was closed', {
        hint: 'the write may have been applied; read the key to check',
      });
    case 'SESSION_NOT_OWNED':
      return error(`the session belongs to ${failure.owner}`, {
        hint: 'use the credentials that opened the session',
      });
    case 'SEQUENCE_ACKNOWLEDGED':
      return error(`responses up to sequence ${failure.acknowledgedThrough} are acknowledged`);
    case 'PERMISSION_DENIED':
    case 'UNAUTHENTICATED':
      return error('the access rules do not allow this write');
    case 'ACCESS_CHANGE_REJECTED': {
      const { reason, subject } = failure;
      return error(subject === '' ? reason : `${reason}: ${subject}`, { reason });
    }
    case 'IMPORTING':
      return error(IMPORTING_MESSAGE);
    case 'IMPORT_REJECTED':
      return error(failure.reason, { reason: failure.reason });
    case 'WRITE_CANCELED':
      return error('the write was canceled');
    case 'OUT_OF_ORDER':
      return error('an earlier write of the session must be executed first');
    case 'TOO_MANY_UNACKNOWLEDGED':
      return error(`too many unacknowledged responses after sequence ${failure.acknowledgedThrough}`);
  }
}

const TABLES = {
  TOO_MANY_SESSIONS: 'session',
  TOO_MANY_LEASES: 'lease',
  TOO_MANY_FENCES: 'fence',
} as const satisfies Record<QuotaFailure['code'], string>;

function quotaError({ code, principal, own, free, limit }: QuotaFailure): QuorateError {
  const table = TABLES[code];
  const rows = table === 'fence' ? 'fenced prefixes' : `${table}s`;
  const message = `quota exceeded: ${principal} has ${own} ${rows} (${free} of ${limit} are free)`;
  const other = table === 'lease' ? ', set ttlMs on keys instead, raise quorate lease limit' : '';
  const hint = `remove unused ones (quorate ${table} list)${other}, or raise principalWeights`;
  return new QuorateError(code, message, { details: { limit, actual: own, hint } });
}

/** Returns the step of a transaction at a path such as `do[1].otherwise[0]`. */
function stepAt(txn: Operation | TxnStep | undefined, path: string): Operation | TxnStep | undefined {
  let step = txn;
  for (const [, branch, index] of path.matchAll(/(\w+)\[(\d+)\]/gu)) {
    if (step?.type !== 'txn' || (branch !== 'do' && branch !== 'otherwise')) return undefined;
    step = step[branch][Number(index)];
  }
  return step;
}

function conflictError(current: KvRecord | null, write: Operation | TxnStep | undefined): QuorateError {
  if (write?.type !== 'put' && write?.type !== 'delete') return conditionError(current, '', []);
  const target = write.type === 'put' ? write.key : write.target;
  const key = lenientDecoder.decode(isBytes(target) ? target : target.start);
  return conditionError(current, key, write.conditions);
}

/** Returns the CONFLICT for a key whose `current` state does not meet `conditions`, which may be unknown. */
export function conditionError(
  current: Pick<KvRecord, 'modRevision' | 'version'> | null | undefined,
  key: string,
  conditions: readonly Condition[],
): QuorateError {
  let state = current ? `exists with revision ${current.modRevision}` : 'does not exist';
  if (current && conditions.some(({ type }) => type === 'version')) {
    state += ` and version ${current.version}`;
  }
  const required = conditions.map(describeCondition).join(' and ');
  const expectation = required && `${JSON.stringify(key)} must ${required}, but it `;
  return new QuorateError('CONFLICT', `condition failed: the key ${expectation}${state}`, {
    details: { currentRevision: current?.modRevision ?? 0 },
  });
}

function describeCondition(condition: Condition): string {
  switch (condition.type) {
    case 'absent':
      return 'be absent';
    case 'present':
      return 'be present';
    case 'revision':
      return `have revision ${condition.modRevision}`;
    case 'version':
      return `have version ${condition.version}`;
  }
}
