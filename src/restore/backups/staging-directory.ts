/**
 * Creates directories under a temporary name next to their final place, and renames them when all are
 * complete.
 */
import { mkdir, mkdtemp, readdir, rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';

import { errorCodeOf } from '../../base/thrown.ts';
import { syncDirectory } from '../../storage/disk/file-engine.ts';
import { errorWithHint } from '../../wire/errors.ts';
import { deleteAtExit } from './delete-at-exit.ts';

export { syncDirectory };

export const STAGING_PREFIX = '.restoring-';

export class StagingDirectory implements AsyncDisposable {
  /** The temporary directory. */
  readonly dir: string;
  readonly #output: string;
  /**
   * The directories that `create` had to create: the output directory and its missing parents, the innermost
   * first.
   */
  readonly #createdDirectories: readonly string[];
  readonly #atExit: Disposable;
  #published: string[] = [];
  #isDone = false;

  private constructor(output: string, dir: string, made: readonly string[]) {
    this.#output = output;
    this.dir = dir;
    this.#createdDirectories = made;
    this.#atExit = deleteAtExit(dir);
  }

  /** Creates `output` if necessary, and a temporary directory in it. Rejects with DATA_DIR_UNUSABLE. */
  static async create(output: string): Promise<StagingDirectory> {
    const outermost = await mkdir(output, { recursive: true, mode: 0o700 }).catch(throwUnusable(output));
    const made =
      outermost === undefined ? [] : directoriesUpTo(path.resolve(output), path.resolve(outermost));
    const dir = await mkdtemp(path.join(output, STAGING_PREFIX)).catch(throwUnusable(output));
    return new StagingDirectory(output, dir, made);
  }

  /**
   * Checks that each of `names` in the directory `output` is either missing or an empty directory. Rejects
   * with DATA_DIR_UNUSABLE otherwise.
   */
  static async assertMissingOrEmpty(output: string, names: readonly string[]): Promise<void> {
    for (const name of names) {
      const target = path.join(output, name);
      if (await isMissingOrEmpty(target)) continue;
      const hint = 'Nothing was overwritten. Choose another --dir, or move the existing files.';
      throw errorWithHint('DATA_DIR_UNUSABLE', `${target} already exists`, hint);
    }
  }

  async publish(names: readonly string[]): Promise<void> {
    await StagingDirectory.assertMissingOrEmpty(this.#output, names);
    for (const name of names) {
      const target = path.join(this.#output, name);
      await rename(path.join(this.dir, name), target).catch(throwUnusable(target));
      this.#published.push(target);
    }
    await syncDirectory(this.#output);
    this.#isDone = true;
  }

  /**
   * Deletes the temporary directory. If the restore did not finish, also deletes the data directories that
   * were already moved to the output directory, and any directories that `create` created.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.dir, { recursive: true, force: true });
    this.#atExit[Symbol.dispose]();
    if (this.#isDone) return;
    for (const target of this.#published) await rm(target, { recursive: true, force: true });
    for (const dir of this.#createdDirectories) {
      // Ignore a failure: another process may have created a file in the directory meanwhile.
      await rmdir(dir).catch(() => {});
    }
  }
}

/** Returns true if the path does not exist or is an empty directory, such as a mounted volume. */
async function isMissingOrEmpty(target: string): Promise<boolean> {
  try {
    return (await readdir(target)).length === 0;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return true;
    if (errorCodeOf(error) === 'ENOTDIR') return false;
    return throwUnusable(target)(error);
  }
}

function directoriesUpTo(innermost: string, outermost: string): string[] {
  const dirs = [innermost];
  for (let dir = innermost; dir !== outermost;) {
    dir = path.dirname(dir);
    dirs.push(dir);
  }
  return dirs;
}

function throwUnusable(target: string): (error: unknown) => never {
  return (cause) => {
    const why = errorCodeOf(cause) ?? String(cause);
    const hint = 'Specify a writable directory with --dir.';
    throw errorWithHint('DATA_DIR_UNUSABLE', `${target} cannot be used (${why})`, hint, { cause });
  };
}
