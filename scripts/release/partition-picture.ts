/**
 * Captures docs/images/partition.png: runs `npm run demo:partition` on a pseudo-terminal, and renders its
 * output with the ANSI colors that it prints. Needs Docker, which this command provides:
 *
 *   node test/support/engine/run.ts \
 *     node scripts/release/partition-picture.ts
 */
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

import { run } from '../../test/support/engine/command.ts';
import { findProgram } from '../../test/support/engine/system-packages.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/** A terminal theme. Each class is named after its ANSI code. */
const STYLE = `
  pre { display: inline-block; margin: 0; padding: 20px 24px; background: #14181f; color: #d5dae2; font: 15px/1.45 'DejaVu Sans Mono', monospace }
  .ansi32 { color: #6fd08c }
  .ansi33 { color: #ffd166 }
  .ansi41 { background: #a52f2f }
  .ansi42 { background: #1f6f43 }
  .ansi44 { background: #2563c9 }`;
const COMMAND = 'npm run --silent demo:partition';
const ESCAPE = '\u001b';

// A short run builds the images, so that the picture does not show their progress.
await run('npm', ['run', 'demo:partition', '1'], { cwd: ROOT, showsStderr: true });
const output = await run('script', ['--quiet', '--return', '--command', COMMAND, '/dev/null'], {
  cwd: ROOT,
  env: { TERM: 'xterm', NO_COLOR: '', npm_config_progress: 'false' },
});
if (output.includes('Containers are unavailable')) throw new Error(output);
const html = `$ ${COMMAND}\n${output.trimEnd()}`
  .replaceAll('&', '&amp;')
  .replaceAll('<', '&lt;')
  .replaceAll(new RegExp(`${ESCAPE}\\[[34]9m`, 'gu'), '</span>')
  .replaceAll(new RegExp(`${ESCAPE}\\[(3[23]|4[124])m`, 'gu'), '<span class="ansi$1">');
if (html.includes(ESCAPE)) throw new Error(`unsupported escape sequence in ${JSON.stringify(output)}`);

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
