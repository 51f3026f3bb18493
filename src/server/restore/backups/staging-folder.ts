/** Creates folders under a temporary name next to their final place, and renames them when all are complete. */
import { mkdir, mkdtemp, readdir, rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { syncFolder } from '../../../storage/disk/file-engine.ts';
import { errorCodeOf } from '../../../storage/directory/folder-inspection.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { deleteAtExit } from './delete-at-exit.ts';

export { syncFolder };

export const STAGING_PREFIX = '.restoring-';

export class StagingFolder implements AsyncDisposable {
  /** The temporary folder. */
  readonly folder: string;
  readonly #output: string;
  /** The folders that `create` had to create: the output folder and its missing parents, the innermost first. */
  readonly #createdFolders: readonly string[];
  readonly #atExit: Disposable;
  #published: string[] = [];
  #isDone = false;

  private constructor(output: string, folder: string, made: readonly string[]) {
    this.#output = output;
    this.folder = folder;
    this.#createdFolders = made;
    this.#atExit = deleteAtExit(folder);
  }

  /** Creates `output` if necessary, and a temporary folder in it. Rejects with DATA_DIR_UNUSABLE. */
  static async create(output: string): Promise<StagingFolder> {
    const outermost = await mkdir(output, { recursive: true, mode: 0o700 }).catch(throwUnusable(output));
    const made = outermost === undefined ? [] : foldersUpTo(path.resolve(output), path.resolve(outermost));
    const folder = await mkdtemp(path.join(output, STAGING_PREFIX)).catch(throwUnusable(output));
    return new StagingFolder(output, folder, made);
  }

  /**
   * Checks that each of `names` in the folder `output` is either missing or an empty folder. Rejects with
   * DATA_DIR_UNUSABLE otherwise.
   */
  static async assertMissingOrEmpty(output: string, names: readonly string[]): Promise<void> {
    for (const name of names) {
      const target = path.join(output, name);
      if (await isMissingOrEmpty(target)) continue;
      const hint = 'Nothing was overwritten. Choose another --dir, or move the existing files.';
      throw new QuorateError('DATA_DIR_UNUSABLE', `${target} already exists`, { details: { hint } });
    }
  }

  async publish(names: readonly string[]): Promise<void> {
    await StagingFolder.assertMissingOrEmpty(this.#output, names);
    for (const name of names) {
      const target = path.join(this.#output, name);
      await rename(path.join(this.folder, name), target).catch(throwUnusable(target));
      this.#published.push(target);
    }
    await syncFolder(this.#output);
    this.#isDone = true;
  }

  /**
   * Deletes the temporary folder. If the restore did not finish, also deletes the data directories that were already
   * moved to the output folder, and any folders that `create` created.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
    this.#atExit[Symbol.dispose]();
    if (this.#isDone) return;
    for (const target of this.#published) await rm(target, { recursive: true, force: true });
    for (const folder of this.#createdFolders) {
      // Ignore a failure: another program may have created a file in the folder meanwhile.
      await rmdir(folder).catch(() => {});
    }
  }
}

/** Returns true if the path does not exist or is an empty folder, such as a mounted volume. */
async function isMissingOrEmpty(target: string): Promise<boolean> {
  try {
    return (await readdir(target)).length === 0;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return true;
    if (errorCodeOf(error) === 'ENOTDIR') return false;
    return throwUnusable(target)(error);
  }
}

function foldersUpTo(innermost: string, outermost: string): string[] {
  const folders = [innermost];
  for (let folder = innermost; folder !== outermost; ) {
    folder = path.dirname(folder);
    folders.push(folder);
  }
  return folders;
}

function throwUnusable(target: string): (error: unknown) => never {
  return (cause) => {
    const why = errorCodeOf(cause) ?? String(cause);
    const hint = 'Name a folder that this user may create and write (--dir).';
    throw new QuorateError('DATA_DIR_UNUSABLE', `${target} cannot be used (${why})`, {
      details: { hint },
      cause,
    });
  };
}
