/**
 * What the dialogs and lists of queues, leases and locks claim, and what a second press of a button does.
 * @module-tag chromium
 * @module-tag long
 */
import type { Page, WebSocketRoute } from 'playwright-core';
import { expect, test } from 'vitest';

import { checkLayout, click, goTo, PHONE, waitForText } from './browser.ts';
import { shareConsole } from './shared-console.ts';

const shared = shareConsole();
const YEARLY = { cron: '0 3 1 1 *', timezone: 'UTC' };

/**
 * Opens a view, and returns a function that presses a button of its dialog. The responses are lost from the
 * first request that contains `marker`, until the dialog reports an unknown outcome.
 */
async function openLossy(view: string) {
  const page = await shared.open(view);
  let marker: string | null = null;
  let isLost = false;
  const sockets: WebSocketRoute[] = [];
  await page.routeWebSocket(/./u, (near) => {
    sockets.push(near);
    const far = near.connectToServer();
    near.onMessage((message) => {
      isLost ||= marker !== null && message.includes(marker);
      far.send(message);
    });
    far.onMessage((message) => {
      if (!isLost) near.send(message);
    });
  });
  await page.reload();
  const pressAndLoseResponse = async (button: string, from: string): Promise<void> => {
    marker = from;
    await click(page, button, 'dialog');
    await waitForText(page, 'Outcome unknown', 'dialog');
    marker = null;
    isLost = false;
    await Promise.all(sockets.splice(0).map((socket) => socket.close()));
  };
  return { page, pressAndLoseResponse };
}

async function dialogText(page: Page, name: string): Promise<string> {
  await page.locator('dialog', { hasNotText: 'Loading' }).waitFor();
  await checkLayout(page, name);
  const text = await page.locator('dialog').innerText();
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({ state: 'detached' });
  return text;
}

test('"Add job" adds one job for each dialog, even if it is pressed again after an unknown outcome', async () => {
  const orders = shared.db.queue('orders');
  const { page, pressAndLoseResponse } = await openLossy('queues?queue=orders');
  await click(page, 'Add job');
  await page.locator('textarea').fill('order 7');
  await pressAndLoseResponse('Add job', 'order 7');
  expect(await orders.counts()).toMatchObject({ waiting: 1 });
  await (await orders.take()).done();
  await click(page, 'Add job', 'dialog');
  await waitForText(page, 'added', '.toast');
  expect(await orders.counts()).toMatchObject({ waiting: 0 });
  await waitForText(page, 'An earlier attempt had already added job', '.toast');
  await checkLayout(page, 'added-once');

  await click(page, 'Add job');
  await page.locator('textarea').fill('order 7');
  await click(page, 'Add job', 'dialog');
  await waitForText(page, 'was added', '.toast');
  expect(await orders.counts()).toMatchObject({ waiting: 1 });
});

test('"Run now" adds one job for each dialog, which is like a job of runSchedule', async () => {
  const invoices = shared.db.queue('invoices');
  await invoices.schedule('yearly', YEARLY, 'all tenants', { type: 'bill', maxAttempts: 1 });
  const { page, pressAndLoseResponse } = await openLossy('queues?queue=invoices');
  await click(page, 'Run now');
  await pressAndLoseResponse('Run now', 'all tenants');
  await click(page, 'Run now', 'dialog');
  await waitForText(page, 'added', '.toast');
  expect(await invoices.counts()).toMatchObject({ waiting: 1, delayed: 1 });

  await click(page, 'Run now');
  await click(page, 'Run now', 'dialog');
  await waitForText(page, 'was added', '.toast');
  await invoices.runSchedule('yearly');
  for (let left = 3; left > 0; left -= 1) {
    const job = await invoices.take();
    expect([job.type, job.entry.text(), job.schedule?.name]).toEqual(['bill', 'all tenants', 'yearly']);
    await job.fail('once');
  }
  expect(await invoices.counts()).toMatchObject({ waiting: 0, delayed: 1, dead: 3 });
});

test('"Retry job" does not requeue a job that has failed again since the dialog opened', async () => {
  const refunds = shared.db.queue('refunds', { maxAttempts: 1 });
  await refunds.push('refund 7');
  const job = await refunds.take();
  await job.fail('first');
  const page = await shared.open('queues?queue=refunds&status=dead');
  await click(page, 'Retry job');
  await refunds.retry(job.id);
  await (await refunds.take()).fail('second');
  await click(page, 'Retry job', 'dialog');
  await page.locator('.toast, dialog [role=alert]').waitFor();
  expect(await refunds.counts()).toMatchObject({ waiting: 0, dead: 1 });
  await waitForText(page, 'has failed again', 'dialog');
});

test('a failure after an unknown outcome does not claim that nothing has happened', async () => {
  await shared.db.lock('deploy', { label: 'ci' });
  const { page, pressAndLoseResponse } = await openLossy('locks?prefix=deploy');
  await click(page, 'Release');
  await pressAndLoseResponse('Release', 'deploy#0');
  await click(page, 'Release', 'dialog');
  await waitForText(page, 'Request failed', 'dialog');
  const text = await dialogText(page, 'released-before');
  expect(text).toContain('An earlier attempt may have taken effect');
  expect(text).not.toContain('not released');
});

test("the dialog for a worker's lease says that its jobs fail, and they do", async () => {
  const videos = shared.db.queue('videos', { maxAttempts: 1 });
  await videos.push('hangs');
  await videos.take({ label: 'encoder' });
  const page = await shared.open('queues?queue=videos&status=running', PHONE);
  await page.getByRole('link', { name: 'encoder' }).click();
  await click(page, 'Revoke');
  expect(await dialogText(page, 'revoke-worker')).toMatch(/running jobs fail.*dead-letter/su);
  await click(page, 'Revoke');
  await click(page, 'Revoke', 'dialog');
  await waitForText(page, 'Lease revoked', '.toast');
  expect(await videos.counts()).toMatchObject({ running: 0, dead: 1 });
});

test("only the dialog for a schedule's next job says that a worker adds another", async () => {
  const backups = shared.db.queue('backups');
  await backups.schedule('yearly', YEARLY, 'full');
  await backups.runSchedule('yearly');
  const page = await shared.open('queues?queue=backups');
  await click(page, 'Remove job');
  expect(await dialogText(page, 'remove-manual-run')).toContain('The job will not run.');
  await goTo(page, 'queues?queue=backups&status=delayed');
  await waitForText(page, 'Starts in');
  await click(page, 'Remove job');
  expect(await dialogText(page, 'remove-next-run')).toContain('a worker will add it again');
});

test('the dialog for a semaphore releases a permit, and not the semaphore', async () => {
  await shared.db.semaphore('uploads', 2).acquire({ label: 'web-1' });
  const page = await shared.open('locks?prefix=uploads');
  await click(page, 'Release');
  expect(await dialogText(page, 'release-permit')).toContain('The permit will be taken from web-1');
});

test('a filter without matches says so, and offers to open an empty queue', async () => {
  await shared.db.queue('news-daily').push('a');
  const page = await shared.open('locks?prefix=nope', PHONE);
  await page.locator('main', { hasNotText: 'Loading' }).waitFor();
  expect.soft(await page.locator('main').innerText()).toContain('No active locks match the filter');
  await goTo(page, 'leases?skip=100');
  await waitForText(page, 'First page');
  expect.soft(await page.locator('.empty').innerText()).toBe('No more leases.');
  await goTo(page, 'queues?prefix=nope');
  await waitForText(page, 'No queues');
  expect(await page.locator('.empty').innerText()).toBe('No queues with jobs match the filter.');
  await checkLayout(page, 'no-matching-queue');

  await page.getByLabel('Name prefix').fill('news');
  await page.keyboard.press('Enter');
  await waitForText(page, 'news-daily', '.list');
  await checkLayout(page, 'open-by-name');
  await page.getByRole('link', { name: 'Open the queue news' }).click();
  await waitForText(page, 'This queue has no waiting jobs');
  await waitForText(page, /› news$/u, 'h2');
});

test('Back closes a dialog', async () => {
  const page = await shared.open('locks');
  await goTo(page, 'queues?queue=idle');
  await click(page, 'Pause');
  await page.locator('dialog').waitFor();
  await page.goBack();
  await waitForText(page, 'Semaphores');
  await page.locator('dialog').waitFor({ state: 'detached', timeout: 10_000 });
});
