/**
 * The editor writes what the user sees, or says that it has not.
 * @module-tag chromium
 * @module-tag long
 */
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';

import { asksBeforeUnload, checkLayout, click, PHONE, waitForText } from './browser.ts';
import { shareConsole } from './shared-console.ts';

const shared = shareConsole();

async function save(page: Page, button = 'Save'): Promise<void> {
  await click(page, button);
  await page.locator('.details .facts').waitFor();
}

async function textOf(key: string): Promise<string> {
  return Buffer.from((await shared.db.get(key))?.value ?? 'the key does not exist').toString();
}

test('"Overwrite with my value" writes', async () => {
  await shared.db.put('contested', 'first');
  const page = await shared.open('keys?key=contested&tab=edit');
  await page.locator('textarea').fill('mine');
  await shared.db.put('contested', 'theirs');
  await waitForText(page, 'Another client has changed this key');
  await page.getByLabel('TTL').press('Enter');
  await waitForText(page, 'Nothing was written');
  await checkLayout(page, 'editor-conflict');
  await save(page, 'Overwrite with my value');
  expect(await textOf('contested')).toBe('mine');
});

test('a key that is deleted during an edit is called deleted, and the loss of its lease is announced', async () => {
  const { db } = shared;
  const lease = await db.leases.grant({ ttlMs: 60_000 });
  await db.put('leased', 'first', { lease });
  const page = await shared.open('keys?key=leased&tab=edit', { ...PHONE, colorScheme: 'dark' });
  await page.locator('textarea').fill('mine');
  await db.leases.revoke(lease.id);
  await waitForText(page, /was deleted.*without its lease/su, '.notice');
  await checkLayout(page, 'editor-deleted');
  await page.getByLabel('TTL').fill(' 1h ');
  await save(page, 'Create it again');
  expect(await textOf('leased')).toBe('mine');
  expect((await db.get('leased'))?.remainingMs).toBeGreaterThan(3_000_000);
});

test('a TTL is not dropped silently if another client attaches the key to a lease', async () => {
  const { db } = shared;
  await db.put('claimed', 'first');
  const page = await shared.open('keys?key=claimed&tab=edit');
  await page.getByLabel('TTL').fill('1h');
  const lease = await db.leases.grant({ ttlMs: 60_000 });
  await db.put('claimed', 'theirs', { lease });
  await click(page, 'Overwrite with my value');
  await waitForText(page, 'cannot have a TTL', '.notice.bad');
  await page.getByLabel('TTL').fill('');
  await save(page, 'Overwrite with my value');
  expect(await db.get('claimed')).toMatchObject({ lease: lease.id, version: 3 });
});

test.for([
  { name: 'CRLF', stored: 'a\r\nb\r\n', saved: 'hello world\r\na\r\nb\r\n' },
  { name: 'CR', stored: 'a\rb', saved: 'hello world\ra\rb' },
  { name: 'mixed', stored: 'a\nb\r\nc\r\nd\re', saved: 'hello world\r\na\nb\r\nc\r\nd\re' },
  { name: 'BOM', stored: '\uFEFFa\r\n', saved: '\uFEFFhello world\r\na\r\n' },
])('text with $name is edited as text, and keeps its form', async ({ name, stored, saved }) => {
  await shared.db.put(name, stored);
  const page = await shared.open(`keys?key=${name}&tab=edit`);
  await page.locator('textarea').press('Control+Home');
  await page.keyboard.type('hello world\n');
  await checkLayout(page, `editor-${name}`);
  await save(page);
  expect(await textOf(name)).toBe(saved);
});

test('Base64 is used only on request, and rejects ordinary text', async () => {
  await shared.db.put('binary', Uint8Array.of(97, 0, 98));
  const page = await shared.open('keys?key=binary&tab=edit');
  await waitForText(page, 'This value is binary');
  await checkLayout(page, 'editor-binary');
  await click(page, 'Edit as Base64');
  expect(await page.locator('textarea').inputValue()).toBe('YQBi');
  await click(page, 'Edit as text');
  await waitForText(page, 'is not text', '.notice.bad');
  await page.locator('textarea').fill('hello world');
  await click(page, 'Save');
  await waitForText(page, 'not valid Base64', '.notice.bad');
  await checkLayout(page, 'editor-base64');
  await page.locator('textarea').fill('AP8=\n');
  await save(page);
  expect([...((await shared.db.get('binary'))?.value ?? [])]).toEqual([0, 255]);
});

test('a large upload is shown as ready to save, and an unreadable file is reported', async () => {
  const page = await shared.open('keys?key=large&tab=edit');
  const buffer = Buffer.alloc(300_000, 'a\r\n');
  const upload = () =>
    page.getByLabel('upload a file').setInputFiles({ name: 'hosts.txt', mimeType: 'text/plain', buffer });
  await upload();
  await waitForText(page, /hosts\.txt.*will be saved/u, '.notice');
  await checkLayout(page, 'editor-upload');
  await page.evaluate(`Blob.prototype.bytes = () => Promise.reject(new Error('the file was moved')), 0`);
  await upload();
  await waitForText(page, 'the file was moved', '.notice.bad');
  await save(page);
  expect(await textOf('large')).toBe(buffer.toString());
});

test('hidden characters in a new key and its value are pointed out, and a typed key counts as a change', async () => {
  const page = await shared.open('keys?tab=new', { colorScheme: 'dark' });
  await page.getByLabel('Key', { exact: true }).fill('pasted ');
  await waitForText(page, String.raw`pasted\x20`, '.notice');
  await page.getByRole('link', { name: 'Locks' }).click();
  await click(page, 'Keep editing', 'dialog');
  await page.locator('textarea').fill('on\u200B');
  await waitForText(page, String.raw`\u{200b}`, '.notice');
  await checkLayout(page, 'editor-hidden');
});

test('a save that fails after the user has left the editor is reported', async () => {
  const page = await shared.open('keys?key=lost&tab=edit');
  let isHeld = false;
  await page.routeWebSocket(/./u, (near) => {
    const far = near.connectToServer();
    near.onMessage((message) => {
      if (!isHeld) far.send(message);
    });
  });
  await page.reload();
  await page.locator('textarea').fill('mine');
  isHeld = true;
  await click(page, 'Save');
  await click(page, 'Cancel');
  await click(page, 'Discard', 'dialog');
  await waitForText(page, /Request failed|Outcome unknown/u, '.toast');
});

test.for(['key=reloaded&tab=edit', 'tab=new&prefix=created'])(
  'a reload of keys?%s asks before the save, and not after it',
  async (query) => {
    const page = await shared.open(`keys?${query}`);
    await page.locator('textarea').pressSequentially('mine');
    expect(await asksBeforeUnload(page)).toBe(true);
    await page.locator('textarea').pressSequentially('mine');
    await save(page);
    expect(await asksBeforeUnload(page)).toBe(false);
  },
);

test('Cancel asks before it discards an edit, and only then', async () => {
  await shared.db.put('canceled', 'first');
  const page = await shared.open('keys?key=canceled&tab=edit');
  await click(page, 'Cancel');
  await page.getByRole('link', { name: 'Edit' }).click();
  await page.locator('textarea').fill('mine');
  await click(page, 'Cancel');
  await waitForText(page, 'Discard changes?', 'dialog');
  await checkLayout(page, 'editor-cancel');
  await click(page, 'Keep editing', 'dialog');
  expect(await page.locator('textarea').inputValue()).toBe('mine');
  await click(page, 'Cancel');
  await click(page, 'Discard', 'dialog');
  await waitForText(page, 'first', '.value');
  expect(await asksBeforeUnload(page)).toBe(false);
  expect(await textOf('canceled')).toBe('first');
});

/** Saves a value, and drops the node's responses until the page has given up waiting. */
async function saveWithUnknownOutcome(page: Page, value: string): Promise<void> {
  let isDropping = false;
  await page.routeWebSocket(/./u, (near) => {
    const far = near.connectToServer();
    far.onMessage((message) => {
      if (!isDropping) near.send(message);
    });
  });
  await page.reload();
  // The first write opens a session, which needs a response.
  await page.locator('textarea').fill('warm-up');
  const { hash } = new URL(page.url());
  await save(page);
  await page.evaluate(`location.hash = ${JSON.stringify(hash.replace('prefix=', 'prefix=second-'))}`);
  await page.locator('textarea').fill(value);
  isDropping = true;
  await click(page, 'Save');
  await waitForText(page, 'Outcome unknown');
  isDropping = false;
}

test('a save with an unknown outcome is recognized, and not blamed on another client', async () => {
  const page = await shared.open('keys?key=unsure&tab=edit');
  await saveWithUnknownOutcome(page, 'mine');
  const notice = await page.locator('form .notice', { hasNotText: 'Outcome unknown' }).innerText();
  expect(notice).toBe('The key now has the value that you saved.');
  expect(await page.locator('.notice.bad').count()).toBe(0);
  await checkLayout(page, 'editor-own-save');
  await page.locator('textarea').fill('mine, improved');
  await save(page);
  expect(await textOf('unsure')).toBe('mine, improved');
});

test('saving a new key again after an unknown outcome succeeds, and writes it only once', async () => {
  const page = await shared.open('keys?tab=new&prefix=twice');
  await saveWithUnknownOutcome(page, 'mine');
  await waitForText(page, 'second-twice', '.tree .key');
  await click(page, 'Save');
  await waitForText(page, /Version|already exists/u, '.details');
  expect(await page.locator('.details').innerText()).not.toContain('already exists');
  expect(await shared.db.get('second-twice')).toMatchObject({ version: 1 });
});

test('a change by another client after a save with an unknown outcome is still a conflict', async () => {
  const page = await shared.open('keys?key=overtaken&tab=edit');
  await saveWithUnknownOutcome(page, 'mine');
  await shared.db.put('overtaken', 'theirs');
  await waitForText(page, /Another client has changed.*theirs/su);
  await click(page, 'Save');
  await waitForText(page, 'Nothing was written');
  expect(await textOf('overtaken')).toBe('theirs');
});
