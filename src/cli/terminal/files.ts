/** Reads the files that a command line names. */

import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';

import { FILE_TYPE_DETECTION_BYTES, rejectForeignDataDirectory } from '../../input/file-kinds.ts';
import { decodeTextFile } from '../../input/text-file.ts';
import { deleteAtExit } from '../../restore/backups/delete-at-exit.ts';
import { invalidArgumentError, QuorateError, wrapError } from '../../wire/errors.ts';
import type { Io } from './io.ts';
import { type Progress, progressOf } from './progress.ts';

/** Like `withRereadableFile`, but rejects a pipe with only whitespace, which a command that fails leaves. */
export async function withInputFile<Result>(
  io: Io,
  name: string,
  signal: AbortSignal | null,
  use: (file: string) => Promise<Result>,
): Promise<Result> {
  return await withRereadableFile(io, name, signal, async (file) => {
    if (file === name || !(await isBlank(file))) return await use(file);
    throw invalidArgumentError('the input is empty', `check the command that writes to ${inputName(name)}`);
  });
}

async function isBlank(file: string): Promise<boolean> {
  const head = await readFileHeader(file);
  return head.length < FILE_TYPE_DETECTION_BYTES && decodeTextFile(head)?.trim() === '';
}

/**
 * Calls `use` with the path of a file that can be read more than once. Standard input (`-`) and named pipes
 * are first copied to a temporary file that only this user can read.
 */
export async function withRereadableFile<Result>(
  { stdin, stderr }: Io,
  name: string,
  signal: AbortSignal | null,
  use: (file: string) => Promise<Result>,
): Promise<Result> {
  const found = name === '-' ? null : await stat(name).catch(() => null);
  if (name !== '-' && found?.isFIFO() !== true) return await use(name);
  if (name === '-' && stdin.isTTY === true) {
    throw invalidArgumentError('standard input is a terminal; specify a file, or use a pipe');
  }
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-')).catch(throwCopyError);
  using _ = deleteAtExit(dir);
  try {
    const copy = path.join(dir, 'input');
    const source = name === '-' ? stdin : createReadStream(name);
    const count = (chunks: AsyncIterable<Buffer>) => countInput(chunks, progressOf(stderr), inputName(name));
    await pipeline(source, count, createWriteStream(copy), signal === null ? {} : { signal }).catch(
      throwCopyError,
    );
    return await use(copy);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Shows nothing before the first chunk, because the command that writes it may be asking for a password. */
async function* countInput(
  chunks: AsyncIterable<Buffer>,
  progress: Progress,
  name: string,
): AsyncGenerator<Buffer> {
  using pause = new DisposableStack();
  pause.use(progress.pause());
  const options = { label: `reading ${name}`, unit: 'bytes' };
  for await (const chunk of progress.track(chunks, options, ({ length }) => length)) {
    pause.dispose();
    yield chunk;
  }
}

/** Returns what errors call the input `name`. */
export function inputName(name: string): string {
  return name === '-' ? 'standard input' : name;
}

/** Returns enough of a file to tell its kind. Rejects with INVALID_ARGUMENT. */
export async function readFileHeader(file: string): Promise<Uint8Array> {
  return await buffer(createReadStream(file, { end: FILE_TYPE_DETECTION_BYTES - 1 })).catch(
    (cause: unknown) => {
      rejectForeignDataDirectory(file, existsSync);
      throw fileError('INVALID_ARGUMENT', `${file} cannot be read`, cause);
    },
  );
}

function throwCopyError(cause: unknown): never {
  throw fileError('IO_FAILED', `failed to copy the input to ${tmpdir()}`, cause);
}

/** Returns `cause` if it is a QuorateError, and else an error with this code. */
export function fileError(
  code: 'IO_FAILED' | 'INVALID_ARGUMENT',
  what: string,
  cause: unknown,
): QuorateError {
  if (QuorateError.is(cause)) return cause;
  return wrapError(code, what, cause, { outcome: 'not-applied' });
}
