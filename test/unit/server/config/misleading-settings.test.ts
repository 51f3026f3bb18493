/** Settings that hold the syntax of a shell or an editor, which nothing has interpreted. */
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { connect } from '../../../../src/client/index.ts';
import { toEnvName } from '../../../../src/server/config/flag-and-env-names.ts';
import { readSettingsFile, resolveSettings } from '../../../../src/server/config/resolve.ts';
import { SETTING_KEYS } from '../../../../src/server/config/setting-definitions.ts';
import type { SettingsInput } from '../../../../src/server/config/sources.ts';
import { startNode } from '../../../../src/server/index.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';

const ENOUGH = { standalone: true, data: 'n1' };

let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-misleading-'));
});

afterEach(async () => await rm(dir, { recursive: true }));

/** Returns the text of the error, or `accepted`. */
function outcomeOf(input: SettingsInput): string {
  try {
    resolveSettings({ options: { name: 'the test', values: ENOUGH }, ...input });
    return 'accepted';
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'CONFIG_INVALID') throw error;
    return `${error.message} | ${error.details.hint}`;
  }
}

async function fileWith(text: string): Promise<SettingsInput> {
  await writeFile(path.join(dir, 'n1.json'), text);
  return { file: await readSettingsFile(path.join(dir, 'n1.json')) };
}

describe.each([
  ['"srv/*"', /quotation mark|star is part of the key/u],
  ["'srv'", 'quotation mark'],
  ['“srv”', 'quotation mark'],
  ['srv\u200B', 'U+200B'],
  ['srv\r/kv', 'carriage return'],
  ['$HOME/kv', 'variable $HOME'],
  // oxlint-disable-next-line no-template-curly-in-string -- the text that a shell would have expanded
  ['srv/${ID}', 'variable ${ID}'],
  ['srv/$(ID)', 'variable $(ID)'],
  ['%APPDATA%/kv', 'variable %APPDATA%'],
  ['srv # the new disk', 'comment'],
])('%j', (value, cause) => {
  test('is rejected with its cause in every setting', () => {
    for (const key of SETTING_KEYS) {
      expect(outcomeOf({ env: { [toEnvName(key)]: value } }), key).toMatch(cause);
    }
  });
});

test.each([
  ['"/srv/kv"', 'begins with a quotation mark'],
  ['/srv/kv ', 'ends with whitespace'],
  ['/srv/kv\u00A0', 'ends with whitespace'],
  [' /srv/kv', 'begins with whitespace'],
  ['/srv/kv\r', 'carriage return'],
  ['/srv/kv /n1', 'ends with whitespace'],
  ['/srv/"kv"/n1', 'quotation mark'],
  ['~/kv', 'begins with ~'],
  ['/srv/kv;', 'ends with ;'],
  ['file:///srv/kv', 'is a URL'],
])('the path %j is rejected from every source', (value, cause) => {
  for (const key of ['data', 'tls', 'auditFile']) {
    const values = { ...ENOUGH, [key]: value };
    const inputs = [
      { flags: values },
      { file: { path: 'n1.json', content: values } },
      { options: { name: 'the options', values } },
    ];
    for (const input of inputs) expect(outcomeOf(input), key).toContain(cause);
  }
});

test.each([
  ['auditWrites', '"config/*"', 'star is part of the key'],
  ['auditReads', 'a/*, "config/*"', 'star is part of the key'],
  ['auditWrites', 'config/db secrets/*', 'commas'],
  ['auditWrites', ['config/db '], 'ends with whitespace'],
  ['principalWeights', 'user:$APP=10', 'variable $APP'],
  ['zone', 'east ', 'ends with whitespace'],
])('%s rejects %j', (key, value, advice) => {
  expect(outcomeOf({ flags: { [key]: value } })).toContain(advice);
});

test.each([
  ['data', "/home/o'neil/My Disk #2/kv~1"],
  ['data', './~kv'],
  ['data', String.raw`\\host\c$\kv`],
  ['data', '/データ\u3000ベース/é'],
  ['auditWrites', ' config/*, "my key", "$SYS/"*, "a".."c", b64:AAEC, ~tmp/*, a#b '],
])('%s accepts %j', (key, value) => {
  expect(outcomeOf({ flags: { [key]: value } })).toBe('accepted');
});

test('a node starts at a misleading path only if its data is there already', async () => {
  const options = { id: 'n1', port: 0, logLevel: 'silent' } as const;
  const data = path.join(dir, 'kv ');
  await expect(startNode({ ...options, data })).rejects.toThrow('ends with whitespace');
  expect(await readdir(dir)).toEqual([]);
  await mkdir(data);
  await expect(startNode({ ...options, data })).rejects.toThrow('ends with whitespace');
  {
    await using node = await startNode({ ...options, data: path.join(dir, 'kv') });
    await using db = await connect(node.url);
    await db.put('a', 'kept');
  }
  await rename(path.join(dir, 'kv'), data);
  const auditFile = path.join(data, '..', 'audit ');
  await writeFile(auditFile, '');
  await using node = await startNode({ ...options, data, auditFile });
  await using db = await connect(node.url);
  expect((await db.get('a'))?.text()).toBe('kept');
  expect(outcomeOf({ flags: { data, auditWrites: '"config/*"' } })).toContain('star is part of the key');
  expect(outcomeOf(await fileWith(`{"data": "old", "data": ${JSON.stringify(data)}}`))).toBe('accepted');
});

test.each([
  ['{"data": "a",\n"data": "b"}', 'line 2, column 1: the field "data" appears twice'],
  ['{"auditWrites": ["a"], "auditWrit\\u0065s": ["b"]}', 'the field "auditWrites" appears twice'],
  ['{"principalWeights": {"user:a": 1,\n\n"user:a": 2}}', 'line 3, column 1: a field appears twice'],
  ['{"//": "a", "//": "\\"zone\\": {", "zone": "zone", "principalWeights": {"user:a": 1}}', 'accepted'],
])('the outcome of the file %j is %s', async (text, outcome) => {
  expect(outcomeOf(await fileWith(text))).toContain(outcome);
});

test.each([
  { tls: { key: '-----BEGIN PRIVATE KEY-----\nrunner2' } },
  { tls: { key: Buffer.of(1), passphrase: 'runner2' } },
  { allowedHosts: ['-----BEGIN PRIVATE KEY-----\nrunner2'] },
  { advertise: 'quorate://root:runner2@a:7400' },
  { standalone: false, id: 'n1', cluster: 'a', peers: 'n1=https://root:runner2@a:7401' },
])('the error for %j shows no secret', (flags) => {
  expect(outcomeOf({ flags })).toMatch(/^(?!accepted)(?![^]*runner2)/u);
});

test.each([
  ['{\n"id": “n1”}', ':2 is not valid JSON: a typographic quotation mark'],
  ['{\n"id": "n1" # first\n}', ':2 is not valid JSON: JSON does not allow comments'],
  ['{\n"auditWrites": ["a/*",]}', ':2 is not valid JSON: trailing comma'],
])('the error for the file %j has its place and cause', async (text, problem) => {
  await expect(fileWith(text)).rejects.toThrow(problem);
});

test('a password file that is given as the configuration file is not shown', async () => {
  await expect(fileWith('runner2\n')).rejects.toThrow(/^(?![^]*runner2).*is not valid JSON/u);
});
