import { describe, expect, test } from 'vitest';

import {
  type Caller,
  createStateMachine,
  type Operation,
  type Reply,
  StateRestorer,
} from '../../../src/kv/index.ts';
import { SESSION_LIMITS } from '../../../src/kv/sessions/session-table.ts';
import { codeOf } from './session-store.ts';
import { bytes, PAGE, request, Store } from './store.ts';

const ATTACKER = 'address:127.0.0.2';
const SECOND = 'token:ci';
const THIRD = 'cert:app';

/** A table with room for `max` rows, and the operation that adds one. */
interface Table {
  readonly max: number;
  readonly code: string;
  readonly add: (number: number) => Operation;
  /** Removes the row that a reply belongs to. */
  readonly remove: (number: number, reply: Reply) => Operation;
}

const TABLES: Readonly<Record<'sessions' | 'leases' | 'fences', Table>> = {
  sessions: {
    max: 10_000,
    code: 'TOO_MANY_SESSIONS',
    add: () => ({ type: 'sessionOpen', ttlMs: 1_000 }),
    remove: (_, reply) => ({ type: 'sessionClose', id: reply.type === 'sessionOpen' ? reply.session : 0n }),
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
    add: (number) => ({ type: 'fenceSet', prefix: bytes(`p${number}/`), line: bytes('~lock/a#') }),
    remove: (number) => ({ type: 'fenceRemove', prefix: bytes(`p${number}/`) }),
  },
};

/** A store with several callers. */
class Shared {
  readonly store: Store;
  #added = 0;

  constructor(store = new Store()) {
    this.store = store;
  }

  ask(caller: Caller, operation: Operation, weight = 1): Reply {
    const { machine } = this.store;
    const [reply] = machine.apply(machine.appliedIndex + 1, 0, [{ ...request(operation), caller, weight }]);
    if (reply === undefined) throw new Error('an operation without a reply');
    return reply;
  }

  /** Adds rows until the caller is refused, and returns their number. */
  fill(caller: Caller, table: Table, weight = 1): number {
    for (let count = 0; ; count += 1) {
      this.#added += 1;
      if (codeOf(this.ask(caller, table.add(this.#added), weight)) === table.code) return count;
    }
  }
}

describe.each(Object.entries(TABLES))(
  'the limit on the number of %s is shared between callers',
  (name, table) => {
    test('the first caller can use half of the limit, and each further caller half of what is left', () => {
      const shared = new Shared();
      expect(shared.fill(ATTACKER, table)).toBe(table.max / 2);
      expect(shared.fill(SECOND, table)).toBe(table.max / 4);
      expect(shared.fill(THIRD, table)).toBe(table.max / 8);
      const uses = new Map(Object.entries(shared.store.machine.tableUses));
      const largest = { caller: ATTACKER, count: table.max / 2 };
      expect(uses.get(name)).toEqual({ count: (table.max * 7) / 8, max: table.max, largest });
    });

    test('a caller with weight 3 gets as much as three callers together, and leaves a quarter to others', () => {
      const shared = new Shared();
      expect(shared.fill(SECOND, table, 3)).toBe((table.max * 3) / 4);
      expect(shared.fill(THIRD, table)).toBe(table.max / 8);
    });

    test('a caller that has used its share is refused with its count and the limit, and can add one after removing one', () => {
      const shared = new Shared();
      const first = shared.ask(ATTACKER, table.add(2_000_000));
      const half = table.max / 2;
      expect(shared.fill(ATTACKER, table)).toBe(half - 1);
      const failure = { code: table.code, caller: ATTACKER, own: half, free: half, limit: table.max };
      expect(shared.ask(ATTACKER, table.add(1_000_000))).toMatchObject({ type: 'failure', failure });
      shared.ask(ATTACKER, table.remove(2_000_000, first));
      expect(shared.fill(ATTACKER, table)).toBe(1);
    });

    test('the caller that created an item is part of the digest and survives a snapshot', () => {
      const [one, other] = [new Shared(), new Shared()];
      one.ask(ATTACKER, table.add(2_000_000));
      other.ask(SECOND, table.add(2_000_000));
      expect(one.store.machine.digest()).not.toBe(other.store.machine.digest());
      const capture = one.store.machine.capture();
      const restorer = new StateRestorer();
      for (const page of capture.pages()) for (const row of page) restorer.add(row);
      capture.release();
      const back = restorer.finish();
      expect(back.digest()).toBe(capture.digest);
      expect(back.tableUses).toEqual(one.store.machine.tableUses);
      expect(new Shared(new Store(back)).fill(ATTACKER, table)).toBe(table.max / 2 - 1);
    });
  },
);

test('a fence that is set again counts for the caller that set it last', () => {
  const shared = new Shared();
  const callers = (): unknown => {
    const list = shared.store.machine.query(
      { type: 'fenceList', after: null },
      { ...PAGE, pageRecordsMax: 1 },
    );
    return list.type === 'fenceList' ? list.fences.map(({ caller }) => caller) : [];
  };
  const fence = TABLES.fences.add(0);
  shared.ask(SECOND, fence);
  const count = shared.fill(ATTACKER, TABLES.fences);
  expect(codeOf(shared.ask(ATTACKER, fence))).toBe('TOO_MANY_FENCES');
  expect(callers()).toEqual([SECOND]);
  expect(codeOf(shared.ask(ATTACKER, TABLES.fences.add(count)))).toBe('fenceSet');
  shared.ask(ATTACKER, TABLES.fences.remove(count, shared.ask(SECOND, fence)));
  expect(codeOf(shared.ask(ATTACKER, fence))).toBe('fenceSet');
  expect(callers()).toEqual([ATTACKER]);
});

test('sessions are listed in pages by id, with their callers and the size of their replies', () => {
  const shared = new Shared(new Store(createStateMachine({ ...SESSION_LIMITS, sessionsMax: 10 })));
  const { machine } = shared.store;
  const ids = ([ATTACKER, SECOND, THIRD] as const).map((caller) => {
    const reply = shared.ask(caller, { type: 'sessionOpen', ttlMs: 1_000 });
    return reply.type === 'sessionOpen' ? reply.session : 0n;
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
      { id: ids[0], caller: ATTACKER, ttlMs: 1_000, remainingMs: 600, replyCount: 0, replyBytes: 0 },
      { id: ids[1], caller: SECOND, replyCount: 1 },
    ],
    more: true,
  });
  const rest = machine.query({ type: 'sessionList', after: ids[1] ?? 0n, limit: 0 }, PAGE);
  expect(rest).toMatchObject({ sessions: [{ id: ids[2], caller: THIRD }], more: false });
});
