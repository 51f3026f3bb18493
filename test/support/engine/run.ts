/**
 * Runs a command with an engine and a node's image, and exits with its code. The image is made from `dist`,
 * so this first builds if `dist` is missing or stale.
 *
 *   node test/support/engine/run.ts COMMAND ARG…
 */

import { spawn, spawnSync } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import type { Env } from './command.ts';
import { withEngine } from './engine.ts';
import { EngineMissing } from './missing.ts';

const BIN = fileURLToPath(new URL('../../../node_modules/.bin', import.meta.url));
const BUILD = fileURLToPath(new URL('../../../scripts/build/build.ts', import.meta.url));

const [command, ...args] = process.argv.slice(2);
process.exitCode = await main();

async function main(): Promise<number> {
  if (command === undefined) {
    process.stderr.write('usage: node test/support/engine/run.ts COMMAND ARG…\n');
    return 2;
  }
  const { status } = spawnSync(process.execPath, [BUILD], { stdio: 'inherit' });
  if (status !== 0) return status ?? 1;
  try {
    return await withEngine((env) => execute(command, env));
  } catch (error) {
    if (!(error instanceof EngineMissing)) throw error;
    process.stderr.write(`${error.message}\n`);
    return 1;
  }
}

function execute(program: string, env: Env): Promise<number> {
  // Ctrl-C reaches the whole process group. This process waits until the command has ended, and then cleans
  // up.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
  return new Promise((resolve, reject) => {
    const PATH = `${BIN}${path.delimiter}${process.env['PATH'] ?? ''}`;
    const child = spawn(program, args, { stdio: 'inherit', env: { ...process.env, PATH, ...env } });
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 128));
  });
}
