/** Finds the files of this machine that go into images. */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { copyFile, mkdir } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { CODE_DIRECTORY } from '../../server/host/package-files.ts';

/** Pairs of a path in the image and the path of its content on this machine. */
export type ImageFiles = readonly (readonly [target: string, source: string])[];

/** Types, documents and C++ sources are most of the files of a package, and a node does not load them. */
const LOADED = /\.(?:[cm]?js|json|node|html|css|svg)$/u;

/**
 * Returns this package and its dependencies, below /app. The only native module, LevelDB, has builds for all
 * platforms.
 */
export function packageFiles(): ImageFiles {
  const root = fileURLToPath(new URL('..', CODE_DIRECTORY));
  return [
    ['/app/package.json', path.join(root, 'package.json')],
    ...directoryFiles('/app/dist', path.join(root, 'dist')),
    ...dependencyFiles('/app', root, []),
  ];
}

/** Puts each dependency below the package that needs it, which suits the layout of every package manager. */
function dependencyFiles(target: string, dir: string, dependents: readonly string[]): ImageFiles {
  const manifest = path.join(dir, 'package.json');
  const { dependencies = {} }: { dependencies?: object } = JSON.parse(readFileSync(manifest, 'utf8'));
  return Object.keys(dependencies).flatMap((name) => {
    const below = `${target}/node_modules/${name}`;
    const source = findPackage(name, manifest);
    if (dependents.includes(source)) return [];
    return [...directoryFiles(below, source), ...dependencyFiles(below, source, [...dependents, dir])];
  });
}

/** Returns the directory of the dependency `name` of the package whose package.json is `manifest`. */
function findPackage(name: string, manifest: string): string {
  const require = createRequire(manifest);
  // Yarn's Plug'n'Play has no node_modules. The slash excludes built-in modules, such as `buffer`.
  if ('pnp' in process.versions) return require('pnpapi').resolveToUnqualified(`${name}/`, manifest);
  const searched = require.resolve.paths(`${name}/`) ?? [];
  const found = searched.map((each) => path.join(each, name)).find((each) => existsSync(each));
  if (found === undefined) throw new Error(`${name} (required by ${manifest}) not found in node_modules`);
  return realpathSync(found);
}

function directoryFiles(target: string, dir: string): ImageFiles {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry): ImageFiles => {
    const paths = [`${target}/${entry.name}`, path.join(dir, entry.name)] as const;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : directoryFiles(...paths);
    return LOADED.test(entry.name) ? [paths] : [];
  });
}

/** Also looks in the directories for administrators, which the PATH of other users lacks on Debian. */
export function findProgram(name: string): string | undefined {
  const dirs = [...(process.env['PATH'] ?? '').split(path.delimiter), '/usr/sbin', '/sbin'];
  return dirs.map((dir) => path.join(dir, name)).find((file) => existsSync(file));
}

/** Returns an executable for /usr/local/bin, and its shared libraries where it looks for them. Linux only. */
export async function programFiles(name: string, file: string): Promise<ImageFiles> {
  return [[`/usr/local/bin/${name}`, file], ...(await libraryFiles(file))];
}

async function libraryFiles(program: string): Promise<ImageFiles> {
  // `ldd` fails for an executable that is linked statically.
  const { stdout } = await promisify(execFile)('ldd', [program]).catch(() => ({ stdout: '' }));
  // A library that the executable finds relative to itself, as in conda's packages, moves with the program.
  const relative = `${path.dirname(program)}/../`;
  return [...stdout.matchAll(/(\/\S+) \(0x/gu)].map(([, library = '']) => [
    library.replace(relative, '/usr/local/'),
    library,
  ]);
}

/** Copies the files below `root`. */
export async function copyFiles(files: ImageFiles, root: string): Promise<void> {
  await mkdir(root, { recursive: true });
  for (const [target, source] of new Map(files)) {
    await mkdir(path.dirname(path.join(root, target)), { recursive: true });
    await copyFile(source, path.join(root, target));
  }
}
