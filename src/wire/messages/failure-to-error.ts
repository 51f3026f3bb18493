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
import { errorWithHint, QuorateError } from '../errors.ts';

export const IMPORTING_MESSAGE = 'the cluster is unavailable while an import is in progress';

/** Returns the error for a node's `failed` message. */
export function errorFromFailedMessage(
  failed: Pick<QuorateError, 'code' | 'message' | 'outcome' | 'details'>,
): QuorateError {
  const { code, message, outcome, details } = failed;
  return new QuorateError(code, message, { outcome, details });
}

/**
 * Returns the error for an operation or read that the state machine has rejected. With the `operation`, the
 * error for a failed condition names the key and the condition.
 */
export function errorFromFailure(failure: Failure, operation?: Operation | TxnStep): QuorateError {
  switch (failure.code) {
    case 'CONFLICT':
      return conflictError(failure.current, operation);
    case 'FENCED':
      return fencedError(failure.current ?? 0);
    case 'NOT_A_COUNTER':
      return new QuorateError('NOT_A_COUNTER', 'the value is not a decimal 64-bit integer');
    case 'COUNTER_OVERFLOW':
      return new QuorateError(
        'COUNTER_OVERFLOW',
        `incrementing ${failure.value} would overflow a 64-bit integer`,
      );
    case 'COMPACTED': {
      const { compactRevision } = failure;
      return new QuorateError('COMPACTED', `the oldest available revision is ${compactRevision}`, {
        details: { compactRevision },
      });
    }
    case 'DUPLICATE_KEY':
      return new QuorateError('DUPLICATE_KEY', 'duplicate key in transaction');
    case 'TXN_FAILED': {
      const { code, message, details } = errorFromFailure(failure.cause, stepAt(operation, failure.at));
      return new QuorateError(code, `${failure.at}: ${message}`, { details: { ...details, at: failure.at } });
    }
    case 'RESULT_TOO_LARGE': {
      const { limit } = failure;
      const hint =
        'read fewer keys per request, or use a scan. Limits below 8 MiB reflect the remaining response ' +
        'quota for this user: see quorate session list';
      return new QuorateError('RESULT_TOO_LARGE', `the result exceeds ${limit} bytes`, {
        details: { limit, hint },
      });
    }
    case 'TOO_MANY_OPERATIONS': {
      const { limit, unit = 'bytes' } = failure;
      return new QuorateError('TOO_MANY_OPERATIONS', `the transaction reads more than ${limit} ${unit}`, {
        details: { limit, hint: 'compare or scan fewer or smaller ranges' },
      });
    }
    case 'LEASE_NOT_FOUND':
      return new QuorateError(
        'LEASE_NOT_FOUND',
        `lease ${failure.lease} does not exist; it may have expired or been revoked`,
      );
    case 'LEASE_EXISTS':
      return new QuorateError('LEASE_EXISTS', `lease ${failure.lease} already exists`);
    case 'TOO_MANY_SESSIONS':
    case 'TOO_MANY_LEASES':
    case 'TOO_MANY_FENCES':
      return quotaError(failure);
    case 'SESSION_EXPIRED': {
      const hint = 'the write may have been applied; read the key to check';
      const message = 'the session has expired or was closed';
      return errorWithHint('SESSION_EXPIRED', message, hint);
    }
    case 'SESSION_NOT_OWNED': {
      const hint = 'use the credentials that opened the session';
      const message = `the session belongs to ${failure.owner}`;
      return errorWithHint('SESSION_NOT_OWNED', message, hint);
    }
    case 'SEQUENCE_ACKNOWLEDGED': {
      const message = `responses up to sequence ${failure.acknowledgedThrough} are acknowledged`;
      return new QuorateError('SEQUENCE_ACKNOWLEDGED', message);
    }
    case 'PERMISSION_DENIED':
    case 'UNAUTHENTICATED':
      return new QuorateError(failure.code, 'the access rules do not allow this write');
    case 'ACCESS_CHANGE_REJECTED': {
      const { code, reason, subject } = failure;
      return new QuorateError(code, subject === '' ? reason : `${reason}: ${subject}`, {
        details: { reason },
      });
    }
    case 'IMPORTING':
      return new QuorateError('IMPORTING', IMPORTING_MESSAGE);
    case 'IMPORT_REJECTED':
      return new QuorateError('IMPORT_REJECTED', failure.reason, { details: { reason: failure.reason } });
    case 'WRITE_CANCELED':
      return new QuorateError('WRITE_CANCELED', 'the write was canceled');
    case 'OUT_OF_ORDER':
      return new QuorateError('OUT_OF_ORDER', 'an earlier write of the session must be executed first');
    case 'TOO_MANY_UNACKNOWLEDGED': {
      const message = `too many unacknowledged responses after sequence ${failure.acknowledgedThrough}`;
      return new QuorateError('TOO_MANY_UNACKNOWLEDGED', message);
    }
    case 'FUTURE_REVISION': {
      const { revision } = failure;
      return new QuorateError('FUTURE_REVISION', `the current revision is ${revision}`, {
        details: { revision },
      });
    }
  }
}

const TABLES = {
  TOO_MANY_SESSIONS: { rows: 'sessions', list: 'quorate session list' },
  TOO_MANY_LEASES: { rows: 'leases', list: 'quorate lease list' },
  TOO_MANY_FENCES: { rows: 'fenced prefixes', list: 'quorate fence list' },
} as const satisfies Record<QuotaFailure['code'], unknown>;

function quotaError({ code, principal, own, free, limit }: QuotaFailure): QuorateError {
  const { rows, list } = TABLES[code];
  const message = `quota exceeded: ${principal} has ${own} ${rows} (${free} of ${limit} are free)`;
  const other = code === 'TOO_MANY_LEASES' ? ', set ttlMs on keys instead, raise quorate lease limit' : '';
  const hint = `remove unused ones (${list})${other}, or raise principalWeights`;
  return new QuorateError(code, message, { details: { limit, actual: own, hint } });
}

function fencedError(current: number): QuorateError {
  const holder = current === 0 ? 'the lock is not held' : `the current token is ${current}`;
  const hint = 'pass the current fencing token (quorate fence list)';
  return new QuorateError('FENCED', `the fencing token is missing or stale: ${holder}`, {
    details: { current, hint },
  });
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
  const details = { currentRevision: current?.modRevision ?? 0 };
  const found = current === null ? 'does not exist' : `exists with revision ${current.modRevision}`;
  if ((write?.type !== 'put' && write?.type !== 'delete') || write.conditions.length === 0) {
    return new QuorateError('CONFLICT', `condition failed: the key ${found}`, { details });
  }
  const target = write.type === 'put' ? write.key : write.target;
  const key = lenientDecoder.decode(isBytes(target) ? target : target.start);
  const hasVersion = current !== null && write.conditions.some(({ type }) => type === 'version');
  const state = hasVersion ? `${found} and version ${current.version}` : found;
  const required = write.conditions.map(describeCondition).join(' and ');
  const message = `condition failed: the key ${JSON.stringify(key)} must ${required}, but it ${state}`;
  return new QuorateError('CONFLICT', message, { details });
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
