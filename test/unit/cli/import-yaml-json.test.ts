/** `quorate import` stores what the programs that own a YAML or JSON file read, or rejects the file. */
import { describe, expect, test } from 'vitest';

import { contents, importFile, quorate, store, useImportFixture } from './import-fixture.ts';

useImportFixture();

async function stored(name: string, text: string, flags = ''): Promise<Record<string, string>> {
  expect(await importFile(name, text, `--prefix app/ ${flags}`)).toMatchObject({ code: 0 });
  return await contents();
}

/** Returns the error of an import that has changed nothing and quoted no value. */
async function rejection(name: string, text: string, flags = ''): Promise<string> {
  const { code, err } = await importFile(name, text, `--prefix app/ --prune ${flags}`);
  expect([code, store.revision]).toEqual([2, 1]);
  expect(err).not.toContain('SECRET');
  return err;
}

describe('an unquoted YAML value', () => {
  test.each([
    ['False', 'false'],
    ['TRUE', 'true'],
    ['0x1F', '31'],
    ['-.5', '-0.5'],
    ['1.', '1.0'],
  ])('%s is %s as a value, an item and a field', async (source, json) => {
    expect(await stored('a.yaml', `a: ${source}\nb: [${source}]\nc: {d: ${source}}\n`, '--depth 1')).toEqual({
      a: json,
      b: `[${json}]`,
      c: `{"d":${json}}`,
    });
  });

  test.each(['off', 'No', 'y', '0755', '+4930123'])('%s is text, but rejected as a field', async (source) => {
    const error = 'line 3: programs disagree';
    expect(await rejection('a.yaml', `a: 1\nb:\n  c: ${source}\n`, '--depth 1')).toContain(error);
    expect(await rejection('a.yaml', `a: 1\nb:\n- c: {d: ${source}}\n`)).toContain(error);
    expect(await rejection('a.yaml', `a: 1\n\nb: &b ${source}\nc: [{d: *b}]\n`)).toContain(error);
    const text = `a: ${source}\nb: {c: [${source}], d: "${source}", e: !!str ${source}}\n`;
    expect(await stored('a.yaml', text, '--depth 1')).toEqual({
      a: source,
      b: JSON.stringify({ c: [source], d: source, e: source }),
    });
  });

  test.each(['1_000', '0o17', '0b11', '-0x1F', '0x20000000000001', '12:30', '.inf', '-.Inf', '.NaN'])(
    '%s is rejected in every place',
    async (source) => {
      for (const value of [source, `[${source}]`, `[{c: ${source}}]`]) {
        expect(await rejection('a.yaml', `a: [~, "x", !!str 1]\nb: ${value}\n`)).toMatch(/line 2: .*number/u);
      }
    },
  );

  test('that only resembles a number or a boolean is text', async () => {
    const values = ['1.2.3', '8080:80', '2024-01-02', '10_a', 'tRUE', '0xZ', '.', '_1', 'none'];
    expect(await stored('a.yaml', `a: [{b: ${values.join('}, {b: ')}}]`)).toEqual({
      a: JSON.stringify(values.map((b) => ({ b }))),
    });
  });

  test('stays as written as a name, which can override a merged one', async () => {
    const text = 'a: &a {on: 1, 404: 1}\nb: {<<: *a, on: 2, 404: 2, True: 2, 1_0: 2}\n';
    expect((await stored('a.yaml', text, '--depth 1'))['b']).toBe('{"404":2,"on":2,"True":2,"1_0":2}');
  });
});

test.each([
  ['password: &SECRET', 'an anchor has no value'],
  ['passwords: [&SECRET ]', 'an anchor has no value'],
  ['password: {SECRET}', 'a key has no colon'],
  ['password: NULL', 'only null in lowercase'],
  ['password: ! SECRET', 'an alias or tag'],
  ['password: !!null', 'an alias or tag'],
  ['users: [{password: #SECRET\n }]', 'the # begins a comment'],
  ['image: {{ .Values.SECRET }}', 'template'],
  ['image: {{ .Values.SECRET }}:{{ .Values.tag }}', 'template'],
  ['{{- if .Values.SECRET }}', 'template'],
  ['~: SECRET', 'a key must be text'],
])('the YAML line %j is rejected with its number', async (line, cause) => {
  const error = await rejection('a.yaml', `a: 1\nb:\n${line}\nc: 1\n`);
  expect(error).toContain('line 3: ');
  expect(error).toContain(cause);
});

test('an empty value, ~ and null have no key, and Null is null within a stored value', async () => {
  const text = 'a:\nb: ~\nc: &c null\nd: *c\ne: [Null, {f: NULL}]\ng:\n  a: #section\n    h: 1\n';
  expect(await stored('a.yaml', text)).toEqual({ e: '[null,{"f":null}]', 'g/a/h': '1' });
});

describe('--documents', () => {
  const PROFILES = `# defaults
db: &db {host: a, port: 1, tags: [a, b]}
copy: *db
log: {level: info}
old: 1
profiles: {active: dev}
---
db: {host: dev, size: 1_000}
---
db: {host: prod, tags: [c]}
log:
old: null
profiles: prod
---
`;

  test('is named by the error for several documents, with their lines', async () => {
    const error = await rejection('a.yaml', PROFILES);
    expect(error).toContain('several YAML documents: 1 (line 2), 2 (line 8), 3 (line 10)');
    expect(error).toContain('--documents 1,2');
  });

  test('is not needed if the other documents are empty or null', async () => {
    expect(await stored('a.yaml', '---\n---\na: 1\n---\nnull\n')).toEqual({ a: '1' });
  });

  test('overlays the fields of the listed documents in their order, and replaces lists', async () => {
    expect(await stored('a.yaml', PROFILES, '--documents 1,3,4')).toEqual({
      'db/host': 'prod',
      'db/port': '1',
      'db/tags': '["c"]',
      'copy/host': 'a',
      'copy/port': '1',
      'copy/tags': '["a","b"]',
      'log/level': 'info',
      'profiles/active': 'dev',
      profiles: 'prod',
    });
    expect(await stored('a.yaml', PROFILES, '--documents 3,1')).toMatchObject({ 'db/host': 'a', old: '1' });
  });

  test('merges stored objects, and leaves their aliases alone', async () => {
    const text = 'a: &a {b: {c: 1, d: 1}, e: {f: 1}}\nz: [*a]\n---\na: {b: {d: 2}, e: }\n';
    expect(await stored('a.yaml', text, '--documents 1,2 --depth 1')).toEqual({
      a: '{"b":{"c":1,"d":2},"e":{"f":1}}',
      z: '[{"b":{"c":1,"d":1},"e":{"f":1}}]',
    });
  });

  test.each([
    ['a: 1\n', '', 'has no document 2'],
    ['a: 1\n---\n- SECRET\n', '', 'the document is a list'],
    ['a: 1\n---\nb/c: 1\nb: {c: 2}\n', '', 'the key "b/c" appears twice'],
    ['a: 1\n---\nb: &b {c: *b}\n', '', 'aliases'],
    ['a: {b: 1}\n---\na: SECRET\n', '--depth 1', 'an object in one document'],
    ['db.port: 1\n---\ndb: {port: 2}\n', '', '"db.port" and "db/port"'],
    ['db: {max-size: 1}\n---\ndb: {maxSize: 2}\n', '--depth 1', '"db/max-size" and "db/maxSize"'],
  ])('rejects %j %s', async (text, flags, cause) => {
    expect(await rejection('a.yaml', text, `--documents 1,2 ${flags}`)).toContain(cause);
  });
});

describe('JSON', () => {
  test('may have comments and trailing commas, as in .NET', async () => {
    const text = '// a "title\n{"Url": "http://a/*b*/", /* c\n */ "Hosts": [1, /**/], // d\n}// e';
    expect(await stored('appsettings.json', text)).toEqual({ Url: 'http://a/*b*/', Hosts: '[1]' });
  });

  test.each([
    ['{/* a\n*/ "a": 1 /*/ SECRET}', 'line 2, column 11: the comment is not closed'],
    ['{// a\n"a": [,]}', 'line 2, column 7: expected a value'],
    ['{// a\n"a": 1 # SECRET\n}', 'line 2, column 8: a comment begins with // or /*'],
  ])('%j is rejected', async (text, cause) => {
    expect(await rejection('appsettings.json', text)).toContain(cause);
  });

  test('is limited to a million values', async () => {
    const error = await rejection('a.json', `{"a": [${'"",'.repeat(1_000_000)}`);
    expect(error).toContain('more than 1000000 values');
    expect(error).toContain('JSON Lines');
  });
});

describe('the choice of format', () => {
  test.each(['a.yml', 'a.env', 'a.csv'])('one line of JSON Lines named %s is one key', async (name) => {
    expect(await stored(name, '{"key":"app/a","value":"1"}\n')).toEqual({ a: '1' });
  });

  test('JSON in a YAML file is recognized as it is in a JSON file', async () => {
    expect(await rejection('a.yml', '{\n"key": "a",\n"value": "b"\n}')).toContain('add --format yaml');
    const etcd = '{"header":{"cluster_id":1},"kvs":[{"key":"YXBwL2E=","value":"MQ=="}],"count":1}';
    expect(await stored('a.yml', etcd)).toEqual({ a: '1' });
    expect(await stored('a.yml', 'key: a\nvalue: b\n', '--prune')).toEqual({ key: 'a', value: 'b' });
  });

  test.each([
    ['app.properties', 'Java properties'],
    ['app.TOML', 'TOML'],
    ['app.ini', 'INI'],
    ['web.config', 'XML'],
    ['prod.tfvars', 'HCL'],
  ])('%s is named as unsupported, unless it has JSON Lines', async (name, format) => {
    const error = await rejection(name, 'name=SECRET\n');
    expect(error).toContain(`does not support ${format}`);
    expect(error).not.toContain('env');
    expect(await stored(name, '{"key":"app/a","value":"1"}\n')).toEqual({ a: '1' });
  });

  test('Java properties on standard input are not taken for a .env file', async () => {
    const { err } = await quorate('import -', '# title\nname=a\nserver.port=80\n');
    expect(err).toContain('Java properties');
    expect(err).not.toContain('--format env');
  });

  test.each([
    ['a.json', '--documents 1', '--documents applies to YAML, but the format is json'],
    ['a.yaml', '--literal', '--literal applies to .env files, but the format is yaml'],
    ['a.jsonl', '--literal', '--literal applies to .env files, but the format is jsonl'],
  ])('%s rejects %s', async (name, flag, message) => {
    expect(await rejection(name, '{"a": 1}', flag)).toContain(message);
  });
});
