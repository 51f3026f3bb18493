/**
 * Backups and leadership transfers, through proxies and with a placement.
 * @module-tag chromium
 * @module-tag long
 */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { NO_SPONTANEOUS_ELECTION, startCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { quorate } from '../cli/cli-process.ts';
import { checkLayout, click, openBrowser, TOLERATES_ONE, waitForText } from './browser.ts';
import { Reader } from './reader.ts';

let browser: Browser;

beforeAll(async () => {
  browser = await openBrowser();
});

afterAll(() => browser.close());

async function open(url: string): Promise<Page> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  await page.goto(url);
  await waitForText(page, /Healthy|Available/u, '.headline');
  return page;
}

/** Presses a button of the dialog, and returns the report of its success or failure. */
async function confirm(page: Page, button: string): Promise<string> {
  await click(page, button, 'dialog');
  await page.locator('dialog [aria-busy=true]').waitFor({ state: 'detached', timeout: 60_000 });
  return await page.locator('.toast, dialog [role=alert]').innerText();
}

async function backUpAndTransferInPartition(page: Page): Promise<void> {
  await waitForText(page, /is isolated. Writes continue/u, '.headline');
  await click(page, 'Back up');
  expect(await confirm(page, 'Download')).toContain('Downloaded');
  await click(page, 'Transfer leadership');
  expect(await confirm(page, 'Transfer')).toContain('is now the leader');
}

test("backup and transfer work on the demo's console address after the leader is partitioned", {
  timeout: 120_000,
}, async () => {
  const demo = await (await Reader.inNewClone()).startDemo('node dist/bin/quorate.js demo');
  const page = await open(demo.consoleUrl);
  await demo.type('partition leader');
  await backUpAndTransferInPartition(page);
  await checkLayout(page, 'demo-partition');
  await demo.exit();
});

test('backup and transfer work behind a load balancer, whose origin gets no administrative header', {
  timeout: 120_000,
}, async () => {
  const targets: string[] = [];
  let turn = 0;
  let actions = 0;
  let isolated: string | null = null;
  const proxy = createServer((near, response) => {
    const { method, url: path = '', headers } = near;
    turn += 1;
    // The worst case: the isolated node gets all requests, except for every second administrative one.
    const isAction = headers['quorate-request'] !== undefined;
    if (isAction) actions += 1;
    const isLucky = isAction && actions % 2 === 0;
    const healthy = targets.filter((each) => each !== isolated);
    const target = (isLucky ? null : isolated) ?? healthy[turn % healthy.length] ?? '';
    const far = request({ ...parseEndpoint(target), method, path, headers, agent: false }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    near.pipe(far.on('error', () => response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  const address = proxy.address();
  const origin = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
  await using cluster = await startCluster(withFaults({ args: ['--allowed-origins', origin] }));
  targets.push(...cluster.nodes.map(({ client }) => client));
  const page = await open(origin);
  const leader = await cluster.leader();
  isolated = leader.client;
  await cluster.isolate(leader);
  await backUpAndTransferInPartition(page);
  const preflight = await fetch(`http://${targets[0]}/v1/snapshot`, {
    method: 'OPTIONS',
    headers: { origin },
  });
  expect(preflight.headers.get('access-control-allow-headers')).toBe('authorization');
});

test('"Transfer" moves leadership once, even if it is pressed again after an unknown outcome', async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  const page = await open(`http://${cluster.nodes[0]?.client}/`);
  await waitForText(page, TOLERATES_ONE, '.headline');
  await page.route(
    /\/v1\/transfer/u,
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );
  await click(page, 'Transfer leadership');
  expect(await confirm(page, 'Transfer')).toContain('Outcome unknown');
  const next = await cluster.leader();
  expect(await confirm(page, 'Transfer')).toContain(`${next.id} is already the leader`);
  expect((await cluster.leader()).id).toBe(next.id);
});

test('a transfer that the placement would undo at once is rejected, and one that it undoes later says so', {
  timeout: 120_000,
}, async () => {
  const reader = await Reader.inNewClone();
  const demo = await reader.startDemo('node dist/bin/quorate.js demo --sites');
  const page = await open(demo.consoleUrl);
  await waitForText(page, /n[12] has been leader for (?:1[1-9]|[2-9]\d) s/u, '.leads');
  await click(page, 'Transfer leadership');
  await page.getByLabel('New leader').selectOption('n3');
  const rejection = /would move leadership from n3 to n[12] immediately/u;
  expect.soft(await confirm(page, 'Transfer')).toMatch(rejection);
  await checkLayout(page, 'transfer-undone');
  const transfer = (to: string) =>
    quorate(['transfer', '--to', to, '-o', 'table', '--endpoints', `127.0.0.1:${reader.port + 20}`]);
  expect(await transfer('n3')).toMatchObject({ code: 5, err: expect.stringMatching(rejection) });

  // The leader is now the only voter of zone a, which the operator may be about to stop.
  await demo.type(`kill ${(await page.locator('.leads').innerText()).includes('n1') ? 'n2' : 'n1'}`);
  const notice = 'placement returns leadership to zone a';
  expect(await confirm(page, 'Transfer')).toContain(notice);
  await checkLayout(page, 'transfer-for-now');
  expect(await transfer('n4')).toMatchObject({ code: 0, out: expect.stringContaining(notice) });
  await demo.exit();
});
