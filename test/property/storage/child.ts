import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { onTestFinished } from 'vitest';

const HERE = path.dirname(fileURLToPath(import.meta.url));

/**
 * Bundles the program into one JavaScript file, because the tests start it many times. `level` is not
 * included because of its native part.
 */
export async function buildChild(dir: string): Promise<string> {
  const outfile = path.join(dir, 'child.mjs');
  await build({
    entryPoints: [path.join(HERE, 'child-program.ts')],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    logLevel: 'silent',
    plugins: [
      {
        name: 'level-outside',
        setup: (plugins) => {
          const level = pathToFileURL(path.join(HERE, '../../../node_modules/level/index.js')).href;
          plugins.onResolve({ filter: /^level$/ }, () => ({ path: level, external: true }));
        },
      },
    ],
  });
  return outfile;
}

export interface Child {
  readonly process: ChildProcess;
  /** Returns the next line of the output, or null when the process has ended. */
  readonly next: () => Promise<string | null>;
  /** Kills the process with SIGKILL and waits for its end. */
  readonly kill: () => Promise<void>;
}

export function startChild(program: string, ...args: readonly string[]): Child {
  const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
  };
  onTestFinished(kill);
  const next = async (): Promise<string | null> => {
    const line = await lines.next();
    return line.done === true ? null : line.value;
  };
  return { process: child, next, kill };
}
