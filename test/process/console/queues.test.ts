/**
 * An operator steers queues and schedules.
 * @module-tag chromium
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { checkLayout, click, goTo, PHONE, waitForText } from './browser.ts';
import { shareConsole } from './shared-console.ts';

const shared = shareConsole();

test('a user pauses a queue, sees that in the list, adds a job, and resumes', async () => {
  const payments = shared.db.queue('payments');
  const page = await shared.open('queues?queue=payments');
  await click(page, 'Pause');
  await click(page, 'Pause', 'dialog');
  await waitForText(page, 'This queue is paused');
  expect(await payments.isPaused()).toBe(true);
  await goTo(page, 'queues');
  await waitForText(page, 'payments Paused', '.list');
  await checkLayout(page, 'queues-paused');
  await page.getByRole('link', { name: 'payments' }).click();

  await click(page, 'Add job');
  await page.locator('textarea').fill('{"invoice":7}');
  await page.getByLabel('Type').fill('charge');
  await page.getByLabel('Delay').fill('5');
  await click(page, 'Add job', 'dialog');
  await waitForText(page, 'invalid delay "5"', 'dialog');
  await checkLayout(page, 'add-job');
  await page.getByLabel('Delay').fill('');
  await page.keyboard.press('Enter');
  await waitForText(page, '{"invoice":7}', '.list');
  await checkLayout(page, 'queue-paused');

  const taken = payments.take();
  await click(page, 'Resume');
  await click(page, 'Resume', 'dialog');
  const job = await taken;
  expect([job.type, job.entry.text()]).toEqual(['charge', '{"invoice":7}']);
  await job.done();
  await page.getByText('This queue is paused').waitFor({ state: 'detached' });

  await click(page, 'Add job');
  await page.getByLabel('Delay').fill('2h');
  await click(page, 'Add job', 'dialog');
  await waitForText(page, 'the value is empty', 'dialog');
  await page.locator('textarea').fill('later');
  await click(page, 'Add job', 'dialog');
  await waitForText(page, 'Waiting 0Delayed 1', '.tabs');
});

test('a running job shows its holder, and a duration that grows', async () => {
  const reports = shared.db.queue('reports');
  await reports.push('hangs');
  const job = await reports.take({ label: 'worker-7' });
  const page = await shared.open('queues?queue=reports&status=running', { ...PHONE, colorScheme: 'dark' });
  const duration = 'td[data-label="Running for"]';
  const first = await page.locator(duration, { hasText: /\d m?s/u }).innerText();
  await page.locator(duration, { hasNotText: first }).waitFor();
  await checkLayout(page, 'phone-running');
  await page.getByRole('link', { name: job.id, exact: true }).click();
  await waitForText(page, /Holderworker-7Running for\d/u, '.facts');
  await page.getByRole('link', { name: 'worker-7' }).click();
  await waitForText(page, 'Revoke');
  await job.done();
});

test('a user runs a schedule now, and sees whether its last run has worked', async () => {
  const billing = shared.db.queue('billing', { maxAttempts: 1 });
  await billing.schedule('yearly', { cron: '0 3 1 1 *', timezone: 'UTC' }, 'all tenants');
  const [before] = await Array.fromAsync(billing.schedules());
  const page = await shared.open('queues?queue=billing', { colorScheme: 'dark' });
  const lastRun = 'td[data-label="Last run"]';
  await click(page, 'Run now');
  await click(page, 'Run now', 'dialog');
  const job = await billing.take();
  expect(job.schedule?.name).toBe('yearly');
  await job.fail(new Error('the gateway is down'));
  await waitForText(page, /Dead-letter.*the gateway is down/su, lastRun);
  await checkLayout(page, 'last-run');
  await page.setViewportSize({ ...PHONE.viewport, height: 900 });
  await checkLayout(page, 'phone-last-run');
  await page.locator(lastRun).getByRole('link').click();
  await click(page, 'Retry job');
  await click(page, 'Retry job', 'dialog');
  await (await billing.take()).done();
  await page.goBack();
  await waitForText(page, 'Done', lastRun);
  expect(await Array.fromAsync(billing.schedules())).toMatchObject([
    { jobId: before?.jobId, dueAt: before?.dueAt },
  ]);
});

test('a user retries all dead-letter jobs, and sees the progress', async () => {
  const count = 600;
  const mails = shared.db.queue('mails', { maxAttempts: 1 });
  await Promise.all(Array.from({ length: count }, () => mails.push('')));
  const stop = new AbortController();
  const worker = mails.work((job) => job.fail('bounced'), {
    concurrency: 100,
    signal: stop.signal,
    onError: () => {},
  });
  const page = await shared.open('queues?queue=mails&status=dead', PHONE);
  await waitForText(page, `Dead-letter ${count}`, '.tabs');
  stop.abort();
  await worker;
  await checkLayout(page, 'phone-dead');
  await page.evaluate(`window.shown = new Set();
    new MutationObserver(() => shown.add(document.querySelector('dialog p:has(progress)')?.textContent))
      .observe(document.body, { subtree: true, childList: true, characterData: true })`);
  await click(page, 'Retry all');
  await click(page, 'Retry all', 'dialog');
  await waitForText(page, `Requeued ${count} jobs`, '.toast');
  expect(await page.evaluate('[...shown].join()')).toMatch(/\b[1-5]\d\d of 600/u);
  expect(await mails.counts()).toMatchObject({ waiting: count, dead: 0 });
});
