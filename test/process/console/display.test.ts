/**
 * Pages show times, text and addresses correctly, whatever the browser's clock and the users' input.
 * @module-tag chromium
 * @module-tag long
 */
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';

import { checkLayout, click, goTo, PHONE, waitForText } from './browser.ts';
import { shareConsole } from './shared-console.ts';

const shared = shareConsole();
const MINUTE_MS = 60_000;

test.for([10, -10])("times do not depend on a browser's clock that is off by %i minutes", async (minutes) => {
  const { db } = shared;
  const hour = (new Date().getUTCHours() + 12) % 24;
  await db.queue('billing').schedule('nightly', { cron: `0 ${hour} * * *`, timezone: 'UTC' }, '');
  await db.put('stamped', '');
  const page = await shared.open('queues?queue=billing', { locale: 'sv-SE', timezoneId: 'UTC' });
  await page.clock.install({ time: Date.now() + minutes * MINUTE_MS });
  await page.reload();
  const nextRun = await page.locator('td[data-label^="Next run"]').innerText();
  expect.soft(nextRun).toMatch(new RegExp(` 0?${hour}:00:00 `, 'u'));

  await click(page, 'Run now');
  await click(page, 'Run now', 'dialog');
  const job = await db.queue('billing').take();
  expect.soft(Math.abs(Number(job.schedule?.dueAt) - Date.now())).toBeLessThan(MINUTE_MS);
  await job.done();

  await goTo(page, 'keys?key=stamped');
  const facts = await page.locator('.facts', { hasText: 'ago' }).innerText();
  expect
    .soft(Math.abs(Date.parse(`${/ago, (.{19})/u.exec(facts)?.[1]}Z`) - Date.now()))
    .toBeLessThan(MINUTE_MS);

  await goTo(page, '');
  const eventTime = await page.locator('#events time').first().innerText();
  const recentTimes = Array.from({ length: 5 }, (_, ago) => new Date(Date.now() - ago * MINUTE_MS));
  const recentMinutes = recentTimes.map((time) => time.toISOString().slice(11, 16));
  expect.soft(recentMinutes).toContain(eventTime.slice(0, 5));
  await page
    .locator('.u-over')
    .first()
    .hover({ position: { x: 300, y: 20 } });
  const chartTime = await page
    .locator('.u-value', { hasText: /\d\d:\d\d/u })
    .first()
    .innerText();
  expect.soft(recentMinutes).toContain(chartTime.slice(0, 5));

  await click(page, 'Back up');
  const [backup] = await Promise.all([page.waitForEvent('download'), click(page, 'Download', 'dialog')]);
  const savedAt = backup.suggestedFilename().replace(/quorate-(.{13})(..)(..)Z.*/u, '$1:$2:$3Z');
  expect(Math.abs(Date.parse(savedAt) - Date.now())).toBeLessThan(MINUTE_MS);
});

test('recent changes hide the keys of queues until the user asks for them', async () => {
  const { db } = shared;
  for (const key of ['flags/old', 'übersicht']) await db.put(key, '');
  await db.delete('flags/old');
  await Promise.all(Array.from({ length: 500 }, () => db.queue('busy').push('')));
  const page = await shared.open('keys?tab=changes');
  await page.locator('.list').waitFor();
  const keys = await page.locator('.list a').allTextContents();
  expect(keys.slice(0, 3)).toEqual(['flags/old', 'übersicht', 'flags/old']);
  expect(keys.join()).not.toContain('~queue');
  await checkLayout(page, 'changes-hidden');
  await page.getByLabel('Show internal keys').click();
  await waitForText(page, '~queue/busy', '.list');
});

test('emoji and Persian text are shown as written, and stray invisible characters are marked', async () => {
  const written = '❤️ 👩‍👩‍👧 🏴󠁧󠁢󠁳󠁣󠁴󠁿 1️⃣ می‌خواهم क्‍ष';
  await shared.db.put(`text/${written}`, `${written}\r\nمی‌خواهم بروم!\r\npay\u200Dpal\uFE0F\u202E\r\n`);
  await shared.db.put(`text/${'x'.repeat(296)}👩‍👩‍👧`, '');
  const page = await shared.open('keys?prefix=text/');
  await page.locator('.tree .key').last().click();
  await waitForText(page, 'pal', '.value');
  await checkLayout(page, 'scripts');
  expect(await page.locator('.details h2').textContent()).toBe(`text/${written}`);
  expect(await page.locator('mark').allTextContents()).toEqual(['…', '\\u{200d}', '\\u{fe0f}\\u{202e}']);
});

test("a job's error and payload keep their lines", async () => {
  const mails = shared.db.queue('mails', { maxAttempts: 1 });
  const { id } = await mails.push('{\n  "to": "ada"\n}');
  await (await mails.take()).fail(new Error('invalid payload:\r\n  to: no address\n  from: missing'));
  const page = await shared.open('queues?queue=mails&status=dead', PHONE);
  expect.soft(await page.locator('.list').innerText()).not.toContain('\\x0');
  await page.getByRole('link', { name: id, exact: true }).click();
  expect(await page.locator('dd', { hasText: 'invalid payload' }).innerText()).toBe(
    'invalid payload:\n  to: no address\n  from: missing',
  );
  await checkLayout(page, 'job-lines');
});

test('a search offers a deleted key only if there is one, also below the prefix', async () => {
  await shared.db.put('app/gone', 'last words');
  await shared.db.delete('app/gone');
  const page = await shared.open('keys?prefix=app/&q=never');
  await waitForText(page, 'No matching keys');
  expect.soft(await page.locator('.tree').innerText()).not.toContain('deleted');
  for (const search of ['gone', 'app/gone']) {
    await goTo(page, `keys?prefix=app/&q=${search}`);
    await page.getByRole('link', { name: 'deleted key app/gone' }).click();
    await waitForText(page, 'last words', '.versions');
  }
});

test('a malformed address gets a message that names the parameter', async () => {
  const page = await shared.open('');
  for (const [view, message] of [
    ['leases?id=abc', 'id must be a lease ID, not abc'],
    ['leases?id=0x10', 'id must be a lease ID, not 0x10'],
    ['leases?id=9223372036854775808', 'id must be a lease ID, not 9223372036854775808'],
    ['leases?skip=-1', 'skip must be a whole number, not -1'],
    ['keys?tab=changes&until=1.5', 'until must be a revision, not 1.5'],
    ['keys?key=a&tab=history&until=1e30', 'until must be a revision, not 1e30'],
    ['queues?queue=a&status=failed', 'status must be waiting, delayed, running or dead, not failed'],
    ['queues?queue=a&job=abc', 'expected a job ID'],
    ['keys?key=', 'Select a key'],
    ['leases?id=', 'No leases'],
  ] as const) {
    await goTo(page, view);
    await waitForText(page, message);
  }
});

/** Returns keys on both sides of the hidden keys of queues, so that separate watches read them. */
function keysOf(name: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `${at % 2 === 0 ? 'bulk' : 'übrig'}/${name}/${at}`);
}

test('the pages of recent changes continue inside a revision', async () => {
  const { db } = shared;
  const bulks = [keysOf('small', 30), keysOf('medium', 90), keysOf('large', 120)];
  for (const keys of bulks) await db.txn({ do: keys.map((key) => ({ put: key, value: '' })) });
  await db.delete({ prefix: 'bulk/' });
  await db.delete({ prefix: 'übrig/' });
  const page = await shared.open('keys?tab=changes');
  const seen: string[] = [];
  for (;;) {
    await page.getByText('Since revision').waitFor();
    const rows = await page.locator('.list tbody tr').allTextContents();
    seen.push(...rows.flatMap((row) => /^(?:bulk|übrig)\/.*(?:Created|Deleted)/u.exec(row)?.[0] ?? []));
    const next = page.locator('.details').getByRole('link', { name: 'Next page' });
    if ((await next.count()) === 0) break;
    const href = await next.getAttribute('href');
    await next.click();
    await page.locator(`.details a[href="${href}"]`).waitFor({ state: 'detached' });
  }
  await checkLayout(page, 'changes-last-page');
  const expected = bulks.flat().flatMap((key) => [`${key}Created`, `${key}Deleted`]);
  expect(seen.toSorted()).toEqual(expected.toSorted());
});

/** Returns the words in the order in which an element displays them: by line, and from left to right. */
async function displayOrder(page: Page, selector: string, words: readonly string[]): Promise<unknown> {
  await waitForText(page, words[0] ?? '', selector);
  return await page.evaluate(`{
    const walker = document.createTreeWalker(document.querySelector('${selector}'), NodeFilter.SHOW_TEXT);
    const found = [];
    while (walker.nextNode()) {
      for (const word of ${JSON.stringify(words)}) {
        const at = walker.currentNode.data.indexOf(word);
        if (at < 0) continue;
        const range = new Range();
        range.setStart(walker.currentNode, at);
        range.setEnd(walker.currentNode, at + word.length);
        found.push({ word, box: range.getBoundingClientRect() });
      }
    }
    const compare = (a, b) => (Math.abs(a.y - b.y) > 8 ? a.y - b.y : a.x - b.x);
    found.toSorted((a, b) => compare(a.box, b.box)).map(({ word }) => word);
  }`);
}

test('Persian text reorders neither the JSON nor the key around it', async () => {
  const words = ['نام', 'علی', 'سن', '42', 'پیام', 'دنیا', 'سلام'];
  // A sentence still runs from right to left.
  const json = '{"نام":"علی","سن":42,"پیام":"سلام دنیا!"}';
  const path = ['کاربران', 'مریم', '17'];
  await shared.db.put(path.join('/'), json);
  await shared.db.put('json-lines', `${json}\n{}`);
  await shared.db.queue('persian').push(json);
  const page = await shared.open('');
  for (const [name, view, selector, expected] of [
    ['value', `keys?key=${path.join('/')}`, '.value', words],
    ['key', `keys?key=${path.join('/')}`, '.details h2', path],
    ['diff', `keys?key=${path.join('/')}&tab=history`, '.diff', words],
    ['lines', 'keys?key=json-lines', '.value.text', words],
    ['job', 'queues?queue=persian', '.list', words],
  ] as const) {
    await goTo(page, view);
    expect.soft(await displayOrder(page, selector, expected), name).toEqual(expected);
    await checkLayout(page, `persian-${name}`);
  }
});
