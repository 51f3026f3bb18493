import { chromium, type Browser, type Page } from 'playwright-core';
import { findProgram } from '../../support/engine/system-packages.mjs';

/** Prevents the browser's own network requests. */
const QUIET = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

export async function openBrowser(): Promise<Browser> {
  return await chromium.launch({ executablePath: findProgram('chromium') ?? 'chromium', args: QUIET });
}

/** Waits until the page shows the text. The page polls the nodes once a second. */
export async function reads(page: Page, text: string | RegExp, within = 'main'): Promise<void> {
  await page.locator(within, { hasText: text }).first().waitFor();
}
