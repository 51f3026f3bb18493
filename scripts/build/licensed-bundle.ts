/**
 * Builds bundles that carry the licenses of the packages in them. Those licenses require that the text comes
 * with the code.
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type BuildOptions, build } from 'esbuild';

export interface Bundle {
  /** The absolute paths of the files that were written. */
  readonly files: readonly string[];
  /** The source files that they contain. */
  readonly inputs: readonly string[];
}

export const ROOT = path.resolve(import.meta.dirname, '../..');

/**
 * Runs esbuild, and ends each file with the licenses of what it contains. The comment begins with `/*!`, so
 * that the bundlers of users keep it. `edit` changes the code of each file before it is written.
 */
export async function bundle(options: BuildOptions, edit = (code: string) => code): Promise<Bundle> {
  const { metafile, outputFiles } = await build({
    absWorkingDir: ROOT,
    logLevel: 'warning',
    ...options,
    metafile: true,
    write: false,
  });
  const inputsByFile = new Map(
    Object.entries(metafile.outputs).map(([file, { inputs }]) => [
      path.resolve(ROOT, file),
      Object.keys(inputs).filter((name) => inputs[name]?.bytesInOutput !== 0),
    ]),
  );
  for (const { path: file, text } of outputFiles) {
    await mkdir(path.dirname(file), { recursive: true });
    const mode = text.startsWith('#!') ? 0o755 : 0o644;
    await writeFile(file, edit(text) + (await licenseComment(inputsByFile.get(file) ?? [])), { mode });
  }
  return { files: [...inputsByFile.keys()], inputs: [...inputsByFile.values()].flat() };
}

/** Returns a comment for JavaScript or CSS; empty if no input is from a package. */
export async function licenseComment(inputs: readonly string[]): Promise<string> {
  const text = await licensesOf(inputs);
  return text === '' ? '' : `/*! This file contains:\n\n${text.replaceAll('*/', '* /')}*/\n`;
}

/**
 * Returns the licenses of the packages to which these files belong. The name and version of each is a line of
 * its own, by which list-of-packages.ts finds them.
 */
export async function licensesOf(inputs: readonly string[]): Promise<string> {
  const dirs = inputs.flatMap((name) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(name) ?? []);
  const licenses = [...new Set(dirs)].toSorted().map(async (dir) => {
    const read = async (file: string) => (await readFile(path.resolve(ROOT, dir, file), 'utf8')).trim();
    const names = (await readdir(path.resolve(ROOT, dir))).toSorted();
    if (!names.some((name) => /^licen[cs]e/iu.test(name))) {
      throw new Error(`${dir} has no license, and may not be part of a bundle`);
    }
    const texts = await Promise.all(names.filter((name) => /^licen[cs]e|notice/iu.test(name)).map(read));
    const { name, version } = JSON.parse(await read('package.json'));
    return `${name} ${version}\n\n${texts.join('\n\n')}\n`;
  });
  return (await Promise.all(licenses)).join('\n\n');
}
