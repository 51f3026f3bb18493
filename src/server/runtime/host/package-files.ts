/**
 * Locates files of this package. A fixed path relative to this source file would not work, because bundling moves the
 * code to another depth: from `dist/server/runtime/host/` to `dist/bin/`.
 */
import { readFileSync } from 'node:fs';

const [, root = '', code = ''] = /^(.*\/)(src|dist)\//.exec(import.meta.url) ?? [];

/** The folder with all code: `src/`, or `dist/` after a build. */
export const CODE_FOLDER = new URL(`${root}${code}/`);

/** The version in `package.json`. Read once, so that status requests need no disk access. */
export const PACKAGE_VERSION: string = readVersion();

function readVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(new URL('../package.json', CODE_FOLDER), 'utf8'));
  const hasVersion = typeof manifest === 'object' && manifest !== null && 'version' in manifest;
  return hasVersion ? String(manifest.version) : 'unknown';
}
