/** `quorate import` with each format, `--prune` and `--dry-run`. */
import { describe, expect, test } from 'vitest';

import { contents, db, importFile, quorate, store, useImportFixture } from './import-fixture.ts';

useImportFixture();

const LONG = '12345678901234567890';
/** The output of etcdctl 3.4. */
const ETCD_HEADER =
  '"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":5,"raft_term":2}';
const ETCD_COLOR =
  '{"key":"YXBwL2NvbG9y","create_revision":2,"mod_revision":2,"version":1,"value":"Ymx1ZQ=="}';
const ETCD_EMPTY = '{"key":"YXBwL2VtcHR5","create_revision":3,"mod_revision":3,"version":1}';
const ETCD_LEASED =
  '{"key":"YXBwL3dvcmtlcg==","create_revision":5,"mod_revision":5,"version":1,"value":"dXA=","lease":7587900149251740680}';
const ETCD_PARTIAL = `{${ETCD_HEADER},"kvs":[${ETCD_COLOR}],"more":true,"count":4}\n`;
const CONSUL = `[
\t{"key": "app/", "flags": 0, "value": ""},
\t{"key": "app/color", "flags": 18446744073709551615, "value": "Ymx1ZQ=="},
\t{"key": "app/empty", "flags": 0, "value": null},
\t{"key": "other", "flags": 0, "value": "MQ=="}
]\n`;

const SAMPLES: readonly (readonly [name: string, text: string, keys: Record<string, string>])[] = [
  [
    'a.json',
    `{"db": {"id": ${LONG}, "rate": 1.10, "__proto__": "é"},\n"list": [1.0, {"a": null}], "on": true, "none": null, "empty": {}}\n`,
    {
      'db/id': LONG,
      'db/rate': '1.10',
      'db/__proto__': 'é',
      list: '[1.0,{"a":null}]',
      on: 'true',
      empty: '{}',
    },
  ],
  [
    'a.YML',
    `---\nbase: &base\n  id: ${LONG}\n  agent: 007\ndb:\n  <<: *base\n  id: no\n1.0: 2024-01-02\nlist: [007, 1.10, "1", true, ~]\nnone:\ntext: |\n  é\n  b\n---\n`,
    {
      'base/id': LONG,
      'base/agent': '007',
      'db/id': 'no',
      'db/agent': '007',
      '1.0': '2024-01-02',
      list: '["007",1.10,"1",true,null]',
      text: 'é\nb\n',
    },
  ],
  [
    '.env.production',
    `# title\n\nexport A=007 # note\nB = "é #\\n"\nC='{"a": "$B"}'\nD="one\n\nE=two"\nF=\n`,
    { A: '007', B: 'é #\n', C: '{"a": "$B"}', D: 'one\n\nE=two', F: '' },
  ],
  ['a.csv', `key,value\nid,007\nlist,"é,""b""\nc"\nempty,\n`, { id: '007', list: 'é,"b"\nc', empty: '' }],
  [
    'sheet.csv',
    `sep=;\nThe 5" release, final;;\n;;\nNote;Value; Key\n\nx;1,5;rate\n;;\n;${LONG};id;\n`,
    { rate: '1,5', id: LONG },
  ],
  ['a.tsv', 'key\tvalue\na\t1,2\nb\t\n', { a: '1,2', b: '' }],
  [
    'a.jsonl',
    `{"key":"app/flag","value":{"on": true, "id": ${LONG}}}\n{"key":"app/n","value":1.0}\n{"key":"other","value":""}\n`,
    { flag: `{"on":true,"id":${LONG}}`, n: '1.0' },
  ],
  ['scan.json', '{"key":"app/a","value":"1"}\n{"key":"app/b","value":"2"}\n', { a: '1', b: '2' }],
  [
    'export.yaml',
    '{"format":"quorate-keys-1","revision":1}\n{"key":"app/a","value":"1"}\n{"end":true}\n',
    { a: '1' },
  ],
  ['consul.json', CONSUL, { color: 'blue', empty: '' }],
  [
    'etcd.json',
    `{${ETCD_HEADER},"kvs":[${ETCD_COLOR},${ETCD_EMPTY},${ETCD_LEASED}],"count":3}\n`,
    { color: 'blue', empty: '' },
  ],
];

const ofWindows = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}\r\n`;

test.each(SAMPLES)('%s gives its keys, also as Windows saves it', async (name, text, keys) => {
  for (const content of [text, ofWindows(text), Buffer.from(ofWindows(text), 'utf16le')]) {
    expect(await importFile(name, content, '--prefix app/ --prune')).toMatchObject({ code: 0 });
    expect([await contents(), await db.count({ prefix: '' }), store.revision]).toEqual([
      keys,
      Object.keys(keys).length,
      2,
    ]);
  }
});

test('what is left out of a file is reported', async () => {
  expect((await quorate('import - --format consul --prefix app/', CONSUL)).err).toBe(
    'folders skipped: 1 ("app/")\nkeys whose flags are not imported: 1 ("app/color")\nkeys outside the prefix skipped: 1\n' +
      'imported 2 keys: 2 added, 0 changed, 0 unchanged (revision 2)\n',
  );
  expect((await importFile('a.yaml', 'color: null\n')).err).toContain('null: 1 ("color")');
  expect((await importFile('a.csv', 'Flags\nkey,value,ttl\na,1,5\n')).err).toBe(
    'lines above the header skipped: 1\ncolumns skipped: 1 ("ttl")\n' +
      'imported 1 key: 1 added, 0 changed, 0 unchanged (revision 3)\n',
  );
  expect((await importFile('a.json', ETCD_PARTIAL)).err).toContain('only 1 of the 4 keys');
});

test('--depth stores deeper objects as JSON', async () => {
  await importFile('a.yaml', 'flags:\n  checkout: {on: true, percent: 10}\n', '--prefix app/ --depth 2');
  expect(await contents()).toEqual({ 'flags/checkout': '{"on":true,"percent":10}' });
});

const ALIAS_BOMB = Array.from({ length: 30 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]`).join(
  '\n',
);

test('a YAML comment may follow the name of a section, and the booleans of a spreadsheet are named', async () => {
  expect(await importFile('a.yaml', 'db: #main\n  host: a\nold: # unused\n')).toMatchObject({ code: 0 });
  expect((await importFile('a.csv', 'key;value\ndark;FALSE\n')).err).toMatch(/TRUE or FALSE.*"dark"/u);
  expect(await contents()).toEqual({ 'db/host': 'a', dark: 'FALSE' });
});

test.each<[string, string | Buffer, string]>([
  ['a.json', '{"a": 1,\n"a": 2}', 'line 2, column 1: the field "a" appears twice'],
  ['a.json', '{"a/b": 1, "a": {"b": 2}}', 'the key "app/a/b" appears twice'],
  ['a.json', '{"a": SECRET}', 'line 1, column 7'],
  ['a.json', '['.repeat(100_000), 'nesting exceeds'],
  ['a.json', '"SECRET"', 'a single value'],
  ['a.csv', 'a,1\nb,\nkey,value\nz,3\n', 'line 1: the row above the header may be a key'],
  ['a.yaml', Buffer.alloc(32 * 1024 * 1024 + 1, '#'), 'exceeds 33554432 bytes'],
  ['a.yaml', 'a: 1\ntheme:\n  color: #SECRET\n', 'the # begins a comment, so the key has no value'],
  ['a.yaml', 'path: "C:\\Users\\SECRET"\n', 'single quotes'],
  [
    'a.csv',
    'key,value\ncolor\u200B,SECRET\n',
    'line 2: the key "color\\u{200b}" contains the invisible character',
  ],
  ['a.json', '{\n"key": "a",\n"value": "b"\n}', 'one key with its value, or two keys'],
  ['a.json', '[{"key": "app/a", "value": "blue"}]', 'item 1 has no flags'],
  ['a.json', '[{"key": "app/a", "flags": 0, "value": "SECRET!"}]', 'the value of item 1 is not valid base64'],
  ['a.json', CONSUL.slice(0, -3), 'the input ends'],
  ['a.json', `{${ETCD_HEADER},"kvs":[${ETCD_EMPTY}],"count":1}`, '--keys-only'],
  ['a.json', `{"big": "${'x'.repeat(2 ** 21)}"}`, 'key "big": value is too large'],
  ['a.yaml', '1: SECRET\n"1": SECRET\n', 'line 2: duplicated mapping key'],
  ['a.yaml', 'a: 1\n---\nb: 2\n', 'several YAML documents'],
  ['a.yaml', 'a: !vault SECRET\n', 'line 1: an alias or tag'],
  ['a.yaml', 'a: !SECRET\n', 'line 1: an alias or tag'],
  ['a.yaml', 'a: *SECRET\n', 'line 1: an alias or tag'],
  ['a.yaml', 'a:\n\u00A0\u00A0b: 1\n', 'no-break spaces'],
  ['a.yaml', 'a: "\\ud800"\n', 'invalid \\u escape'],
  ['a.yaml', '- a\n', 'the document is a list'],
  ['a.yaml', 'a: &a\n  b: *a\n', 'aliases'],
  ['a.yaml', `a0: &a0 [x]\n${ALIAS_BOMB}`, 'aliases'],
  ['a.env', 'A="1\n"\nA=2\n', 'line 3: the key "app/A" appears twice'],
  ['a.env', 'A=1\nSECRET\n', 'line 2: expected NAME=VALUE'],
  ['a.env', 'A=SECRET#1\n', 'line 1: the # may begin a comment'],
  ['a.env', 'A="SECRET\nB="2"\n', 'line 1: the " is not closed'],
  ['a.env', 'A="SECRET\\"1"\n', 'the value contains another'],
  ['a.env', Buffer.from('A=é\n', 'latin1'), 'is not UTF-8'],
  ['a.csv', 'Title\n\nkey,value\n\na,"1\n"\na,2\n', 'line 7: the key "app/a" appears twice'],
  ['a.csv', 'a,SECRET\n', 'no header row'],
  ['a.csv', 'a,1\nkey,value\nz,2\n', 'line 1: the row above the header may be a key'],
  ['a.csv', 'key,value,value\n', 'the column value appears twice'],
  ['a.csv', 'key,value\na,1,SECRET\n', 'line 2: the row has more cells'],
  ['a.csv', 'key,value\na;SECRET\n', 'line 2: the row has no cell for its value'],
  ['a.csv', 'key,value\na,1\nb,"SECRET\n', 'line 3: a quote is misplaced'],
  [
    'a.jsonl',
    '{"key":"app/a","value":"1"}\n{"key":{"b64":"YXBwL2E="},"value":"2"}',
    'line 2: the key "app/a" appears twice',
  ],
  ['a.jsonl', '{"key":"app/a","value":null}', 'line 1: value is missing or null'],
  ['a.jsonl', '{"key":"a","value":"1"}', 'no key in the file begins with app/'],
  ['a.txt', 'a: 1\n', '--format'],
])('%s number %# is rejected with its cause, and without its values', async (name, content, message) => {
  const { code, err } = await importFile(name, content);
  expect(err).toContain(message);
  expect(err).not.toContain('SECRET');
  expect([code, store.revision]).toEqual([2, 1]);
});

describe('--prune', () => {
  test('undoes a release in one revision, after a dry run has listed the changes', async () => {
    await importFile('a.json', '{"same": 1, "changed": 1, "removed": 1}');
    const lease = await db.lease({ ttlMs: 60_000 });
    const { revision } = await db.put('app/worker', 'up', { lease });
    const before = await contents();
    await importFile('a.json', '{"same": 1, "changed": 2, "added": 2}', '--prefix app/ --prune');
    const { out: exported } = await quorate(`export --prefix app/ --revision ${revision}`);
    expect(await quorate('import - --prefix app/ --prune --dry-run', exported)).toEqual({
      code: 0,
      out: 'add\tapp/removed\nchange\tapp/changed\ndelete\tapp/added\n',
      err: expect.stringMatching(/export: 1\ndry run: 1 to add, 1 to change, 1 to delete, 1 unchanged\n$/u),
    });
    const { out } = await quorate('import - --prefix app/ --prune -o json', exported);
    expect(JSON.parse(out)).toEqual({
      imported: 3,
      skipped: 0,
      added: 1,
      changed: 1,
      deleted: 1,
      unchanged: 1,
      revision: revision + 2,
    });
    expect([await contents(), (await db.get('app/worker'))?.lease]).toEqual([before, lease.id]);
  });

  test('undoes the first release with an empty export of its prefix', async () => {
    const { revision } = await db.put('other', '1');
    await db.put('app/a', '1');
    const { out } = await quorate(`export --prefix app/ --revision ${revision}`);
    expect(await quorate('import - --prefix app/ --prune', out)).toMatchObject({ code: 0 });
    expect(await contents('')).toEqual({ other: '1' });
  });

  test('rejects an export whose keys were moved to another prefix', async () => {
    await db.put('app/a', '1');
    const moved = (await quorate('export --prefix app/')).out.replace('"app/a"', '"new/a"');
    expect((await quorate('import - --prefix app/ --prune', moved)).err).toContain(
      'no key in the file begins',
    );
    expect(await contents()).toEqual({ a: '1' });
  });

  test.each([
    ['a.json', '{"a": 1}', '--prune', 'requires a prefix that ends with a separator'],
    ['a.json', '{"a": 1}', '--prefix app --prune', 'such as --prefix app/'],
    ['a.json', '{"a": 1}', '--prefix app', 'such as --prefix app/'],
    ['a.json', '{"a": null}', '', 'the file has no keys'],
    ['a.yaml', '# nothing\n', '', 'the file has no keys'],
    ['a.env', '', '', 'the file has no keys'],
    ['a.csv', 'key,value\n', '', 'the file has no keys'],
    ['a.csv', 'a,1\n\nkey,value\nz,3\n', '', 'line 1: the row above the header may be a key'],
    ['a.json', '[]', '', 'the file has no keys'],
    ['a.json', `{${ETCD_HEADER}}`, '', 'the file has no keys'],
    ['a.json', ETCD_PARTIAL, '', 'the export is incomplete'],
    ['a.jsonl', '{"format":"quorate-keys-1","prefix":"app/"}\n', '', 'is truncated'],
    ['a.jsonl', '{"format":"quorate-keys-1","prefix":"ap/"}\n{"end":true}', '', 'only the keys under ap/'],
    [
      'a.jsonl',
      '{"format":"quorate-keys-1","prefix":"app/a/"}\n{"key":"app/a/1","value":""}\n{"end":true}',
      '',
      'only the keys under app/a/',
    ],
  ])('rejects %s with %j %s', async (name, content, flags, message) => {
    store.put('app/old', '1');
    const { code, err } = await importFile(name, content, flags === '' ? '--prefix app/ --prune' : flags);
    expect(err).toContain(message);
    expect([code, store.revision]).toEqual([2, 2]);
  });
});

test('an import that needs several transactions says so before it writes', async () => {
  const text = ['A', 'B', 'C', 'D'].map((name) => `${name}=${'x'.repeat(500_000)}\n`).join('');
  const notice = '4 changes do not fit into one transaction, so clients can see a partial import';
  expect((await importFile('a.env', text, '--prefix app/ --dry-run')).err).toContain(notice);
  await db.fences.set('app/C', { lock: 'deploy' });
  const { err } = await importFile('a.env', text);
  expect(err).toContain(
    `${notice}; the revision before it is 1\nthe import stopped after at least 2 of 4 changes; run it again to finish it, or return to revision 1 to undo it\n`,
  );
});

test('delete --dry-run lists the keys that delete would remove', async () => {
  await importFile('a.json', '{"a": 1, "b": 2}');
  await db.lock('nightly');
  const { revision } = store;
  const both = { code: 0, out: 'delete\tapp/a\ndelete\tapp/b\n', err: 'dry run: 2 to delete\n' };
  expect(await quorate('delete --prefix app/ --dry-run')).toEqual(both);
  expect(await quorate('delete --all --dry-run')).toEqual(both);
  expect((await quorate('delete app/a --dry-run -o json')).out).toBe('{"action":"delete","key":"app/a"}\n');
  expect(await quorate('delete app/c --dry-run')).toMatchObject({ code: 0, out: '' });
  expect(await quorate('delete app/a --if-revision 9 --dry-run')).toMatchObject({ code: 4, out: '' });
  expect(await quorate('delete --prefix ~ --dry-run')).toMatchObject({ code: 2, out: '' });
  expect(store.revision).toBe(revision);
});
