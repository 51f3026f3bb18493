import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** A file of the repository. `path` is relative to its root, with forward slashes. */
export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

export const ROOT = path.resolve(import.meta.dirname, '../..');

const SKIPPED_DIRECTORIES = new Set(['.git', 'node_modules', 'dist', 'coverage', 'tmp', '.temp']);
/**
 * The output of documented commands, whose names source directories elsewhere have too. In a Git worktree,
 * `.git` is a file, and a copy of it would make Git commands in the copy change this repository.
 */
const SKIPPED_PATHS = new Set(['release', 'data', '.git']);
const TEXT_EXTENSIONS = new Set(
  '.ts .tsx .mjs .js .json .md .yml .yaml .toml .sh .html .css .conf .cfg'.split(' '),
);
const TEXT_NAMES = /^(?:Dockerfile.*|\.npmrc|\.gitignore|run)$/u;
const SIMULATOR_TESTS =
  /^test\/simulator\/(?:histories\/|mutants\/|mutation\/|regressions\.ts$|.*\.test\.ts$)/u;

/** All text files in `dir` and its subdirectories, sorted by path. */
export function textFiles(dir = ''): readonly SourceFile[] {
  return paths(dir)
    .filter((name) => TEXT_EXTENSIONS.has(path.extname(name)) || TEXT_NAMES.test(path.basename(name)))
    .map((name) => ({ path: name, text: readFileSync(path.join(ROOT, name), 'utf8') }));
}

/** All TypeScript and JavaScript files in `dir` and its subdirectories. */
export function codeFiles(dir = ''): readonly SourceFile[] {
  return textFiles(dir).filter((file) => /\.(?:tsx?|mjs|js)$/u.test(file.path));
}

/** Whether the file is part of the simulator itself, as opposed to its tests and their tools. */
export function isSimulatorCode(name: string): boolean {
  return name.startsWith('test/simulator/') && !SIMULATOR_TESTS.test(name);
}

/** The paths of all files in `dir` and its subdirectories. */
export function paths(dir = ''): readonly string[] {
  const found: string[] = [];
  for (const entry of readdirSync(path.join(ROOT, dir), { withFileTypes: true })) {
    const name = path.posix.join(dir, entry.name);
    if (SKIPPED_PATHS.has(name)) continue;
    if (entry.isFile()) found.push(name);
    else if (entry.isDirectory() && !SKIPPED_DIRECTORIES.has(entry.name)) found.push(...paths(name));
  }
  return found.toSorted();
}

/** The names of the direct subdirectories. */
export function directoriesIn(dir: string): readonly string[] {
  return readdirSync(path.join(ROOT, dir), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name)
    .toSorted();
}

export function readText(name: string): string {
  return readFileSync(path.join(ROOT, name), 'utf8');
}
