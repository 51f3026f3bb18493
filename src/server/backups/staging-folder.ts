/** Creates folders under a temporary name next to their final place, and renames them when all are complete. */
import { mkdir, mkdtemp, readdir, rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { syncFolder } from '../../storage/disk/file-engine.ts';
import { codeOf } from '../../storage/directory/folder.ts';
import { QuorateError } from '../../wire/errors.ts';
import { goneAtExit } from './delete-at-exit.ts';

export { syncFolder };

export class NewPlace implements AsyncDisposable {
  /** The temporary folder. */
  readonly folder: string;
  readonly #output: string;
  /** The folders that `make` had to create: the output folder and its missing parents, the innermost first. */
  readonly #made: readonly string[];
  readonly #atExit: Disposable;
  #given: string[] = [];
  #isDone = false;

  private constructor(output: string, folder: string, made: readonly string[]) {
    this.#output = output;
    this.folder = folder;
    this.#made = made;
    this.#atExit = goneAtExit(folder);
  }

  /** Creates `output` if necessary, and a temporary folder in it. Rejects with DATA_DIR_UNUSABLE. */
  static async make(output: string): Promise<NewPlace> {
    const outermost = await mkdir(output, { recursive: true, mode: 0o700 }).catch(refuse(output));
    const made = outermost === undefined ? [] : between(path.resolve(output), path.resolve(outermost));
    const folder = await mkdtemp(path.join(output, '.restoring-')).catch(refuse(output));
    return new NewPlace(output, folder, made);
  }

  /**
   * Checks that each of `names` in the folder `output` is either missing or an empty folder. Rejects with
   * DATA_DIR_UNUSABLE otherwise.
   */
  static async assertFree(output: string, names: readonly string[]): Promise<void> {
    for (const name of names) {
      const place = path.join(output, name);
      if (await isFree(place)) continue;
      const hint = 'Nothing was overwritten. Choose another --output, or move the existing files.';
      throw new QuorateError('DATA_DIR_UNUSABLE', `${place} already exists`, { details: { hint } });
    }
  }

  async appear(names: readonly string[]): Promise<void> {
    await NewPlace.assertFree(this.#output, names);
    for (const name of names) {
      const place = path.join(this.#output, name);
      await rename(path.join(this.folder, name), place).catch(refuse(place));
      this.#given.push(place);
    }
    await syncFolder(this.#output);
    this.#isDone = true;
  }

  /**
   * Deletes the temporary folder. If the restore did not finish, also deletes the data directories that were already
   * moved to the output folder, and any folders that `make` created.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
    this.#atExit[Symbol.dispose]();
    if (this.#isDone) return;
    for (const place of this.#given) await rm(place, { recursive: true, force: true });
    for (const folder of this.#made) {
      // Ignore a failure: another program may have created a file in the folder meanwhile.
      await rmdir(folder).catch(() => {});
    }
  }
}

/** Returns true if the path does not exist or is an empty folder, such as a mounted volume. */
async function isFree(place: string): Promise<boolean> {
  try {
    return (await readdir(place)).length === 0;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return true;
    if (codeOf(error) === 'ENOTDIR') return false;
    return refuse(place)(error);
  }
}

function between(innermost: string, outermost: string): string[] {
  const folders = [innermost];
  for (let folder = innermost; folder !== outermost; ) {
    folder = path.dirname(folder);
    folders.push(folder);
  }
  return folders;
}

function refuse(place: string): (error: unknown) => never {
  return (cause) => {
    const why = codeOf(cause) ?? String(cause);
    const hint = 'Name a folder that this user may create and write (--output).';
    throw new QuorateError('DATA_DIR_UNUSABLE', `${place} cannot be used (${why})`, {
      details: { hint },
      cause,
    });
  };
}
