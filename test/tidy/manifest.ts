/** The public entry points of the package. Add a new one here first. */
export const ENTRY_POINTS: readonly string[] = [
  '.',
  './server',
  './testing',
  './import',
  './msgpack',
  './express-session',
  './express-rate-limit',
  './keyv',
  './package.json',
];

const EXACT = /^\d+\.\d+\.\d+(?:-[\w.]+)?$/u;

/**
 * The lock file determines what is installed here, but exact versions in package.json also show it to
 * readers. A peer dependency has a range, because the user chooses its version.
 */
export function loosePins(manifest: Readonly<Record<string, unknown>>): readonly string[] {
  return ['dependencies', 'devDependencies', 'optionalDependencies'].flatMap((group) =>
    Object.entries(record(manifest[group]))
      .filter(([, version]) => typeof version !== 'string' || !EXACT.test(version))
      .map(([name, version]) => `${group}: ${name} is ${String(version)}, not an exact version`),
  );
}

/**
 * Finds entries of the lock file that use a path or address of one machine. Only a build for another platform
 * may have no integrity hash (scripts/build/complete-lock.ts).
 */
export function boundLockEntries(lock: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.entries(record(lock['packages'])).flatMap(([name, entry]) => {
    const { resolved, integrity, link, optional, os } = record(entry);
    if (name === '' || (optional === true && os !== undefined && integrity === undefined)) return [];
    if (resolved !== undefined) return [`${name}: resolved`];
    if (link !== undefined) return [`${name}: a link`];
    return typeof integrity === 'string' && integrity.startsWith('sha512-') ? [] : [`${name}: no integrity`];
  });
}

/** Finds optional dependencies that are missing in the lock file. `npm ci` would reject it. */
export function missingBuilds(lock: Readonly<Record<string, unknown>>): readonly string[] {
  const packages = record(lock['packages']);
  return Object.values(packages).flatMap((entry) =>
    Object.entries(record(record(entry)['optionalDependencies']))
      .filter(
        ([name, version]) => EXACT.test(String(version)) && packages[`node_modules/${name}`] === undefined,
      )
      .map(([name]) => `${name} is missing: run node scripts/build/complete-lock.ts`),
  );
}

export function record(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? Object.fromEntries(Object.entries(value)) : {};
}
