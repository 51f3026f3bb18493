/** A release from a pipeline: summaries, directories, `--diff`, `--exit-code`, escaping and help. */
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { contents, db, dir, importFile, quorate, store, useImportFixture } from './import-fixture.ts';

useImportFixture();

/** A string is the content of a file, and null an empty directory. */
type Tree = Readonly<Record<string, string | null | { readonly link: string }>>;

async function importTree(tree: Tree, flags = '') {
  const root = path.join(dir, 'release');
  await mkdir(root, { recursive: true });
  for (const [name, content] of Object.entries(tree)) {
    const file = path.join(root, name);
    await mkdir(content === null ? file : path.dirname(file), { recursive: true });
    if (typeof content === 'string') await writeFile(file, content);
    else if (content !== null) await symlink(content.link, file);
  }
  const result = await quorate(`import ${root} --prefix app/ --prune ${flags}`.trim());
  return { ...result, err: result.err.replaceAll(`${dir}/`, '') };
}

describe('without a terminal, the summary is on standard error', () => {
  test('for import, unless the output is JSON, which has the same facts', async () => {
    store.put('app/old', '1');
    expect(await importFile('a.env', 'A=1', '--prefix app/ --prune')).toEqual({
      code: 0,
      out: '1\n',
      err: 'imported 1 key: 1 added, 0 changed, 0 unchanged; 1 deleted (revision 3)\n',
    });
    expect(await importFile('a.env', 'A=2', '--prefix app/ -o json')).toMatchObject({ code: 0, err: '' });
  });

  test.each([
    ['delete --prefix app/', '1\n', 'deleted 1 key (revision 3)\n'],
    ['revert app/a 1', '3\n', 'deleted the key, which did not exist at revision 1 (revision 3)\n'],
    ['lease revoke 7', '1\n', 'revoked; deleted 1 key\n'],
    ['queue purge mails', '0\n', 'purged 0 jobs\n'],
  ])('for %s', async (line, out, err) => {
    await quorate('lease grant 60s --id 7');
    await quorate('put app/a 1 --lease 7');
    expect(await quorate(line)).toEqual({ code: 0, out, err });
  });
});

describe('a directory', () => {
  test('is one revision, with each file under its path, and lists what it skips', async () => {
    store.put('app/old', '1');
    const { code, err } = await importTree({
      'config.yaml': 'db: {host: a}\nold:',
      'env/prod.env': 'A=1',
      'env/.env': 'A=SECRET',
      'Texts.v2.CSV': 'key,value\nhello,Hi',
      'flags.json': '{"on": true}',
      'README.MD': '# Notes',
      '.git/HEAD': 'main',
    });
    expect(err.split('\n')).toEqual([
      'hidden entries skipped: 1 (".git")',
      'hidden .env files skipped (to import one, name it NAME.env): 1 ("env/.env")',
      'Markdown files skipped: 1 ("README.MD")',
      'release/config.yaml: fields skipped because they are null: 1 ("old")',
      'imported 4 keys: 4 added, 0 changed, 0 unchanged; 1 deleted (revision 3)',
      '',
    ]);
    expect([code, await contents()]).toEqual([
      0,
      { 'config/db/host': 'a', 'env/prod/A': '1', 'Texts.v2/hello': 'Hi', 'flags/on': 'true' },
    ]);
  });

  test('may be a mounted ConfigMap, whose files and directories are symbolic links', async () => {
    await importTree({
      '..2027_01_10/a.yaml': 'x: 1',
      '..2027_01_10/env/b.env': 'Y=2',
      '..data': { link: '..2027_01_10' },
      'a.yaml': { link: '..data/a.yaml' },
      env: { link: '..data/env' },
    });
    expect(await contents()).toEqual({ 'a/x': '1', 'env/b/Y': '2' });
  });

  test('passes an option only to the formats that have it', async () => {
    const tree = {
      'a.yaml': 'x: {y: 1}',
      'b.env': 'Y=$Y',
      'c.csv': 'key,value\nz,3',
      'd.json': '{"x": {"y": 2}}',
    };
    await importTree(tree, '--depth 1 --documents 1 --literal');
    expect(await contents()).toEqual({ 'a/x': '{"y":1}', 'b/Y': '$Y', 'c/z': '3', 'd/x': '{"y":2}' });
  });

  test.each<[string, Tree, string?]>([
    ['release has no files to import', { 'README.md': '', '.env': 'A=1' }],
    ['release/sub is an empty directory', { 'a.env': 'A=1', sub: null }],
    ['release/b.toml is not a JSON, YAML, NAME.env or CSV file', { 'a.env': 'A=1', 'b.toml': '' }],
    ['release/a.env is not a JSON', { 'a.env': { link: '/dev/null' } }],
    ['release/b.yaml has no keys', { 'a.env': 'A=1', 'b.yaml': 'b:' }, '--allow-empty'],
    ['release/a.json is an export', { 'a.json': '{"format":"quorate-keys-1","prefix":""}\n{"end":true}' }],
    ['release/a.json is an export', { 'a.json': '[{"key": "a", "flags": 0, "value": ""}]' }],
    ['"a/b/C" is in both release/a/b.env and release/a.yaml', { 'a.yaml': 'b: {C: 1}', 'a/b.env': 'C=1' }],
    ['release/a.env cannot be read', { 'a.env': { link: 'missing' } }],
    ['release/a/up links to a directory that contains it', { 'a/up': { link: '..' } }],
    ['release/b.env: line 2: expected NAME=VALUE', { 'a.env': 'A=1', 'b.env': 'A=1\n!SECRET' }],
    ['release/a.env: line 2: the key "app/a/A" appears twice', { 'a.env': 'A=1\nA=SECRET' }],
    ['release/a.csv: line 2: the key "a/x\\u{200b}"', { 'a.csv': 'key,value\nx\u200B,SECRET' }],
    ['release/a.json: key is too large', { 'a.json': `{"${'x'.repeat(70_000)}": 1}` }],
    ['--format does not apply to a directory', { 'a.env': 'A=1' }, '--format env'],
  ])('is rejected with: %s', async (message, tree, flags) => {
    store.put('app/old', '1');
    const { code, err } = await importTree(tree, flags);
    expect(err).toContain(message);
    expect(err).not.toContain('SECRET');
    expect([code, store.revision]).toEqual([2, 2]);
  });
});

describe('--diff', () => {
  const DIFF = '--prefix app/ --prune --dry-run --diff';

  test('shows old and new values, so that no two look alike', async () => {
    await importFile('a.json', '{"same": 1, "limit": 200, "text": "a\\nb", "gone": ""}');
    await db.put('app/token', 't', { ttlMs: 60_000 });
    await db.put('app/zip', Uint8Array.of(0xff));
    const next = '{"limit": 2, "same": 1, "new": "x ", "text": "a\\\\nb", "token": "t"}';
    expect((await importFile('a.json', next, DIFF)).out.split('\n')).toEqual([
      'add\tapp/new\t-\t"x "',
      'change\tapp/limit\t"200"\t"2"',
      'change\tapp/text\t"a\\nb"\t"a\\\\nb"',
      'change\tapp/token\t"t" (expires)\t"t"',
      'delete\tapp/gone\t""\t-',
      'delete\tapp/zip\tb64:/w==\t-',
      '',
    ]);
  });

  test('shortens long values to their differences, except in JSON', async () => {
    const [oldValue, newValue] = ['OLD', 'NEW'].map((word) => 'x'.repeat(9_000) + word + 'y'.repeat(9_000));
    await db.put('app/A', oldValue ?? '');
    const { out } = await importFile('a.env', `A=${newValue}`, DIFF);
    expect(out).toMatch(/^change\tapp\/A\t…x+OLDy+…\t…x+NEWy+…\n$/u);
    expect(out.length).toBeLessThan(2_100);
    const json = await importFile('a.env', `A=${newValue}`, `${DIFF} -o json`);
    expect(JSON.parse(json.out)).toEqual({ action: 'change', key: 'app/A', oldValue, newValue });
  });

  test('finds the values of the keys of an export that are binary, or equal the prefix', async () => {
    await db.put(Buffer.from('app/\xff', 'latin1'), 'old');
    const line = '{"key": "app/", "value": ""}\n{"key": {"b64": "YXBwL/8="}, "value": "new"}';
    expect((await quorate(`import - ${DIFF}`, line)).out).toBe(
      'add\tapp/\t-\t""\nchange\tb64:YXBwL/8=\t"old"\t"new"\n',
    );
  });
});

test('--exit-code exits with 4 if a key would be added, changed or deleted', async () => {
  await importFile('a.env', 'A=1\nB=1');
  const codes: number[] = [];
  for (const text of ['A=1\nB=1', 'A=1\nB=1\nC=1', 'A=1\nB=2', 'A=1']) {
    codes.push((await importFile('a.env', text, '--prefix app/ --prune --dry-run --exit-code')).code);
  }
  expect(codes).toEqual([0, 4, 4, 4]);
});

test.each(['--diff', '--exit-code'])('%s without --dry-run writes nothing', async (flag) => {
  const { code, err } = await importFile('a.env', 'A=1', flag);
  expect(err).toContain(`${flag} requires --dry-run`);
  expect([code, store.revision]).toEqual([2, 1]);
});

describe('a name cannot forge a line or flood the log', () => {
  test.each(['import FILE --prefix app/ --prune --dry-run', 'delete --prefix app/ --dry-run'])(
    'in the plan of %s',
    async (line) => {
      await importFile('a.env', 'A=1');
      store.put('app/a\nadd\tb\u001B[2J', '1');
      store.put(`app/${'x'.repeat(3_000)}`, '1');
      const { out } = await quorate(line.replace('FILE', path.join(dir, 'a.env')));
      expect(out).toContain('delete\tapp/a\\nadd\\tb\\x1b[2J\n');
      expect(out.length).toBeLessThan(1_100);
    },
  );

  test('in the list of fences', async () => {
    await db.fences.set('a\nb/', { lock: 'deploy' });
    expect((await quorate('fence list')).out).toMatch(/^a\\nb\/\t.*\n$/u);
  });

  test('in a notice', async () => {
    const { err } = await importTree(
      { 'a\nb/c.json': `{"a": 1, "${'x'.repeat(9_000)}": null}` },
      '--dry-run',
    );
    expect(err.length).toBeLessThan(1_300);
    expect(err).toContain('a\\nb');
  });
});

describe('a group with a default subcommand', () => {
  test.each([
    ['import --help', 'import [options] <FILE>', '--prune', /Formats:/u],
    ['help import', 'import [options] <FILE>', '--endpoints', /^ {2}abort/mu],
    ['export a.jsonl -h', 'export [options] [FILE]', '--revision', /^ {2}etcd/mu],
    ['placement --help', 'placement [options]', '--endpoints', /^ {2}clear/mu],
    ['import keys --help', 'import keys [options] <FILE>', '--prune', /Formats:/u],
  ])('shows its options for %s', async (line, usage, option, more) => {
    const { out } = await quorate(line);
    expect(out).toContain(`Usage: quorate ${usage}\n`);
    expect(out).toMatch(new RegExp(`^ {2}${option} `, 'mu'));
    expect(out).toMatch(more);
  });

  test.each([
    ['import a b', /arguments for 'import'.*\n.*quorate import --help lists the options/u],
    ['export a b', /arguments for 'export'.*\n.*quorate export --help lists the options/u],
    ['import keys a b', /arguments for 'keys'.*\n.*quorate import keys --help lists the options/u],
    ['import a --prun', /Did you mean --prune\? quorate import --help lists the options/u],
    [
      'placement claer',
      /unknown command 'claer'\n.*mean clear\? quorate placement --help lists the commands/u,
    ],
  ])('names what was typed in the error of %s', async (line, message) => {
    expect(await quorate(line)).toMatchObject({ code: 2, err: expect.stringMatching(message) });
  });
});
