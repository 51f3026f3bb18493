/** Opens what the argument of `import` names. */
import { stat } from 'node:fs/promises';

import { formatSize } from '../../../base/format.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { withInputFile } from '../../terminal/files.ts';
import type { Io } from '../../terminal/io.ts';
import type { FormatFlags, KeyFile } from './formats/key-file.ts';
import { openKeyFile } from './formats/open-key-file.ts';
import { openKeyDirectory } from './import-directory.ts';

/** A parser needs about a second for this much. */
const SLOW_PARSE_BYTES = 4 * 1024 * 1024;

/** The entries can be read until `use` has ended. */
export async function withKeyFile(
  { printNotice, interrupt }: CommandContext,
  io: Io,
  name: string,
  flags: FormatFlags,
  use: (file: KeyFile) => Promise<void>,
): Promise<void> {
  // No progress can be drawn while a parser runs.
  const beforeParse = (bytes: number): void => {
    if (io.stderr.isTTY === true && bytes > SLOW_PARSE_BYTES) printNotice(`parsing ${formatSize(bytes)}`);
  };
  const found = name === '-' ? null : await stat(name).catch(() => null);
  if (found?.isDirectory() === true) return await use(await openKeyDirectory(name, flags, beforeParse));
  await withInputFile(io, name, interrupt, async (file) =>
    use(await openKeyFile(file, name, flags, beforeParse)),
  );
}
