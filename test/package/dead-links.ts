import { readFile } from 'node:fs/promises';
import path from 'node:path';

import { deadLinks } from '../tidy/manifest.ts';

/** Finds links to files that an installed package lacks. `files` are its paths. */
export async function deadLinksIn(folder: string, files: readonly string[]): Promise<readonly string[]> {
  const pages = files.filter((name) => name.endsWith('.md'));
  const found = pages.map(async (page) => {
    const file = path.join(folder, page);
    return deadLinks(await readFile(file, 'utf8'), path.dirname(file)).map((target) => `${page}: ${target}`);
  });
  return (await Promise.all(found)).flat();
}
