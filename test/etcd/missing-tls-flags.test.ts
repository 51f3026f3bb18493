/**
 * Commands with a password, but without the flags for TLS.
 * @module-tag etcd
 * @module-tag long
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { parseEndpoint } from '../../src/wire/names/endpoints.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { EtcdProcess } from './support/etcd-process.ts';

/** Its Base64 has no padding, and is the same in both alphabets. */
const LOGIN = 'ada:secret-word';

let secure: Cluster;
let plain: Cluster;
let etcd: EtcdProcess;
beforeAll(async () => {
  secure = await Cluster.start({ nodes: 1, tls: true });
  plain = await Cluster.start({ nodes: 1 });
  etcd = await EtcdProcess.start();
});
afterAll(async () => {
  await Promise.all([secure.dispose(), plain.dispose(), etcd[Symbol.asyncDispose]()]);
});

// `get` uses the SDK.
test.each([
  ['get a --endpoints TLS --user LOGIN', 'port requires TLS'],
  ['get a --endpoints quorate://LOGIN@TLS', 'port requires TLS'],
  ['status --endpoints TLS --user LOGIN', 'port requires TLS'],
  ['access enable --endpoints TLS --user LOGIN', 'port requires TLS'],
  ['import etcd --idle-timeout 1s --from ETCD --endpoints TLS --user LOGIN', 'port requires TLS'],
  ['export etcd --to ETCD --endpoints TLS --user LOGIN', 'port requires TLS'],
  ['import etcd --idle-timeout 1s --from TLS --from-user LOGIN --endpoints PLAIN', 'certificates'],
  ['export etcd --to TLS --to-user LOGIN --endpoints PLAIN', 'certificates'],
])('%s sends no password to the node with TLS', async (line, advice) => {
  let sent = '';
  await using tap = createServer((socket) => {
    socket.on('data', (chunk: Buffer) => {
      sent += chunk.toString('latin1');
    });
    pipeline(socket, connect(parseEndpoint(secure.nodes[0]?.client ?? '')), socket, () => socket.destroy());
  });
  await once(tap.listen(0, '127.0.0.1'), 'listening');
  const command = line
    .replace('TLS', `127.0.0.1:${Object(tap.address()).port}`)
    .replace('PLAIN', plain.nodes[0]?.client ?? '')
    .replace('ETCD', etcd.client)
    .replace('LOGIN', LOGIN);
  const { code, out, err } = await quorate(command.split(' '));
  expect(sent).not.toBe('');
  expect(sent).not.toMatch(new RegExp(`secret-word|${btoa(LOGIN)}`, 'u'));
  expect(code).not.toBe(0);
  expect(out + err).toContain(advice);
});
