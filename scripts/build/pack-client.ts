/**
 * Makes the package `quorate-kv-client` from `dist/`: `npm run pack:client [-- DIRECTORY]`. Prints the name
 * of the file.
 *
 * It has the SDK alone, with all libraries but ws bundled. As a dependency, msgpackr would install a native
 * module that the SDK does not use. The entry points for Node.js and for browsers share their chunks, so the
 * code is there once for each module format.
 *
 * `quorate-kv` has its own copy of the SDK, so that each package can be installed from one file. The copies
 * work together because errors are recognized by a shared symbol, and the declarations have no `#private`.
 */
import { execFileSync } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { transform } from 'esbuild';

import { STORES, SUBPATH_DIRECTORIES } from './client-subpaths.ts';
import { bundle, licensesOf, ROOT } from './licensed-bundle.ts';
import { publicDeclarations } from './public-declarations.ts';

const NAME = 'quorate-kv-client';
/** As paths in `dist/client`, without their extension. */
const ENTRIES = ['index', 'index.browser', ...SUBPATH_DIRECTORIES.map((name) => `${name}/index`)];
const SUBPATHS = SUBPATH_DIRECTORIES.map((name) => path.basename(name));
const GUIDES = [
  'sdk',
  'keys',
  'codecs',
  'transactions',
  'data-modeling',
  'watches',
  'leases',
  'locks',
  'leader-election',
  'queues',
  'cron',
  'error-handling',
  'tracing',
  'redis',
  'runtimes',
];
const PAGES = [...GUIDES.map((name) => `docs/guide/${name}.md`), 'docs/reference/errors.md'];
const EXAMPLES = ['examples/service/tracing.ts'];
/** The code is not minified, because Node.js prints the source line and the stack of an uncaught error. */
const TARGET = 'node26';

const destination = path.resolve(process.argv[2] ?? '.');
const dir = await mkdtemp(path.join(tmpdir(), `${NAME}-`));
try {
  await writeCode();
  await copyTypes();
  await writePages();
  for (const file of EXAMPLES) await write(file, withOwnName(await read(file)));
  await writeManifest();
  await mkdir(destination, { recursive: true });
  execFileSync('npm', ['pack', '--silent', '--pack-destination', destination], {
    cwd: dir,
    stdio: 'inherit',
  });
} finally {
  await rm(dir, { recursive: true, force: true });
}

async function writeCode() {
  const { files, inputs } = await bundle({
    target: TARGET,
    entryPoints: ENTRIES.map((entry) => `dist/client/${entry}.js`),
    outdir: path.join(dir, 'dist/client'),
    bundle: true,
    // The bundler numbers functions and classes that have the same name.
    keepNames: true,
    splitting: true,
    format: 'esm',
    platform: 'neutral',
    external: ['node:*', 'ws', ...STORES],
  });
  await write('dist/licenses.txt', await licensesOf(inputs));
  // esbuild splits only ES modules, so each of them is converted to CommonJS.
  for (const file of files) {
    const bundled = withOriginalClassNames(await readFile(file, 'utf8'));
    // The declarations already have the doc comments. The second pass restores the layout.
    const withoutComments = await transform(bundled, { minifyWhitespace: true });
    await writeFile(file, (await transform(withoutComments.code, { target: TARGET })).code);
    const { code } = await transform(withoutComments.code, {
      target: TARGET,
      format: 'cjs',
      platform: 'node',
    });
    const requiring = code.replaceAll(/(require\(\s*"\.[^"]+)\.js"/gu, '$1.cjs"');
    await writeFile(file.replace(/js$/u, 'cjs'), requiring);
  }
}

/**
 * The bundler writes a class that refers to itself as `var Db = class _Db`. Stack traces show the inner name,
 * even with `keepNames`, so this restores the declaration `class Db`.
 */
function withOriginalClassNames(code: string): string {
  const expression = /^var (\w+) = class _\1\b/gmu;
  const renamed = new Set([...code.matchAll(expression)].map(([, name]) => `_${name}`));
  return code
    .replaceAll(expression, 'class $1')
    .replaceAll(/\b_\w+/gu, (name) => (renamed.has(name) ? name.slice(1) : name));
}

/** Copies the declarations of the entry points, and those that they refer to. */
async function copyTypes() {
  const entries = ENTRIES.map((entry) => `dist/client/${entry}.d.ts`);
  for (const { file, text } of publicDeclarations(ROOT, entries)) await write(file, withOwnName(text));
  for (const name of ['.', ...SUBPATH_DIRECTORIES]) {
    const file = path.join('dist/client', name, 'index.d.cts');
    await write(file, await read(file));
  }
}

/** A link to a page that only the main package has becomes the text of the link. */
async function writePages() {
  await cp(path.join(ROOT, 'LICENSE'), path.join(dir, 'LICENSE'));
  await write(
    'README.md',
    await read('scripts/build/client-package.md').then((text) => text.replaceAll('](../../', '](')),
  );
  for (const page of PAGES) {
    const text = (await read(page)).replaceAll(
      /\[([^\][]+)\]\((?!\w+:|#)([^)#\s]+)[^)\s]*\)/gu,
      (link, label, target) =>
        [...PAGES, ...EXAMPLES].includes(path.posix.join(path.posix.dirname(page), target)) ? link : label,
    );
    await write(page, withOwnName(text));
  }
}

async function writeManifest() {
  const main = JSON.parse(await read('package.json'));
  const shared = [
    'version',
    'keywords',
    'homepage',
    'repository',
    'bugs',
    'license',
    'type',
    'sideEffects',
    'engines',
    'main',
    'types',
  ];
  const manifest = {
    name: NAME,
    description:
      'The client of Quorate, a replicated key-value store. It has no server and no native module.',
    ...pick(main, shared),
    typesVersions: { '*': pick(main.typesVersions['*'], SUBPATHS) },
    exports: pick(main.exports, ['.', ...SUBPATHS.map((name) => `./${name}`), './package.json']),
    dependencies: { ws: main.dependencies.ws },
    peerDependencies: pick(main.peerDependencies, STORES),
    peerDependenciesMeta: pick(main.peerDependenciesMeta, STORES),
  };
  await write('package.json', `${JSON.stringify(manifest, null, 2)}\n`);
}

function pick(object: Readonly<Record<string, unknown>>, fields: readonly string[]) {
  return Object.fromEntries(fields.map((field) => [field, object[field]]));
}

/** Makes examples import the SDK from this package. */
function withOwnName(text: string) {
  const imports = new RegExp(
    String.raw`(from |require\(|import\()'quorate-kv(/(?:${SUBPATHS.join('|')}))?'`,
    'gu',
  );
  return text.replaceAll(imports, `$1'${NAME}$2'`);
}

/** Reads a file of the repository. */
async function read(file: string) {
  return await readFile(path.join(ROOT, file), 'utf8');
}

/** Writes a file of the package. */
async function write(file: string, text: string) {
  await mkdir(path.dirname(path.join(dir, file)), { recursive: true });
  await writeFile(path.join(dir, file), text);
}
