/**
 * Adds missing builds for other platforms to package-lock.json. `npm ci` rejects a lock file that lacks an
 * optional dependency, even if this platform skips it, and the registry does not always offer all of them.
 * Run this script after each `npm install` that changes the lock file; a tidy test fails otherwise. For the
 * lock file of the documentation site, pass `docs` as the argument.
 *
 * An added entry has the platform from the package's name (system, processor, C library) and the exact
 * version that its dependant requires, but no integrity hash. So the first install on that platform has to
 * trust its registry.
 */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';

interface LockEntry {
  readonly version?: string;
  readonly dev?: boolean;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

interface Lock {
  packages: Record<string, LockEntry>;
}

const SYSTEMS = ['android', 'darwin', 'freebsd', 'linux', 'openharmony', 'win32'];
const PROCESSORS = ['arm64', 'arm', 'ia32', 'ppc64', 'riscv64', 's390x', 'x64'];
const EXACT = /^\d+\.\d+\.\d+$/u;

const file = path.resolve(import.meta.dirname, '../..', process.argv[2] ?? '.', 'package-lock.json');
const lock: Lock = JSON.parse(await readFile(file, 'utf8'));
const missing = missingBuilds(lock);
for (const { name, entry } of missing) lock.packages[`node_modules/${name}`] = entry;
lock.packages = Object.fromEntries(
  Object.entries(lock.packages).toSorted(([a], [b]) => a.localeCompare(b, 'en')),
);
await writeFile(file, `${JSON.stringify(lock, null, 2)}\n`);
process.stdout.write(`${missing.length} builds for other platforms added\n`);

function missingBuilds({ packages }: Lock) {
  return Object.values(packages).flatMap((owner) =>
    Object.entries(owner.optionalDependencies ?? {})
      .filter(([name, version]) => packages[`node_modules/${name}`] === undefined && EXACT.test(version))
      .map(([name, version]) => ({ name, entry: entryOf(name, version, owner.dev === true) })),
  );
}

function entryOf(name: string, version: string, dev: boolean) {
  const words = (name.split('/').at(-1) ?? name).split('-');
  const os = SYSTEMS.filter((system) => words.includes(system));
  const cpu = PROCESSORS.filter((processor) => words.includes(processor));
  if (os.length !== 1 || cpu.length !== 1) throw new Error(`${name} does not say what it is built for`);
  const libc = words.some((word) => word.startsWith('musl')) ? ['musl'] : glibc(words);
  return { version, cpu, ...(dev ? { dev } : {}), ...(libc ? { libc } : {}), optional: true, os };
}

function glibc(words: readonly string[]) {
  return words.some((word) => word.startsWith('gnu')) ? ['glibc'] : undefined;
}
