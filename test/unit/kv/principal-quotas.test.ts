import { describe, expect, test } from 'vitest';

import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import {
  createStateMachine,
  type Operation,
  type OperationResponse,
  type Principal,
  StateRestorer,
} from '../../../src/kv/index.ts';
import { codeOf } from './session-store.ts';
import { bytes, PAGE, request, Store } from './store.ts';

const ATTACKER = 'address:127.0.0.2';
const SECOND = 'user:ci';
const THIRD = 'user:app';

/** A table with room for `max` rows, and the operation that adds one. */
interface Table {
  readonly max: number;
  readonly code: string;
  readonly add: (number: number) => Operation;
  /** Removes the row that a response belongs to. */
  readonly remove: (number: number, response: OperationResponse) => Operation;
}

const TABLES: Readonly<Record<'sessions' | 'leases' | 'fences', Table>> = {
  sessions: {
    max: 10_000,
    code: 'TOO_MANY_SESSIONS',
    add: () => ({ type: 'sessionOpen', ttlMs: 1_000 }),
    remove: (_, response) => ({
      type: 'sessionClose',
      id: response.type === 'sessionOpen' ? response.session : 0n,
    }),
  },
  leases: {
    max: 100_000,
    code: 'TOO_MANY_LEASES',
    add: (number) => ({ type: 'leaseGrant', id: BigInt(number), ttlMs: 1_000 }),
    remove: (number) => ({ type: 'leaseRevoke', id: BigInt(number) }),
  },
  fences: {
    max: 1_024,
    code: 'TOO_MANY_FENCES',
    add: (number) => ({ type: 'fenceSet', prefix: bytes(`p${number}/`), waitQueue: bytes('~lock/a#') }),
    remove: (number) => ({ type: 'fenceRemove', prefix: bytes(`p${number}/`) }),
  },
};

/** A store with several principals. */
class Shared {
  readonly store: Store;
  #added = 0;

  constructor(store = new Store()) {
    this.store = store;
  }

  ask(principal: Principal, operation: Operation, weight = 1): OperationResponse {
    const { machine } = this.store;
    const [response] = machine.apply(machine.appliedIndex + 1, 0, [
      { ...request(operation), principal, weight },
    ]);
    if (response === undefined) throw new Error('an operation without a response');
    return response;
  }

  /** Adds rows until the principal is rejected, and returns their number. */
  fill(principal: Principal, table: Table, weight = 1): number {
    for (let count = 0; ; count += 1) {
      this.#added += 1;
      if (codeOf(this.ask(principal, table.add(this.#added), weight)) === table.code) return count;
    }
  }
}

describe.each(Object.entries(TABLES))(
  'the limit on the number of %s is shared between principals',
  (name, table) => {
    test('the first principal can use half of the limit, and each further principal half of what is left', () => {
      const shared = new Shared();
      expect(shared.fill(ATTACKER, table)).toBe(table.max / 2);
      expect(shared.fill(SECOND, table)).toBe(table.max / 4);
      expect(shared.fill(THIRD, table)).toBe(table.max / 8);
      const uses = new Map(Object.entries(shared.store.machine.tableOccupancies));
      const largest = { principal: ATTACKER, count: table.max / 2 };
      expect(uses.get(name)).toEqual({ count: (table.max * 7) / 8, max: table.max, largest });
    });

    test('a principal with weight 3 gets as much as three principals together, and leaves a quarter to others', () => {
      const shared = new Shared();
      expect(shared.fill(SECOND, table, 3)).toBe((table.max * 3) / 4);
      expect(shared.fill(THIRD, table)).toBe(table.max / 8);
    });

    test('a principal that has used its share is rejected with its count and the limit, and can add one after removing one', () => {
      const shared = new Shared();
      const first = shared.ask(ATTACKER, table.add(2_000_000));
      const half = table.max / 2;
      expect(shared.fill(ATTACKER, table)).toBe(half - 1);
      const failure = { code: table.code, principal: ATTACKER, own: half, free: half, limit: table.max };
      expect(shared.ask(ATTACKER, table.add(1_000_000))).toMatchObject({ type: 'failure', failure });
      shared.ask(ATTACKER, table.remove(2_000_000, first));
      expect(shared.fill(ATTACKER, table)).toBe(1);
    });

    test('the principal that created an item is part of the digest and survives a snapshot', () => {
      const one = new Shared();
      const other = new Shared();
      one.ask(ATTACKER, table.add(2_000_000));
      other.ask(SECOND, table.add(2_000_000));
      expect(one.store.machine.digest()).not.toBe(other.store.machine.digest());
      const capture = one.store.machine.capture();
      const restorer = new StateRestorer();
      for (const page of capture.pages()) for (const row of page) restorer.add(row);
      capture.release();
      const back = restorer.finish();
      expect(back.digest()).toBe(capture.digest);
      expect(back.tableOccupancies).toEqual(one.store.machine.tableOccupancies);
      expect(new Shared(new Store(back)).fill(ATTACKER, table)).toBe(table.max / 2 - 1);
    });
  },
);

test('a fence that is set again counts for the principal that set it last', () => {
  const shared = new Shared();
  const principals = (): unknown => {
    const list = shared.store.machine.query(
      { type: 'fenceList', after: null },
      { ...PAGE, maxPageRecords: 1 },
    );
    return list.type === 'fenceList' ? list.fences.map(({ principal }) => principal) : [];
  };
  const fence = TABLES.fences.add(0);
  shared.ask(SECOND, fence);
  const count = shared.fill(ATTACKER, TABLES.fences);
  expect(codeOf(shared.ask(ATTACKER, fence))).toBe('TOO_MANY_FENCES');
  expect(principals()).toEqual([SECOND]);
  expect(codeOf(shared.ask(ATTACKER, TABLES.fences.add(count)))).toBe('fenceSet');
  shared.ask(ATTACKER, TABLES.fences.remove(count, shared.ask(SECOND, fence)));
  expect(codeOf(shared.ask(ATTACKER, fence))).toBe('fenceSet');
  expect(principals()).toEqual([ATTACKER]);
});

test('sessions are listed in pages by id, with their principals and the size of their responses', () => {
  const shared = new Shared(new Store(createStateMachine({ ...STATE_LIMITS, maxSessions: 10 })));
  const { machine } = shared.store;
  const ids = ([ATTACKER, SECOND, THIRD] as const).map((principal) => {
    const response = shared.ask(principal, { type: 'sessionOpen', ttlMs: 1_000 });
    return response.type === 'sessionOpen' ? response.session : 0n;
  });
  const put = {
    ...request({ type: 'increment', key: bytes('n'), by: 1n }),
    session: ids[1] ?? 0n,
    sequence: 1,
  };
  machine.apply(machine.appliedIndex + 1, 400, [put]);
  const first = machine.query({ type: 'sessionList', after: null, limit: 2 }, PAGE);
  expect(first).toMatchObject({
    sessions: [
      { id: ids[0], principal: ATTACKER, ttlMs: 1_000, remainingMs: 600, responseCount: 0, responseBytes: 0 },
      { id: ids[1], principal: SECOND, responseCount: 1 },
    ],
    more: true,
  });
  const rest = machine.query({ type: 'sessionList', after: ids[1] ?? 0n, limit: 0 }, PAGE);
  expect(rest).toMatchObject({ sessions: [{ id: ids[2], principal: THIRD }], more: false });
});
