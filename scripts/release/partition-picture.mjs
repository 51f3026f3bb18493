/** Takes docs/images/partition.png: the output of one run of examples/partition in containers, with colors added. */
import { fileURLToPath } from 'node:url';

import { chromium } from 'playwright-core';

import { run } from '../../test/support/engine/command.mjs';
import { findProgram } from '../../test/support/engine/system-packages.mjs';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const STYLE = `
  pre { display: inline-block; margin: 0; padding: 20px 24px; background: #14181f; color: #d5dae2; font: 15px/1.45 'DejaVu Sans Mono', monospace }
  b { color: #ffd166 }
  [data-mark='L'] { background: #2563c9 }
  [data-mark='='] { background: #1f6f43 }
  [data-mark='.'] { background: #a52f2f }`;

const output = await run(process.execPath, [`${ROOT}examples/partition/main.mjs`]);
if (output.includes('No containers')) throw new Error(output);
const html = `$ npm run demo:partition\n${output.trimEnd()}`
  .replaceAll(/^n\d {2}.*|^ {4}L .*/gmu, (row) =>
    row.replaceAll(/([L=.])\1*/gu, '<span data-mark="$1">$&</span>'),
  )
  .replaceAll(/(?:CUT|HEALED|Verdict):.*/gu, '<b>$&</b>');

const browser = await chromium.launch({
  executablePath: findProgram('chromium') ?? 'chromium',
  args: ['--disable-lcd-text', '--disable-gpu'],
});
try {
  const page = await browser.newPage();
  await page.setContent(`<style>${STYLE}</style><pre>${html}</pre>`);
  await page.locator('pre').screenshot({ path: `${ROOT}docs/images/partition.png` });
} finally {
  await browser.close();
}
