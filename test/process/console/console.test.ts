/**
 * @module-tag chromium
 * @module-tag long
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { Browser, BrowserContextOptions, Page, Route } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { connect, type Db } from '../../../src/client/index.ts';
import { planCluster } from '../../support/cluster.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { quorate } from '../cli/cli-process.ts';
import { checkLayout, click, openBrowser, openPage, PHONE, waitForText } from './browser.ts';

const MANY_KEYS = 100_000;
const KEYS_IN_TXN = 100;
const CONFIG = '{"host":"db1.internal","pool":20,"id":9007199254740993,"tls":true}';

let browser: Browser;
let cluster: Cluster;
let db: Db;

beforeAll(async () => {
  [browser, cluster] = await Promise.all([openBrowser(), Cluster.start()]);
  db = await connect(cluster.endpoints, { clientName: 'billing', timeoutMs: 30_000 });
});

afterAll(async () => {
  await Promise.all([browser.close(), db.close()]);
  await cluster.dispose();
});

function open(
  view: string,
  options: BrowserContextOptions = {},
  node = cluster.nodes[0]?.client,
): Promise<Page> {
  return openPage(browser, `http://${node}/#/${view}`, options);
}

/** Presses Tab until the control with this text has the focus, and then Enter. */
async function choose(page: Page, text: string): Promise<void> {
  await page.locator('a, button', { hasText: text }).first().waitFor();
  for (let presses = 0; (await page.evaluate('document.activeElement.textContent')) !== text; presses += 1) {
    expect(presses, `Tab reaches "${text}"`).toBeLessThan(60);
    await page.keyboard.press('Tab');
  }
  await page.keyboard.press('Enter');
}

test('with the keyboard alone, a user finds when a key changed and what it was, and reverts it', async () => {
  await db.put('config/db', CONFIG);
  await db.put('config/db', CONFIG.replace('20', '2'));
  const page = await open('');
  await choose(page, 'Keys');
  await choose(page, 'config/');
  await choose(page, 'db');
  await waitForText(page, '"id": 9007199254740993', '.value');
  await checkLayout(page, 'value');
  await choose(page, 'History');
  await waitForText(page, /Modified about [\d.]+ m?s ago/u, '.versions');
  await waitForText(page, '"pool": 20,', '.removed');
  await checkLayout(page, 'history');
  await choose(page, 'Revert to this version');
  await choose(page, 'Revert');
  await waitForText(page, 'reverted to revision', '.toast');
  expect((await db.get('config/db'))?.text()).toBe(CONFIG);
});

test('an edit or a deletion does not overwrite a change that the user has not seen, and an edit keeps the expiry', async () => {
  const page = await open('keys?tab=new', { colorScheme: 'dark' });
  await page.getByLabel('Key', { exact: true }).fill('draft');
  await page.locator('textarea').fill('first');
  await click(page, 'Save');
  await page.getByRole('link', { name: 'Edit' }).click();
  await page.locator('textarea').fill('mine');
  await db.put('draft', 'theirs', { ttlMs: 3_600_000 });
  await waitForText(page, 'Another client has changed this key');
  await click(page, 'Save');
  await waitForText(page, 'Nothing was written');
  await checkLayout(page, 'conflict');
  await click(page, 'Overwrite with my value');
  await waitForText(page, 'mine', '.value');
  expect((await db.get('draft'))?.remainingMs).toBeGreaterThan(0);
  await page.getByRole('link', { name: 'Edit' }).click();
  await page.locator('textarea').fill('lasting');
  await page.getByLabel('TTL').fill('30');
  await click(page, 'Save');
  await page.getByText('it must be a duration').waitFor();
  await page.getByLabel('TTL').fill('0');
  await click(page, 'Save');
  await waitForText(page, 'lasting', '.value');
  expect((await db.get('draft'))?.remainingMs).toBeUndefined();

  await click(page, 'Delete');
  await db.put('draft', 'newer');
  await waitForText(page, 'newer', '.value');
  await click(page, 'Delete', 'dialog');
  await waitForText(page, 'Nothing was written', 'dialog');
  await page.keyboard.press('Escape');
  await click(page, 'Delete');
  await click(page, 'Delete', 'dialog');
  await waitForText(page, 'This key does not exist');

  await page.getByRole('link', { name: 'Recent changes' }).click();
  await waitForText(page, /draftDeletedabout/u);
  await checkLayout(page, 'changes');
  await db.compact((await db.get('config/db'))?.modRevision ?? 1);
  await page.reload();
  await page.locator('.list').getByRole('link', { name: 'draft' }).first().click();
  await click(page, 'Revert to this version');
  await click(page, 'Revert', 'dialog');
  await waitForText(page, 'Current');
  expect((await db.get('draft'))?.text()).toBe('newer');
});

test('markup, hidden characters, binary keys and large values are shown as what they are', async () => {
  await db.put('evil/a\u202Etxt\n', '<img src=x onerror="document.title = 1">\u001B[2J');
  await db.put('evil/\uDCFF', Uint8Array.of(0, 1, 255));
  await db.put('evil/deep', `${'['.repeat(400_000)}${']'.repeat(400_000)}`);
  const page = await open('keys?prefix=evil/');
  await page.getByRole('link', { name: String.raw`a\u{202e}txt\x0a` }).click();
  await waitForText(page, String.raw`<img src=x onerror="document.title = 1">\x1b[2J`, '.value');
  expect(await page.locator('main img').count()).toBe(0);
  await checkLayout(page, 'hostile');
  await page.getByRole('link', { name: String.raw`\xff` }).click();
  await page.reload();
  await waitForText(page, '00 01 ff', '.value.binary');
  await page.getByRole('link', { name: 'deep' }).click();
  await waitForText(page, 'Only the first 20,000 characters are shown');
});

test('keys that differ only in spaces look different', async () => {
  for (const name of [' ', 'a', 'a ', 'a b', 'a\u00A0b']) await db.put(`spaces/${name}`, '');
  const page = await open('keys?prefix=spaces/');
  await waitForText(page, 'a b', '.tree');
  const names = await page.locator('.tree .key').allTextContents();
  expect(names.join('|')).toBe(String.raw`\x20|a|a\x20|a b|a\u{a0}b`);
});

test('the history shows a change at the end of a long line', async () => {
  for (const end of ['old', 'new']) await db.put('long-line', 'x'.repeat(1_500) + end);
  const page = await open('keys?key=long-line&tab=history');
  expect(await page.locator('.removed').first().textContent()).toMatch(/…x+old$/u);
  expect(await page.locator('.added').first().textContent()).toMatch(/…x+new$/u);
});

test('an old version can be read whole, and its time is not called unknown while it loads', async () => {
  for (const value of [CONFIG, '{}']) await db.put('whole', value);
  const page = await open('keys?key=whole');
  await waitForText(page, 'ago', '.facts');
  await page.route('**/v1/ages*', () => {});
  await page.getByRole('link', { name: 'History' }).click();
  expect.soft(await page.locator('.versions').textContent()).not.toContain('time unknown');
  await page.getByRole('button', { name: 'Show full value' }).last().click();
  await waitForText(page, '"pool": 20', '.value');
  await checkLayout(page, 'whole');
  await waitForText(page, 'time unknown');
});

test('recent changes reach back past the writes to other keys, and their pages leave out nothing', async () => {
  await Promise.all(Array.from({ length: 250 }, (_, at) => db.put(`calm/${at}`, '')));
  await Promise.all(Array.from({ length: 700 }, () => db.put('busy', '')));
  const page = await open('keys?prefix=calm/&tab=changes');
  const rows = page.locator('.list a');
  const seen: string[] = [];
  for (;;) {
    const footer = await page.getByText('Since revision').innerText();
    expect(await rows.count()).toBeGreaterThan(0);
    seen.push(...(await rows.allTextContents()));
    if (seen.length >= 250) break;
    await page.locator('.details').getByRole('link', { name: 'Next page' }).click();
    await page.getByText(footer).waitFor({ state: 'detached' });
  }
  expect([seen.length, new Set(seen).size]).toEqual([250, 250]);
});

test('a new key does not replace one that exists, and neither a link nor Back discards what was typed', async () => {
  await db.put('taken', 'theirs');
  const page = await open('keys?tab=new');
  await page.getByLabel('Key', { exact: true }).fill('taken');
  await page.locator('textarea').fill('mine');
  await click(page, 'Save');
  expect.soft(await page.locator('.notice.bad').textContent()).toContain('already exists');
  await page.getByRole('link', { name: 'Locks' }).click();
  await click(page, 'Keep editing', 'dialog');
  await page.locator('dialog').waitFor({ state: 'detached' });
  await page.evaluate('history.back()');
  await click(page, 'Keep editing', 'dialog');
  await page.locator('dialog').waitFor({ state: 'detached' });
  expect(page.url()).toContain('tab=new');
  expect(await page.locator('textarea').inputValue()).toBe('mine');
  await page.getByRole('link', { name: 'Locks' }).click();
  await click(page, 'Discard', 'dialog');
  await waitForText(page, 'Semaphores');
});

test('an action that fails after its dialog was closed is still reported', async () => {
  const page = await open('');
  const held: Route[] = [];
  await page.route('**/v1/snapshot?*', (route) => void held.push(route));
  await click(page, 'Back up');
  await click(page, 'Download', 'dialog');
  await expect.poll(() => held.length, { timeout: 30_000 }).toBe(1);
  expect.soft(await page.locator('dialog').textContent()).not.toContain('Cancel');
  await page.keyboard.press('Escape');
  await held[0]?.abort();
  await waitForText(page, 'Request failed', '.toast');
});

test('on a phone, a user frees a stuck lock, retries a dead-letter job, and sees leases and clients', async () => {
  const stuck = await db.lock('nightly', { label: 'worker-1' });
  const next = db.lock('nightly', { label: 'worker-2' });
  const mails = db.queue('mails', { maxAttempts: 1 });
  const { id } = await mails.push('{"to":"ada@example.org"}');
  await (await mails.take()).fail(new Error('the mailbox is full', { cause: new Error('SMTP 552') }));
  const page = await open('locks', { ...PHONE, colorScheme: 'dark' });
  await waitForText(page, new RegExp(`worker-1${stuck.token}about .* ago.*worker-2`, 'u'));
  await checkLayout(page, 'phone-locks');
  await click(page, 'Release');
  await checkLayout(page, 'phone-release');
  await click(page, 'Release', 'dialog');
  expect((await next).token).toBeGreaterThan(stuck.token);

  await page.getByRole('link', { name: 'Queues' }).click();
  await page.getByRole('link', { name: '1 dead-letter' }).click();
  await waitForText(page, 'the mailbox is full');
  await checkLayout(page, 'phone-queues');
  await page.getByRole('link', { name: id, exact: true }).click();
  await waitForText(page, /Time.*\d:\d\d.*the mailbox is fullCause.*SMTP 552.*console\.test\.ts/su);
  await checkLayout(page, 'phone-job');
  await page.goBack();
  await waitForText(page, 'Last error');
  await click(page, 'Retry job');
  await click(page, 'Retry job', 'dialog');
  await waitForText(page, 'This queue has no dead-letter jobs');
  expect(await mails.counts()).toMatchObject({ waiting: 1, dead: 0 });

  for (const [view, text] of [
    ['leases', 'Revoke'],
    ['clients', 'billing'],
    ['keys?key=config/db&tab=history', 'Current'],
    ['', 'Nodes'],
  ] as const) {
    await page.evaluate(`location.hash = '#/${view}'`);
    await waitForText(page, text);
    await checkLayout(page, `phone-${text}`);
  }
});

test('a user lists waiting jobs, finds one by its id, and removes only jobs that have not started', async () => {
  const reports = db.queue('reports');
  for (let number = 1; number <= 31; number += 1) await reports.push(`report ${number}.`, { type: 'pdf' });
  const later = await reports.push('yearly report', { delayMs: 7_200_000 });
  const page = await open('queues');
  await waitForText(page, 'reports');
  await checkLayout(page, 'queues');
  await page.getByRole('link', { name: 'reports' }).click();
  await waitForText(page, 'report 30.');
  await waitForText(page, 'Waiting 31Delayed 1', '.tabs');
  await checkLayout(page, 'jobs');
  await click(page, 'Remove job');
  await checkLayout(page, 'remove-job');
  const started = await reports.take();
  await click(page, 'Remove job', 'dialog');
  await waitForText(page, /the job is running on .*stop that worker/u, 'dialog');
  await click(page, 'Go back', 'dialog');
  await started.done();

  const last = await reports.push('last report');
  await waitForText(page, /report 31\..*Next page/su);
  await page.getByRole('link', { name: 'Next page' }).click();
  await waitForText(page, 'last report');
  await click(page, 'Remove job');
  await click(page, 'Remove job', 'dialog');
  await waitForText(page, 'no more waiting jobs');
  expect(await reports.get(last.id)).toBeUndefined();

  await page.getByLabel('Job ID').fill(later.id);
  await click(page, 'Find');
  await waitForText(page, /delayedStarts in[12] h.*yearly report/su);
  await checkLayout(page, 'job');
  await click(page, 'Remove job');
  await click(page, 'Remove job', 'dialog');
  await waitForText(page, `Job ${later.id} not found`);
  expect(await reports.counts()).toEqual({ waiting: 30, delayed: 0, running: 0, dead: 0 });
});

test('a queue shows its schedules with their next runs, and that a removed job is missing', async () => {
  const backups = db.queue('backups');
  await backups.schedule('new year', { cron: '0 12 1 1 *', timezone: 'Europe/Berlin' }, 'everything');
  await backups.schedule('often', { cron: '* * * * * *' }, 'changes');
  const page = await open('queues?queue=backups');
  const table = 'table[aria-label="Schedules"]';
  await waitForText(
    page,
    /new year0 12 1 1 \*Europe\/Berlin1\/1\/\d{4}.*often.*Waiting for a worker since/su,
    table,
  );
  await checkLayout(page, 'schedules');
  await page.locator(table).getByRole('link').first().click();
  await waitForText(page, /Schedulenew year, due/u);
  await click(page, 'Remove job');
  await waitForText(page, 'a worker will add it again', 'dialog');
  await click(page, 'Remove job', 'dialog');
  await waitForText(page, 'not found');
  await page.goBack();
  await waitForText(page, 'None until a worker adds the next job', table);
});

test('the age of the oldest job grows without workers, and excludes delays', async () => {
  const exports = db.queue('exports');
  await exports.push('next hour', { delayMs: 3_600_000 });
  const page = await open('queues?prefix=exports');
  const age = 'td[data-label="Oldest job age"]';
  await waitForText(page, '–', age);
  const pushedAt = performance.now();
  await exports.push('now');
  await waitForText(page, /^(?:[3-9]|\d\d) s$/u, age);
  const seconds = Number.parseInt((await page.locator(age).textContent()) ?? '', 10);
  expect(seconds).toBeLessThan((performance.now() - pushedAt) / 1_000 + 0.1);
  await page.getByRole('link', { name: 'exports' }).click();
  await waitForText(page, /Oldest job age: (?:[3-9]|\d\d) s/u);
  await (await exports.take()).done();
  await page.goBack();
  await waitForText(page, '–', age);
});

test('the page of a follower transfers the leadership, and downloads a valid backup', async () => {
  const old = await cluster.leader();
  const follower = cluster.nodes.find((node) => node !== old);
  const page = await open('', {}, follower?.client);
  await click(page, 'Transfer leadership');
  await page.getByLabel('New leader').selectOption({ label: follower?.id ?? '' });
  await click(page, 'Transfer', 'dialog');
  await waitForText(page, `${follower?.id} is now the leader`, '.toast');
  await click(page, 'Back up');
  const [backup] = await Promise.all([page.waitForEvent('download'), click(page, 'Download', 'dialog')]);
  expect(await quorate(['snapshot', 'verify', await backup.path()])).toMatchObject({ code: 0 });
});

test('100,000 keys are paged, searched and updated live', { timeout: 120_000 }, async () => {
  for (let first = 0; first < MANY_KEYS; first += 20 * KEYS_IN_TXN) {
    const txns = Array.from({ length: 20 }, (_, txn) =>
      Array.from({ length: KEYS_IN_TXN }, (__, at) => ({
        put: `users/${String(first + txn * KEYS_IN_TXN + at).padStart(6, '0')}`,
        value: '1',
      })),
    );
    await Promise.all(txns.map((steps) => db.txn({ do: steps })));
  }
  const page = await open('keys');
  await click(page, 'users/');
  await page.getByRole('link', { name: 'Next page' }).click();
  await waitForText(page, 'Keys 100,000');
  await waitForText(page, '000199', '.tree');
  expect(await page.locator('.tree .key').count()).toBe(100);
  await db.put('users/000100-new', '1');
  await waitForText(page, '000100-new', '.tree');
  await checkLayout(page, 'many');
  await page.fill('#search', '99999');
  await page.keyboard.press('Enter');
  await waitForText(page, 'users/099999', '.tree');
});

test('the page writes after its own node was killed, and still shows keys without a quorum', async () => {
  await db.put('survivor', 'old');
  const [home, second] = cluster.nodes;
  const page = await open('keys?key=survivor&tab=edit');
  await page.locator('textarea').fill('new');
  await home?.kill9();
  await click(page, 'Save');
  await waitForText(page, 'new', '.value');
  await second?.kill9();
  await waitForText(page, 'No leader is reachable');
  await page.evaluate(`location.hash = '#/keys?key=config/db'`);
  await waitForText(page, 'db1.internal', '.value');
  await checkLayout(page, 'no-majority');
});

test('a user logs in with a form, has only the permissions of the login, and every write is audited', async () => {
  await using secured = await planCluster();
  const trail = path.join(secured.backend.dir, 'audit.log');
  await Promise.all(secured.nodes.map((node) => node.start([...node.args, '--audit-file', trail])));
  const env = { QUORATE_ENDPOINTS: secured.endpoints, QUORATE_TIMEOUT: '30s' };
  await quorate(['put', 'shared', 'for all'], { env });
  expect(await quorate(['access', 'password', 'root'], { env, input: 'secret-word' })).toMatchObject({
    code: 0,
  });
  expect(
    await quorate(['access', 'apply', '-'], { env, input: 'user ada use app/* read shared' }),
  ).toMatchObject({
    code: 0,
  });
  const asRoot = ['access', 'password', 'ada', '--user', 'root:secret-word'];
  expect(await quorate(asRoot, { env, input: 'secret-word' })).toMatchObject({ code: 0 });
  const page = await open('keys?prefix=app/&tab=new', {}, secured.nodes[0]?.client);
  await page.getByLabel('User').fill('ada');
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await waitForText(page, 'Invalid credentials');
  await checkLayout(page, 'login');
  await page.getByLabel('Password').fill('secret-word');
  await page.keyboard.press('Enter');
  await page.getByLabel('Key', { exact: true }).fill('other');
  await click(page, 'Save');
  await waitForText(page, 'Permission denied');
  await page.getByLabel('Key', { exact: true }).fill('app/x');
  await click(page, 'Save');
  await waitForText(page, 'x', '.tree .key');
  await expect
    .poll(() => readFile(trail, 'utf8'), { timeout: 10_000 })
    .toMatch(/"audit":"write","keys":\["app\/x"\],"principal":"user:ada"/u);

  // The age of a job needs no permission to observe the cluster.
  await using ada = await connect(secured.endpoints, { user: 'ada', password: 'secret-word' });
  await ada.queue('app/mails').push('hello');
  await page.evaluate(`location.hash = '#/queues?queue=app/mails'`);
  await waitForText(page, /Oldest job age: [\d.]+ m?s/u);

  await page.getByRole('link', { name: 'Locks' }).click();
  await waitForText(page, 'only these semaphores');
  await checkLayout(page, 'few-locks');
  await page.getByRole('link', { name: 'app/*' }).first().click();
  await waitForText(page, 'No active locks');
  await page.getByRole('link', { name: 'Keys' }).click();
  await page.getByRole('link', { name: 'shared' }).click();
  await waitForText(page, 'for all', '.value');
  expect(await page.locator('.details .heading').textContent()).toBe('sharedRead only');
  await checkLayout(page, 'few-keys');
  // Times go on although this login may not poll the nodes.
  const facts = await page.locator('.facts', { hasText: 'ago' }).textContent();
  await page.locator('.facts', { hasNotText: facts ?? '' }).waitFor();
});
