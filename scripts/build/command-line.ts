/**
 * Bundles the command line into `dist/bin`: an entry, and the three programs of src/cli/main.ts. Each is one
 * CommonJS file, because the loader of ES modules would take a third of the time of a short command. A module
 * in a bundle still runs only when it is imported.
 */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';

import { type Bundle, bundle, ROOT } from './licensed-bundle.ts';

const OUT = 'dist/bin';

/**
 * Dependencies stay separate packages, so that users can override their versions, apart from the following.
 * Development dependencies become part of the bundles, so that users install nothing for them.
 *
 * All but msgpackr are ES modules, of which little is needed. The CommonJS entry of msgpackr would load a
 * native addon that is not used.
 */
const IN_ALL_PROGRAMS = '@exodus/bytes commander croner hysnappy leven msgpackr string-width valibot'.split(
  ' ',
);
/** The code cache covers only the bundle. In a node, these read the input of clients, and stay packages. */
const IN_CACHED_PROGRAMS = [...IN_ALL_PROGRAMS, 'ipaddr.js', 'ws'];

/** Modules of Node.js that most commands import and never call. Together they take 20 ms to load. */
const RARELY_CALLED = /^(?:node:)?(child_process|dns|fs\/promises|https|readline|tls|zlib)$/;

const COMMONJS: BuildOptions = {
  outdir: OUT,
  bundle: true,
  format: 'cjs',
  platform: 'node',
  target: 'node26',
  supported: { 'dynamic-import': false },
};
const PROLOGUE = "'use strict';\nconst importMetaUrl = require('node:url').pathToFileURL(__filename).href;";
const IMPORT_META = { 'import.meta.url': 'importMetaUrl' };

export async function bundleCommandLine(): Promise<readonly Bundle[]> {
  const manifest: { dependencies: object } = JSON.parse(
    await readFile(path.join(ROOT, 'package.json'), 'utf8'),
  );
  const dependenciesExcept = (bundled: readonly string[]) =>
    Object.keys(manifest.dependencies).filter((name) => !bundled.includes(name));
  const bundles = await Promise.all([
    bundle({ ...COMMONJS, entryPoints: { quorate: 'dist/cli/main.js' }, plugins: [loadPrograms] }),
    // A node uses no code cache: it sets V8 flags, and as a service it gets an empty temporary directory.
    bundle(
      {
        ...COMMONJS,
        entryPoints: ['dist/cli/main-start.js'],
        external: dependenciesExcept(IN_ALL_PROGRAMS),
        define: IMPORT_META,
        banner: { js: PROLOGUE },
      },
      toAscii,
    ),
    bundle(
      {
        ...COMMONJS,
        entryPoints: ['dist/cli/main-client.js', 'dist/cli/main-all.js'],
        external: dependenciesExcept(IN_CACHED_PROGRAMS),
        // `ws` would search for two optional addons.
        define: {
          ...IMPORT_META,
          'process.env.WS_NO_BUFFER_UTIL': 'true',
          'process.env.WS_NO_UTF_8_VALIDATE': 'true',
        },
        banner: { js: `(function (require, __filename) {\n${PROLOGUE}` },
        footer: { js: '});' },
        plugins: [loadOnFirstUse],
      },
      toAscii,
    ),
  ]);
  const written = new Set(bundles.flatMap(({ files }) => files.map((file) => path.basename(file))));
  for (const name of await readdir(path.join(ROOT, OUT))) {
    if (name !== 'package.json' && !written.has(name)) await rm(path.join(ROOT, OUT, name));
  }
  await writeFile(path.join(ROOT, OUT, 'package.json'), '{ "type": "commonjs" }\n');
  return bundles;
}

/** Makes the entry load `start` with `require`, and the other programs with the code cache. */
const loadPrograms: Plugin = {
  name: 'load programs',
  setup(bundler) {
    const namespace = 'program';
    bundler.onResolve({ filter: /\/main-\w+\.js$/ }, ({ path: file }) =>
      file === './main-start.js' ? { path: file, external: true } : { path: file, namespace },
    );
    bundler.onLoad({ filter: /./, namespace }, ({ path: file }) => ({
      contents: `import { runWithCodeCache } from './code-cache.js';
        runWithCodeCache(require('node:path').join(__dirname, '${file}'), require);`,
      resolveDir: path.join(ROOT, 'dist/cli'),
    }));
  },
};

/**
 * Replaces each module of `RARELY_CALLED` with an object that loads it when a property is first read, and
 * `string-width` with a function that loads it when it is called.
 */
const loadOnFirstUse: Plugin = {
  name: 'load on first use',
  setup(bundler) {
    const namespace = 'on-first-use';
    bundler.onResolve({ filter: RARELY_CALLED }, ({ path: name, namespace: from }) =>
      from === namespace ? { path: name, external: true } : { path: name.replace('node:', ''), namespace },
    );
    bundler.onResolve({ filter: /^string-width$/ }, ({ path: name, namespace: from }) =>
      from === namespace ? undefined : { path: name, namespace },
    );
    bundler.onLoad({ filter: /^string-width$/, namespace }, () => ({
      contents: "let loaded; export default (text) => (loaded ??= require('string-width').default)(text);",
      resolveDir: ROOT,
    }));
    // The proxy is the prototype, because an import copies the own properties and keeps only that.
    bundler.onLoad({ filter: /./, namespace }, ({ path: name }) => ({
      contents: `let loaded;
        module.exports = Object.create(new Proxy({}, { get: (_, key) => (loaded ??= require('node:${name}'))[key] }));`,
    }));
  },
};

/**
 * Escapes the characters that esbuild leaves in regular expressions and comments. A single one would make V8
 * store the whole source with two bytes per character.
 */
function toAscii(code: string): string {
  return code.replaceAll(/[^\0-\x7f]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
