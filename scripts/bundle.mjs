/**
 * Called by `npm run build` after the compiler. Bundles the command line into few files instead of four hundred, so
 * that a node starts a fifth of a second sooner. Also bundles the dashboard, so that a busy node serves three files
 * instead of thirty.
 */
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { build } from 'esbuild';

import { loadWithRequire } from './support/load-with-require.mjs';
import { writeRequirable } from './support/requirable.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
/** @type {{ dependencies: Record<string, string> }} */
const { dependencies } = JSON.parse(await readFile(path.join(root, 'package.json'), 'utf8'));
const OUT = 'dist/bin';

// `quorate/server` is not bundled, so the modules that import protobufjs and bcryptjs get copies of them.
const libraries = await build({
  absWorkingDir: root,
  entryPoints: ['src/etcd/protobuf/wire.ts', 'src/server/logins/bcrypt-worker.ts'],
  outbase: 'src',
  outdir: 'dist',
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  sourcesContent: false,
  metafile: true,
  logLevel: 'warning',
});

/** @type {import('esbuild').BuildOptions & { metafile: true }} */
const COMMAND_LINE = {
  absWorkingDir: root,
  outdir: OUT,
  bundle: true,
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  sourcesContent: false,
  metafile: true,
  logLevel: 'warning',
};

// `start` and the other commands are ES modules in chunks, of which a command loads only those that it needs.
const programs = await build({
  ...COMMAND_LINE,
  entryPoints: ['dist/cli/main-start.js', 'dist/cli/main-all.js'],
  format: 'esm',
  outExtension: { '.js': '.mjs' },
  splitting: true,
  chunkNames: '[name]-[hash]',
  // Dependencies stay separate packages, so that users receive their fixes. Development dependencies become part of the
  // bundle, so that users install nothing for them. The simulator has its own output.
  external: ['./dist/sim/index.js', ...Object.keys(dependencies)],
  plugins: [loadWithRequire(['commander', 'level', 'pino', 'ws'])],
});

// The entry and the commands that read and write data are one CommonJS file: the loader of ES modules would take a
// third of their time. It contains msgpackr, whose CommonJS entry would load a native addon that the SDK does not use.
const entry = await build({
  ...COMMAND_LINE,
  entryPoints: { quorate: 'dist/cli/main.js' },
  format: 'cjs',
  external: Object.keys(dependencies).filter((name) => name !== 'msgpackr'),
  define: { 'import.meta.url': 'importMetaUrl' },
  banner: { js: "'use strict';\nconst importMetaUrl = require('node:url').pathToFileURL(__filename).href;" },
  plugins: [
    {
      name: 'other programs',
      setup: (bundler) =>
        bundler.onResolve({ filter: /\/main-(start|all)\.js$/ }, ({ path: file }) => ({
          path: file.replace(/js$/u, 'mjs'),
          external: true,
        })),
    },
  ],
});

// Removes the chunks of earlier builds, whose names depend on their contents. They were kept until now for running
// processes.
const written = { ...programs.metafile.outputs, ...entry.metafile.outputs };
for (const name of await readdir(path.join(root, OUT))) {
  if (name !== 'package.json' && written[`${OUT}/${name}`] === undefined)
    await rm(path.join(root, OUT, name));
}
await writeFile(path.join(root, OUT, 'package.json'), '{ "type": "commonjs" }\n');

const PAGE = 'src/dashboard';
const PAGE_OUT = 'dist/dashboard';

const page = await build({
  absWorkingDir: root,
  entryPoints: { page: `${PAGE}/main.ts` },
  outdir: PAGE_OUT,
  bundle: true,
  format: 'iife',
  platform: 'browser',
  target: 'es2022',
  minify: true,
  metafile: true,
  logLevel: 'warning',
});
await mkdir(path.join(root, PAGE_OUT), { recursive: true });
for (const name of ['index.html', 'icon.svg'])
  await copyFile(path.join(root, PAGE, name), path.join(root, PAGE_OUT, name));
const styles = ['node_modules/uplot/dist/uPlot.min.css', `${PAGE}/style.css`];
const texts = await Promise.all(styles.map(async (name) => await readFile(path.join(root, name), 'utf8')));
await writeFile(path.join(root, PAGE_OUT, 'style.css'), texts.join('\n'));

// Node can require ES modules since 20.19, but Jest cannot, as it loads modules itself. So the SDK is also built as CommonJS.
/** @type {import('esbuild').BuildOptions} */
const COMMONJS = {
  absWorkingDir: root,
  outdir: 'dist/client',
  outExtension: { '.js': '.cjs' },
  bundle: true,
  format: 'cjs',
  logLevel: 'warning',
};
await build({
  ...COMMONJS,
  entryPoints: { index: 'dist/client/index.js', 'msgpack/index': 'dist/client/msgpack/index.js' },
  platform: 'node',
  target: 'node20',
  packages: 'external',
});
await build({
  ...COMMONJS,
  entryPoints: { 'index.browser': 'dist/client/index.browser.js' },
  platform: 'browser',
  target: 'es2022',
});

for (const folder of ['client', 'client/msgpack', 'server', 'testing', 'sim'])
  await writeRequirable(path.join(root, 'dist', folder));

/**
 * Their licenses require that the text comes with the code. The name and version of each is a line of its own, by which
 * list-of-packages.mjs finds them.
 */
const bundled = [programs.metafile, entry.metafile, page.metafile, libraries.metafile]
  .flatMap(({ inputs }) => Object.keys(inputs))
  .flatMap((name) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(name) ?? []);
const licenses = [...new Set(bundled)].toSorted().map(async (folder) => {
  const file = (await readdir(path.join(root, folder))).find((name) => /^licen[cs]e/iu.test(name));
  if (file === undefined) throw new Error(`${folder} has no license, and may not be part of the bundle`);
  const text = await readFile(path.join(root, folder, file), 'utf8');
  const { name, version } = JSON.parse(await readFile(path.join(root, folder, 'package.json'), 'utf8'));
  return `${name} ${version}\n\n${text.trim()}\n`;
});
await writeFile(path.join(root, 'dist/licenses.txt'), (await Promise.all(licenses)).join('\n\n'));
