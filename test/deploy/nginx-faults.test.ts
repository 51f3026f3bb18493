/**
 * The SDK, the CLI and the console behind an nginx that is misconfigured or restrictive. They work, or name
 * the cause.
 * @module-tag long
 * @module-tag nginx
 */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { quorate } from '../process/cli/cli-process.ts';
import { openBrowser, TOLERATES_ONE, waitForText } from '../process/console/browser.ts';
import { type Cluster, NO_SPONTANEOUS_ELECTION, startCluster } from '../support/cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { type Nginx, startNginx } from './support/nginx.ts';

const PASS = 'proxy_pass http://nodes;';
const UPGRADE =
  'proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;';
const HOST = 'proxy_set_header Host $http_host;';
const WORKING = `${UPGRADE} ${HOST} ${PASS}`;
const UNREACHABLE = ['--advertise', '127.0.0.1:9'];

/**
 * Starts nginx with these directives in its `server` block. The upstream `nodes` has all nodes unless some
 * are given.
 */
function proxyFor(cluster: Cluster, server: string, nodes = cluster.nodes): Promise<Nginx> {
  const upstream = nodes.map(({ client }) => `server ${client};`).join(' ');
  return startNginx(
    cluster,
    (address) => `upstream nodes { ${upstream} } server { listen ${address}; ${server} }`,
  );
}

test('the SDK and the CLI name the cause of each response of a proxy', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const cases = [
    [
      'redirect',
      'return 302 https://login.example/?state=secret;',
      'UNAVAILABLE',
      'redirects are not followed (HTTP 302 https://login.example/)',
    ],
    [
      'login',
      `auth_basic staff; auth_basic_user_file /dev/null; ${WORKING}`,
      'UNAUTHENTICATED',
      'a proxy denied access before the request reached a node (HTTP 401',
    ],
    [
      'denied',
      'deny all;',
      'UNAUTHENTICATED',
      'a proxy denied access before the request reached a node (HTTP 403',
    ],
    [
      'down',
      'proxy_pass http://127.0.0.1:9;',
      'UNAVAILABLE',
      'a proxy got no response from a node (HTTP 502 Bad Gateway)',
    ],
    ['maintenance', 'return 503;', 'UNAVAILABLE', 'a proxy got no response from a node (HTTP 503'],
    ['missing', 'return 404;', 'UNAVAILABLE', 'the path prefix is wrong'],
    [
      'default-host',
      `${UPGRADE} proxy_pass http://nodes/;`,
      'INVALID_ARGUMENT',
      '"nodes" is neither an IP address nor an allowed host',
    ],
  ] as const;
  await using nginx = await proxyFor(
    cluster,
    cases.map(([name, does]) => `location /${name}/ { ${does} }`).join('\n'),
  );
  for (const [name, , code, cause] of cases) {
    const url = `quorate://${nginx.address}/${name}`;
    const error = await connect(url, { timeoutMs: 1_000 }).catch((thrown: unknown) => thrown);
    expect.soft(error, name).toMatchObject({ code, message: expect.stringContaining(cause) });
    const flags = ['--endpoints', url, '--timeout', '2s'];
    const lines = ['status', 'get a', 'get a --user ann:secret', 'access export', 'recover --dry-run'];
    // For a recovery, a node behind a proxy that cannot reach it counts as lost.
    if (cause.includes('HTTP 50')) lines.pop();
    for (const [at, { err }] of (
      await Promise.all(lines.map((line) => quorate([...line.split(' '), ...flags])))
    ).entries()) {
      expect.soft(err, `${lines[at]} at ${name}`).toContain(cause);
      expect
        .soft(err, `${lines[at]} at ${name}`)
        .not.toMatch(/<html>|is the cluster running|authenticate with/u);
    }
  }
});

test('without the Upgrade header, HTTP commands work and WebSocket clients name the header', async () => {
  await using cluster = await startCluster({ nodes: 1, args: UNREACHABLE });
  await using nginx = await proxyFor(cluster, `location / { ${HOST} ${PASS} }`);
  const cause = 'a proxy must forward the Upgrade and Connection headers';
  await expect(connect(nginx.address, { timeoutMs: 2_000 })).rejects.toThrow(cause);
  const env = { QUORATE_ENDPOINTS: nginx.address };
  expect((await quorate(['get', 'a', '--timeout', '2s'], { env })).err).toContain(cause);
  expect(await quorate(['status'], { env })).toMatchObject({ code: 0 });
});

test('a prefix that is not stripped, a body limit and a port that needs TLS are named', async () => {
  await using cluster = await startCluster({ nodes: 1, args: UNREACHABLE });
  await using nginx = await proxyFor(cluster, `client_max_body_size 10; location / { ${WORKING} }`);
  await expect(connect(`${nginx.address}/kv`)).rejects.toThrow('let the proxy strip it');
  expect((await quorate(['status', '--endpoints', `${nginx.address}/kv`])).err).toContain(
    'unknown path /kv/v1/status',
  );
  const applied = await quorate(['access', 'apply', '-', '--yes', '--endpoints', nginx.address], {
    input: 'auth off\nuser ann use app/*',
  });
  expect(applied.err).toMatch(/^error\[REQUEST_TOO_LARGE\].*the body size limit of a proxy/u);
  await expect(connect(`quorates://${nginx.address}`)).rejects.toThrow('the server does not use TLS');

  const certs = `${cluster.backend.dir}/certs`;
  await quorate(['certs', '--dir', certs, '--peers', cluster.backend.peers]);
  const keys = `ssl_certificate ${certs}/n1/tls.crt; ssl_certificate_key ${certs}/n1/tls.key;`;
  await using secure = await startNginx(cluster, (address) => `server { listen ${address} ssl; ${keys} }`);
  const cause = 'The plain HTTP request was sent to HTTPS port';
  await expect(connect(secure.address, { timeoutMs: 2_000 })).rejects.toThrow(cause);
  expect((await quorate(['status', '--endpoints', secure.address])).err).toContain(cause);
});

test('a watch and a lock survive a proxy that closes idle connections', async () => {
  await using cluster = await startCluster({ nodes: 1, args: UNREACHABLE });
  await using nginx = await proxyFor(cluster, `location / { proxy_read_timeout 1s; ${WORKING} }`);
  await using db = await connect(nginx.address, { timeoutMs: 30_000 });
  await using watch = db.watch('a');
  await watch.started();
  await using lock = await db.lock('nightly');
  let outages = 0;
  db.onServiceChange(({ available }) => (outages += available ? 0 : 1));
  await waitFor('two closed connections', () => outages >= 2 || undefined);
  await db.put('a', 'after the timeouts');
  expect((await watch[Symbol.asyncIterator]().next()).done).toBe(false);
  expect(lock.lost.aborted).toBe(false);
});

test('a client that a load balancer has connected to a partitioned node moves to the majority', async () => {
  await using cluster = await startCluster(withFaults());
  await cluster.fullyRecovered();
  await using nginx = await proxyFor(cluster, `location / { ${WORKING} }`);
  await using db = await connect(nginx.address, { discover: false, timeoutMs: 30_000 });
  await db.put('a', 'before');
  await cluster.isolate(cluster.node(db.status().endpoints[0]?.node ?? ''));
  await db.put('a', 'during the partition');
  await cluster.heal();
});

test('a buffering proxy passes on the events of a watch of the JSON gateway at once', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await using nginx = await proxyFor(cluster, `location / { proxy_http_version 1.1; ${PASS} }`);
  const sent = request(`http://${nginx.address}/v3/watch`, {
    method: 'POST',
    signal: AbortSignal.timeout(20_000),
  });
  const [response] = await once(sent.end('{"create_request":{"key":"YQ=="}}'), 'response');
  expect(String(await once(response, 'data'))).toContain('"created":true');
  response.destroy();
});

test.for([
  ['HTTP/1.0', `${HOST} ${PASS}`],
  ['HTTP/1.1', WORKING],
  ['persistent connections', `proxy_http_version 1.1; proxy_set_header Connection ""; ${HOST} ${PASS}`],
])('a backup that takes seconds to begin passes a proxy that uses %s', async ([, directives]) => {
  await using cluster = await startCluster({ args: [...UNREACHABLE, ...NO_SPONTANEOUS_ELECTION] });
  await cluster.fullyRecovered();
  const followers = await cluster.followers();
  await using nginx = await proxyFor(cluster, `location / { ${directives} }`, [await cluster.leader()]);
  const file = `${cluster.backend.dir}/backup.snapshot`;
  for (const follower of followers) await cluster.pause(follower);
  const saving = quorate(['snapshot', 'save', file, '--endpoints', nginx.address, '--timeout', '30s']);
  // The leader cannot confirm its state while the followers are paused, and would send an interim response
  // each second.
  await sleep(2_500);
  for (const follower of followers) await cluster.resume(follower);
  expect(await saving).toMatchObject({ code: 0 });
  expect(await quorate(['snapshot', 'verify', file])).toMatchObject({ code: 0 });
});

describe('the console', { tags: ['chromium'] }, () => {
  test.for([
    [
      'the Host header lacks the port',
      `location / { ${UPGRADE} proxy_set_header Host $host; ${PASS} }`,
      /the Origin "http:\S+" is not allowed for the Host "[\d.]+".*Host \$http_host/u,
    ],
    [
      'the Upgrade header is dropped',
      `location / { ${HOST} ${PASS} }`,
      /a proxy must forward the Upgrade and Connection headers/u,
    ],
    ['the nodes are gone', afterLoading('return 502;'), /a proxy got no response from a node \(HTTP 502/u],
    [
      'the login at the proxy has expired',
      afterLoading('return 302 https://login.example/;'),
      /a proxy redirected the request/u,
    ],
    ['the proxy denies access', afterLoading('return 401;'), /a proxy denied access/u],
  ] as const)('names the cause on every page if %s', async ([, server, cause]) => {
    await using cluster = await startCluster({ nodes: 1 });
    await using nginx = await proxyFor(cluster, server);
    await using browser = await openBrowser();
    const page = await browser.newPage();
    for (const view of ['keys', '']) {
      await page.goto(`http://${nginx.address}/#/${view}`);
      await waitForText(page, cause, '.notice.warn');
      expect(await page.locator('body').innerText()).not.toMatch(
        /No leader is reachable|This node rejected/u,
      );
    }
  });

  test('works behind a proxy that has its own login', async () => {
    await using cluster = await startCluster({ nodes: 1, args: UNREACHABLE });
    const users = `${cluster.backend.dir}/users`;
    await writeFile(users, 'ann:{PLAIN}secret\n');
    await using nginx = await proxyFor(
      cluster,
      `auth_basic staff; auth_basic_user_file ${users}; location / { ${WORKING} }`,
    );
    await using db = await cluster.connect();
    await db.put('greeting', 'hello');
    await using browser = await openBrowser();
    const page = await browser.newPage({ httpCredentials: { username: 'ann', password: 'secret' } });
    await page.goto(`http://${nginx.address}/#/keys?key=greeting`);
    await waitForText(page, 'hello', '.value');
    await waitForText(page, 'Single node', 'header');
  });

  test('works under a prefix with unusual characters, and asks for the trailing slash if a proxy omits it', async () => {
    await using cluster = await startCluster({ args: UNREACHABLE });
    await using nginx = await proxyFor(
      cluster,
      `${UPGRADE} ${HOST} location /ann@example/http:kv/ { proxy_pass http://nodes/; } location = /bare { proxy_pass http://nodes/; }`,
    );
    await using db = await connect(nginx.address + '/ann%40example/http:kv');
    await db.put('greeting', 'hello');
    await using browser = await openBrowser();
    const page = await browser.newPage();
    await page.goto(`http://${nginx.address}/ann@example/http:kv/`);
    await waitForText(page, TOLERATES_ONE, '.headline');
    await page.evaluate(`location.hash = '#/keys?key=greeting'`);
    await waitForText(page, 'hello', '.value');
    expect(await page.getByText('must end with a slash').isVisible()).toBe(false);
    await page.goto(`http://${nginx.address}/bare`);
    await page.getByText('must end with a slash').waitFor();
  });
});

/**
 * Returns a `server` block that serves the console's files, and handles all other requests with `directive`.
 */
function afterLoading(directive: string): string {
  return `${HOST} location /console/ { ${PASS} } location / { if ($http_accept !~ text/html) { ${directive} } ${PASS} }`;
}
