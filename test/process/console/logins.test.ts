/**
 * Each kind of login works, and its loss leads to the login form instead of looking like an outage.
 * @module-tag chromium
 * @module-tag linux
 * @module-tag long
 */
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { type Cluster, startCluster } from '../../support/cluster.ts';
import { quorate } from '../cli/cli-process.ts';
import { checkLayout, click, goTo, logIn, openBrowser, openPage, PHONE, waitForText } from './browser.ts';
import { Reader } from './reader.ts';

/** Neither `ada` nor `client` may observe the cluster. */
const RULES = 'user ada use app/* read ~queue/billing*\nuser client use app/*';
const LOGIN_ENDED = 'Your login is no longer valid';

let browser: Browser;

beforeAll(async () => {
  browser = await openBrowser();
});

afterAll(() => browser.close());

/** Runs a command that must succeed, and returns its output. */
async function run(args: readonly string[], input = ''): Promise<string> {
  const { code, out, err } = await quorate(args, { input, env: { QUORATE_TIMEOUT: '30s' } });
  expect(code, err).toBe(0);
  return out.trim();
}

/** Applies `RULES` to a cluster without TLS. Returns a function that sets the password of `ada`. */
async function requirePasswords(endpoints: string): Promise<(password: string) => Promise<unknown>> {
  await run(['access', 'password', 'root', '--endpoints', endpoints], 'root-word');
  await run(['access', 'apply', '-', '--endpoints', endpoints], RULES);
  const asRoot = ['--endpoints', endpoints, '--user', 'root:root-word'];
  await run(['access', 'password', 'ada', ...asRoot], 'first-word');
  return (password) => run(['access', 'password', 'ada', ...asRoot], password);
}

/** Applies `RULES` to a cluster with TLS, and returns the flags of its administrator. */
async function applyRules({ endpoints, backend }: Cluster): Promise<readonly string[]> {
  const asRoot = ['--endpoints', endpoints, '--tls', path.join(backend.dir, 'certs/root')];
  await run(['access', 'apply', '-', ...asRoot], RULES);
  return asRoot;
}

test('a changed password leads to the login form, a draft survives that, and logging out asks first', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const setPassword = await requirePasswords(cluster.endpoints);
  const page = await openPage(browser, `http://${cluster.nodes[0]?.client}/#/keys?key=app/a&tab=edit`, PHONE);
  await logIn(page, 'ada', 'first-word');
  await page.locator('textarea').fill('my draft');
  await setPassword('second-word');
  await waitForText(page, LOGIN_ENDED);
  await checkLayout(page, 'login-ended');
  await logIn(page, 'ada', 'second-word');
  expect(await page.locator('textarea').inputValue()).toBe('my draft');

  await click(page, 'Log out', 'header');
  await click(page, 'Keep editing', 'dialog');
  expect(await page.locator('textarea').inputValue()).toBe('my draft');
  await setPassword('third-word');
  await waitForText(page, LOGIN_ENDED);
  await logIn(page, 'root', 'root-word');
  expect(await page.locator('textarea').inputValue(), 'the draft of another user').toBe('');

  await page.locator('textarea').fill('never mind');
  await click(page, 'Log out', 'header');
  await click(page, 'Discard', 'dialog');
  await waitForText(page, 'Log in to Quorate');
  expect(await page.locator('main').innerText()).not.toContain(LOGIN_ENDED);
  await logIn(page, 'root', 'root-word');
  expect(await page.locator('textarea').inputValue()).toBe('');
});

test("a changed password leads to the login form after the page's own node has stopped", async () => {
  await using cluster = await startCluster();
  const setPassword = await requirePasswords(cluster.endpoints);
  const [home] = cluster.nodes;
  const page = await openPage(browser, `http://${home?.client}/#/keys?key=app/a&tab=edit`);
  await logIn(page, 'ada', 'first-word');
  await page.locator('textarea').fill('from another node');
  await home?.kill9();
  await click(page, 'Save');
  await waitForText(page, 'from another node', '.value');
  await setPassword('second-word');
  await waitForText(page, LOGIN_ENDED);
});

test('a login that may only read a queue sees its state, and is offered no action', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await using db = await cluster.connect();
  await db.queue('billing').schedule('nightly', { cron: '0 3 * * *' }, '');
  await db.queue('billing').push('invoice');
  await (await db.queue('billing').take()).fail('declined', { retry: false });
  await db.queue('billing').pause();
  await db.close();
  await requirePasswords(cluster.endpoints);
  const page = await openPage(
    browser,
    `http://${cluster.nodes[0]?.client}/#/queues?queue=billing&status=dead`,
  );
  await logIn(page, 'ada', 'first-word');
  await waitForText(page, /Read only.*is paused.*Dead-letter 1.*declined.*nightly/su);
  expect(await page.locator('main button').allTextContents()).toEqual(['Find']);
  await goTo(page, 'queues?queue=app/mails');
  await click(page, 'Pause');
  await click(page, 'Pause', 'dialog');
  await waitForText(page, 'is paused');
});

test('an access token logs in with the permissions of its user, until it is revoked', async () => {
  await using cluster = await startCluster({ nodes: 1, tls: true });
  const asRoot = await applyRules(cluster);
  const token = await run(['access', 'token', 'add', 'ada', ...asRoot]);
  const url = `https://${cluster.nodes[0]?.client}/#/keys?key=app/a&tab=edit`;
  const page = await openPage(browser, url, { ignoreHTTPSErrors: true });
  await page.fill('#token', `${token}x`);
  await page.keyboard.press('Enter');
  await waitForText(page, 'Invalid credentials');
  await page.fill('#token', token);
  await page.keyboard.press('Enter');
  await waitForText(page, 'Logged in as ada', 'header');
  await page.locator('textarea').fill('by token');
  await click(page, 'Save');
  await waitForText(page, 'by token', '.value');
  await goTo(page, '');
  await waitForText(page, 'Go to your keys');
  await run(['access', 'token', 'revoke', 'ada', ...asRoot]);
  await waitForText(page, LOGIN_ENDED);
});

test('a client certificate logs in without a form, until it is revoked', async () => {
  await using cluster = await startCluster({ nodes: 1, tls: true });
  const asRoot = await applyRules(cluster);
  const certs = path.join(cluster.backend.dir, 'certs');
  const origin = `https://${cluster.nodes[0]?.client}`;
  const page = await openPage(browser, `${origin}/#/keys?key=app/a&tab=edit`, {
    ignoreHTTPSErrors: true,
    clientCertificates: [{ origin, certPath: `${certs}/client/tls.crt`, keyPath: `${certs}/client/tls.key` }],
  });
  await waitForText(page, 'Logged in as client', 'header');
  await page.locator('textarea').fill('by certificate');
  await click(page, 'Save');
  await waitForText(page, 'by certificate', '.value');
  await goTo(page, 'keys?key=secret');
  await waitForText(page, 'Permission denied');
  await run(['access', 'revoke', await run(['certs', '--dir', certs, '--serials', 'client']), ...asRoot]);
  await waitForText(page, 'Log in to Quorate');
});

test("with access rules, the demo's console asks for a login, and outlives the leader", async () => {
  const reader = await Reader.inNewClone();
  const shell = await reader.startDemo('npm start');
  const page = await openPage(browser, `${shell.consoleUrl}#/keys?prefix=app/`);
  await waitForText(page, 'No keys');
  await requirePasswords(`127.0.0.1:${reader.port}`);
  await waitForText(page, 'Log in to Quorate');
  expect(await shell.type('kill leader')).toContain('it was the leader');
  await page.reload();
  await logIn(page, 'root', 'root-word');
  await waitForText(page, '2 of 3 nodes available', 'header');
  await shell.exit();
});

test('a login that the node could not check is not accepted, and shows no draft', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const setPassword = await requirePasswords(cluster.endpoints);
  const page = await openPage(browser, `http://${cluster.nodes[0]?.client}/#/keys?key=app/a&tab=edit`);
  await logIn(page, 'ada', 'first-word');
  await page.locator('textarea').fill('my draft');
  await setPassword('second-word');
  await waitForText(page, LOGIN_ENDED);

  await page.context().setOffline(true);
  await logIn(page, 'root', 'root-word');
  await waitForText(page, 'the node is unreachable', '.login');
  await checkLayout(page, 'login-offline');
  await page.context().setOffline(false);
  await logIn(page, 'ada', 'second-word');
  expect(await page.locator('textarea').inputValue()).toBe('my draft');
});

test('after too many failed logins, the form stays and says so', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await requirePasswords(cluster.endpoints);
  const page = await openPage(browser, `http://${cluster.nodes[0]?.client}/`);
  await waitForText(page, 'Log in to Quorate');
  for (let attempt = 0, status = 0; status !== 429; attempt += 1) {
    const response = page.waitForResponse('**/v1/permissions');
    await logIn(page, 'ada', `typo-${attempt}`);
    status = (await response).status();
    if (status === 401) await waitForText(page, 'Invalid credentials');
  }
  await waitForText(page, 'too many failed logins', '.login');
  await checkLayout(page, 'login-throttled');
});

test('logging out after a save asks no question', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await requirePasswords(cluster.endpoints);
  const page = await openPage(browser, `http://${cluster.nodes[0]?.client}/#/keys?key=app/a&tab=edit`);
  await logIn(page, 'ada', 'first-word');
  await page.locator('textarea').fill('saved');
  await click(page, 'Save');
  await waitForText(page, 'saved', '.value');
  await click(page, 'Log out', 'header');
  expect(await page.locator('dialog, .login').innerText()).toContain('Log in to Quorate');
});

/** Replaces the permissions of `ada` in a cluster without TLS. */
async function grant(endpoints: string, permissions: string): Promise<void> {
  const asRoot = ['--endpoints', endpoints, '--user', 'root:root-word'];
  await run(['access', 'apply', '-', ...asRoot], `user ada ${permissions}\nuser client use app/*`);
}

test('buttons, values and the health page follow changed rules, and a draft survives them', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const { endpoints } = cluster;
  await run(['put', 'shared', 'for all', '--endpoints', endpoints]);
  await requirePasswords(endpoints);
  const page = await openPage(browser, `http://${cluster.nodes[0]?.client}/#/keys?key=shared`);
  await logIn(page, 'ada', 'first-word');
  await waitForText(page, 'Permission denied');
  await grant(endpoints, 'read shared');
  await waitForText(page, /Read only.*for all/su, '.details');
  await grant(endpoints, 'use app/*');
  await waitForText(page, 'Permission denied');
  expect(await page.locator('.value').count()).toBe(0);

  await grant(endpoints, 'use shared');
  await page.getByRole('link', { name: 'Edit' }).click();
  await page.locator('textarea').fill('my draft');
  await grant(endpoints, 'read shared');
  await waitForText(page, 'Read only', '.state');
  expect(await page.locator('textarea').inputValue()).toBe('my draft');
  await grant(endpoints, 'use app/*');
  await waitForText(page, 'Permission denied');
  expect(await page.locator('textarea').inputValue()).toBe('my draft');
  await checkLayout(page, 'rules-draft');
  await grant(endpoints, 'use shared');
  await page.locator('.notice.bad').waitFor({ state: 'detached' });
  await click(page, 'Save');
  await waitForText(page, 'my draft', '.value');

  await goTo(page, '');
  await waitForText(page, 'Go to your keys');
  await grant(endpoints, 'observe snapshot');
  await page.getByRole('button', { name: 'Back up' }).waitFor();
  await grant(endpoints, 'use app/*');
  await waitForText(page, 'Go to your keys');
});

test("permissions follow changed rules after the page's own node has stopped", async () => {
  await using cluster = await startCluster();
  await requirePasswords(cluster.endpoints);
  const [home] = cluster.nodes;
  const page = await openPage(browser, `http://${home?.client}/#/keys?key=app/a`);
  await logIn(page, 'ada', 'first-word');
  await waitForText(page, 'create it');
  await home?.kill9();
  await grant(cluster.endpoints, 'read app/*');
  await waitForText(page, 'Read only', '.state');
});
