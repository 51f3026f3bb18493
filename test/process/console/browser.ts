import path from 'node:path';
import { type Browser, type BrowserContextOptions, chromium, type Dialog, type Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';

import { findProgram } from '../../support/engine/system-packages.ts';

/** Prevents the browser's own network requests. */
const QUIET = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/**
 * Matches the headline for three available nodes. On a busy machine a warning may appear, and the headline
 * then says "Available" instead of "Healthy".
 */
export const TOLERATES_ONE = /Healthy: tolerates one failure|Available: tolerates one more failure/u;

/** `addresses` maps host names to the IP addresses that the browser resolves them to. */
export async function openBrowser(addresses: Readonly<Record<string, string>> = {}): Promise<Browser> {
  const rules = Object.entries(addresses).map(([name, address]) => `MAP ${name} ${address}`);
  const args =
    rules.length === 0 ? QUIET : [...QUIET, '--no-proxy-server', `--host-resolver-rules=${rules.join()}`];
  return await chromium.launch({ executablePath: findProgram('chromium') ?? 'chromium', args });
}

export const PHONE = { viewport: { width: 375, height: 720 } };

/** Opens a page until the test ends. The test fails if the page throws, or breaks its content security policy. */
export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const page = await browser.newPage(options);
  const complaints: string[] = [];
  page.on('pageerror', ({ message }) => complaints.push(message));
  page.on('console', (line) => {
    if (line.type() === 'error' && !/Failed to load resource|WebSocket connection/u.test(line.text())) {
      complaints.push(line.text());
    }
  });
  onTestFinished(async () => {
    await page.close();
    expect(complaints).toEqual([]);
  });
  await page.goto(url);
  return page;
}

export async function goTo(page: Page, view: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(`#/${view}`)}`);
}

export async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

/** Waits until the page shows the text. The page polls the nodes once a second. */
export async function waitForText(page: Page, text: string | RegExp, within = 'main'): Promise<void> {
  await page.locator(within, { hasText: text }).first().waitFor();
}

/**
 * Checks that the page is not wider than the window. Saves a screenshot if CONSOLE_PICTURES names a
 * directory.
 */
export async function checkLayout(page: Page, name: string): Promise<void> {
  const dir = process.env['CONSOLE_PICTURES'];
  if (dir !== undefined) await page.screenshot({ path: path.join(dir, `${name}.png`) });
  expect(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), name).toBe(0);
}

export async function click(page: Page, name: string, within = 'main'): Promise<void> {
  await page.locator(within).getByRole('button', { name, exact: true }).first().click();
}

/** Reloads the page, and returns whether the browser has asked about unsaved changes first. */
export async function asksBeforeUnload(page: Page): Promise<boolean> {
  let hasAsked = false;
  const accept = (dialog: Dialog): void => {
    hasAsked = true;
    void dialog.accept();
  };
  page.on('dialog', accept);
  await page.reload();
  page.off('dialog', accept);
  return hasAsked;
}
