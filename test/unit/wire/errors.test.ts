import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';

import { messageOf } from '../../../src/base/thrown.ts';
import { ERROR_CODES, ERROR_DESCRIPTIONS, isErrorCode, QuorateError } from '../../../src/wire/errors.ts';
import { errorFromFailedMessage, errorFromFailure } from '../../../src/wire/messages/failure-to-error.ts';
import { SERVER_MESSAGES } from './samples.ts';

/** Programs compare these names, so they must not change. */
const FIXED = `CONFLICT NOT_FOUND NO_QUORUM TIMEOUT UNAVAILABLE OVERLOADED KEY_TOO_LARGE VALUE_TOO_LARGE
  REQUEST_TOO_LARGE INVALID_ARGUMENT NOT_A_COUNTER COUNTER_OVERFLOW ABORTED CLOSED SHUTTING_DOWN REPAIRING
  RESOURCE_UNAVAILABLE ADDRESS_IN_USE DATA_DIR_UNUSABLE CONFIG_INVALID FORMAT_UNSUPPORTED FRAME_INVALID IO_FAILED INTERNAL WRONG_CLUSTER
  WRONG_NODE MEMBER_RUNNING MEMBER_UNKNOWN PROTOCOL_MISMATCH DATA_LOCKED CORRUPT COMPACTED FUTURE_REVISION
  DUPLICATE_KEY TOO_MANY_OPERATIONS SESSION_EXPIRED SEQUENCE_ACKNOWLEDGED WRITE_CANCELED OUT_OF_ORDER
  TOO_MANY_UNACKNOWLEDGED LEASE_NOT_FOUND LEASE_EXISTS TOO_MANY_LEASES
   RESULT_TOO_LARGE NO_SPACE TOO_STALE VALUE_INVALID FENCED TOO_MANY_FENCES TOO_MANY_SESSIONS LOCK_LOST UNAUTHENTICATED PERMISSION_DENIED
   ACCESS_CHANGE_REJECTED IMPORTING IMPORT_REJECTED
   DRILL_REJECTED INIT_REJECTED RECOVERY_REJECTED NOT_BOOTSTRAPPED TRANSFER_REJECTED MEMBER_REPLACED SESSION_NOT_OWNED HISTORY_FORKED`.split(
  /\s+/u,
);

describe('the table of error codes', () => {
  it('contains exactly the fixed list of public codes', () => {
    expect(Object.keys(ERROR_CODES).toSorted()).toEqual(FIXED.toSorted());
  });

  it.each(Object.entries(ERROR_DESCRIPTIONS))(
    '%s describes in one sentence what happened',
    (code, meaning) => {
      expect(code).toMatch(/^[A-Z]+(?:_[A-Z]+)*$/u);
      expect(meaning).toMatch(/^[A-Z].{15,100}[^.]\.$/u);
    },
  );

  it('contains only its own names, not inherited properties of objects', () => {
    expect(['CONFLICT', 'conflict', 'toString', '__proto__', ''].map(isErrorCode)).toEqual([
      true,
      ...Array(4).fill(false),
    ]);
  });
});

describe('a QuorateError', () => {
  it('contains the same information as JSON', () => {
    const error = new QuorateError('CONFLICT', 'too late', { details: { currentRevision: 7 }, cause: 5n });
    expect(JSON.parse(JSON.stringify({ error }))).toEqual({
      error: {
        code: 'CONFLICT',
        message: 'too late',
        outcome: 'not-applied',
        retryable: false,
        details: { currentRevision: 7 },
      },
    });
  });

  it('takes default values from the table, and more precise ones from the code that creates it', () => {
    const plain = new QuorateError('TIMEOUT', 'too late');
    expect(plain).toMatchObject({ code: 'TIMEOUT', retryable: true, outcome: 'unknown', details: {} });
    const better = new QuorateError('TIMEOUT', 'too late', { outcome: 'not-applied', details: { limit: 1 } });
    expect(better).toMatchObject({ outcome: 'not-applied', details: { limit: 1 } });
  });

  it('is an Error with name, message, stack and, if there is one, cause', () => {
    const cause = new Error('below');
    const error = new QuorateError('IO_FAILED', 'the disk failed', { cause });
    expect(error).toBeInstanceOf(Error);
    expect(String(error)).toBe('QuorateError: the disk failed');
    expect(error.cause).toBe(cause);
    expect('cause' in new QuorateError('CLOSED', 'closed')).toBe(false);
  });

  it('is recognized by QuorateError.is even from another copy of the package, and a lookalike is not', () => {
    const fromAnotherCopy = Object.assign(new Error('x'), { [Symbol.for('quorate.error')]: true });
    const likeOne = Object.assign(new Error('x'), { name: 'QuorateError', code: 'CONFLICT' });
    const notAnError = { [Symbol.for('quorate.error')]: true };
    expect([new QuorateError('CLOSED', ''), fromAnotherCopy].every((each) => QuorateError.is(each))).toBe(
      true,
    );
    expect([likeOne, notAnError, null, undefined, 'CLOSED'].some((each) => QuorateError.is(each))).toBe(
      false,
    );
  });
});

describe('the error for a rejection by the state machine', () => {
  it.each([
    [{ code: 'CONFLICT', current: null } as const, 'condition failed: the key does not exist', 0],
    [
      {
        code: 'CONFLICT',
        current: {
          key: Uint8Array.of(1),
          value: Uint8Array.of(),
          createRevision: 2,
          modRevision: 7,
          version: 3,
          lease: 0n,
        },
      } as const,
      'condition failed: the key exists with revision 7',
      7,
    ],
  ])('contains the current revision if a condition failed', (failure, message, currentRevision) => {
    const error = errorFromFailure(failure);
    expect(error).toMatchObject({ code: 'CONFLICT', message, outcome: 'not-applied', retryable: false });
    expect(error.details).toEqual({ currentRevision });
  });

  it('contains the oldest or newest readable revision if the requested one is out of range', () => {
    expect(errorFromFailure({ code: 'COMPACTED', compactRevision: 40 })).toMatchObject({
      code: 'COMPACTED',
      message: 'the oldest available revision is 40',
      details: { compactRevision: 40 },
    });
    expect(errorFromFailure({ code: 'FUTURE_REVISION', revision: 41 })).toMatchObject({
      code: 'FUTURE_REVISION',
      message: 'the current revision is 41',
      details: { revision: 41 },
    });
  });

  it('names the step at which a transaction failed', () => {
    const at = 'do[1].otherwise[0]';
    const error = errorFromFailure({ code: 'TXN_FAILED', at, cause: { code: 'CONFLICT', current: null } });
    expect(error).toMatchObject({
      code: 'CONFLICT',
      message: 'do[1].otherwise[0]: condition failed: the key does not exist',
      details: { currentRevision: 0, at },
    });
    const again = errorFromFailure({ code: 'TXN_FAILED', at, cause: { code: 'DUPLICATE_KEY' } });
    expect(again).toMatchObject({ code: 'DUPLICATE_KEY', details: { at } });
  });

  it('says why a counter could not be incremented', () => {
    expect(errorFromFailure({ code: 'NOT_A_COUNTER' }).message).toBe(
      'the value is not a decimal 64-bit integer',
    );
    expect(errorFromFailure({ code: 'COUNTER_OVERFLOW', value: 2n ** 63n - 1n }).message).toBe(
      'incrementing 9223372036854775807 would overflow a 64-bit integer',
    );
  });
});

it('an error from a node keeps its code, message, outcome and details at the client', () => {
  const { code, message, outcome, details } = SERVER_MESSAGES.failed;
  expect(errorFromFailedMessage(SERVER_MESSAGES.failed)).toMatchObject({ code, message, outcome, details });
});

it('errors of another realm and errors that only inherit from Error are recognized', () => {
  const inheriting = Object.assign(Object.create(Error.prototype), { message: 'inherits' });
  const errors = [runInNewContext('new Error("foreign")'), inheriting, { message: 'plain' }];
  expect(errors.map(messageOf)).toEqual(['foreign', 'inherits', '[object Object]']);
});
