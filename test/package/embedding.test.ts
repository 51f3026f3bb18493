/**
 * `quorate-kv/testing` and `quorate-kv/server` as they are installed, in the usual test runners.
 * @module-tag long
 */
import { symlink } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { freePorts } from '../support/harness/free-ports.ts';
import { type InstalledPackage, installPackage } from '../support/installed-package.ts';
import { JEST, passedTestsIn, TEST_RUNNERS } from '../support/installed-runners.ts';
import { runVitest } from '../support/installed-vitest.ts';
import { ROOT, readText } from '../tidy/repository.ts';

function examplesOf(page: string): readonly string[] {
  return [...readText(page).matchAll(/```[jt]s\n([\s\S]*?)```/gu)].map(([, code = '']) => code);
}

const [IN_VITEST = '', IN_JEST = '', IN_NODE = '', ...LATER] = examplesOf('docs/guide/testing.md');

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage();
  await installed.run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', JEST]);
  await symlink(path.join(ROOT, 'node_modules/vitest'), path.join(installed.dir, 'node_modules/vitest'));
});

afterAll(async () => {
  await installed[Symbol.asyncDispose]();
});

test.each(['threads', 'forks'])('the example for vitest passes in parallel %s', async (pool) => {
  for (const name of ['a', 'b']) await installed.write(`${name}.vitest.test.ts`, IN_VITEST);
  const args = ['.vitest.', `--pool=${pool}`, '--maxWorkers=2', '--testTimeout=30000'];
  expect(await runVitest(installed, args)).toMatchObject({ success: true, numPassedTests: 2 });
});

test('the example for Jest passes with fake timers, and Jest exits by itself', async () => {
  for (const name of ['a', 'b']) await installed.write(`${name}.jest.test.cjs`, IN_JEST);
  const config = {
    testRegex: 'jest\\.test\\.cjs$',
    testTimeout: 30_000,
    fakeTimers: { enableGlobally: true },
  };
  const args = ['--runInBand', '--json', `--config=${JSON.stringify(config)}`];
  const output = await installed.run('node_modules/.bin/jest', args);
  expect(JSON.parse(output)).toMatchObject({ success: true, numPassedTests: 2 });
});

test('the example for the test runner of Node.js passes', async () => {
  await installed.write('faults.mjs', IN_NODE);
  expect(await installed.run('node', ['--test-reporter=tap', 'faults.mjs'])).toContain('# pass 1');
});

test.for(TEST_RUNNERS)(
  'the examples of links, chaos and advanceTime pass in %s',
  { timeout: 180_000 },
  async (runner) => {
    const examples = LATER.filter((code) => code.includes('startTestCluster'));
    expect(await passedTestsIn(runner, installed, examples)).toBe(3);
  },
);

test('the examples of docs/guide/embedding.md print what their comments say', async () => {
  const ports = [...(await freePorts(3))];
  for (const example of examplesOf('docs/guide/embedding.md')) {
    await installed.write(
      'embedded.mjs',
      example.replaceAll(/:74\d1'/gu, () => `:${ports.pop()}'`),
    );
    const comments = [...example.matchAll(/; \/\/ (.+)$/gmu)].map(([, text]) => `${text}\n`);
    expect(await installed.run('node', ['embedded.mjs'])).toBe(comments.join(''));
  }
});

test('nodes serve the console, print nothing, change nothing global, and let the process end', async () => {
  const program = `
    const assert = require('node:assert/strict');
    const { get } = require('node:http');
    const v8 = require('node:v8');
    const { startNode } = require('quorate-kv/server');
    const { startTestCluster } = require('quorate-kv/testing');
    const load = (url) => new Promise((resolve) => get(url, { agent: false, headers: { accept: 'text/html' } }, (response) =>
      response.resume().on('end', () => resolve(response.statusCode + ' ' + response.headers['content-type']))));
    // The tag of cached code changes with the flags of V8.
    const globals = () => [process.eventNames().map((name) => [name, process.listenerCount(name)]), Object.keys(globalThis), v8.cachedDataVersionTag()];
    process.stderr.write = (line) => process.stdout.write(line);
    (async () => {
      const before = globals();
      const cluster = await startTestCluster({ nodes: 3 });
      const node = await startNode({ id: 'a', data: 'console-data', port: 0 });
      await cluster.killLeader();
      await cluster.heal();
      for (const { consoleUrl } of [node, cluster.nodes[0]]) {
        assert.match(await load(consoleUrl), /^200 text.html/);
        assert.match(await load(consoleUrl + 'console/page.js'), /^200 text.javascript/);
      }
      assert.deepEqual(globals(), before);
      await Promise.all([cluster.close(), node.stop()]);
      assert.deepEqual(process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout'), []);
      console.log('done');
    })();`;
  await installed.write('quiet.cjs', program);
  expect(await installed.run('node', ['quiet.cjs'])).toBe('done\n');
});
