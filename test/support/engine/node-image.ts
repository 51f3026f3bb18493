/** Builds a node's image from cluster/Dockerfile and the built package. Its tag is a hash of the contents. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { ensureBaseImage, imageId } from './base-image.ts';
import { type Env, linesOf, run } from './command.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const REPOSITORY = 'localhost/quorate-test';
const DOCKERFILE = 'cluster/Dockerfile';
/** Types and source maps are most of the files, and a node does not load them. */
const NOT_LOADED = /\.(?:d\.ts|map)$/u;
const HASH_CHARS = 16;
const PROGRESS_INTERVAL_MS = 10_000;

/** Builds the image unless it exists, and returns its name. */
export async function provideImage(env: Env, print: (line: string) => void): Promise<string> {
  const base = await ensureBaseImage(env);
  const files = filesOfImage();
  const node = `${REPOSITORY}:${digestOf(String(await imageId(base, env)), files)}`;
  if ((await imageId(node, env)) === null) {
    print(`building ${node} on ${base}`);
    await removeOlder(env);
    const timer = setInterval(() => print(`still building ${node}`), PROGRESS_INTERVAL_MS);
    await build(node, base, files, env).finally(() => clearInterval(timer));
  }
  return node;
}

/** Returns the files that the Dockerfile copies, relative to the root of the repository. */
export function filesOfImage(): string[] {
  return ['package.json', ...['dist', 'cluster', ...productionPackages()].flatMap(filesIn)];
}

async function build(name: string, base: string, files: readonly string[], env: Env): Promise<void> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-image-'));
  try {
    const context = path.join(dir, 'context.tar');
    await run('tar', ['-c', '-f', context, '-T', '-'], { cwd: ROOT, input: `${files.join('\n')}\n` });
    const options = ['--network', 'none', '--file', DOCKERFILE, '--build-arg', `BASE_IMAGE=${base}`];
    await run('docker', ['build', ...options, '--tag', name, '-'], { env, input: readFileSync(context) });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** The flags of an entry of the lockfile. */
interface LockedPackage {
  readonly dev?: boolean;
  readonly devOptional?: boolean;
  readonly optional?: boolean;
}

/**
 * The directories of the packages that `npm ci --omit=dev` would install. The lock file tells which are
 * needed.
 */
function productionPackages(): readonly string[] {
  const lock: { readonly packages: Readonly<Record<string, LockedPackage>> } = JSON.parse(
    readFileSync(path.join(ROOT, 'package-lock.json'), 'utf8'),
  );
  const found: string[] = [];
  for (const [dir, each] of Object.entries(lock.packages)) {
    if (dir === '' || each.dev === true || each.devOptional === true) continue;
    if (existsSync(path.join(ROOT, dir))) found.push(dir);
    else if (each.optional !== true) throw new Error(`${dir} is not installed: npm ci`);
  }
  return found;
}

function digestOf(baseId: string, files: readonly string[]): string {
  const hash = createHash('sha256').update(baseId);
  for (const file of files) hash.update(`\0${file}\0`).update(readFileSync(path.join(ROOT, file)));
  return hash.digest('hex').slice(0, HASH_CHARS);
}

/**
 * Returns the sorted paths of the files in `dir`, relative to the root. Excludes packages in nested
 * node_modules, which have their own entries in the lock file.
 */
function filesIn(dir: string): readonly string[] {
  const top = path.join(ROOT, dir);
  return readdirSync(top, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !NOT_LOADED.test(entry.name))
    .map((entry) => path.relative(top, path.join(entry.parentPath, entry.name)))
    .filter((file) => !file.startsWith('node_modules/'))
    .map((file) => path.join(dir, file))
    .toSorted();
}

/** Removes images of earlier builds. Their layers were kept for the build of this one. */
async function removeOlder(env: Env): Promise<void> {
  const names = linesOf(
    await run('docker', ['image', 'ls', '--format', '{{.Repository}}:{{.Tag}}', REPOSITORY], { env }),
  );
  if (names.length > 0) await run('docker', ['image', 'rm', '--force', ...names], { env });
}
