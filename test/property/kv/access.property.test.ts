import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { AccessTable } from '../../../src/kv/access/access-table.ts';
import { encodeChanges } from '../../../src/kv/access/change-codec.ts';
import type { AccessChange } from '../../../src/kv/access/changes.ts';
import { diffRules } from '../../../src/kv/access/difference.ts';
import { KeyRangeSet } from '../../../src/kv/access/key-ranges.ts';
import { GrantedPermissions } from '../../../src/kv/access/permissions.ts';
import { grantTargetOf, NO_RULES } from '../../../src/kv/access/rules.ts';
import { SortedMap } from '../../../src/kv/access/sorted-map.ts';
import { WorkMeter } from '../../../src/kv/cost/meter.ts';

const HASH = `scrypt1$${'A'.repeat(22)}$${'B'.repeat(43)}`;
const name = fc.constantFrom('root', 'a');
const digit = fc.constantFrom('1', '2', '3', '4', '5', '6');
const range = fc
  .record({ start: digit, end: fc.option(digit) })
  .filter(({ start, end }) => end === null || start < end);
const grant = fc.record({ permission: fc.constantFrom('read', 'write', 'readwrite'), keys: range });
const anyChange: fc.Arbitrary<AccessChange> = fc.oneof(
  fc.record({
    user: name,
    type: fc.constantFrom('addUser', 'setPassword'),
    passwordHash: fc.constantFrom(null, HASH),
  }),
  fc.record({ user: name, type: fc.constant('deleteUser') }),
  fc.record({ role: name, user: name, type: fc.constantFrom('grantRole', 'revokeRole') }),
  fc.record({ role: name, type: fc.constantFrom('addRole', 'deleteRole') }),
  fc.record({ grant, role: name, type: fc.constantFrom('grant', 'revoke') }),
  fc.record({
    user: name,
    type: fc.constant('addToken'),
    hash: digit.map((each) => each.repeat(64)),
    expiresAtMs: fc.constant(null),
  }),
  fc.record({ id: digit.map((each) => each.repeat(16)), type: fc.constant('revokeToken') }),
  fc.record({ serial: digit, type: fc.constant('revokeCertificate') }),
  fc.record({ isOn: fc.boolean(), type: fc.constantFrom('setEnabled', 'setAnonymous') }),
);

function change(table: AccessTable, changes: readonly AccessChange[]): void {
  table.change({ type: 'accessChange', ifRevision: 0, changes: encodeChanges(changes) });
}

function expectExactTotals(table: AccessTable): void {
  const restored = new AccessTable(new WorkMeter());
  for (const row of [...table.pages()].flat()) restored.restore(row);
  expect(restored.digest.toHex()).toBe(table.digest.toHex());
  expect(table.current.bytes).toBe(encodeChanges(diffRules(NO_RULES, table.current.rules)).length);
}

test('after any accepted and rejected changes, digest and size are those of the same rules built from none', async () => {
  const lists = fc.array(fc.array(anyChange, { minLength: 1, maxLength: 2 }), {
    minLength: 150,
    maxLength: 200,
  });
  await fc.assert(
    fc.property(lists, fc.boolean(), (all, usesTls) => {
      const table = new AccessTable(new WorkMeter());
      change(table, [usesTls ? { type: 'requireTls' } : { type: 'addRole', role: 'first' }]);
      for (const changes of all) change(table, changes);
      expectExactTotals(table);
    }),
  );
});

test('with 3,000 users a change hashes only itself and copies no user, and a snapshot has small rows', () => {
  const meter = new WorkMeter();
  const table = new AccessTable(meter);
  change(
    table,
    Array.from({ length: 3_000 }, (_, at) => ({ type: 'addUser', user: `u${at}`, passwordHash: HASH })),
  );
  const { workUs } = meter;
  const { current } = table;
  change(table, [{ type: 'addRole', role: 'new' }]);
  expect(table.current.rules.users).toBe(current.rules.users);
  expect(meter.workUs - workUs).toBeLessThan(20);
  expect([...table.pages()]).toHaveLength(6);
  expectExactTotals(table);
});

test('several roles allow the same ranges as all their grants together', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(grant, { maxLength: 2 }), { maxLength: 5 }),
      fc.array(range),
      (roles, ranges) => {
        const maps = roles.map((grants) => new Map(grants.map((each) => [grantTargetOf(each), each])));
        const permissions = new GrantedPermissions(maps);
        for (const permission of ['read', 'write'] as const) {
          const merged = new KeyRangeSet(
            permissions.granted.flatMap((each) => (each.permission === permission ? each.keys : [])),
          );
          for (const keys of ranges) {
            expect(permissions.check([{ permission, keys }]) === null).toBe(merged.contains(keys));
          }
        }
      },
    ),
  );
});

test('every version of a sorted map keeps the entries that a Map had at that time', async () => {
  const steps = fc.array(fc.tuple(fc.nat(40).map(String), fc.option(fc.nat(), { freq: 3 })), {
    minLength: 80,
  });
  await fc.assert(
    fc.property(steps, (all) => {
      const model = new Map<string, number>();
      let map = new SortedMap<number>();
      const versions = all.map(([key, value]) => {
        map = value === null ? map.without(key) : map.with(key, value);
        if (value === null) model.delete(key);
        else model.set(key, value);
        expect([map.size, map.get(key)]).toEqual([model.size, model.get(key)]);
        return [map, [...model].toSorted(([one], [other]) => (one < other ? -1 : 1))] as const;
      });
      for (const [version, entries] of versions) expect([...version].join()).toBe(entries.join());
    }),
  );
});

test('two roles with many alternating ranges allow a range over all of them, and no more', () => {
  const roles = [10, 11].map(
    (first) =>
      new Map(
        Array.from({ length: 20 }, (_, at) => {
          const keys = { start: String(first + 2 * at), end: String(first + 2 * at + 1) };
          return [keys.start, { permission: 'read', keys }] as const;
        }),
      ),
  );
  const permissions = new GrantedPermissions(roles);
  expect(permissions.check([{ permission: 'read', keys: { start: '10', end: '50' } }])).toBe(null);
  expect(permissions.check([{ permission: 'read', keys: { start: '10', end: '51' } }])).not.toBe(null);
});
