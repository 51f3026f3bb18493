/** Gives the commands text as other systems write it, and the files of other stores. */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { resolveEtcdAddress } from '../../../src/cli/commands/migration/etcd-address.ts';
import { runCli } from '../../../src/cli/program.ts';
import { connect } from '../../../src/client/index.ts';
import { readCertificates } from '../../../src/client/nodejs/tls-certificates.ts';
import { TestAuthority } from '../../support/test-authority.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

let store: StoreNode;
let dir: string;

beforeEach(async () => {
  store = await StoreNode.start();
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-input-'));
});

afterEach(async () => {
  await store[Symbol.asyncDispose]();
  await rm(dir, { recursive: true });
});

async function quorate(line: string, input: string | Buffer = '', env: Record<string, string> = {}) {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url, XDG_CONFIG_HOME: dir, ...env }, input });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

async function fileWith(content: string | Buffer, name = 'input'): Promise<string> {
  const file = path.join(dir, name);
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, content);
  return file;
}

const ofWindows = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}`;
/** In UTF-16, these characters have the bytes of a line break at an odd offset. */
const VALUE = 'é\u0A05\u0100\u0A05😀';

describe.each([
  ['UTF-8', (text: string) => Buffer.from(ofWindows(text))],
  ['UTF-16LE', (text: string) => Buffer.from(ofWindows(text), 'utf16le')],
  ['UTF-16BE', (text: string) => Buffer.from(ofWindows(text), 'utf16le').swap16()],
])('%s with a byte order mark and CRLF', (_, encode) => {
  test.each([
    ['txn', `{"do":\n[{"put":"a","value":"${VALUE}"}]}\n`],
    ['import', `{"key":"b","value":"${VALUE.repeat(9_000)}"}\n{"key":"a","value":"${VALUE}"}\n`],
  ])('is read by %s', async (command, text) => {
    expect(await quorate(`${command} -`, encode(text))).toMatchObject({ code: 0 });
    expect(await quorate(`${command} ${await fileWith(encode(text))}`)).toMatchObject({ code: 0 });
    expect((await quorate('get a -o raw')).out).toBe(VALUE);
  });

  test.each(['access check', 'init --access'])('is read by %s', async (command) => {
    const { err } = await quorate(`${command} -`, encode('user a all\nuser b raed a\n'));
    expect(err).toContain('-:2:8: "raed" is not a permission');
  });

  test('is read as a secret, and as the file of contexts', async () => {
    await quorate('context set a --endpoints a:1 --user -', encode('me:pé\n'));
    const file = path.join(dir, 'quorate/contexts.json');
    const text = await readFile(file, 'utf8');
    expect(text).toContain('"me:pé"');
    await writeFile(file, encode(text));
    expect((await quorate('context list')).out).toContain('user me');
  });

  test('is read as a certificate', async () => {
    const { ca } = new TestAuthority().keys('n1');
    const fromCa = await fileWith(encode(ca), 'ca.crt');
    expect([readCertificates(dir).ca, resolveEtcdAddress('from', { from: 'a:1', fromCa }).tls.ca]).toEqual([
      ca,
      ca,
    ]);
  });
});

test('a token and a variable may end with a line break', async () => {
  await using _ = await connect(store.node.url, { accessToken: `${'a'.repeat(43)}\r\n`, lazy: true });
  expect(await quorate('put a 1', '', { QUORATE_OUTPUT: 'json\r\n' })).toMatchObject({
    out: '{"revision":2}\n',
  });
});

test.each([
  ['access password me --print', 'pé\n', 'is not UTF-8'],
  ['access password me --print', 'one\ntwo\n', 'multiple lines'],
  ['context set a --endpoints a:1 --access-token -', 'token \n', 'the access token ends with whitespace'],
  ['access check -', 'user me read é\n', 'is not UTF-8'],
  ['config print --config -', '{"data":"é"}', 'UTF-8'],
])('%s rejects %j in Latin-1', async (line, text, problem) => {
  expect((await quorate(line, Buffer.from(text, 'latin1'))).err).toContain(problem);
});

const READERS = [
  'import',
  'import etcd --from-snapshot',
  'snapshot verify',
  'inspect state',
  'txn',
  'access check',
  'init --access',
];

test.each([
  ['a dump of Redis', Buffer.from('REDIS0011\xFA\tredis-ver', 'latin1'), 'running Redis'],
  ['a log of Redis', '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n', 'running Redis'],
  ['a snapshot of Consul', gzipSync('meta.json'.padEnd(1_024, '\0')), 'consul kv export'],
  ['a compressed file', gzipSync('{"key":"a","value":"b"}\n'), 'gzip -dc'],
  ['an environment file', '# local\nexport A=1\n', 'an environment file'],
  ['the settings of etcd', 'name: one\ndata-dir: /var/lib/etcd\n', 'quorate config print'],
  ['a transaction of etcdctl', 'mod("a") > "0"\n\nput a 1\n\n\n', 'etcdctl txn works'],
])('every command says what to do with %s', async (_, content, advice) => {
  const file = await fileWith(content);
  for (const command of [...READERS, 'config print --config']) {
    expect((await quorate(`${command} ${file}`)).err, command).toContain(advice);
  }
  expect(store.revision).toBe(1);
});

test.each([
  ['[\n\t{\n\t\t"key": "a",\n\t\t"flags": 0,\n\t\t"value": "Yg=="\n\t}\n]\n', '--format consul'],
  ['{"key":"a","flags":0,"value":"Yg=="}\n', '--format consul'],
  ['[{"LockIndex":0,"Key":"a","Flags":0,"Value":"Yg=="}]', 'consul kv export'],
  ['{"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"Yg=="}\n', '--from URL'],
  ['{"key":"YQ==","createRevision":"2","modRevision":"2","version":"1","value":"Yg=="}\n', '--from URL'],
])('import does not take the base64 of %j for text', async (input, advice) => {
  expect((await quorate('import -', input)).err).toContain(advice);
  expect(store.revision).toBe(1);
});

test('every command says how to import a data directory of etcd', async () => {
  const file = await fileWith('', 'member/snap/db');
  const restore = `snapshot restore --dir ${dir}/new --cluster new --peers n1=127.0.0.1:7401`;
  for (const command of [...READERS, restore]) {
    expect((await quorate(`${command} ${dir}`)).err, command).toContain(`--from-snapshot ${file}`);
  }
});
