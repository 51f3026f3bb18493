import { readFileSync } from 'node:fs';
import { mkdir, readFile, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { startDemo } from '../support/demo.ts';
import { examplesIn, type InstalledPackage, installPackage } from '../support/installed-package.ts';
import { listOfPackages } from '../support/list-of-packages.ts';
import { record } from '../tidy/manifest.ts';
import { brokenLinksIn } from '../tidy/references.ts';
import { ROOT, readText } from '../tidy/repository.ts';

const SHIPPED = [
  /^(?:package\.json|README\.md|LICENSE|CHANGELOG\.md|SECURITY\.md)$/u,
  /^dist\/[\w./-]+\.(?:m?js|d\.ts|cjs|d\.cts|html|css|svg)$/u,
  /^dist\/(?:licenses\.txt|bin\/package\.json)$/u,
  /^docs\/[\w./-]+\.(?:md|svg|png)$/u,
  /^(?:cluster|examples)\/[\w./-]+$/u,
  /^docs\/reference\/openapi\.json$/u,
];

/** npm resolves the README's links in the repository, where test/tidy checks them. */
const README_LINK_FOR_CONTRIBUTORS = /^README\.md:\d+: (?:docs\/internals\/|src\/|CONTRIBUTING\.md)/u;

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage();
  // A dependency of `@grpc/grpc-js` brings the types of Node.js. The tests of types decide whether those are
  // present.
  await rm(path.join(installed.dir, 'node_modules/@types'), { recursive: true });
});

afterAll(async () => {
  await installed[Symbol.asyncDispose]();
});

test('the package contains only files that are executed or read', () => {
  expect(installed.files.filter((name) => !SHIPPED.some((pattern) => pattern.test(name)))).toEqual([]);
  const wanted = [
    'dist/console/page.js',
    'dist/bin/quorate.js',
    'dist/client/index.js',
    'dist/client/index.browser.js',
    'LICENSE',
  ];
  expect(wanted.filter((name) => !installed.files.includes(name))).toEqual([]);
});

/** A real node must not contain any code that injects faults. */
test('the package contains no tests, mutants or failpoints', async () => {
  const named = /(?:^|[/.-])(?:tests?|fixtures?|planted|failpoints?|mock)(?:[/.-]|$)/iu;
  expect(installed.files.filter((name) => named.test(name))).toEqual([]);
  const run = installed.files.filter((name) => /\.m?js$/u.test(name));
  expect(run.length).toBeGreaterThan(100);
  const telling = /failpoint|planted|QUORATE_TEST|crashAt|machine-faults|from 'vitest'|from '[^']*\/test\//iu;
  const dir = path.join(installed.dir, 'node_modules/quorate-kv');
  const texts = await Promise.all(
    run.map(async (name) => [name, await readFile(path.join(dir, name), 'utf8')]),
  );
  expect(texts.filter(([, text = '']) => telling.test(text)).map(([name]) => name)).toEqual([]);
});

test('the package has no internal documents, and its pages link only to what it has', () => {
  expect(installed.files.filter((name) => /decisions|architecture|CONTRIBUTING/u.test(name))).toEqual([]);
  const broken = brokenLinksIn(path.join(installed.dir, 'node_modules/quorate-kv'), installed.files);
  expect(broken.filter((link) => !README_LINK_FOR_CONTRIBUTORS.test(link))).toEqual([]);
});

test('each bundle ends with the licenses of the packages in it, and names no source map', () => {
  const dir = path.join(installed.dir, 'node_modules/quorate-kv');
  const licensed = new Set<string>();
  for (const name of installed.files.filter((each) => /\.(?:[cm]?js|css)$/u.test(each))) {
    const [code = '', licenses = ''] = readFileSync(path.join(dir, name), 'utf8').split(
      '/*! This file contains:',
    );
    // esbuild begins the code of each input with its path, unless it minifies.
    const inputs = [...code.matchAll(/^\/\/ .*node_modules\/((?:@[^/]+\/)?[^/]+)/gmu)].map(
      ([, each]) => each,
    );
    expect(
      inputs.filter((each) => !licenses.includes(`\n${each} `)),
      name,
    ).toEqual([]);
    expect(code.includes('sourceMappingURL'), name).toBe(false);
    if (/Permission is hereby granted|Redistribution/u.test(licenses)) licensed.add(name);
  }
  const bundles = [
    'bin/main-client.js',
    'console/page.js',
    'console/style.css',
    'client/index.cjs',
    'client/index.browser.cjs',
  ];
  expect(bundles.filter((name) => !licensed.has(`dist/${name}`))).toEqual([]);
});

test('the list of packages of a release contains dependencies and bundled packages, and no tools', async () => {
  const list = record(JSON.parse(await listOfPackages(ROOT)));
  const components = Array.isArray(list['components']) ? list['components'].map(record) : [];
  const names = new Set(components.map(({ name }) => name));
  const { dependencies, devDependencies } = record(JSON.parse(readText('package.json')));
  const licenses = await readFile(path.join(ROOT, 'dist/licenses.txt'), 'utf8');
  const bundled = Object.keys(record(devDependencies)).filter((name) => licenses.includes(`${name} `));
  // A package that reads the input of clients belongs into `dependencies`, where a user's `npm audit` sees
  // it.
  expect(bundled).toEqual(['@peculiar/asn1-schema', '@peculiar/asn1-x509', 'asn1js', 'shlex', 'uplot']);
  expect([...Object.keys(record(dependencies)), ...bundled].filter((name) => !names.has(name))).toEqual([]);
  expect(['vitest', 'typescript', 'esbuild'].filter((name) => names.has(name))).toEqual([]);
});

test('publint reports no problem', async () => {
  const pkgDir = path.join(installed.dir, 'node_modules/quorate-kv');
  const { messages, pkg } = await publint({ pkgDir, pack: false, strict: true });
  expect(messages.map((message) => formatMessage(message, pkg))).toEqual([]);
});

test('only the public entry points can be imported', async () => {
  const entries = [
    'quorate-kv',
    'quorate-kv/server',
    'quorate-kv/testing',
    'quorate-kv/import',
    'quorate-kv/msgpack',
    'quorate-kv/package.json',
  ];
  const hidden = [
    'quorate-kv/client',
    'quorate-kv/wire',
    'quorate-kv/simulator',
    'quorate-kv/dist/client/index.js',
    'quorate-kv/src/client/index.ts',
  ];
  await installed.write(
    'resolve.mjs',
    `const tell = async (name) => {
       const options = name.endsWith('.json') ? { with: { type: 'json' } } : {};
       return await import(name, options).then(() => 'ok', (error) => error.code);
     };
     console.log(JSON.stringify(await Promise.all(${JSON.stringify([...entries, ...hidden])}.map(tell))));`,
  );
  const responses: unknown = JSON.parse(await installed.run('node', ['--no-warnings', 'resolve.mjs']));
  expect(responses).toEqual([
    ...entries.map(() => 'ok'),
    ...hidden.map(() => 'ERR_PACKAGE_PATH_NOT_EXPORTED'),
  ]);
});

test('the installed command prints its version', async () => {
  const { version } = record(JSON.parse(readText('package.json')));
  expect(await installed.run('node_modules/.bin/quorate', ['--version'])).toBe(`${String(version)}\n`);
});

test('the examples of README.md print what their comments say, in JavaScript and in TypeScript', async () => {
  await using demo = await startDemo('node_modules/.bin/quorate', installed.dir);
  const examples = (await examplesIn('README.md', demo.endpoints)).join('\n');
  // Deletes all keys first, so that the second run does not find those of the first one.
  const program = examples.replace(
    /^const db = .*$/mu,
    '$&\nawait db.delete({ all: true, includeInternal: true });',
  );
  const comments = [...program.matchAll(/(?:^|\s)\/\/ (.+)$/gmu)].map(([, text]) => text);
  for (const output of await outputsOf(program)) expect(output.trimEnd().split('\n')).toEqual(comments);
});

/** Returns the output of a program as JavaScript, and after it was compiled from TypeScript. */
async function outputsOf(program: string): Promise<readonly string[]> {
  await installed.write('example.mjs', program);
  const asJavaScript = await installed.run('node', ['example.mjs']);

  // Compiled without the types of Node.js and with checks of the package's declarations, as for a browser
  // program.
  await installed.write('typed.ts', program);
  const compilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    types: [],
    lib: ['es2022', 'dom'],
    target: 'es2022',
    module: 'nodenext',
    outDir: 'out',
  };
  await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['typed.ts'] }));
  await installed.run(path.join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.']);
  return [asJavaScript, await installed.run('node', ['out/typed.js'])];
}

/**
 * The options of `tsc` by version of TypeScript. Version 7 no longer has `node10`, which version 5 uses for
 * `commonjs`.
 */
const CONSUMERS = [
  ['own', { module: 'commonjs' }],
  ['own', { module: 'node16' }],
  ['own', { module: 'nodenext' }],
  ['own', { module: 'esnext', moduleResolution: 'bundler' }],
  ['5.9.3', { module: 'commonjs', moduleResolution: 'node10' }],
] as const;

test('applications that are compiled to CommonJS or to modules find the types in the usual configurations', {
  tags: ['long'],
}, async () => {
  const program = `
    import { connect, QuorateError, type Db } from 'quorate-kv';
    import { startNode } from 'quorate-kv/server';
    import { msgpack } from 'quorate-kv/msgpack';
    import { startTestCluster } from 'quorate-kv/testing';
    export const parts: readonly unknown[] = [startNode({ id: 'a', data: 'a' }), startTestCluster, msgpack<Date>()];
    export async function open(): Promise<Db> {
      const db = await connect('quorate://127.0.0.1:1', { lazy: true });
      const { revision }: { readonly revision: number } = await db.put('a', 'b');
      throw new QuorateError('INTERNAL', String(revision));
    }`;
  await installed.write('consumer.cts', program);
  await installed.write('consumer.mts', program);
  await installed.run('npm', [
    'install',
    '--prefix',
    'old',
    '--prefer-offline',
    '--no-audit',
    'typescript@5.9.3',
  ]);
  for (const [version, modules] of CONSUMERS) {
    const compilerOptions = { ...modules, strict: true, target: 'es2022', types: ['node'], noEmit: true };
    const typeRoots = [path.join(ROOT, 'node_modules/@types')];
    const files = modules.module === 'commonjs' ? ['consumer.cts'] : ['consumer.cts', 'consumer.mts'];
    await installed.write(
      'tsconfig.json',
      JSON.stringify({ compilerOptions: { ...compilerOptions, typeRoots }, files }),
    );
    const tsc = version === 'own' ? path.join(ROOT, 'node_modules/.bin/tsc') : 'old/node_modules/.bin/tsc';
    await installed.run(tsc, ['-p', '.']);
  }
  await installed.write(
    'required.cjs',
    `const { connect } = require('quorate-kv'); console.log(typeof connect);`,
  );
  // Jest cannot require ES modules, nor can Node with this flag.
  for (const condition of ['node', 'browser']) {
    const flags = ['--no-warnings', '--no-experimental-require-module', `--conditions=${condition}`];
    expect(await installed.run('node', [...flags, 'required.cjs'])).toBe('function\n');
  }
});

test('the types of an embedded node require those of Node.js, and no others', {
  tags: ['long'],
}, async () => {
  const types = path.join(installed.dir, 'node_modules/@types');
  await mkdir(types, { recursive: true });
  await symlink(path.join(ROOT, 'node_modules/@types/node'), path.join(types, 'node'));
  await installed.write(
    'server.ts',
    `export * from 'quorate-kv/server';\nexport * from 'quorate-kv/testing';`,
  );
  const compilerOptions = {
    strict: true,
    skipLibCheck: false,
    types: ['node'],
    module: 'nodenext',
    noEmit: true,
  };
  await installed.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['server.ts'] }));
  await installed.run(path.join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.']);
});
