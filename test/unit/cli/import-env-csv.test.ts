/** `quorate import` with `.env` files, tables and the exports of etcd: what is stored, and what is ambiguous. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';

import { readEnv } from '../../../src/cli/commands/key-files/formats/env.ts';
import { contents, importFile, store, useImportFixture } from './import-fixture.ts';

useImportFixture();

async function expectRejected(name: string, text: string, message: string, flags?: string): Promise<void> {
  const { code, out, err } = await importFile(name, text, flags);
  expect(err).toContain(message);
  expect(out + err).not.toContain('SECRET');
  expect([code, store.revision]).toEqual([2, 1]);
}

function base64Of(length: number, seed = 0): string {
  return createHash('shake256', { outputLength: length }).update(`${length} ${seed}`).digest('base64');
}

const wrap = (text: string, width: number): string => `${text.slice(0, width)}\n${text.slice(width)}`;

describe('.env', () => {
  test.each([
    [String.raw`"SECRET\$word"`, 'backslash', String.raw`SECRET\$word`],
    [String.raw`"SECRET\\svc"`, 'backslash', String.raw`SECRET\\svc`],
    [String.raw`"SECRET\t"`, 'backslash', String.raw`SECRET\t`],
    [String.raw`"C:\SECRET\new"`, 'backslash', 'C:\\SECRET\new'],
    ['"SECRET\\\nb"', 'backslash', 'SECRET\\\nb'],
    [String.raw`SECRET\svc`, 'backslash', String.raw`SECRET\svc`],
    [`db://\${SECRET}/app`, 'variable', `db://\${SECRET}/app`],
    ['"SECRET $BEFORE"', 'variable', 'SECRET $BEFORE'],
    ['$AFTER/SECRET', 'variable', '$AFTER/SECRET'],
    ['$A:SECRET', 'variable', '$A:SECRET'],
    ['$$2y$$SECRET', '$$', '$$2y$$SECRET'],
    ['"$(cat SECRET)"', 'command', '$(cat SECRET)'],
    ['`cat SECRET`', 'command', 'cat SECRET'],
    ['"a `SECRET`"', 'command', 'a `SECRET`'],
    ['-Dname="SECRET b"', 'quotes within', '-Dname="SECRET b"'],
  ])('the value %s is stored only with --literal', async (written, cause, value) => {
    const text = `BEFORE=1\nA=${written}\nAFTER=2\n`;
    await expectRejected('a.env', text, cause);
    expect((await importFile('a.env', text)).err).toMatch(/line 2: .*single quotes.*--literal/su);
    await importFile('a.env', text, '--prefix app/ --literal');
    expect(await contents()).toEqual({ BEFORE: '1', A: value, AFTER: '2' });
  });

  test.each([
    ['$2y$10$N9qo8uLOickgx2ZMRZoMye', '$2y$10$N9qo8uLOickgx2ZMRZoMye'],
    ['"pa$word$"', 'pa$word$'],
    ['$HOSTNAME', '$HOSTNAME'],
    ["a$(b`c'd", "a$(b`c'd"],
    [`'\${HOST} $HOST $$ \\\\ \`a\` $(b)'`, `\${HOST} $HOST $$ \\\\ \`a\` $(b)`],
    [`a # \${HOST} \\`, 'a'],
    [String.raw`"a\r\nb" # $HOST`, 'a\r\nb'],
    [String.raw`"^\d+$"`, String.raw`^\d+$`],
    ['["a","b"]', '["a","b"]'],
  ])('the value %s needs no option', async (written, value) => {
    await importFile('a.env', `HOST=1\nA=${written}\n`);
    expect(await contents()).toEqual({ HOST: '1', A: value });
  });

  test.each([64, 76])('base64 that is wrapped at %i characters is rejected at every length', (width) => {
    for (let length = (width / 4) * 3 + 1; length <= (width / 2) * 3; length++) {
      for (let seed = 0; seed < 20; seed++) {
        const text = `KEY=${seed % 2 === 0 ? '' : 'base64:'}${wrap(base64Of(length, seed), width)}\nB=1\n`;
        expect(() => readEnv(text, { literal: true })).toThrow('line 2: the line may be the rest of');
      }
    }
  });

  test.each(['', '--literal', '--dry-run'])(
    'the rest of a wrapped secret is not shown with "%s"',
    async (flag) => {
      for (const text of [
        `KEY=${base64Of(48)}\nSECRETA=\n`,
        `URL=db://me:${base64Of(48)}\nSECRETabcQ==@db\n`,
      ]) {
        await expectRejected('a.env', text, 'line 2: ', `--prefix app/ ${flag}`);
      }
    },
  );

  test.each([
    [base64Of(48), 'API_KEY='],
    [base64Of(48), 'VERSION='],
    [base64Of(48), 'export A='],
    [base64Of(48), "KEY=''"],
    [base64Of(48), '\nKEY='],
    [base64Of(32), 'KEY='],
    [base64Of(72), 'KEY='],
    [`'${base64Of(48)}'`, 'KEY='],
    ['0123456789abcdef'.repeat(4), 'KEY='],
  ])('the value %s may be followed by %j', (value, next) => {
    expect(readEnv(`FIRST=${value}\n${next}\n`, {}).entries).toMatchObject([{ key: 'FIRST' }, { value: '' }]);
  });

  test.each(['', '"', "'"])('a value of 20 MB in the quotes %j is too large', async (quote) => {
    const text = `A=1\nB=${quote}€${'x'.repeat(20e6)}${quote}\n`;
    await expectRejected('a.env', text, 'line 2: value is too large');
  });
});

describe('CSV', () => {
  test.each([
    ['key,value\n\n\na,SECRET \n', 'line 4: a cell ends with a space'],
    ['key,value\na,SECRET ', 'line 2: a cell ends with a space'],
    ['value\tkey\tmy note\n"é\n"\ta\nSECRET\u00A0\tb\n', 'line 4: a cell ends with a space'],
    ['key,value\na ,SECRET\n', 'line 2: a cell ends with a space'],
    ['key\tvalue\na\t"SECRET" he said\n', 'line 2: a quote is misplaced'],
    ['key\tvalue\na\t"SECRET"s\n', 'line 2: a quote is misplaced'],
    ['key\tvalue\n\na\t"SECRET\nb\t<a href="/faq">\n', 'line 3: a quote is misplaced'],
    ['key\tvalue\n\na\t"SECRET\n', 'line 3: a quote is misplaced'],
  ])('%j is rejected', async (text, message) => {
    await expectRejected('a.csv', text, message);
  });

  test.each([
    ['key,value,note\na, é,x \n\nb, "Dear " ,\nc, \n', { a: 'é', b: 'Dear ', c: '' }],
    ['key | value\na   | Dear \n', { a: 'Dear' }],
    ['key, value\na , Dear \n', { a: 'Dear' }],
    [
      'key\tvalue\na\tSee <a href="/faq">the FAQ</a>\nb\t"""x"""\n',
      { a: 'See <a href="/faq">the FAQ</a>', b: '"x"' },
    ],
    ['key,value\na,5" disk\nb,a""b', { a: '5" disk', b: 'a""b' }],
  ])('%j is imported', async (text, keys) => {
    await importFile('a.csv', text);
    expect(await contents()).toEqual(keys);
  });
});

test('an export of etcd whose values are all empty needs --allow-empty', async () => {
  const text = '{"header":{"cluster_id":1},"kvs":[{"key":"YXBwL2VtcHR5","version":1}],"count":1}';
  await expectRejected('a.json', text, '--allow-empty');
  await importFile('a.json', text, '--allow-empty');
  expect(await contents()).toEqual({ empty: '' });
});
