/**
 * Locates files of this package. A fixed path relative to this source file would not work, because bundling
 * moves the code to another depth: from `dist/server/host/` to `dist/bin/`.
 */
import { readFileSync } from 'node:fs';
import * as v from 'valibot';

const [, root = '', code = ''] = /^(.*\/)(src|dist)\//.exec(import.meta.url) ?? [];

/** The directory with all code: `src/`, or `dist/` after a build. */
export const CODE_DIRECTORY = new URL(`${root}${code}/`);

/** The version in `package.json`. Read once, so that status requests need no disk access. */
export const PACKAGE_VERSION: string = readVersion();

function readVersion(): string {
  const manifest: unknown = JSON.parse(readFileSync(new URL('../package.json', CODE_DIRECTORY), 'utf8'));
  return v.is(v.object({ version: v.string() }), manifest) ? manifest.version : 'unknown';
}
