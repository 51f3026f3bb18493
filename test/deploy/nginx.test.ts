/**
 * The SDK, the CLI and the console behind cluster/nginx. The nodes advertise an address at which nothing
 * listens, so every request must pass the proxy, which balances them over all nodes.
 * @module-tag long
 * @module-tag nginx
 * @module-tag chromium
 */
import { once } from 'node:events';
import { copyFile, mkdir, readFile } from 'node:fs/promises';
import { request } from 'node:https';
import path from 'node:path';
import { expect, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { click, openBrowser, TOLERATES_ONE, waitForText } from '../process/console/browser.ts';
import { type Cluster, NO_SPONTANEOUS_ELECTION, planCluster } from '../support/cluster.ts';
import { readText } from '../tidy/repository.ts';
import { startNginx } from './support/nginx.ts';

const NAME = 'kv.example.com';
const ARGS = ['--advertise', '127.0.0.1:9', '--trusted-proxies', '127.0.0.0/8', ...NO_SPONTANEOUS_ELECTION];

/** Returns the shipped file for this cluster. With a prefix, it has the `location` blocks of the README. */
function exampleFor(cluster: Cluster, address: string, prefix: string): string {
  const certs = path.join(cluster.backend.dir, 'certs/n1');
  let text = readText('cluster/nginx/quorate.conf')
    .replace('listen 443', `listen ${address}`)
    .replace(`/etc/nginx/${NAME}.crt`, path.join(certs, 'tls.crt'))
    .replace(`/etc/nginx/${NAME}.key`, path.join(certs, 'tls.key'))
    .replace('/etc/nginx/quorate-ca.crt', path.join(certs, 'ca.crt'));
  for (const [at, { client }] of cluster.nodes.entries()) {
    text = text.replace(`10.0.0.${at + 1}:7400`, client);
  }
  if (prefix === '') return text;
  const [, locations] = /```nginx\n(.*?)```/su.exec(readText('cluster/nginx/README.md')) ?? [];
  return `${text.slice(0, text.indexOf('location / {'))}${locations}}`;
}

test.for(['', '/kv'])(
  'the SDK, the CLI and the console work behind the example, at "%s/"',
  // Three restarts with an open browser take over a minute.
  { timeout: 300_000 },
  async (prefix) => {
    await using cluster = await planCluster({ tls: true, args: ARGS });
    const { dir } = cluster.backend;
    const certs = ['certs', '--dir', path.join(dir, 'certs'), '--peers', cluster.backend.peers];
    expect(await quorate([...certs, '--names', NAME])).toMatchObject({ code: 0 });
    await cluster.startAll();
    await cluster.fullyRecovered();
    const tls = path.join(dir, 'only-ca');
    await mkdir(tls);
    await copyFile(path.join(dir, 'certs/client/ca.crt'), path.join(tls, 'ca.crt'));
    const direct = ['--endpoints', cluster.node('n1').client, '--tls', path.join(dir, 'certs/root')];
    const accessToken = (await quorate(['access', 'token', 'add', 'root', ...direct])).out.trim();
    await using nginx = await startNginx(cluster, (address) => exampleFor(cluster, address, prefix));
    const url = `quorates://${nginx.address}${prefix}`;
    const env = {
      QUORATE_ENDPOINTS: url,
      QUORATE_TLS: tls,
      QUORATE_ACCESS_TOKEN: accessToken,
      QUORATE_TIMEOUT: '30s',
    };
    const run = async (line: string): Promise<string> => {
      const { code, out, err } = await quorate(line.split(' '), { env });
      expect(code, `${line}: ${err}`).toBe(0);
      return out;
    };

    await using db = await connect(url, { tls, accessToken, timeoutMs: 30_000 });
    await using watch = db.watch('greeting');
    await watch.started();
    const changes = watch[Symbol.asyncIterator]();
    await run('put greeting hello');
    expect((await changes.next()).done).toBe(false);
    await db.put('large', new Uint8Array(1024 * 1024));

    expect((await run('status --check')).match(/\t(?:leader|follower)\t/gu)).toHaveLength(3);
    expect((await quorate(['doctor', '-o', 'table'], { env })).out).toContain('3 of 3 nodes responding');
    expect(await run('member list')).toContain('n3');
    await run('access export');
    const [follower] = await cluster.followers();
    await run(`transfer --to ${follower?.id}`);
    await run(`snapshot save ${dir}/backup.snapshot`);
    expect(await quorate(['snapshot', 'verify', `${dir}/backup.snapshot`])).toMatchObject({ code: 0 });
    expect((await quorate(['recover', '--dry-run'], { env })).err).toContain('cannot work through the proxy');

    // nginx would normalize this key if the example let it rewrite the path.
    const headers = { authorization: `Bearer ${accessToken}` };
    const options = { method: 'PUT', headers, ca: await readFile(path.join(tls, 'ca.crt')), agent: false };
    const [response] = await once(
      request(`https://${nginx.address}${prefix}/v1/kv/a//%2Fb`, options).end('x'),
      'response',
    );
    expect(response.resume().statusCode).toBe(200);
    expect((await db.get('a///b'))?.text()).toBe('x');

    const [host = '', port] = nginx.address.split(':');
    await using browser = await openBrowser({ [NAME]: host });
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto(`https://${NAME}:${port}${prefix}`);
    await page.fill('#token', accessToken);
    await page.keyboard.press('Enter');
    await waitForText(page, TOLERATES_ONE, '.headline');
    await click(page, 'Back up');
    await Promise.all([page.waitForEvent('download'), click(page, 'Download', 'dialog')]);
    await page.evaluate(`location.hash = '#/keys?key=greeting&tab=edit'`);
    await page.locator('textarea').fill('from the console');
    await click(page, 'Save');
    await waitForText(page, 'from the console', '.value');
    expect(await page.locator('.notice.warn').count()).toBe(0);
    expect((await changes.next()).done).toBe(false);

    // Each client is connected to one node, so each loses its connection at least once.
    for (const node of cluster.nodes) {
      await node.kill9();
      await db.put('greeting', `without ${node.id}`);
      expect((await changes.next()).done).toBe(false);
      await waitForText(page, `without ${node.id}`, '.value');
      await node.start();
      await cluster.fullyRecovered();
    }
  },
);

test('status relays through a proxy whose CA is the only one that the client trusts', async () => {
  await using cluster = await planCluster({ tls: true, args: NO_SPONTANEOUS_ELECTION });
  const { dir, peers } = cluster.backend;
  await quorate(['certs', '--dir', `${dir}/certs`, '--peers', peers, '--names', NAME]);
  await quorate(['certs', '--dir', `${dir}/public`, '--peers', peers]);
  await cluster.startAll();
  await cluster.fullyRecovered();
  const direct = ['--endpoints', cluster.node('n1').client, '--tls', `${dir}/certs/root`];
  const token = (await quorate(['access', 'token', 'add', 'root', ...direct])).out.trim();
  await using nginx = await startNginx(cluster, (address) =>
    exampleFor(cluster, address, '').replaceAll('certs/n1/tls.', 'public/n1/tls.'),
  );
  const env = { QUORATE_ACCESS_TOKEN: token, QUORATE_TLS: `${dir}/public/client`, QUORATE_TIMEOUT: '30s' };
  expect(await quorate(['status', '--check', '--endpoints', nginx.address], { env })).toMatchObject({
    code: 0,
  });
});
