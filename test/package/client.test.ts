/**
 * The package `quorate-kv-client`, alone and beside `quorate-kv`.
 * @module-tag long
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cp, readdir, readFile, symlink } from 'node:fs/promises';
import path from 'node:path';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { startDemo } from '../support/demo.ts';
import { run } from '../support/engine/command.ts';
import {
  examplesIn,
  type InstalledPackage,
  installBothPackages,
  installClient,
} from '../support/installed-package.ts';
import { CLIENT, listOfPackages } from '../support/list-of-packages.ts';
import { record } from '../tidy/manifest.ts';
import { brokenLinksIn } from '../tidy/references.ts';
import { paths, ROOT } from '../tidy/repository.ts';

const TSC = path.join(ROOT, 'node_modules/.bin/tsc');

let installed: InstalledPackage;
let pkgDir = '';

beforeAll(async () => {
  installed = await installClient();
  pkgDir = path.join(installed.dir, 'node_modules/quorate-kv-client');
});

afterAll(async () => {
  await installed[Symbol.asyncDispose]();
});

test('it installs two packages, no native module, and less than 2.9 MB', async () => {
  const modules = path.join(installed.dir, 'node_modules');
  expect((await readdir(modules)).filter((name) => !name.startsWith('.'))).toEqual([
    'quorate-kv-client',
    'ws',
  ]);
  expect(
    (await readdir(modules, { recursive: true })).filter((name) => /\.(?:node|gyp|map)$/u.test(name)),
  ).toEqual([]);
  const bytesOnDisk = Number.parseInt(await installed.run('du', ['-sk', modules]), 10) * 1024;
  process.stdout.write(`quorate-kv-client: ${(bytesOnDisk / 1e6).toFixed(2)} MB on disk\n`);
  // The package has the code once per module format, and does not minify it so that uncaught errors are
  // readable. The limit is about a tenth above the actual size, so that it catches only accidents.
  expect(bytesOnDisk).toBeLessThan(2.9e6);
});

test('publint reports no problem, and no link is dead', async () => {
  const { messages, pkg } = await publint({ pkgDir, pack: false, strict: true });
  expect(messages.map((message) => formatMessage(message, pkg))).toEqual([]);
  expect(brokenLinksIn(pkgDir, installed.files)).toEqual([]);
});

test('the code of msgpackr comes with its license, and the list of packages names it', async () => {
  const code = installed.files.filter((name) => /\.c?js$/u.test(name));
  const texts = await Promise.all(code.map(async (name) => await readFile(path.join(pkgDir, name), 'utf8')));
  const withMsgpackr = texts.filter((text) => text.includes('MessagePack data'));
  expect(withMsgpackr.length).toBeGreaterThanOrEqual(2);
  expect(
    withMsgpackr.filter((text) => !/msgpackr \d.*Permission is hereby granted/su.test(text)),
  ).toHaveLength(0);
  const licenses = await readFile(path.join(pkgDir, 'dist/licenses.txt'), 'utf8');
  const bundled = [...licenses.matchAll(/^(\S+) \d+\.\d+\.\d+$/gmu)].map(([, name]) => name);
  const { components } = record(JSON.parse(await listOfPackages(ROOT, CLIENT)));
  expect(components).toMatchObject([...bundled, 'ws'].map((name) => ({ name })));
});

test('the example of its README runs', async () => {
  await using demo = await startDemo(path.join(ROOT, 'dist/bin/quorate.js'), installed.dir);
  await installed.write(
    'example.mjs',
    (await examplesIn('scripts/build/client-package.md', demo.endpoints)).join('\n'),
  );
  expect(await installed.run('node', ['example.mjs'])).toBe('hello\n');
});

test.each([
  ['an ES module', 'uncaught.mjs', "import { connect } from 'quorate-kv-client';"],
  ['CommonJS', 'uncaught.cjs', "const { connect } = require('quorate-kv-client');"],
])('an uncaught error in %s prints readable source and stack', async (_, file, load) => {
  async function crashWith(call: string): Promise<string> {
    await installed.write(
      file,
      `${load}\nconnect('quorate://127.0.0.1:1', { lazy: true }).then((db) => ${call});`,
    );
    const { status, stderr } = spawnSync(process.execPath, [file], { cwd: installed.dir, encoding: 'utf8' });
    expect(status).toBe(1);
    return stderr;
  }
  // Node.js quotes our source only for a synchronous error, because a rejected call reports a copy.
  const [, source] = (await crashWith('db.withTimeout(-1)')).split('\n');
  expect(source).toMatch(/^ +return .*(?:new QuorateError|errorWithHint)\(.*\bmessage\b.*;$/u);
  const stderr = await crashWith("db.put('a', 'b', { ttlMs: -1 })");
  expect(stderr).toMatch(/^QuorateError: ttlMs must be/mu);
  expect(stderr).toMatch(/at checkKeyTtl .*at toPutFields .*at Db\.put /su);
});

test('its types are complete, for modules and for CommonJS, without those of Node.js', async () => {
  const program = `
    import { connect, QuorateError, type Db } from 'quorate-kv-client';
    import { msgpack } from 'quorate-kv-client/msgpack';
    export async function open(): Promise<Db> {
      const db = await connect('quorate://127.0.0.1:1');
      const at: Date | undefined = (await db.withCodec(msgpack<Date>()).get('a'))?.value;
      throw new QuorateError('INTERNAL', String(at));
    }`;
  const files = ['consumer.cts', 'consumer.mts'];
  for (const file of files) await installed.write(file, program);
  for (const modules of [{ module: 'node16' }, { module: 'preserve', customConditions: ['browser'] }]) {
    const compilerOptions = {
      ...modules,
      strict: true,
      skipLibCheck: false,
      types: [],
      target: 'es2022',
      noEmit: true,
    };
    await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, files }));
    await installed.run(TSC, ['-p', '.']);
  }
});

test('errors, objects and types of both packages work together, on a test cluster', async () => {
  await using both = await installBothPackages();
  await both.write(
    'mixed.ts',
    `import * as main from 'quorate-kv';
     import { startTestCluster } from 'quorate-kv/testing';
     import * as small from 'quorate-kv-client';

     await using cluster = await startTestCluster({ nodes: 1 });
     await using ofMain: small.Db = await main.connect(cluster.url);
     await using ofSmall: main.Db = await small.connect(cluster.url);
     await using lease = await ofMain.lease({ ttlMs: 60_000 });
     const lock = await ofMain.lock('a');
     await ofSmall.withCodec(main.json()).put('a', 1, { lease, fence: lock });
     await lock.release();
     for (const db of [ofMain, ofSmall]) {
       const error: unknown = await db.put('a', '', { fence: lock }).catch((thrown: unknown) => thrown);
       if (!main.QuorateError.is(error)) throw error;
       const typed: small.QuorateError = error;
       console.log(typed.code, error instanceof main.QuorateError, error instanceof small.QuorateError);
     }`,
  );
  const typeRoots = [path.join(ROOT, 'node_modules/@types')];
  const compilerOptions = { strict: true, module: 'nodenext', target: 'es2022', types: ['node'], typeRoots };
  await both.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['mixed.ts'] }));
  await both.run(TSC, ['-p', '.']);
  expect(await both.run('node', ['mixed.js'])).toBe('FENCED true true\n'.repeat(2));
});

test('npm pack builds first, and leaves out what an earlier build has left', async () => {
  // In a copy, because other tests use `dist/` meanwhile.
  const copy = path.join(installed.dir, 'clone');
  for (const file of paths().filter((name) => !name.startsWith('test/'))) {
    await cp(path.join(ROOT, file), path.join(copy, file));
  }
  await symlink(path.join(ROOT, 'node_modules'), path.join(copy, 'node_modules'));
  await installed.write('clone/dist/stale.js', '');
  const packed = await run('npm', ['pack', '--silent'], { cwd: copy });
  const files = execFileSync('tar', ['-tf', packed.trim()], { cwd: copy, encoding: 'utf8' }).split('\n');
  expect(files).toContain('package/dist/bin/quorate.js');
  expect(files).not.toContain('package/dist/stale.js');
});
