import { readFileSync } from 'node:fs';

const MANIFEST = new URL('../../examples/stores/package.json', import.meta.url);

/**
 * Returns what examples/stores installs besides Quorate, as `NAME@VERSION`. Only its own tests need the test
 * tools.
 */
export function storeLibraries({ withTestTools = false } = {}): readonly string[] {
  const manifest: Record<'dependencies' | 'devDependencies', Record<string, string>> = JSON.parse(
    readFileSync(MANIFEST, 'utf8'),
  );
  const tools = Object.entries(manifest.devDependencies).filter(
    ([name]) => withTestTools || name.startsWith('@types/'),
  );
  return [...Object.entries(manifest.dependencies), ...tools]
    .filter(([name]) => name !== 'quorate-kv')
    .map((library) => library.join('@'));
}

/** Returns the oldest release that the range of a peer dependency allows, as `NAME@VERSION`. */
export function oldestPeer(name: string): string {
  const manifest: { peerDependencies: Record<string, string> } = JSON.parse(
    readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
  );
  return `${name}@${manifest.peerDependencies[name]?.match(/[\d.]+/u)?.[0]}`;
}

/**
 * Returns the arguments of `npm install` for the newest known releases. The nightly job sets
 * QUORATE_LIBRARIES=latest to ask the registry instead. npm then rejects a release outside our peer ranges.
 */
export function newestReleases(pinned: readonly string[]): readonly string[] {
  if (process.env['QUORATE_LIBRARIES'] !== 'latest') return ['--prefer-offline', ...pinned];
  return pinned.map((library) => library.replace(/[\d.]+$/u, 'latest'));
}
