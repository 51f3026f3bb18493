/** Writes the files that commands create, and decides whether an existing file may be replaced. */
import { randomBytes } from 'node:crypto';
import { lstat, realpath, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';

import { open } from '../../base/open-file.ts';
import { deleteAtExit } from '../../restore/backups/delete-at-exit.ts';
import { syncDirectory } from '../../restore/backups/staging-directory.ts';
import { errorWithHint, invalidArgumentError, type QuorateError } from '../../wire/errors.ts';
import { fileError } from './files.ts';

/**
 * Examines an existing file that is not empty. Returns why the file must be kept, as a sentence about "it",
 * or null if it may be replaced.
 */
export type ReasonToKeep = (file: string) => Promise<string | null>;

export interface OutputFile {
  readonly name: string;
  /** 'overwrite' is for `--overwrite`, and for a file whose old content the command has taken into account. */
  readonly ifExists: ReasonToKeep | 'overwrite';
}

/**
 * Calls `write` to create a durable file under a temporary name, and then gives it the name of `output`. An
 * existing file is examined before `write`, so that the command fails early, and again afterwards, when more
 * is known about the new content. Rejects with INVALID_ARGUMENT if that file must be kept.
 */
export async function replaceFileWith<Result>(
  output: OutputFile,
  write: (tempPath: string) => Promise<Result>,
): Promise<{ readonly file: string; readonly result: Result }> {
  const file = await requireReplaceable(output);
  const tempPath = `${file}.${randomBytes(4).toString('hex')}.new`;
  using _ = deleteAtExit(tempPath);
  try {
    const result = await write(tempPath);
    await requireReplaceable(output);
    await rename(tempPath, file).catch(throwWriteError(output));
    // Windows cannot sync a directory.
    if (process.platform !== 'win32') await syncDirectory(path.dirname(file));
    return { file, result };
  } finally {
    await rm(tempPath, { force: true }).catch(() => {});
  }
}

/** Like `replaceFileWith`, for a text that only its owner can read. */
export async function replaceFile(
  output: OutputFile,
  content: string | AsyncIterable<string>,
  mode: 0o600 | 0o700 = 0o600,
): Promise<void> {
  await replaceFileWith(output, async (tempPath) => {
    await using target = await open(tempPath, 'wx', mode);
    // Under Yarn's Plug'n'Play, `writeFile` does not accept an iterable.
    for await (const part of typeof content === 'string' ? [content] : content) await target.writeFile(part);
    await target.sync();
  }).catch(throwWriteError(output));
}

/**
 * Returns the path to write, with symbolic links resolved. Rejects with INVALID_ARGUMENT unless the file is
 * missing, or is a regular file that may be replaced.
 */
export async function requireReplaceable({ name, ifExists }: OutputFile): Promise<string> {
  const found = await lstat(name).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return null;
    throw invalidOutputError(name, cause.message, cause);
  });
  if (found === null) return name;
  const target = await stat(name).catch((cause: unknown) => {
    throw invalidOutputError(name, 'it is a dangling symbolic link', cause);
  });
  if (target.isDirectory()) throw invalidOutputError(name, 'it is a directory');
  if (!target.isFile()) {
    const hint = 'to write to a device or a named pipe, specify - and redirect standard output';
    throw invalidArgumentError(`cannot write to ${name}: it is not a regular file`, hint);
  }
  const reason = ifExists === 'overwrite' || target.size === 0 ? null : await ifExists(name);
  if (reason === null) return await realpath(name);
  const hint = 'nothing was changed. Use another name, move the file away, or pass --overwrite to replace it';
  throw invalidArgumentError(`${name} already exists, and ${reason}`, hint);
}

export function invalidOutputError(name: string, why: string, cause?: unknown): QuorateError {
  const hint = 'specify the path of a new file';
  return errorWithHint('INVALID_ARGUMENT', `cannot write to ${name}: ${why}`, hint, { cause });
}

function throwWriteError({ name }: OutputFile): (cause: unknown) => never {
  return (cause) => {
    throw fileError('IO_FAILED', `${name} cannot be written`, cause);
  };
}
