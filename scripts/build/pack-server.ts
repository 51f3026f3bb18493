/**
 * Makes the server archive from `dist/`: `npm run pack:server [-- DIRECTORY]`. Prints the name of the file.
 *
 * The archive has the files of the npm package and the production dependencies of the lockfile, with native
 * bindings for Linux on x64 and arm64. Packing needs GNU tar, which is `gtar` on systems other than Linux.
 *
 * Servers do not install the npm package, because npm needs a registry, resolves indirect dependencies anew
 * on each host, and replaces the files of the running version.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** An entry of the lockfile. */
interface Locked {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
  readonly cpu?: readonly string[];
  readonly integrity?: string;
}

const ROOT = path.resolve(import.meta.dirname, '../..');
const ARCHITECTURES = ['x64', 'arm64'];
const TAR = process.platform === 'linux' ? 'tar' : 'gtar';
/** npm gives its files a fixed time, which would hide a change of equal size from rsync and BuildKit. */
const NORMALIZE = ['--mtime=now', '--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX,a-s'];

const destination = path.resolve(process.argv[2] ?? '.');
const { version, dependencies } = await readJson('package.json');
const top = `quorate-${version}`;
const archive = `quorate-server-${version}.tar.gz`;
const work = await mkdtemp(path.join(tmpdir(), 'quorate-server-'));
const dir = path.join(work, top);
try {
  await mkdir(dir);
  await installDependencies();
  await checkBindings();
  run('npm', ['pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', work], ROOT);
  run(TAR, ['-xzf', `quorate-kv-${version}.tgz`, '--strip-components=1', '-C', top], work);
  await mkdir(path.join(dir, 'bin'));
  await symlink('../dist/bin/quorate.js', path.join(dir, 'bin/quorate'));
  assert.equal(run(path.join(dir, 'bin/quorate'), ['--version'], work).trim(), version);
  run(TAR, ['-czf', archive, ...NORMALIZE, top], work);
  await cp(path.join(work, archive), path.join(destination, archive));
  process.stdout.write(`${archive}\n`);
} finally {
  await rm(work, { recursive: true, force: true });
}

/** Uses a reduced lockfile, because `--omit=dev` would keep TypeScript, an optional peer of valibot. */
async function installDependencies() {
  const lock = await readJson('package-lock.json');
  const packages = productionPackages(lock.packages);
  await writeFile(path.join(dir, 'package.json'), JSON.stringify({ dependencies }));
  await writeFile(path.join(dir, 'package-lock.json'), JSON.stringify({ ...lock, packages }));
  const options = ['--ignore-scripts', '--no-bin-links', '--prefer-offline', '--no-audit', '--no-fund'];
  run('npm', ['ci', '--include=optional', '--os=linux', '--cpu=x64', ...options], dir);
  // npm's record of the installation may have the address of the registry.
  for (const file of ['package.json', 'package-lock.json', 'node_modules/.package-lock.json']) {
    await rm(path.join(dir, file), { force: true });
  }
}

/** Returns the entries that `dependencies` lead to, by directory. */
function productionPackages(locked: Readonly<Record<string, Locked>>) {
  const found = new Map<string, Locked>([['', { dependencies }]]);
  for (const [from, entry] of found) {
    const peers = Object.keys(entry.peerDependencies ?? {}).filter(
      (name) => entry.peerDependenciesMeta?.[name]?.optional !== true,
    );
    for (const name of [...Object.keys({ ...entry.dependencies, ...entry.optionalDependencies }), ...peers]) {
      const location = locate(locked, from, name);
      const needed = { ...locked[location] };
      assert(needed.integrity !== undefined, `the lockfile has no checksum for ${location}`);
      // npm installs for one architecture, so lift the restriction from the packages of both.
      if (ARCHITECTURES.some((cpu) => needed.cpu?.includes(cpu) === true)) delete needed.cpu;
      found.set(location, needed);
    }
  }
  return Object.fromEntries(found);
}

/** Returns the directory in which Node.js finds the package `name` from the directory `from`. */
function locate(locked: Readonly<Record<string, Locked>>, from: string, name: string): string {
  const location = path.posix.join(from, 'node_modules', name);
  if (location in locked) return location;
  assert(from !== '.', `the lockfile has no entry for ${name}`);
  return locate(locked, path.posix.dirname(from), name);
}

/** npm succeeds even if it cannot download an optional package. */
async function checkBindings() {
  const files = await readdir(path.join(dir, 'node_modules'), { recursive: true });
  const present = new Set(files.filter((file) => file.endsWith('.node')).map((file) => path.dirname(file)));
  const missing = ARCHITECTURES.flatMap((cpu) => [
    `classic-level/prebuilds/linux-${cpu}`,
    `@msgpackr-extract/msgpackr-extract-linux-${cpu}`,
  ]).filter((each) => !present.has(each));
  assert(missing.length === 0, `native bindings are missing: ${missing.join(', ')}`);
}

/** Reads a JSON file of the repository. */
async function readJson(file: string) {
  return JSON.parse(await readFile(path.join(ROOT, file), 'utf8'));
}

function run(program: string, args: readonly string[], cwd: string) {
  return execFileSync(program, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
}
