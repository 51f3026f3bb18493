/**
 * Called by `npm run build` after the compiler. Bundles the command line, the SDK as CommonJS, and the
 * console, so that a busy node serves three files instead of thirty.
 */
import { copyFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { BuildOptions } from 'esbuild';

import { STORES, SUBPATH_DIRECTORIES } from './client-subpaths.ts';
import { bundleCommandLine } from './command-line.ts';
import { bundle, licenseComment, licensesOf, ROOT } from './licensed-bundle.ts';
import { writeRequirable } from './requirable.ts';

const commandLine = await bundleCommandLine();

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

const bundles = [...commandLine, page, required, requiredInBrowsers];
await writeFile(
  path.join(ROOT, 'dist/licenses.txt'),
  await licensesOf(bundles.flatMap(({ inputs }) => inputs)),
);
