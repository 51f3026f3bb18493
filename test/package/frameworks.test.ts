/**
 * Compiles and runs docs/guide/frameworks.md.
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, expect, onTestFinished, test } from 'vitest';

import { connect, type Db } from '../../src/client/index.ts';
import { startDemo } from '../support/demo.ts';
import { type InstalledPackage, installPackage } from '../support/installed-package.ts';
import { newestReleases } from '../support/store-libraries.ts';
import { ROOT, readText } from '../tidy/repository.ts';

const LIBRARIES = newestReleases([
  '@fastify/cookie@11.1.6',
  '@fastify/session@11.2.2',
  '@nestjs/common@12.9.0',
  '@nestjs/core@12.9.0',
  '@nestjs/platform-express@12.9.0',
  '@types/express-session@1.19.0',
  'express-rate-limit@8.7.6',
  'express-session@1.19.0',
  'fastify@5.12.10',
  'vite@8.4.6',
]);
const BLOCKS = readText('docs/guide/frameworks.md').matchAll(/```ts\n(.*?)```/gsu);
/** The names of the blocks, in order. */
const MODULES = ['reports', 'fastify', 'nest', 'background'];
const FILES = new Map([...BLOCKS].map(([, code = ''], index) => [`${MODULES[index]}.ts`, code]));

let installed: InstalledPackage;
let endpoints = '';

beforeAll(async () => {
  installed = await installPackage();
  return () => installed[Symbol.asyncDispose]();
});

beforeAll(async () => {
  await installed.run('npm', [
    'install',
    '--no-engine-strict',
    '--no-audit',
    '--ignore-scripts',
    ...LIBRARIES,
  ]);
  for (const [file, code] of FILES) await installed.write(file, code);
  const compilerOptions = {
    strict: true,
    skipLibCheck: true,
    experimentalDecorators: true,
    types: ['node'],
    target: 'es2022',
    module: 'nodenext',
    outDir: 'out',
  };
  await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, files: [...FILES.keys()] }));
  await installed.run(path.join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.']);
  const demo = await startDemo('node_modules/.bin/quorate', installed.dir);
  endpoints = `quorate://${demo.endpoints.join(',')}`;
  return () => demo[Symbol.asyncDispose]();
}, 180_000);

/** Runs a program until the test ends. Resolves when it has printed its URL. */
async function startServer(file: string) {
  const child = spawn(process.execPath, [file], {
    cwd: installed.dir,
    env: { ...process.env, QUORATE_ENDPOINTS: endpoints, PORT: '0', SESSION_SECRET: 's'.repeat(32) },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  for await (const line of createInterface(child.stdout)) {
    if (line.startsWith('http://')) return { child, url: line };
  }
  throw new Error(`${file} exited without printing its URL`);
}

async function nextReport(db: Db): Promise<string | undefined> {
  for await (const _ of db.watch('reports/last')) break;
  return (await db.get('reports/last'))?.text();
}

test.for(['fastify', 'nest'])('two %s servers share sessions, a rate limit and a schedule', async (name) => {
  await using db = await connect(endpoints);
  await db.delete({ all: true, includeInternal: true });
  const first = await startServer(`out/${name}.js`);
  await nextReport(db);
  const second = await startServer(`out/${name}.js`);

  const login = await fetch(`${first.url}/visits`);
  expect(await login.text()).toBe('1');
  const headers = { cookie: login.headers.get('set-cookie')?.split(';')[0] ?? '' };
  const visit = async ({ url }: { url: string }) => {
    const response = await fetch(`${url}/visits`, { headers });
    return { status: response.status, text: await response.text() };
  };
  expect([await visit(second), await visit(first)]).toMatchObject([{ text: '2' }, { text: '3' }]);
  const burst = await Promise.all(Array.from({ length: 50 }, () => [first, second].map(visit)).flat());
  expect(burst.map(({ status }) => status).filter((status) => status !== 200)).toEqual([429, 429, 429]);

  const writers = [await nextReport(db), await nextReport(db)];
  expect(new Set(writers)).toEqual(new Set([first, second].map(({ child }) => `written by ${child.pid}`)));
  for (const { child } of [first, second]) {
    await nextReport(db);
    child.kill('SIGTERM');
    await once(child, 'exit');
  }
  expect(await db.count({ prefix: '~queue/reports#worker/' })).toBe(0);
});

test('after each of four edits under Vite, only the newest code works on jobs', async () => {
  await using db = await connect(endpoints);
  await db.delete({ all: true, includeInternal: true });
  await installed.write(
    'dev.mjs',
    `import { createServer } from 'vite';
    const vite = await (await createServer({ server: { port: 0 } })).listen();
    await vite.environments.ssr.runner.import('/background.ts');
    console.log(vite.resolvedUrls.local[0]);`,
  );
  await startServer('dev.mjs');
  await nextReport(db);
  for (const edit of ['edit 1', 'edit 2', 'edit 3', 'edit 4']) {
    await installed.write('reports.ts', FILES.get('reports.ts')?.replace('written', edit) ?? '');
    await expect.poll(() => nextReport(db), { timeout: 20_000 }).toContain(edit);
  }
  await expect.poll(() => db.count({ prefix: '~queue/reports#worker/' }), { timeout: 20_000 }).toBe(1);
});
