/** @module-tag chromium */
import { once } from 'node:events';
import { createServer } from 'node:http';
import path from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

import { CLIENT_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { planCluster } from '../../support/cluster.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { TestAuthority, writeKeys } from '../../support/test-authority.ts';
import { quorate } from '../cli/cli-process.ts';
import { openBrowser, TOLERATES_ONE, waitForText } from './browser.ts';

let browser: Browser;
/** For all tests that need no special cluster. The last one of them kills its leader. */
let cluster: Cluster;

beforeAll(async () => {
  browser = await openBrowser();
  cluster = await Cluster.start();
});

afterAll(async () => {
  await browser.close();
  await cluster.dispose();
});

/** Opens the page and records its errors, except those about unreachable nodes. */
async function open(url: string): Promise<{ readonly page: Page; readonly complaints: string[] }> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  const complaints: string[] = [];
  page.on('pageerror', ({ message }) => complaints.push(message));
  page.on('console', (line) => {
    if (
      line.type() === 'error' &&
      !/ERR_CONNECTION|ERR_SOCKET_NOT_CONNECTED|ERR_EMPTY_RESPONSE|status of 503|WebSocket connection/u.test(
        line.text(),
      )
    ) {
      complaints.push(line.text());
    }
  });
  await page.goto(url);
  return { page, complaints };
}

test('charts show the values at the cursor, and a period can be selected by dragging', {
  tags: ['long'],
}, async () => {
  const { page, complaints } = await open(`http://${cluster.nodes[0]?.client}/`);
  await waitForText(page, /has been leader for (?:[1-9]\d s|\d+ min)/u, '.leads');
  const chart = page.locator('.u-over').first();
  await chart.scrollIntoViewIfNeeded();
  const { x, y, width } = (await chart.boundingBox()) ?? { x: 0, y: 0, width: 0 };
  await page.mouse.move(x + 0.95 * width, y + 20);
  await waitForText(page, /Requests per second\s*\d+:\d\d:\d\d.*reads\s*\d/su, '.u-legend');
  await page.mouse.down();
  await page.mouse.move(x + 0.99 * width, y + 20);
  await page.mouse.up();
  const allOfIt = '[style*="left: 0%; width: 100%"]';
  await page.locator(`#leaders .period${allOfIt}`).waitFor();
  await chart.dblclick();
  await page.locator(`#leaders .period:not(${allOfIt})`).first().waitFor();
  expect(complaints).toEqual([]);
});

test('a page of another origin cannot read from a node', async () => {
  const stranger = createServer((_, response) => void response.end('<title>stranger</title>')).listen(
    0,
    '127.0.0.1',
  );
  await once(stranger, 'listening');
  const address = stranger.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${port}/`);
  const status = `http://${cluster.nodes[0]?.client}/v1/status`;
  const told = await page.evaluate(`fetch(${JSON.stringify(status)}).then(() => 'told', () => 'rejected')`);
  const socket = `new WebSocket('ws://${cluster.nodes[0]?.client}/', '${CLIENT_SUBPROTOCOL}')`;
  const opened = await page.evaluate(
    `new Promise((end) => Object.assign(${socket}, { onopen: () => end(true), onerror: () => end(false) }))`,
  );
  await page.close();
  stranger.close();
  expect([told, opened]).toEqual(['rejected', false]);
});

test('when the node that served the page is killed, the page shows the next leader, and the old node when it returns', async () => {
  const old = await cluster.leader();
  const { page, complaints } = await open(`http://${old.client}/`);
  await waitForText(page, TOLERATES_ONE, '.headline');
  // On a busy machine, opening a page can delay the leader for long enough to cause an election.
  if ((await cluster.leader()) !== old) {
    const back = await quorate(['transfer', '--to', old.id, '--endpoints', cluster.endpoints]);
    expect(back).toMatchObject({ code: 0 });
  }
  await waitForText(page, `${old.id} has been leader for`, '.leads');

  await old.kill9();
  await waitForText(page, 'Degraded: 2 of 3 nodes available', '.headline');
  const next = await cluster.leader();
  await waitForText(page, `${next.id} has been leader for`, '.leads');
  await waitForText(page, `${old.id} is not reachable`, '#findings');
  await waitForText(page, new RegExp(`${next.id} elected leader after .* without a leader`, 'u'), '#events');

  await old.start();
  await waitForText(page, TOLERATES_ONE, '.headline');
  expect(complaints).toEqual([]);
});

test('with TLS, the page asks for a token, sends it to every node, and continues when its own node is killed', {
  tags: ['long'],
}, async () => {
  await using secured = await planCluster();
  const { nodes, backend } = secured;
  const hosts = nodes.flatMap(({ client, peer }) => [client, peer]).map((each) => each.replace(/:.*/u, ''));
  const authority = new TestAuthority(hosts);
  // The harness needs this certificate for `init`.
  await writeKeys(path.join(backend.dir, 'certs', 'root'), authority.keys('root', 'client'));
  await writeKeys(path.join(backend.dir, 'certs', 'client'), authority.keys('client', 'client'));
  await Promise.all(
    nodes.map(async (node) => {
      const tls = await writeKeys(path.join(backend.dir, 'certs', node.id), authority.keys(node.id));
      await node.start([...node.args, '--tls', tls]);
    }),
  );
  const asClient = [
    '--endpoints',
    nodes[0]?.client ?? '',
    '--tls',
    path.join(backend.dir, 'certs', 'client'),
  ];
  const token = (await quorate(['access', 'token', 'add', 'reader', ...asClient])).out.trim();
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  await page.goto(`https://${nodes[0]?.client}/`);
  await waitForText(page, 'Log in to Quorate');
  await page.fill('#token', token);
  await page.keyboard.press('Enter');
  await waitForText(page, TOLERATES_ONE, '.headline');
  expect(await page.isVisible('#token')).toBe(false);
  await nodes[0]?.kill9();
  await waitForText(page, 'Degraded: 2 of 3 nodes available', '.headline');
  await page.evaluate(`location.hash = '#/keys?key=secret&tab=edit'`);
  await page.locator('textarea').fill('over TLS');
  await page.getByRole('button', { name: 'Save' }).click();
  await waitForText(page, 'over TLS', '.value');
  await page.close();
});
