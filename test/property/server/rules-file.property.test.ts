import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import type { AccessChange } from '../../../src/kv/access/changes.ts';
import { diffRules } from '../../../src/kv/access/difference.ts';
import { type AccessRules, type Grant, NO_RULES } from '../../../src/kv/access/rules.ts';
import { applyChanges } from '../../../src/kv/access/rules-draft.ts';
import { prefixTextRange } from '../../../src/kv/tables/key-text.ts';
import {
  parseGrants,
  parseRulesFile,
  rulesFromFile,
} from '../../../src/server/access/authorization/rules-parser.ts';
import { formatRules } from '../../../src/server/access/authorization/rules-printer.ts';
import { percentEncode } from '../../../src/wire/names/principals.ts';

const name = fc
  .constantFrom('app', 'bob', 'role', 'a b', '#x', '"*', '%41', 'spiffe://org/ü')
  .map(percentEncode);
const key = fc.string({
  unit: fc.constantFrom(
    'a',
    '/',
    '.',
    '..',
    '*',
    '"',
    '#',
    '%',
    ' ',
    '\n',
    '\0',
    '\xff',
    '\xc3\xbc',
    'b64:',
    '~lock/',
  ),
  maxLength: 3,
});
const keys = fc.oneof(
  key.map(prefixTextRange),
  key.filter(Boolean).map((start) => ({ start, end: `${start}\0` })),
  fc.record({ start: key, end: fc.option(key) }).filter(({ start, end }) => end === null || start < end),
);
const grants: fc.Arbitrary<readonly Grant[]> = fc.oneof(
  fc.record({ permission: fc.constantFrom('read', 'write', 'readwrite'), keys }).map((grant) => [grant]),
  fc
    .constantFrom('use a/*', 'use *', 'use a', 'lock a#%', 'queue *', 'observe', 'all')
    .map((text) => parseGrants(text, '')),
);
const step: fc.Arbitrary<readonly AccessChange[]> = fc.oneof(
  name.map((user): AccessChange[] => [{ type: 'addUser', user, passwordHash: null }]),
  fc.tuple(name, name).map(([user, role]): AccessChange[] => [{ type: 'grantRole', user, role }]),
  name.map((role): AccessChange[] => [{ type: 'addRole', role }]),
  fc
    .tuple(name, grants)
    .map(([role, list]) => list.map((grant): AccessChange => ({ type: 'grant', role, grant }))),
);

/** Skips the changes that do not fit. */
function after(rules: AccessRules, changes: readonly AccessChange[]): AccessRules {
  const result = applyChanges(rules, changes);
  return 'reason' in result ? rules : result;
}

const SECURED = rulesFromFile(parseRulesFile('', 'empty'), { ...NO_RULES, usesTls: true });
const rules = fc.array(step, { minLength: 30, maxLength: 60 }).map((steps) => steps.reduce(after, SECURED));

test('applying what export has printed changes nothing', async () => {
  await fc.assert(
    fc.property(rules, (present) => {
      const text = formatRules(present, { withCredentials: true }).join('\n');
      expect(diffRules(present, rulesFromFile(parseRulesFile(text, 'export'), present))).toEqual([]);
    }),
  );
});

test('the difference of two versions leads from one to the other', async () => {
  await fc.assert(
    fc.property(rules, rules, (from, to) => {
      expect(diffRules(after(from, diffRules(from, to)), to)).toEqual([]);
    }),
  );
});

test('a file that does not mention credentials keeps passwords, tokens and revocations of the users that stay', () => {
  const hash = `scrypt1$${'A'.repeat(22)}$${'B'.repeat(43)}`;
  const text = `user a password ${hash}\nuser b\ntoken a ${'a'.repeat(64)}\ntoken b ${'b'.repeat(64)}\nrevoked 00:1f`;
  const present = rulesFromFile(parseRulesFile(text, 'old'), SECURED);
  expect([...present.revokedSerials]).toEqual(['1F']);
  expect(diffRules(present, rulesFromFile(parseRulesFile('user a', 'new'), present))).toEqual([
    { type: 'revokeToken', id: 'b'.repeat(16) },
    { type: 'deleteUser', user: 'b' },
  ]);
});

test.each([
  ['cert:app read a', '1:1: unknown directive "cert:app"'],
  ['user app read', '1:10: unexpected end of line, expected a key'],
  ['user app role raeder\nrole reader read *', '1:15: role "raeder" is not defined'],
  ['user ops observe\nrole ops all', '1:10: a role named ops also exists'],
  ['user * read a', '1:6: expected a name, not *'],
  ['user app read "c".."a"', '1:15: expected a key'],
  ['auth on off', '1:9: expected the end of the line'],
])('%j is rejected', (text, problem) => {
  expect(() => parseRulesFile(text, 'f')).toThrow(`f:${problem}`);
});

test('a password that was written in place of its hash is not in the error', () => {
  expect(() => parseRulesFile('user app password runner2', 'f')).toThrow(/^(?!.*runner2)/u);
});
