import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';

import { buildReport, fetchNodeStatus } from '../../../src/cli/cluster/fetch-status.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { knownStatus } from '../../support/known-status.ts';
import { IDS } from './doctor-cases.ts';

test.each([
  ['a closed connection', '', false],
  ['another protocol', 'SSH-2.0-OpenSSH\r\n', false],
  ['the error of a proxy', 'HTTP/1.1 502 Bad Gateway\r\n\r\n', false],
  ['the login of a proxy', 'HTTP/1.1 401 Unauthorized\r\n\r\n', false],
  ['another web server', 'HTTP/1.1 200 OK\r\n\r\n{}', false],
  ['the login of a node', 'HTTP/1.1 401 No\r\n\r\n{"code":"UNAUTHENTICATED","message":"log in"}', true],
])('a TLS client tells a plaintext node from other servers: %s', async (_name, response, isNode) => {
  const [address = ''] = await freeAddresses(1);
  const [host = '', port] = address.split(':');
  let received = '';
  await using server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (data) => {
      received += String(data);
      socket.end(response);
    });
  });
  await once(server.listen(Number(port), host), 'listening');
  const result = await fetchNodeStatus({ endpoints: address, accessToken: 'secret' }, address, 30_000);
  expect(result).toMatchObject({ status: null, hasTlsMismatch: isNode, isRunning: isNode });
  expect(received).not.toContain('secret');
});

/** Returns the findings if n1 responds, and the nodes at these addresses use the other protocol. */
function findingsWith(...addresses: readonly string[]) {
  const members = IDS.map((id) => ({
    id,
    client: '',
    lastClient: `${id}:1`,
    peer: `${id}:2`,
    linked: id === 'n1',
  }));
  const status = knownStatus('n1', { role: 'follower', leader: null, members });
  const others = addresses.map((client) => ({ client, status: null, error: 'TLS', hasTlsMismatch: true }));
  return diagnose(buildReport([{ client: 'n1:1', status, error: null }, ...others], new Map())).failedChecks;
}

test('a majority in the other protocol is recognized behind forwarded ports', () => {
  expect(findingsWith('localhost:2', 'localhost:3')).toMatchObject([
    { cause: 'tls-mismatch', nodes: ['n2', 'n3'] },
  ]);
});

test('one node at two addresses does not count as a majority', () => {
  expect(findingsWith('n2:1', 'localhost:2')[0]).toMatchObject({ cause: 'no-quorum' });
});

test('if neither protocol has a majority, there is no quorum, but no recovery is suggested', () => {
  expect(findingsWith('n2:1')).toMatchObject([
    { cause: 'no-quorum', what: expect.not.stringContaining('recover') },
    { cause: 'tls-mismatch', nodes: ['n2'] },
    { cause: 'node-down', nodes: ['n3'] },
  ]);
});
