import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, test } from 'vitest';

import { STATUS_TIMEOUT_MS } from '../../../src/wire/defaults.ts';
import { startCluster } from '../../support/cluster.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { quorate, RunningCommand } from './cli-process.ts';

/** Browsers and `fetch` reject this port, but a node can use it. */
const SHUNNED_PORT = 6_000;

async function check(endpoints: string) {
  return await quorate(['status', '--check', '-o', 'raw', '--endpoints', endpoints]);
}

test('status --check knows all members, with any endpoints', { tags: ['long'] }, async () => {
  await using cluster = await startCluster();
  const [nobody = ''] = await freeAddresses(1);
  const [first, , last] = cluster.nodes;
  if (first === undefined || last === undefined) throw new Error('there are three nodes');
  const one = `quorate://${first.client}`;
  expect(await check(`${one},${nobody}`), 'a silent endpoint is no member').toMatchObject({
    code: 0,
    err: '',
  });
  await last.stop();
  const { code, out, err } = await check(one);
  expect({ code, err }).toEqual({ code: 7, err: expect.stringContaining(`${last.id} is not reachable`) });
  expect(out).toContain(`${last.id}\tdown\t`);
  await using unread = new RunningCommand(['status', '--check', '--endpoints', one]);
  unread.stopReading();
  expect(await unread.ended, 'whether somebody reads the table or not').toMatchObject({ code: 7 });
});

test('status --without passes only if the other voters keep the quorum', { tags: ['long'] }, async () => {
  await using cluster = await startCluster();
  const without = async (...args: readonly string[]) =>
    (await quorate(['status', '--endpoints', cluster.endpoints, '--without', ...args])).code;
  expect(await cluster.nodes[0]?.status()).toMatchObject({ latestVoters: ['n1', 'n2', 'n3'] });
  await waitFor('healthy voters', async () => (await without('n1', '--check')) === 0 || undefined);
  expect(await without('n1,n2'), '--check is implied').toBe(7);
  expect(await without('n1', '--without', 'n2')).toBe(7);
  for (const names of ['', 'n1,', 'n4', '--check']) expect(await without(names), names).toBe(2);
  await cluster.nodes[2]?.stop();
  await waitFor('a leader among n1 and n2', async () => (await without('n3')) === 0 || undefined);
  expect(await without('n1')).toBe(7);
});

test('status works with every port', async () => {
  const [address = ''] = await freeAddresses(1);
  const [host = ''] = address.split(':');
  const server = createServer((_, response) => response.writeHead(418).end());
  await new Promise<void>((resolve) => {
    server.listen(SHUNNED_PORT, host, resolve);
  });
  const { err } = await quorate(['status', '--endpoints', `quorate://${host}:${SHUNNED_PORT}`]);
  server.close();
  expect(err).toContain('HTTP 418');
});

test.each(['status', 'doctor'])(
  '%s waits for a slow node as long as --timeout says',
  { tags: ['long'] },
  async (command) => {
    const [address = ''] = await freeAddresses(1);
    const [host = '', port] = address.split(':');
    const server = createServer((_, response) => {
      response.setTimeout(STATUS_TIMEOUT_MS + 500, () => response.writeHead(418).end());
    });
    await once(server.listen(Number(port), host), 'listening');
    const { err } = await quorate([command, '--timeout', '60s', '--endpoints', address]);
    server.close();
    expect(err).toContain('HTTP 418');
  },
);

test('a node without quorum is a candidate in every format, also during its pre-vote', {
  tags: ['long'],
}, async () => {
  await using cluster = await startCluster({ nodes: 3 });
  await Promise.all(cluster.nodes.slice(1).map((node) => cluster.kill9(node)));
  const status = async (format: string): Promise<string> =>
    (await quorate(['status', '--endpoints', cluster.endpoints, '-o', format])).out;
  await waitFor('an election', async () => /candidate/iu.test(await status('raw')) || undefined);
  expect(await status('raw')).toMatch(/^n1\tcandidate\t/mu);
  expect(await status('table')).toMatch(/^n1 +candidate /mu);
  expect(await status('json')).toContain('"role":"candidate"');
});
