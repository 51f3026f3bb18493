import { cp, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { type Edit, editedSources, ROOT } from '../../support/source-edits.ts';

/** All that a run of the simulator loads, apart from packages. */
const COPIED = ['package.json', 'src', 'test/simulator'];

/** A temporary copy of the product and the simulator. Disposal deletes it. */
export interface SourceCopy extends AsyncDisposable {
  /** The directory that corresponds to the root of the repository. */
  readonly root: string;
}

/** Copies the sources, and applies the edits to the copy. Throws if an edit does not match. */
export async function copyWithEdits(edits: readonly Edit[]): Promise<SourceCopy> {
  const sources = editedSources(edits);
  const root = await mkdtemp(path.join(tmpdir(), 'quorate-sources-'));
  const remove = async (): Promise<void> => await rm(root, { recursive: true, force: true });
  try {
    await Promise.all(
      COPIED.map((name) => cp(path.join(ROOT, name), path.join(root, name), { recursive: true })),
    );
    await symlink(path.join(ROOT, 'node_modules'), path.join(root, 'node_modules'));
    for (const [file, text] of sources) await writeFile(path.join(root, file), text);
    return { root, [Symbol.asyncDispose]: remove };
  } catch (error) {
    await remove();
    throw error;
  }
}
