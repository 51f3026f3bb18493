import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';

/**
 * Jest replaces `require` with a loader that cannot load ES modules, and runs modules in a sandbox with other
 * globals. So the module is loaded by Node's own loader, which `runInThisContext` reaches from every sandbox.
 */
const REQUIRE_ES_MODULE = `const { createRequire } = require('node:vm').runInThisContext('process').getBuiltinModule('node:module');
module.exports = createRequire(__filename)('./index.js');
`;

/**
 * Writes `index.d.cts` beside a built `index.js`, for programs that use `require`: TypeScript refuses to
 * require an ES module with `--module node16` and `node18`. Also writes an `index.cjs` that exports the same
 * module, unless one has been bundled. `bundled` has the absolute paths of the CommonJS bundles.
 */
export async function writeRequirable(dir: string, bundled: readonly string[]): Promise<void> {
  const file = path.join(dir, 'index.js');
  const values: Readonly<Record<string, unknown>> = await import(pathToFileURL(file).href);
  const from = `'./index.js' with { 'resolution-mode': 'import' }`;
  const lines = [`import type * as esm from ${from};`, `export type * from ${from};`];
  for (const [name, value] of Object.entries(values)) {
    lines.push(`export declare const ${name}: typeof esm.${name};`);
    // An explicit export hides both the value and the type from `export *`, and a class is both.
    if (isClass(value)) lines.push(`export type ${name} = esm.${name};`);
  }
  await writeFile(path.join(dir, 'index.d.cts'), `${lines.join('\n')}\n`);
  if (bundled.includes(path.join(dir, 'index.cjs'))) return;
  await writeFile(path.join(dir, 'index.cjs'), REQUIRE_ES_MODULE);
}

function isClass(value: unknown) {
  return typeof value === 'function' && Function.prototype.toString.call(value).startsWith('class');
}
