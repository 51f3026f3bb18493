/**
 * The console in a browser that reaches one node, and when that node is cut off or paused.
 * @module-tag chromium
 * @module-tag long
 */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { NO_SPONTANEOUS_ELECTION, startCluster } from '../../support/cluster.ts';
import { withFaults } from '../../support/faults/with-faults.ts';
import { quorate } from '../cli/cli-process.ts';
import { checkLayout, click, goTo, logIn, openBrowser, TOLERATES_ONE, waitForText } from './browser.ts';

let browser: Browser;

beforeAll(async () => {
  browser = await openBrowser();
});

afterAll(() => browser.close());

async function newPage(): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1_280, height: 1_000 } });
  onTestFinished(() => page.close());
  return page;
}

/** Forwards another port to the address, as `ssh -L` does. */
async function tunnelTo(target: string): Promise<string> {
  const server = createServer((near) => void pipeline(near, connect(parseEndpoint(target)), near, () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = server.address();
  return `localhost:${typeof address === 'object' ? address?.port : ''}`;
}

/**
 * Collects in `warnings` what the page says about leaders and logins, even for an instant. A slow machine has
 * others.
 */
const RECORD_WARNINGS = `window.warnings = new Set();
  new MutationObserver(() => {
    for (const { outerHTML } of document.querySelectorAll('#summary.bad, .state.warn, .gap, main li:is(.warn, .bad)'))
      if (/lead|password/i.test(outerHTML)) warnings.add(outerHTML);
  }).observe(document.body, { subtree: true, childList: true, attributes: true })`;

test.for(['its own port', 'a tunnel'])(
  'all pages work after the warning about the certificate was accepted for one follower, at %s',
  { timeout: 120_000 },
  async (way) => {
    await using cluster = await startCluster({ tls: true, args: NO_SPONTANEOUS_ELECTION });
    const leader = await cluster.leader();
    const [home, other] = await cluster.followers();
    if (home === undefined || other === undefined) throw new Error('the cluster has no two followers');
    const asClient = ['--endpoints', leader.client, '--tls', cluster.backend.clientKeys ?? ''];
    const token = (await quorate(['access', 'token', 'add', 'ada', ...asClient])).out.trim();
    const db = await cluster.connect({ only: [leader], discover: false, clientName: 'billing' });
    const page = await newPage();
    const address = way === 'a tunnel' ? await tunnelTo(home.client) : home.client;
    await expect(page.goto(`https://${address}/`)).rejects.toThrow('ERR_CERT');
    await page.click('#details-button');
    await page.click('#proceed-link');
    await page.fill('#token', token);
    expect.soft((await cluster.status(home))?.unauthenticated).toEqual({});
    await page.keyboard.press('Enter');
    await waitForText(page, /(?:\d+ MiB resident *heap [\d.]+ MiB of [\d.]+ [MG]iB.*){3}/u, '#nodes');
    await waitForText(page, TOLERATES_ONE, '.headline');
    await waitForText(page, 'Logged in as ada', 'header');
    await waitForText(page, (await cluster.status(home))?.version ?? 'no version', '#nodes');
    const writes = page.locator('.u-legend', { hasText: /writes\s*[1-9]\d/u });
    while (!(await writes.isVisible())) await Promise.all(['a', 'b', 'c'].map((key) => db.put(key, '')));

    await page.evaluate(RECORD_WARNINGS);
    await click(page, 'Transfer leadership');
    await page.getByLabel('New leader').selectOption({ label: other.id });
    await click(page, 'Transfer', 'dialog');
    await waitForText(page, `${other.id} has been leader for`, '.leads');
    await waitForText(page, 'No backup yet');
    await click(page, 'Back up');
    await Promise.all([page.waitForEvent('download'), click(page, 'Download', 'dialog')]);
    await waitForText(page, /Last backup [\d.]+ m?s ago/u);
    await waitForText(page, other.id, '#leaders');
    await checkLayout(page, 'single-node');
    expect(await page.evaluate('[...warnings]')).toEqual([]);

    await goTo(page, 'clients');
    await waitForText(page, new RegExp(`billing.*${leader.id}`, 'u'), 'tr');
    await checkLayout(page, 'one-node-clients');
    await goTo(page, 'keys?key=a&tab=edit');
    await page.locator('textarea').fill('through one node');
    await click(page, 'Save');
    await waitForText(page, 'through one node', '.value');
    await waitForText(page, 'ago', '.facts');
    await db.queue('mails').push('hello');
    await goTo(page, 'queues?queue=mails');
    await click(page, 'Remove job');
    await click(page, 'Remove job', 'dialog');
    await waitForText(page, 'no waiting jobs');
    await db.lock('nightly');
    await goTo(page, 'leases');
    await waitForText(page, 'Revoke');
    await home.kill9();
    await home.start();
    await goTo(page, 'locks');
    await click(page, 'Release');
    await click(page, 'Release', 'dialog');
    await waitForText(page, 'No active locks');
    await db.close();

    await goTo(page, '');
    await other.kill9();
    await waitForText(page, 'Degraded: 2 of 3 nodes available', '.headline');
    await waitForText(page, new RegExp(`${other.id} *Down`, 'u'), '#nodes');
    await leader.kill9();
    await waitForText(page, 'may still be serving', '#findings');
    await page.setViewportSize({ width: 375, height: 1_400 });
    await checkLayout(page, 'one-node-alone');
  },
);

test('a page whose node is partitioned shows both sides, and acts on the side of the leader', async () => {
  await using cluster = await startCluster(withFaults());
  const home = await cluster.leader();
  const page = await newPage();
  await page.goto(`http://${home.client}/`);
  await waitForText(page, TOLERATES_ONE, '.headline');
  await cluster.isolate(home);
  const majority = cluster.nodes.flatMap(({ id }) => (id === home.id ? [] : id)).join(', ');
  const headline = `Network partition: ${home.id} is isolated. Writes continue`;
  await waitForText(page, headline, '.headline');
  // A new page and a command know only this node, and must still find the other side.
  await page.reload();
  await waitForText(page, headline, '.headline');
  expect((await quorate(['status', '--endpoints', home.client])).err).toContain(
    `(${majority}) and (${home.id}) are running but cannot reach each other, and the first side has quorum`,
  );
  await waitForText(page, 'Partition', '.partition');
  await waitForText(page, `and (${home.id}) are running but cannot reach each other`, '#findings');
  await expect.poll(() => page.locator('#links .broken').count(), { timeout: 30_000 }).toBe(4);
  await checkLayout(page, 'partition');
  await click(page, 'Back up');
  await Promise.all([page.waitForEvent('download'), click(page, 'Download', 'dialog')]);
  await cluster.heal();
  await waitForText(page, TOLERATES_ONE, '.headline');
  await page.reload();
  await page.getByTitle(`between ${home.id} and ${majority}`).waitFor();
});

test('a page whose node is paused shows the next leader', async () => {
  await using cluster = await startCluster();
  const home = await cluster.leader();
  const page = await newPage();
  await page.goto(`http://${home.client}/`);
  await waitForText(page, TOLERATES_ONE, '.headline');
  await cluster.pause(home);
  await waitForText(page, `${home.id} is not responding`, '#findings');
  await waitForText(page, `${(await cluster.leader()).id} has been leader for`, '.leads');
});

test("without TLS, a password is not sent to a process that took over a stopped member's address", async () => {
  await using cluster = await startCluster();
  const home = await cluster.leader();
  const env = { QUORATE_ENDPOINTS: home.client, QUORATE_TIMEOUT: '30s' };
  await quorate(['access', 'password', 'root'], { env, input: 'secret-word' });
  expect(await quorate(['access', 'enable'], { env })).toMatchObject({ code: 0 });
  const stopped = cluster.nodes.find((node) => node !== home) ?? home;
  await stopped.kill9();
  const status = () => quorate(['status', '--user', 'root:secret-word', '--output', 'json'], { env });
  await expect.poll(async () => (await status()).out, { timeout: 30_000 }).toContain('lastClient');

  const credentials: string[] = [];
  await using impostor = createHttpServer(({ headers: { authorization } }, response) => {
    if (authorization !== undefined) credentials.push(authorization);
    const cors = { 'access-control-allow-origin': '*', 'access-control-allow-headers': 'authorization, *' };
    response.writeHead(200, { ...cors, connection: 'close' }).end();
  });
  await once(impostor.listen(parseEndpoint(stopped.client)), 'listening');
  await status();
  expect.soft(credentials.splice(0), 'sent by quorate status').toEqual([]);

  const page = await newPage();
  await page.goto(`http://${home.client}/`);
  await logIn(page, 'root', 'secret-word');
  await waitForText(page, 'Degraded: 2 of 3 nodes available', '.headline');
  expect(credentials, 'sent by the console').toEqual([]);
});
