import path from 'node:path';

import type { SourceFile } from './repository.ts';

/** The formatter begins each statement on a line of its own, and writes single quotes. */
const RELATIVE_IMPORT = /(?:^(?:import|export)( type)? (?:[^;'=]*from )?|\bimport\(\s*)'(\.[^']+)'/gmu;

/** Returns the files of the repository that a file imports or re-exports. */
export function importsOf(file: SourceFile): readonly { target: string; isTypeOnly: boolean }[] {
  return [...file.text.matchAll(RELATIVE_IMPORT)].map(([, type, specifier = '']) => ({
    target: path.posix.join(path.posix.dirname(file.path), specifier),
    isTypeOnly: type !== undefined,
  }));
}

/** Returns `starts`, and all that can be reached from them. */
export function reachedFrom(
  starts: Iterable<string>,
  next: (name: string) => Iterable<string>,
): ReadonlySet<string> {
  const reached = new Set(starts);
  for (const name of reached) for (const each of next(name)) reached.add(each);
  return reached;
}
