/**
 * Runs npm with other versions of Node.js:
 * `node --import ./scripts/ts-loader.mjs scripts/release/node-versions.ts [VERSION…] [-- ARG…]`
 *
 * By default it runs `npm test -- --strict` with 22, 24 and 26, one after the other. `24 -- run release`
 * makes a release with 24. The programs come from conda-forge, and stay in a cache directory.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';

import { provideNode } from '../../test/support/programs/conda-programs.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');

const words = process.argv.slice(2);
const end = words.includes('--') ? words.indexOf('--') : words.length;
const versions = end > 0 ? words.slice(0, end) : ['22', '24', '26'];
const args = end < words.length ? words.slice(end + 1) : ['test', '--', '--strict'];

let results = '';
for (const version of versions) {
  process.stdout.write(`\n== Node.js ${version}\n`);
  const bin = await provideNode(version);
  const env = { ...process.env, PATH: `${bin}${path.delimiter}${process.env['PATH']}` };
  const { status } = spawnSync('npm', args, { cwd: ROOT, env, stdio: 'inherit' });
  results += `Node.js ${version}: ${status === 0 ? 'passed' : 'FAILED'}\n`;
  if (status !== 0) process.exitCode = 1;
}
process.stdout.write(`\n${results}`);
