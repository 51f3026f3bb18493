import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

const ROOT = path.resolve(import.meta.dirname, '../..');
const run = promisify(execFile);

/** This repository's packages, installed in an empty project. */
export interface InstalledPackage extends AsyncDisposable {
  readonly dir: string;
  /** The paths in the first package. */
  readonly files: readonly string[];
  /** Runs a program in the project's directory. Rejects with its output unless it exits with 0. */
  run(command: string, args: readonly string[], env?: Readonly<Record<string, string>>): Promise<string>;
  write(name: string, text: string): Promise<void>;
}

export async function installPackage(): Promise<InstalledPackage> {
  return await install(tmpdir(), [pack]);
}

/** Installs both packages of another checkout, which has been built. */
export async function installPackagesOf(checkout: string): Promise<InstalledPackage> {
  return await install(tmpdir(), [(dir) => pack(dir, checkout), (dir) => packClient(dir, checkout)]);
}

export async function installClient(): Promise<InstalledPackage> {
  return await install(tmpdir(), [packClient]);
}

/** Installs `quorate-kv` and `quorate-kv-client` in a new project below `parent`. */
export async function installBothPackages(parent = tmpdir()): Promise<InstalledPackage> {
  return await install(parent, [pack, packClient]);
}

/** Writes the file of a package to `dir`, and returns its name. */
type Pack = (dir: string) => Promise<string>;

/** Without `--ignore-scripts`, npm would build again while other tests use `dist/`. */
async function pack(dir: string, cwd = ROOT): Promise<string> {
  const args = ['pack', '--silent', '--ignore-scripts', '--pack-destination', dir];
  return (await run('npm', args, { cwd })).stdout.trim();
}

async function packClient(dir: string, cwd = ROOT): Promise<string> {
  return (await run(process.execPath, ['scripts/build/pack-client.ts', dir], { cwd })).stdout.trim();
}

async function install(parent: string, packs: readonly [Pack, ...Pack[]]): Promise<InstalledPackage> {
  const dir = await mkdtemp(path.join(parent, 'quorate-package-'));
  const archives = await Promise.all(packs.map(async (each) => path.join(dir, await each(dir))));
  const { stdout: listing } = await run('tar', ['-tf', archives[0] ?? '']);
  const files = listing
    .trim()
    .split('\n')
    .map((name) => name.replace('package/', ''));
  await writeFile(
    path.join(dir, 'package.json'),
    JSON.stringify({ name: 'empty', private: true, type: 'module' }),
  );
  // This project has just installed all dependencies, so they are in the cache.
  await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund', ...archives], {
    cwd: dir,
  });
  return {
    dir,
    files,
    async run(command, args, env = {}) {
      try {
        return (await run(command, args, { cwd: dir, env: { ...process.env, ...env } })).stdout;
      } catch (error) {
        // The message has only stderr, and tsc reports on stdout.
        if (error instanceof Error && 'stdout' in error) error.message += String(error.stdout);
        throw error;
      }
    },
    async write(name, text) {
      await mkdir(path.dirname(path.join(dir, name)), { recursive: true });
      await writeFile(path.join(dir, name), text);
    },
    async [Symbol.asyncDispose]() {
      await rm(dir, { recursive: true, force: true });
    },
  };
}

/** Returns all `js` blocks of a page, with their endpoints replaced. */
export async function examplesIn(page: string, endpoints: readonly string[]): Promise<readonly string[]> {
  const text = await readFile(path.join(ROOT, page), 'utf8');
  const blocks = [...text.matchAll(/```js\n([\s\S]*?)```/gu)].map(([, code = '']) => code);
  const url = /quorate:\/\/[\d.:,]+/gu;
  if (blocks[0]?.search(url) === -1) throw new Error(`the first example of ${page} connects to nothing`);
  return blocks.map((code) => code.replaceAll(url, `quorate://${endpoints.join(',')}`));
}
