/**
 * Called by `npm run build` after the compiler. Bundles the command line into few files instead of four
 * hundred, so that a node starts a fifth of a second sooner. Also bundles the console, so that a busy node
 * serves three files instead of thirty.
 */
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { BuildOptions } from 'esbuild';

import { STORES, SUBPATH_DIRECTORIES } from './client-subpaths.ts';
import { bundle, licenseComment, licensesOf, ROOT } from './licensed-bundle.ts';
import { loadWithRequire } from './load-with-require.ts';
import { writeRequirable } from './requirable.ts';

const { dependencies }: { dependencies: Record<string, string> } = JSON.parse(
  await readFile(path.join(ROOT, 'package.json'), 'utf8'),
);
const OUT = 'dist/bin';
/**
 * Dependencies stay separate packages, so that users receive their fixes. Development dependencies become
 * part of the bundle, so that users install nothing for them. So does the one function of @exodus/bytes that
 * is needed, because importing it loads a dozen files.
 */
const EXTERNAL = Object.keys(dependencies).filter((name) => name !== '@exodus/bytes');

const COMMAND_LINE: BuildOptions = {
  outdir: OUT,
  bundle: true,
  platform: 'node',
  target: 'node26',
};

// `start` and the other commands are ES modules in chunks, of which a command loads only those that it needs.
const programs = await bundle({
  ...COMMAND_LINE,
  entryPoints: ['dist/cli/main-start.js', 'dist/cli/main-all.js'],
  format: 'esm',
  outExtension: { '.js': '.mjs' },
  splitting: true,
  chunkNames: '[name]-[hash]',
  external: EXTERNAL,
  plugins: [loadWithRequire(['@grpc/grpc-js', 'level', 'pino', 'ws'])],
});

// The commands that read and write data are one CommonJS file: the loader of ES modules would take a third of
// their time. It contains what it uses of these dependencies: the CommonJS entry of msgpackr would load a
// native addon that the SDK does not use, commander and string-width are ES modules, little of valibot is
// needed, and croner would be one more file to find and load for every command.
const IN_DATA_COMMANDS = new Set(['commander', 'croner', 'msgpackr', 'string-width', 'valibot']);
const dataCommands = await bundle({
  ...COMMAND_LINE,
  entryPoints: ['dist/cli/main-data.js'],
  format: 'cjs',
  external: EXTERNAL.filter((name) => !IN_DATA_COMMANDS.has(name)),
  define: { 'import.meta.url': 'importMetaUrl' },
  banner: { js: "'use strict';\nconst importMetaUrl = require('node:url').pathToFileURL(__filename).href;" },
});

// The entry loads the data commands with `require`, and the other programs with `import`.
const entry = await bundle({
  ...COMMAND_LINE,
  entryPoints: { quorate: 'dist/cli/main.js' },
  format: 'cjs',
  plugins: [
    {
      name: 'programs',
      setup(bundler) {
        const namespace = 'required';
        bundler.onResolve({ filter: /\/main-(start|all)\.js$/ }, ({ path: file }) => ({
          path: file.replace(/js$/u, 'mjs'),
          external: true,
        }));
        bundler.onResolve({ filter: /\/main-data\.js$/ }, ({ path: file, kind }) =>
          kind === 'dynamic-import' ? { path: file, namespace } : { path: file, external: true },
        );
        bundler.onLoad({ filter: /./, namespace }, ({ path: file }) => ({ contents: `require('${file}');` }));
      },
    },
  ],
});

// Removes the chunks of earlier builds, whose names depend on their contents. They were kept until now for
// running processes.
const written = new Set(
  [...programs.files, ...dataCommands.files, ...entry.files].map((file) => path.basename(file)),
);
for (const name of await readdir(path.join(ROOT, OUT))) {
  if (name !== 'package.json' && !written.has(name)) await rm(path.join(ROOT, OUT, name));
}
await writeFile(path.join(ROOT, OUT, 'package.json'), '{ "type": "commonjs" }\n');

const PAGE = 'src/console';
const PAGE_OUT = 'dist/console';

// preact and diff handle values that any client may have written. They are in `dependencies`, so that
// `npm audit` sees them.
const page = await bundle({
  entryPoints: { page: `${PAGE}/main.tsx` },
  outdir: PAGE_OUT,
  bundle: true,
  format: 'iife',
  platform: 'browser',
  target: 'esnext',
  minify: true,
});
await mkdir(path.join(ROOT, PAGE_OUT), { recursive: true });
for (const name of ['index.html', 'icon.svg']) {
  await copyFile(path.join(ROOT, PAGE, name), path.join(ROOT, PAGE_OUT, name));
}
const styles = ['node_modules/uplot/dist/uPlot.min.css', `${PAGE}/style.css`, `${PAGE}/pages.css`];
const texts = await Promise.all(styles.map(async (name) => await readFile(path.join(ROOT, name), 'utf8')));
await writeFile(path.join(ROOT, PAGE_OUT, 'style.css'), [...texts, await licenseComment(styles)].join('\n'));

// Node.js can require ES modules, but Jest cannot, as it loads modules itself. So the SDK is also built as
// CommonJS.
const COMMONJS: BuildOptions = {
  outdir: 'dist/client',
  outExtension: { '.js': '.cjs' },
  bundle: true,
  format: 'cjs',
};
const required = await bundle({
  ...COMMONJS,
  entryPoints: ['.', ...SUBPATH_DIRECTORIES].map((dir) => path.join('dist/client', dir, 'index.js')),
  platform: 'node',
  target: 'node26',
  // msgpackr is bundled here too, for the same reason as in the command line.
  external: ['ws', ...STORES],
});
const requiredInBrowsers = await bundle({
  ...COMMONJS,
  entryPoints: { 'index.browser': 'dist/client/index.browser.js' },
  platform: 'browser',
  target: 'esnext',
});

for (const dir of ['client', ...SUBPATH_DIRECTORIES.map((name) => `client/${name}`), 'server', 'testing']) {
  await writeRequirable(path.join(ROOT, 'dist', dir), required.files);
}

// TypeScript takes two declarations of a class with `#private` for different types. Without it, a `Db` of
// `quorate-kv` can be passed to code that imports its types from `quorate-kv-client`, and vice versa.
for (const name of await readdir(path.join(ROOT, 'dist/client'), { recursive: true })) {
  const file = path.join(ROOT, 'dist/client', name);
  if (name.endsWith('.d.ts')) {
    await writeFile(file, (await readFile(file, 'utf8')).replaceAll(/^ *#private;\n/gmu, ''));
  }
}

const bundles = [programs, dataCommands, page, required, requiredInBrowsers];
await writeFile(
  path.join(ROOT, 'dist/licenses.txt'),
  await licensesOf(bundles.flatMap(({ inputs }) => inputs)),
);
