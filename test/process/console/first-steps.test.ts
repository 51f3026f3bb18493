/**
 * Follows the README and Getting started in their written order, with the commands in those files.
 * @module-tag chromium
 * @module-tag linux
 */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

import { readText } from '../../tidy/repository.ts';
import { checkLayout, openBrowser, TOLERATES_ONE, waitForText } from './browser.ts';
import { CodeBlocks, type DemoShell, Reader } from './reader.ts';

const TUTORIAL = 'docs/guide/getting-started.md';
const CTRL_C = Buffer.from('\u0003');
const timeout = 240_000;

let browser: Browser;

beforeAll(async () => {
  browser = await openBrowser();
});

afterAll(() => browser.close());

test('the README and Getting started work as written', { timeout }, async () => {
  const reader = await Reader.inNewClone();
  const { shell, page } = await followReadme(reader, 3);
  await page.close();
  await shell.exit();
  await followTutorial(reader);
});

test('with five nodes, the README works, and the console URL outlives every node but the last', {
  tags: ['long'],
  timeout,
}, async () => {
  const { shell, page } = await followReadme(await Reader.inNewClone(), 5);
  await shell.type('kill n1 n2 n3 n4 n5');
  await shell.type('restart n4');
  await page.reload();
  await waitForText(page, '1 of 5', 'main');

  await shell.type('restart n1 n2 n3 n5');
  await shell.type('partition n2');
  await page.reload();
  await waitForText(page, /partition/iu, '.headline');
  await shell.exit();
});

test('the other configurations of Getting started serve', { tags: ['long'], timeout }, async () => {
  const reader = await Reader.inNewClone();
  const lines = readText(TUTORIAL).match(/^npx --no -- quorate demo .*/gmu) ?? [];
  expect(lines).not.toEqual([]);
  for (const line of lines) {
    const shell = await reader.startDemo(line);
    await shell.type('put a 1');
    await shell.exit();
  }
});

async function followReadme(reader: Reader, nodes: 3 | 5): Promise<{ shell: DemoShell; page: Page }> {
  const blocks = new CodeBlocks('README.md');
  const example = blocks.next();
  // The README uses a clone until the first release, and the installed package afterward.
  const [startThree = ''] = /npm start|npx quorate-kv demo/u.exec(blocks.next().join('\n')) ?? [];
  const [, startFive = ''] = /`([^`]* --nodes 5)`/u.exec(readText('README.md')) ?? [];
  // In a clone, npx finds the command only by its own name.
  const start = (nodes === 3 ? startThree : startFive).replace('npx quorate-kv', 'npx --no -- quorate');
  const shell = await reader.startDemo(start);

  const outputs: string[] = [];
  for (const line of blocks.next()) outputs.push(await shell.type(line));
  expect(outputs.at(-1)).toContain('hello');

  const page = await open(shell.consoleUrl);
  await waitForText(page, `${killedNodeIn(outputs)} is not reachable`, '#findings');
  await waitForText(page, `Lost contact with leader ${killedNodeIn(outputs)}`, '#events');
  await checkLayout(page, `readme-${nodes}-nodes`);

  const runExample = blocks.next().join('\n');
  // test/tidy checks that the example equals the file in the repository.
  await reader.save(runExample.replace('node ', ''), example);
  expect(await reader.run(runExample)).toBe(commentedOutputOf(example));
  // test/containers runs the last block.
  expect(blocks.remaining).toEqual([expect.stringMatching(/^npm run demo:partition/mu)]);
  return { shell, page };
}

async function followTutorial(reader: Reader): Promise<void> {
  const blocks = new CodeBlocks(TUTORIAL);
  const [start = ''] = blocks.next();
  const shell = await reader.startDemo(start);
  const page = await open(shell.consoleUrl);
  await waitForText(page, TOLERATES_ONE, '.headline');

  const outputs: string[] = [];
  for (const line of blocks.next()) {
    outputs.push(await shell.type(line.replace(/\bn1\b/u, () => killedNodeIn(outputs))));
    if (line.startsWith('kill')) await waitForText(page, '2 of 3 nodes available', '.headline');
  }
  expect(outputs.join('\n')).toMatch(/follower.*killed.*hello.*is not reachable.*is running again/su);
  await waitForText(page, TOLERATES_ONE, '.headline');
  await page.close();
  const help = await shell.type('help');
  expect(help).toMatch(/Commands:\s+kill .*\bput\b.*help --all/su);
  expect(help).not.toContain('compact');

  const commands = blocks.next();
  const results: string[] = [];
  for (const line of commands.slice(0, -1)) results.push(await reader.run(line));
  expect(results.join('\n')).toMatch(/red.*"value": ?"red".*alone/su);
  const watch = reader.start(commands.at(-1) ?? '');
  await watch.waitForStdout(/config\/color\s+red/u);
  await watch.writeInput(CTRL_C);
  await watch.ended;

  const program = blocks.next();
  const [, file = '', run = ''] = /program as `(.*?)`.*?run it with `(.*?)`/u.exec(readText(TUTORIAL)) ?? [];
  await reader.save(file, program);
  expect(await reader.run(run)).toBe(commentedOutputOf(program));
  await shell.exit();

  // These are alternatives to the first step, and have their own test.
  for (const line of blocks.next()) expect(line).toMatch(/^npx --no -- quorate demo /u);

  const ports = `--client 127.0.0.1:${reader.port} --peer 127.0.0.1:${reader.port + 1}`;
  const standalone = reader.start(`${blocks.next().join()} ${ports}`);
  await standalone.waitForStdout(/ready/iu);
  expect(await reader.run(run)).toBe(commentedOutputOf(program));
  await standalone.writeInput(CTRL_C);
  await standalone.ended;
  expect(blocks.remaining).toEqual([]);
}

async function open(url: string): Promise<Page> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  await page.goto(url);
  return page;
}

function killedNodeIn(outputs: readonly string[]): string {
  const id = /(n\d) killed; it was the leader/u.exec(outputs.join('\n'))?.[1];
  if (id === undefined) throw new Error('no step has killed the leader');
  return id;
}

/** Returns the output that the comments of a program promise. */
function commentedOutputOf(program: readonly string[]): string {
  return program.flatMap((line) => /; \/\/ (.+)/u.exec(line)?.[1] ?? []).join('\n');
}
