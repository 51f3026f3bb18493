/**
 * Lets every supported version of Node.js run our TypeScript: `node --import ./scripts/ts-loader.mjs SCRIPT`.
 * It changes no module resolution, so `quorate-kv` is the build in `dist`, as it is for users.
 *
 * Never put it into NODE_OPTIONS, which the nodes under test would inherit.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { register } from 'node:module';

/** Node.js 22 strips types too, but cannot run `using`. */
const FIRST_VERSION_WITH_TYPESCRIPT = 24;
/** Node.js loads this file again, in a separate thread, to call `load`. The query marks that instance. */
const HOOKS_QUERY = '?hooks';

if (!import.meta.url.endsWith(HOOKS_QUERY)) {
  exitWithoutTools();
  if (Number.parseInt(process.versions.node, 10) < FIRST_VERSION_WITH_TYPESCRIPT) {
    process.setSourceMapsEnabled(true);
    register(import.meta.url + HOOKS_QUERY);
  }
}

function exitWithoutTools() {
  const tools = ['esbuild', 'typescript'].map((name) => new URL(`../node_modules/${name}`, import.meta.url));
  if (tools.every((tool) => existsSync(tool))) return;
  process.stderr.write(
    'The development dependencies of Quorate are not installed.\n' +
      'Run this first: npm ci --include=dev --ignore-scripts\n',
  );
  process.exit(1);
}

/** @type {import('node:module').LoadHook} */
export async function load(url, context, nextLoad) {
  if (!url.endsWith('.ts')) return await nextLoad(url, context);
  const { transform } = await import('esbuild');
  const { code } = await transform(await readFile(new URL(url), 'utf8'), {
    loader: 'ts',
    target: 'node20',
    sourcefile: url,
    sourcemap: 'inline',
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  });
  return { format: 'module', source: code, shortCircuit: true };
}
