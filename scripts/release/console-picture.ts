/** Takes docs/images/console-failover.png: the demo's console after the shell commands of the README. */
import { spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { chromium } from 'playwright-core';

import { findProgram } from '../../test/support/engine/system-packages.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
/** The time that a reader takes for one step. */
const STEP_MS = 10_000;
/** Keeps the file below 150 KB. A README shows it smaller still. */
const SCALE = 0.75;

const [, steps = ''] = /```text\n(.*?)\n```/su.exec(await readFile(`${ROOT}/README.md`, 'utf8')) ?? [];
const browser = await chromium.launch({
  executablePath: findProgram('chromium') ?? 'chromium',
  args: ['--disable-lcd-text', '--disable-gpu'],
});
const demo = spawn('npm', ['start'], { cwd: ROOT });
const exited = once(demo, 'exit');
try {
  const url = await readConsoleUrl();
  for (const step of steps.split('\n')) {
    await setTimeout(STEP_MS);
    demo.stdin.write(`${step}\n`);
  }
  const page = await browser.newPage({ viewport: { width: 1_280, height: 860 }, deviceScaleFactor: SCALE });
  await page.goto(url);
  await setTimeout(STEP_MS);
  await page.screenshot({ path: `${ROOT}/docs/images/console-failover.png` });
} finally {
  demo.stdin.end('exit\n');
  await Promise.all([exited, browser.close()]);
}

async function readConsoleUrl() {
  for await (const [line] of on(createInterface(demo.stderr), 'line', { close: ['close'] })) {
    process.stderr.write(`${line}\n`);
    const url = /console +(http\S+)/u.exec(line)?.[1];
    if (url !== undefined) return url;
  }
  throw new Error('the demo did not start');
}
