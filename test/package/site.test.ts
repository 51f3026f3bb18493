/**
 * Builds the documentation site, and uses it in Chromium.
 * @module-tag long
 * @module-tag chromium
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';

import { checkLayout, openBrowser } from '../process/console/browser.ts';
import { ENTRY_POINTS } from '../tidy/manifest.ts';
import { paths, ROOT, readText } from '../tidy/repository.ts';

const DOCS = path.join(ROOT, 'docs');
const SITE = 'docs/dist/site';
const BASE = '/quorate';
/** Does the same as `npm run preview`, on a free port. */
const SERVE = `
  const { server } = await (await import('vitepress')).serve({ port: 0 });
  process.on('disconnect', () => process.exit());
  process.send(server.address().port);`;

let origin: string;
let page: Page;

beforeAll(async () => {
  // Vitest sets NODE_ENV to "test", with which VitePress would not make a production build.
  const options = { cwd: DOCS, env: { ...process.env, NODE_ENV: undefined } };
  await promisify(execFile)('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit'], options);
  await promisify(execFile)('npm', ['run', 'build'], options);
  const server = spawn(process.execPath, ['--input-type=module', '--eval', SERVE], {
    ...options,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  origin = `http://127.0.0.1:${String((await once(server, 'message'))[0])}`;
  const browser = await openBrowser();
  page = await browser.newPage({ baseURL: `${origin}${BASE}/`, viewport: { width: 1440, height: 900 } });
  await page.goto('.');
  // The search button works only after Vue has mounted the page.
  await page.waitForFunction('document.querySelector("#app").__vue_app__');
  return async () => {
    server.kill();
    await browser.close();
  };
}, 900_000);

/** Types a query into the search box, and returns the paths of the results. */
async function search(query: string): Promise<readonly string[]> {
  await page.keyboard.press('Escape');
  // The search box would otherwise show the results of the previous query first.
  await page.evaluate('sessionStorage.clear()');
  await page.getByRole('button', { name: 'Search' }).click();
  await page.locator('#localsearch-input').fill(query);
  const results = page.locator('a.result');
  await results.first().waitFor();
  const links = await Promise.all((await results.all()).map((result) => result.getAttribute('href')));
  return links.map((link) => new URL(link ?? '', origin).pathname.slice(BASE.length));
}

test('every link, image and anchor has a target', () => {
  const files = new Map(
    paths(SITE).map((file) => [BASE + file.slice(SITE.length), file.endsWith('.html') ? readText(file) : '']),
  );
  const links = [...files].flatMap(([file, html]) =>
    Array.from(html.matchAll(/<(?:a|img)\b[^>]*? (?:href|src)="(?!\w+:)([^"]*)"/gu), ([, link = '']) => ({
      file,
      link,
    })),
  );
  const broken = links.filter(({ file, link }) => {
    const { pathname, hash } = new URL(link, origin + file);
    const target = files.get(decodeURI(pathname).replace(/\/$/u, '/index.html'));
    return target === undefined || (hash !== '' && !target.includes(` id="${decodeURI(hash.slice(1))}"`));
  });
  expect(links.length).toBeGreaterThan(1_000);
  expect(broken.map(({ file, link }) => `${file}: ${link}`)).toEqual([]);
});

test('the sidebar lists every page for users', async () => {
  const sidebar = await page.locator('.VPSidebar').innerHTML();
  const pages = paths('docs').filter((file) => /^docs\/(?!internals|README).*\.md$/u.test(file));
  expect(pages.filter((file) => !sidebar.includes(file.replace(/md$/u, 'html')))).toEqual([]);
});

test('the API reference covers every entry point', () => {
  for (const entry of ENTRY_POINTS.filter((name) => name !== './package.json')) {
    // The entry point of a store exports a class, and no function.
    const kind = /express|keyv/u.test(entry) ? 'classes' : 'functions';
    expect(paths(`${SITE}/api/quorate-kv/${entry}/${kind}`)).not.toEqual([]);
  }
});

test.each([
  ['high availability', 'operate/high-availability'],
  ['split brain', 'concepts'],
  ['split brain', 'operate/disaster-recovery'],
  ['strongly consistent', 'concepts'],
  ['distributed lock', 'guide/locks'],
  ['compare-and-swap', 'guide/transactions'],
  ['dead-letter', 'guide/queues'],
  ['disaster recovery', 'operate/disaster-recovery'],
  ['point-in-time recovery', 'operate/backup'],
  ['rolling upgrade', 'operate/upgrades'],
  ['monitoring', 'operate/monitoring'],
  ['mTLS', 'operate/security'],
  ['RBAC', 'operate/security'],
])('a search for "%s" has %s among the first three results', async (term, expected) => {
  expect((await search(term)).slice(0, 3)).toContain(`/docs/${expected}.html`);
});

test.each([
  ['transaction', 'guide/transactions'],
  ['transactions', 'guide/transactions'],
  ['lock', 'guide/locks'],
  ['watch', 'guide/watches'],
  ['lease', 'guide/leases'],
  ['queue', 'guide/queues'],
  ['timeout', 'guide/error-handling'],
  ['backup', 'operate/backup'],
  ['metrics', 'reference/metrics'],
  ['historyRetentionMs', 'reference/settings'],
])('a search for "%s" finds %s first', async (term, expected) => {
  expect((await search(term))[0]).toBe(`/docs/${expected}.html`);
});

test('search ranks API pages after the guides, and omits the internals', async () => {
  const results = await search('startTestCluster');
  await checkLayout(page, 'site-search');
  expect(results[0]).toMatch(/^\/docs\/guide\//u);
  expect(results).toContain('/api/quorate-kv/testing/functions/startTestCluster.html');
  expect((await search('Raft')).join('\n')).not.toContain('/internals/');
});

test.each([
  ['home', '.'],
  ['guide', 'docs/guide/locks.html'],
  ['api', 'api/quorate-kv/interfaces/Queue.html'],
])('the %s page fits a phone and a desktop', async (name, url) => {
  for (const width of [390, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    expect((await page.goto(url))?.status()).toBe(200);
    await checkLayout(page, `site-${name}-${width}`);
  }
  expect(await page.pageErrors()).toEqual([]);
});

test.each([1280, 1360])(
  'at %i pixels, the home page shows its first example whole and links the repository',
  async (width) => {
    await page.setViewportSize({ width, height: 900 });
    await page.goto('.');
    await checkLayout(page, `site-home-${width}`);
    const example = page.locator('main pre').first();
    const frame = (await example.boundingBox()) ?? expect.fail('the example is not visible');
    const lines = await Promise.all((await example.locator('.line').all()).map((line) => line.boundingBox()));
    const lineEnds = lines.flatMap((line) => (line === null ? [] : line.x + line.width));
    expect(lineEnds).not.toEqual([]);
    expect(Math.max(...lineEnds)).toBeLessThan(frame.x + frame.width);
    const link = await page.locator('.VPNavBar').getByRole('link', { name: 'GitHub' }).getAttribute('href');
    expect(link).toMatch(/^https:\/\/github\.com\/[\w-]+\/quorate$/u);
  },
);

test('the API reference starts with connect and Db', async () => {
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.goto('api/quorate-kv/');
  const listed = await page.locator('main td:first-child').allInnerTexts();
  expect(listed.slice(0, 2)).toEqual(['connect', 'Db']);
  const sidebar = await page.locator('.VPSidebar a:visible').allInnerTexts();
  expect(sidebar.slice(0, 3)).toEqual(['quorate-kv', 'connect', 'Db']);
});

test.each([
  ['quorate-kv', 'connect', 'Connects to a cluster and returns a client.'],
  ['quorate-kv', 'json', 'Returns a codec that stores values as JSON.'],
  ['quorate-kv/msgpack', 'msgpack', 'Returns a codec that stores values as MessagePack.'],
])('the index of %s describes %s by its ordinary overload', async (entry, name, summary) => {
  await page.goto(`api/${entry}/`);
  const row = page.locator('main tr', { has: page.getByRole('link', { name, exact: true }) });
  expect(await row.innerText()).toContain(summary);
});

test('no example of a guide scrolls sideways at 1360 pixels', async () => {
  await page.setViewportSize({ width: 1360, height: 900 });
  const scrolling: string[] = [];
  for (const guide of paths('docs/guide')) {
    expect((await page.goto(guide.replace(/md$/u, 'html')))?.status()).toBe(200);
    const blocks = await page.evaluate<string[]>(`[...document.querySelectorAll('main pre')]
      .filter((pre) => pre.scrollWidth > pre.clientWidth).map((pre) => pre.textContent)`);
    scrolling.push(...blocks.map((block) => `${guide}: ${block}`));
  }
  expect(scrolling).toEqual([]);
});

test.each([390, 1280, 1440])(
  'no block of the command reference scrolls sideways at %i pixels',
  async (width) => {
    await page.setViewportSize({ width, height: 900 });
    await page.goto('docs/reference/commands.html');
    await checkLayout(page, `site-commands-${width}`);
    const overflows = await page.evaluate(
      '[...new Set([...document.querySelectorAll("main pre")].map((pre) => pre.scrollWidth - pre.clientWidth))]',
    );
    expect(overflows).toEqual([0]);
  },
);
