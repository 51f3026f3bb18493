import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { escapeControlCharacters } from '../../../src/base/printable.ts';
import { formatRules } from '../../../src/cli/commands/access/rules-printer.ts';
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
    ...["'", ',', '?', '\\', '“', '＊', '\u200B', '\u00A0', '\u{E0001}'].map((text) =>
      Buffer.from(text).toString('latin1'),
    ),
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

test.each([
  ['read "config/*"', 'its star is part of the key', '"config/\\u002a"'],
  ['queue "*"', 'its star is part of the key', '"\\u002a"'],
  ['use "app/*/db/"*', 'its star is part of the key', '"app/\\u002a/db/"*'],
  ['read config/＊', 'its star is part of the key', '"config/\\uff0a"'],
  ["read 'config/db'", 'only straight double quotes', `"'config/db'"`],
  ['lock “jobs/”*', 'only straight double quotes', '"“jobs/”"*'],
  ['read \u200Bconfig/*', 'it contains the invisible character \\u200b', '"\\u200bconfig/"*'],
  ['read "a\u00A0b"', 'it contains the invisible character \\u00a0', '"a\\u00a0b"'],
  ['write a,b', 'a comma or semicolon', '"a,b"'],
  ['use $APP/*', 'variables are not expanded', '"$APP/"*'],
  ['read config/.*', 'the only wildcard', '"config/."*'],
  ['read node-[12]', 'the only wildcard', '"node-[12]"'],
  ['read a..c', 'the ends of a range', '"a..c"'],
  ['read config/', 'it names a single key', '"config/"'],
])('%j is rejected with its cause, and with a spelling for the same keys', (permission, cause, literal) => {
  const [word = '', pattern = ''] = permission.split(' ');
  const parse = () => parseRulesFile(`user app ${permission}`, 'f');
  expect(parse).toThrow(
    `f:1:${11 + word.length}: ${escapeControlCharacters(pattern)} is misleading: ${cause}`,
  );
  expect(parse).toThrow(`If you mean it literally, write ${literal}`);
  const granted = parseRulesFile(`user app ${word} ${literal}`, 'f').roles.get('app');
  expect([...(granted?.values() ?? [])]).toEqual(parseGrants(permission, ''));
});

test.each(['*', 'app.*', '"my keys/"*', "o'neil", '{user}:1', 'ü/*', 'a/../b', 'b64:AAE/', '"a".."c"'])(
  'the pattern %s is not misleading',
  (pattern) => {
    expect(parseRulesFile(`user app read ${pattern}`, 'f').roles.get('app')?.size).toBe(1);
  },
);

test('a password that was written in place of its hash is not in the error', () => {
  expect(() => parseRulesFile('user app password runner2', 'f')).toThrow(/^(?!.*runner2)/u);
});
