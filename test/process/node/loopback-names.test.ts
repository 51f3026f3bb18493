/** @module-tag linux */
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { startNode } from '../../../src/server/index.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { quorate } from '../cli/cli-process.ts';

/** The resolver expands this name to 127.0.1.1, to which Debian maps the host name. */
const HOST = '0x7f000101';
const CAUSE = `on n1, ${HOST} resolves to the loopback address 127.0.1.1`;

async function startWithLoopbackName(data: string, { hasMissingPeer }: { readonly hasMissingPeer: boolean }) {
  const [own, other] = await freePorts(2);
  const peers = `n1=${HOST}:${own}${hasMissingPeer ? `,n2=127.0.0.1:${other}` : ''}`;
  return await startNode({ id: 'n1', data, cluster: 'c', peers, port: 0, insecure: true, logLevel: 'error' });
}

test('a failed init names a host name that resolves to loopback', async () => {
  await using data = await mkdtempDisposable(path.join(tmpdir(), 'quorate-loopback-'));
  await using node = await startWithLoopbackName(data.path, { hasMissingPeer: true });
  await expect(node.init({ timeoutMs: 0 })).rejects.toMatchObject({
    code: 'NOT_BOOTSTRAPPED',
    details: { hint: expect.stringContaining(CAUSE) },
  });
  expect((await quorate(['init', '--endpoints', node.url, '--timeout', '1s'])).err).toContain(CAUSE);
});

test('doctor names it before and after init, and so does a successful init', { tags: ['long'] }, async () => {
  await using data = await mkdtempDisposable(path.join(tmpdir(), 'quorate-loopback-'));
  await using node = await startWithLoopbackName(data.path, { hasMissingPeer: false });
  const doctor = ['doctor', '-o', 'json', '--endpoints', node.url];
  expect((await quorate(doctor)).out).toContain(CAUSE);
  const init = await quorate(['init', '--endpoints', node.url]);
  expect(init).toMatchObject({ code: 0, err: expect.stringContaining(CAUSE) });
  expect((await quorate(doctor)).out).toContain(CAUSE);
});
