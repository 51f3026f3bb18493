/**
 * Takes docs/images/console-failover.png: the console of a cluster under load, just after its leader was
 * killed.
 */
import { mkdir } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { connect } from 'quorate';

import { findProgram } from '../../test/support/engine/system-packages.mjs';
import { Cluster } from '../../test/support/harness/cluster.mjs';

const DIRECTORY = fileURLToPath(new URL('../../docs/images/', import.meta.url));
/** Together less than a minute, so that the charts show one minute. */
const KILL_AFTER_MS = 36_000;
const PICTURE_AFTER_MS = 14_000;
/** Keeps the file below 150 KB. A README shows it smaller still. */
const SCALE = 0.75;

const cluster = await Cluster.start();
const browser = await chromium.launch({
  executablePath: findProgram('chromium') ?? 'chromium',
  args: ['--disable-lcd-text', '--disable-gpu'],
});
const db = await connect(cluster.endpoints);
const stop = new AbortController();
const load = Array.from({ length: 4 }, async (_, worker) => {
  for (let round = 0; !stop.signal.aborted; round += 1) {
    const key = `orders/${worker}/${round % 500}`;
    await Promise.all([db.put(key, String(round)), db.get(key), db.get('config'), setTimeout(50)]);
  }
});
try {
  const leader = await cluster.leader();
  const page = await browser.newPage({ viewport: { width: 1_280, height: 800 }, deviceScaleFactor: SCALE });
  await page.goto(`http://${leader.client}/`);
  await page.getByText('has been leader for').waitFor();
  await setTimeout(KILL_AFTER_MS);
  await (await cluster.leader()).kill9();
  await setTimeout(PICTURE_AFTER_MS);
  await mkdir(DIRECTORY, { recursive: true });
  await page.screenshot({ path: `${DIRECTORY}console-failover.png`, fullPage: true });
} finally {
  stop.abort();
  await Promise.allSettled([...load, browser.close()]);
  await db.close();
  await cluster.dispose();
}
