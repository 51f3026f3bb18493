import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

import { record } from '../tidy/manifest.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const run = promisify(execFile);

/** This repository's package, installed in an empty project. */
export interface InstalledPackage extends AsyncDisposable {
  readonly folder: string;
  /** The paths in the package. */
  readonly files: readonly string[];
  /** Runs a program in the project's folder. Rejects with its output unless it exits with 0. */
  run(command: string, args: readonly string[]): Promise<string>;
  write(name: string, text: string): Promise<void>;
}

/** `released` is the path of a package to install instead of this tree. */
export async function installPackage(released?: string): Promise<InstalledPackage> {
  const folder = await mkdtemp(path.join(tmpdir(), 'quorate-package-'));
  const { stdout } = await run('npm', ['pack', released ?? '.', '--json', '--pack-destination', folder], {
    cwd: ROOT,
  });
  const { filename, files } = packed(stdout);
  await writeFile(
    path.join(folder, 'package.json'),
    JSON.stringify({ name: 'empty', private: true, type: 'module' }),
  );
  // This project has just installed all dependencies, so they are in the cache.
  await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', path.join(folder, filename)], {
    cwd: folder,
  });
  return {
    folder,
    files,
    async run(command, args) {
      return (await run(command, args, { cwd: folder })).stdout;
    },
    async write(name, text) {
      await writeFile(path.join(folder, name), text);
    },
    async [Symbol.asyncDispose]() {
      await rm(folder, { recursive: true, force: true });
    },
  };
}

function packed(json: string): { readonly filename: string; readonly files: readonly string[] } {
  const report: unknown = JSON.parse(json);
  const { filename, files } = record(Array.isArray(report) ? report[0] : report);
  if (typeof filename !== 'string' || !Array.isArray(files)) throw new Error(`npm pack said ${json}`);
  return { filename, files: files.map((file) => String(record(file)['path'])) };
}

/** Returns all `js` blocks of a page, with their endpoints replaced. */
export async function examplesIn(page: string, endpoints: readonly string[]): Promise<readonly string[]> {
  const text = await readFile(path.join(ROOT, page), 'utf8');
  const blocks = [...text.matchAll(/```js\n([\s\S]*?)```/gu)].map(([, code = '']) => code);
  const url = /quorate:\/\/[\d.:,]+/gu;
  if (blocks[0]?.search(url) === -1) throw new Error(`the first example of ${page} connects to nothing`);
  return blocks.map((code) => code.replaceAll(url, `quorate://${endpoints.join(',')}`));
}
