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
    .filter(([name]) => name !== 'quorate')
    .map((library) => library.join('@'));
}
