/** The parts of a built checkout of Quorate: this tree, or the one that `--baseline` names. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Sdk from 'quorate-kv';

import { attempt } from '../../test/support/engine/command.ts';

export const THIS_CHECKOUT = path.resolve(import.meta.dirname, '../..');

export function commandLineOf(checkout: string): string {
  return path.join(checkout, 'dist/bin/quorate.js');
}

export async function sdkOf(checkout: string): Promise<typeof Sdk> {
  return await importFrom(checkout, 'client');
}

/** Imports the entry point of a directory of `dist`. */
export async function importFrom<Exports>(checkout: string, dir: string): Promise<Exports> {
  return await import(pathToFileURL(path.join(checkout, 'dist', dir, 'index.js')).href);
}

export async function commitOf(checkout: string): Promise<string> {
  const commit = await attempt('git', ['rev-parse', '--short=8', 'HEAD'], { cwd: checkout });
  return commit?.trim() ?? 'unknown';
}
