/**
 * Two stores differ only in data that the rules hide from a principal. All requests that the rules allow must
 * return the same from both, and keys that the principal may not write must not change (noninterference:
 * Goguen and Meseguer 1982).
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { AccessState } from '../../../src/kv/access/access-state.ts';
import {
  type AccessPermission,
  requiredPermissions,
  requiredPermissionsForQuery,
} from '../../../src/kv/access/required-permissions.ts';
import type { Bytes, KvRecord, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../src/kv/contract/principal.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { toLatin1Range } from '../../../src/kv/tables/key-text.ts';
import { accessStateOf, applyRules } from '../../support/access-rules.ts';
import { runs } from '../../support/runs.ts';
import { anyKey, anyOperation, anyReadTxn, anyScan } from '../kv/arbitraries.ts';

const APP = 'user:app';
const OTHER = 'user:other';
const LEASE_OF_OTHER = 1n;

/** `anyKey` makes keys of six bytes. Of those, 0x00 and 0xff are always hidden. */
const MOST = ['a*', 'b*', 'b64:gA==*', 'b64:ww==*'];
const RULES = [
  'read a*',
  'readwrite a readwrite b readwrite ab',
  'read "a"* readwrite b64:gA==*',
  'snapshot read a* write b*',
  MOST.map((keys) => `write ${keys}`).join(' '),
  MOST.map((keys) => `readwrite ${keys}`).join(' '),
  MOST.map((keys) => `readwrite ${keys}`).join(' '),
].map((permissions) => `user app ${permissions}\nuser other all`);
const ANY_RULES = fc.constantFrom(
  ...RULES.map((text) => ({ change: applyRules(text), rules: accessStateOf(text) })),
);

interface Put {
  readonly key: Bytes;
  readonly value: Bytes;
}

const anyPut: fc.Arbitrary<Put> = fc.record({ key: anyKey, value: fc.uint8Array({ maxLength: 3 }) });
const LIMITS = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };

class Store {
  readonly machine: StateMachine = createStateMachine();

  do(principal: Principal, operation: Operation): unknown {
    const head = { session: 0n, sequence: 0, acknowledgedThrough: 0 };
    const request = { ...head, principal, operation };
    return this.machine.apply(this.machine.appliedIndex + 1, 0, [request])[0];
  }

  put(key: Bytes, value: Bytes, lease = 0n): void {
    this.do('node', { type: 'put', key, value, conditions: [], returnPrevious: false, lease });
  }

  records(): readonly KvRecord[] {
    const range = { start: new Uint8Array(0), end: new Uint8Array(0) };
    const flags = { limit: 0, reverse: false, keysOnly: false, countOnly: false };
    const result = this.machine.query({ type: 'scan', range, ...flags }, LIMITS);
    return result.type === 'scan' ? result.records : [];
  }
}

interface Asked {
  readonly needs: readonly AccessPermission[];
  readonly ask: (store: Store) => unknown;
}

const anyRequest: fc.Arbitrary<Asked> = fc.oneof(
  anyOperation.map((operation) => ({
    needs: requiredPermissions(operation),
    ask: (store: Store) => store.do(APP, operation),
  })),
  fc.oneof(anyScan, anyReadTxn).map((query) => ({
    needs: requiredPermissionsForQuery(query),
    ask: (store: Store) => store.machine.query(query, LIMITS),
  })),
);

function isAllowed(rules: AccessState, needs: readonly AccessPermission[]): boolean {
  const permissions = rules.permissionsOf({ principal: APP });
  return permissions === null || permissions.check(needs) === null;
}

function may(rules: AccessState, permission: 'read' | 'write', key: Bytes): boolean {
  return isAllowed(rules, [{ permission, keys: toLatin1Range({ start: key, end: null }) }]);
}

/**
 * If the principal may write a key but not read it, it learns whether the key exists. So only the values
 * differ.
 */
function putHidden(rules: AccessState, [one, other]: readonly Store[], [a, b]: readonly [Put, Put]): void {
  if (may(rules, 'read', a.key) || may(rules, 'read', b.key)) return;
  const isKeyHidden = !may(rules, 'write', a.key) && !may(rules, 'write', b.key);
  one?.put(a.key, a.value, LEASE_OF_OTHER);
  other?.put(isKeyHidden ? b.key : a.key, b.value, LEASE_OF_OTHER);
}

test('reads and writes affect only the ranges that the rules allow', async () => {
  let allowed = 0;
  await fc.assert(
    fc.property(
      ANY_RULES,
      fc.array(anyPut, { maxLength: 6 }),
      fc.array(fc.tuple(anyPut, anyPut), { minLength: 1, maxLength: 6 }),
      fc.array(anyRequest, { minLength: 15, maxLength: 30 }),
      ({ change, rules }, known, hidden, asked) => {
        const stores = [new Store(), new Store()] as const;
        for (const store of stores) {
          store.do('node', change);
          for (const { key, value } of known) store.put(key, value);
          // Grants a lease to another principal and one to this principal.
          store.do(OTHER, { type: 'leaseGrant', id: LEASE_OF_OTHER, ttlMs: 1_000 });
          store.do(APP, { type: 'leaseGrant', id: 2n, ttlMs: 1_000 });
        }
        for (const pair of hidden) putHidden(rules, stores, pair);
        const untouched = stores.map((store) =>
          store.records().filter(({ key }) => !may(rules, 'write', key)),
        );
        for (const { needs, ask } of asked) {
          if (!isAllowed(rules, needs)) continue;
          allowed += 1;
          expect(ask(stores[0])).toEqual(ask(stores[1]));
        }
        expect(stores.map((store) => store.records().filter(({ key }) => !may(rules, 'write', key)))).toEqual(
          untouched,
        );
      },
    ),
    { numRuns: runs(700) },
  );
  expect(allowed).toBeGreaterThan(runs(3_000));
});
