/** Tests the files that a node reads, with unusual and incomplete content. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { openAuditLog } from '../../../../src/server/access/audit/audit-log.ts';
import { NodeCertificates } from '../../../../src/server/access/certificates/node-certificates.ts';
import { readSettingsFile, resolveSettings } from '../../../../src/server/config/resolve.ts';
import { systemHost } from '../../../../src/server/node/system-host.ts';
import { TestAuthority } from '../../../support/test-authority.ts';

const say = (): void => {};
const LOG = { error: say, warn: say, info: say, debug: say };
const KEYS = new TestAuthority().keys('n1');
const TEXTS = {
  'node.json': '{\n  "peers": { "n1": "a:1" },\n  "id": "n1"\n}\n',
  'tls.crt': KEYS.cert,
  'tls.key': KEYS.key,
  'ca.crt': `${KEYS.ca}${new TestAuthority().authority.cert}`,
};

let dir = '';
const at = (name: string): string => path.join(dir, name);

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-input-'));
  await writeAll((text) => text);
});
afterEach(async () => await rm(dir, { recursive: true }));

async function writeAll(encode: (text: string) => string | Buffer): Promise<void> {
  for (const [name, text] of Object.entries(TEXTS)) await writeFile(at(name), encode(text), { mode: 0o600 });
}

async function readAll(): Promise<object> {
  const keys = (await NodeCertificates.open({ id: 'n1', tls: dir }, LOG)).keysOf('peer');
  return {
    settings: (await readSettingsFile(at('node.json'))).content,
    keys: [keys.cert, keys.key, keys.ca],
  };
}

// Guarantees: ENV-12
test.for([
  ['a byte order mark', (text: string) => `\uFEFF${text}`],
  ['CRLF', (text: string) => text.replaceAll('\n', '\r\n')],
  ['an indent', (text: string) => text.replaceAll(/^(?=.)/gmu, '    ')],
  ['UTF-16', (text: string) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le')],
] as const)('settings and certificates mean the same with %s', async ([, encode]) => {
  const plain = await readAll();
  await writeAll(encode);
  expect(await readAll()).toEqual(plain);
});

// Guarantees: ENV-9, ENV-13, ENV-24
test.for([
  ['node.json', 0],
  ['node.json', TEXTS['node.json'].indexOf('}') + 1],
  ['tls.crt', 0],
  ['tls.crt', 100],
  ['tls.key', 0],
  ['tls.key', 100],
  ['ca.crt', 0],
  ['ca.crt', KEYS.ca.length + 100],
] as const)('an empty or half-written file is a reason to start again later: %s', async ([name, length]) => {
  await writeFile(at(name), TEXTS[name].slice(0, length));
  await expect(readAll()).rejects.toMatchObject({ code: 'RESOURCE_UNAVAILABLE' });
});

test.for([
  ['has \\n in place of line breaks', (text: string) => text.replaceAll('\n', '\\n')],
  ['has lost its line breaks', (text: string) => text.replaceAll('\n', ' ')],
  ['is encoded in base64', btoa],
] as const)('the error says that a PEM file %s', async ([cause, encode]) => {
  for (const name of ['tls.crt', 'tls.key', 'ca.crt'] as const) {
    await writeAll((text) => (text === TEXTS[name] ? encode(text) : text));
    await expect(readAll()).rejects.toThrow(`${at(name)} ${cause}`);
  }
});

// Guarantees: ENV-15
test('a named pipe in place of a file is rejected without blocking', async () => {
  execFileSync('mkfifo', ['-m', '600', at('pipe')]);
  await rm(at('ca.crt'));
  execFileSync('mkfifo', ['-m', '600', at('ca.crt')]);
  await expect(readAll()).rejects.toThrow('is not a regular file');
  const audit = openAuditLog({ id: 'n1', auditFile: at('pipe') }, systemHost, LOG);
  await expect(audit).rejects.toThrow('failed to write the audit log');
});

// Guarantees: ENV-11
test('a line break at the end of a variable is not part of its value', () => {
  const env = { QUORATE_ID: 'n1\n', QUORATE_DATA: '/data\r', QUORATE_TLS: '\r\n' };
  const settings = resolveSettings({ env, flags: { cluster: 'one', peers: 'n1=127.0.0.1:7401' } });
  expect(settings).toMatchObject({ id: 'n1', dataDir: '/data', tls: null });
});
