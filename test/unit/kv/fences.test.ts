import { describe, expect, test } from 'vitest';

import type {
  Fence,
  PutOperation,
  WriteOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import {
  createStateMachine,
  type Operation,
  type OperationResponse,
  StateRestorer,
} from '../../../src/kv/index.ts';
import { between, bytes, increment, one, PAGE, put, remove, Store, text } from './store.ts';

const WAIT_QUEUE = '~lock/a#';

const sequentialPut = (lease?: bigint): PutOperation => {
  const plain = { type: 'put', key: bytes(WAIT_QUEUE), value: bytes('') } as const;
  const rest = { conditions: [], returnPrevious: false, sequential: true } as const;
  return lease === undefined ? { ...plain, ...rest } : { ...plain, ...rest, lease };
};

const fenced = (operation: WriteOperation, token: number, waitQueue = WAIT_QUEUE): WriteOperation => {
  const fence: Fence = { waitQueue: bytes(waitQueue), token };
  return { ...operation, fence };
};
const write = (key: string): WriteOperation => {
  return { type: 'put', key: bytes(key), value: bytes('x'), conditions: [], returnPrevious: false };
};
const count: WriteOperation = { type: 'increment', key: bytes('n'), by: 1n };
const erase = (start: string, end: string | null = null): WriteOperation => ({
  type: 'delete',
  target: end === null ? one(start) : between(start, end),
  conditions: [],
  returnPrevious: false,
});
const txn = (...steps: readonly WriteOperation[]): Operation => ({
  type: 'txn',
  when: [],
  do: steps,
  otherwise: [],
});
const fence = (prefix: string, waitQueue = WAIT_QUEUE): Operation => ({
  type: 'fenceSet',
  prefix: bytes(prefix),
  waitQueue: bytes(waitQueue),
});

/** Returns the code of a failure with the current token, or the type of the response. */
function told(response: OperationResponse): string {
  if (response.type !== 'failure') return response.type;
  const { failure } = response;
  if (failure.code === 'TXN_FAILED') return `${failure.at} ${told({ ...response, failure: failure.cause })}`;
  return failure.code === 'FENCED' ? `FENCED ${failure.current}` : failure.code;
}

/** Token 2 is valid, and `jobs/` requires it. `jobs/free/` requires a token of `b`, which no client has. */
function guarded(): Store {
  const store = new Store();
  store.run(sequentialPut(), put('jobs/1', ''), fence('jobs/'), fence('jobs/free/', '~lock/b#'));
  return store;
}

function verify(store: Store, token: number): unknown {
  return store.machine.query({ type: 'fenceVerify', waitQueue: bytes(WAIT_QUEUE), token }, PAGE);
}

const digestOf = (...operations: readonly Operation[]): string => {
  const store = new Store(createStateMachine());
  store.run(...operations);
  return store.machine.digest();
};

describe('a sequential key (a key that queues for a lock)', () => {
  test('has its create revision at the end of its key, so sequential keys sort in log order', () => {
    const store = new Store();
    expect(store.response(sequentialPut())).toMatchObject({ type: 'put', revision: 2 });
    store.run(put('other', ''));
    expect(store.response(sequentialPut())).toMatchObject({ type: 'put', revision: 4 });
    expect(store.keys(between(WAIT_QUEUE, '~lock/b'))).toEqual([
      '~lock/a#0000000000000002',
      '~lock/a#0000000000000004',
    ]);
    expect(store.get('~lock/a#0000000000000004')).toMatchObject({ createRevision: 4, version: 1 });
  });

  test('gets the revision of its transaction, and a second sequential key for the same lock fails the transaction', () => {
    const store = new Store();
    store.run(put('a', ''));
    expect(store.response(txn(write('b'), sequentialPut()))).toMatchObject({ type: 'txn', revision: 3 });
    expect(store.get('~lock/a#0000000000000003')).toMatchObject({ createRevision: 3 });
    expect(told(store.response(txn(sequentialPut(), sequentialPut())))).toBe('do[1] DUPLICATE_KEY');
    expect(told(store.response(txn(sequentialPut(), erase(WAIT_QUEUE, '~lock/b'))))).toBe(
      'do[1] DUPLICATE_KEY',
    );
  });

  test('is rejected with CONFLICT if its key already exists', () => {
    const store = new Store();
    store.run(put('~lock/a#0000000000000003', 'mine'));
    expect(told(store.response(sequentialPut()))).toBe('CONFLICT');
    expect(store.machine.revision).toBe(2);
  });
});

describe('the fencing token of a lock', () => {
  /** Returns a store in which the tokens 2 and 3 wait in a wait queue. */
  function queue(): Store {
    const store = new Store();
    store.run(sequentialPut(), sequentialPut());
    return store;
  }

  test.each([
    ['put', write('x')],
    ['delete', erase('x')],
    ['range delete', erase('a', 'z')],
    ['increment', count],
    ['increment by 0', { ...count, by: 0n } as const],
    ['sequential key', { ...sequentialPut(), key: bytes('other#') }],
  ])('lets a %s succeed only if the token is the current one', (_, operation) => {
    const store = queue();
    expect(told(store.response(fenced(operation, 3)))).toBe('FENCED 2');
    expect(told(store.response(fenced(operation, 1)))).toBe('FENCED 2');
    expect(told(store.response(fenced(operation, 2, '~lock/b#')))).toBe('FENCED null');
    expect(store.machine.revision).toBe(3);
    expect(told(store.response(fenced(operation, 2)))).toBe(operation.type);
  });

  test('is no longer accepted after its sequential key is deleted, and the token of the next sequential key is accepted instead', () => {
    const store = queue();
    store.run(remove(one('~lock/a#0000000000000002')));
    expect(told(store.response(fenced(count, 2)))).toBe('FENCED 3');
    expect(told(store.response(fenced(count, 3)))).toBe('increment');
    store.run(remove(one('~lock/a#0000000000000003')));
    expect(told(store.response(fenced(count, 3)))).toBe('FENCED null');
  });

  test('is checked in every step of a transaction, after the changes of the steps before', () => {
    const store = queue();
    const leave = erase('~lock/a#0000000000000002');
    expect(told(store.response(txn(write('a'), fenced(write('b'), 3))))).toBe('do[1] FENCED 2');
    expect(told(store.response(txn(leave, fenced(write('b'), 2))))).toBe('do[1] FENCED 3');
    expect(store.get('a')).toBeNull();
    expect(told(store.response(txn(fenced(write('b'), 2), leave)))).toBe('txn');
  });

  test('is no longer accepted after the lease of the lock holder is revoked', () => {
    const store = new Store();
    store.run({ type: 'leaseGrant', id: 5n, ttlMs: 100 }, sequentialPut(5n), sequentialPut());
    expect(told(store.response(fenced(count, 2)))).toBe('increment');
    store.run({ type: 'leaseRevoke', id: 5n });
    expect(told(store.response(fenced(count, 2)))).toBe('FENCED 3');
  });

  test('can be verified with a query, which also returns the current token', () => {
    expect(verify(queue(), 2)).toEqual({ type: 'fenceVerify', holds: true, current: 2 });
    expect(verify(queue(), 1)).toEqual({ type: 'fenceVerify', holds: false, current: 2 });
    expect(verify(queue(), 3)).toEqual({ type: 'fenceVerify', holds: false, current: 2 });
    expect(verify(new Store(), 2)).toEqual({ type: 'fenceVerify', holds: false, current: null });
  });
});

describe('a prefix that requires a fencing token', () => {
  test.each([
    ['put', write('jobs/1'), 'FENCED 2'],
    ['put of the prefix itself', write('jobs/'), 'FENCED 2'],
    ['put beside it', write('jobs'), 'put'],
    ['put under the longer one', write('jobs/free/1'), 'FENCED null'],
    ['delete', erase('jobs/2'), 'FENCED 2'],
    ['range delete within', erase('jobs/1', 'jobs/2'), 'FENCED 2'],
    ['range delete across its end', erase('jobs/z', 'k'), 'FENCED 2'],
    ['range delete across its start', erase('a', 'jobs/0'), 'FENCED 2'],
    ['range delete of everything', erase('', ''), 'FENCED 2'],
    ['range delete around it', erase('k', ''), 'delete'],
    ['range delete under the longer one', erase('jobs/free/1', 'jobs/free/2'), 'FENCED null'],
  ])('rejects a write without a token only if it touches the prefix: %s', (_, operation, expected) => {
    const store = guarded();
    expect(told(store.response(operation))).toBe(expected);
    expect(told(store.response(txn(operation)))).toBe(
      expected === operation.type ? 'txn' : `do[0] ${expected}`,
    );
  });

  // Guarantees: LOCK-3
  test('accepts only the token of the lock that it was set for', () => {
    const store = guarded();
    store.run({ ...sequentialPut(), key: bytes('~lock/c#') });
    expect(told(store.response(fenced(write('jobs/1'), 4, '~lock/c#')))).toBe('FENCED 2');
    expect(told(store.response(fenced(write('jobs/1'), 2)))).toBe('put');
    expect(told(store.response(fenced(erase('jobs/a', 'jobs/b'), 2)))).toBe('delete');
    // The keys under `jobs/free/` belong to another lock.
    expect(told(store.response(fenced(erase('jobs/', 'jobs0'), 2)))).toBe('FENCED null');
  });

  // Guarantees: LOCK-3
  test('does not prevent the deletion of keys whose lease expires', () => {
    const store = new Store();
    store.run({ type: 'leaseGrant', id: 5n, ttlMs: 100 });
    store.run({
      type: 'put',
      key: bytes('jobs/1'),
      value: bytes(''),
      conditions: [],
      returnPrevious: false,
      lease: 5n,
    });
    store.run(fence('jobs/'), { type: 'leaseRevoke', id: 5n });
    expect(store.get('jobs/1')).toBeNull();
  });

  test('accepts writes without a token after its fence is removed, while a longer prefix stays fenced', () => {
    const store = guarded();
    const lift: Operation = { type: 'fenceRemove', prefix: bytes('jobs/') };
    expect(store.response(lift)).toEqual({ type: 'fenceRemove', revision: 3, removed: true });
    expect(store.response(lift)).toMatchObject({ removed: false });
    expect(told(store.response(write('jobs/1')))).toBe('put');
    expect(told(store.response(write('jobs/free/1')))).toBe('FENCED null');
  });

  test('survives a snapshot', () => {
    const store = guarded();
    const capture = store.machine.capture();
    store.run({ type: 'fenceRemove', prefix: bytes('jobs/') });
    const restorer = new StateRestorer();
    for (const row of [...capture.pages()].flat()) restorer.add(row);
    capture.release();
    const again = new Store(restorer.finish());
    expect(again.machine.digest()).toBe(capture.digest);
    expect(told(again.response(write('jobs/1')))).toBe('FENCED 2');
  });

  test('is listed with the other fenced prefixes in pages', () => {
    const store = new Store();
    for (let i = 0; i < 512; i += 1) store.run(fence(`p${String(i).padStart(4, '0')}`));
    const list = (after: string | null): string[] => {
      const limits = { ...PAGE, maxPageRecords: 300 };
      const page = store.machine.query(
        { type: 'fenceList', after: after === null ? null : bytes(after) },
        limits,
      );
      if (page.type !== 'fenceList') throw new Error('no list');
      return [...page.fences.map(({ prefix }) => text(prefix)), page.more ? 'more' : 'all'];
    };
    expect(list(null)).toHaveLength(301);
    expect(list('p0299').slice(-2)).toEqual(['p0511', 'all']);
  });
});

test('setting a fence changes the digest, and removing the fence restores it', () => {
  const lift: Operation = { type: 'fenceRemove', prefix: bytes('a') };
  const digests = [digestOf(), digestOf(fence('a')), digestOf(fence('a', '~lock/b#')), digestOf(fence('b'))];
  expect(new Set(digests).size).toBe(4);
  expect(digestOf(fence('a'), lift)).toBe(digestOf());
  expect(digestOf(increment('n', 0n))).not.toBe(digestOf());
});
