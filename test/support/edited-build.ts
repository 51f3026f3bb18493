import { cp, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { transform } from 'esbuild';

import { run } from './engine/command.ts';
import { type Edit, editedSources, ROOT } from './source-edits.ts';

/** Does the same as tsc's `rewriteRelativeImportExtensions`. */
const RELATIVE_IMPORT = /(\b(?:from|import)\b\s*\(?\s*["']\.[^"']*)\.ts(["'])/gu;

/** A temporary copy of `dist` with edits, such as a mutant or the next version, for real nodes to run. */
export class Build {
  /** The entry point of the copy's command line. */
  readonly main: string;
  /** The entry point of the copy's SDK. */
  readonly client: string;
  readonly #dir: string;

  private constructor(dir: string) {
    this.#dir = dir;
    this.main = path.join(dir, 'dist/cli/main.js');
    this.client = path.join(dir, 'dist/client/index.js');
  }

  /** Copies `dist` and compiles only the edited files, which takes a tenth of the time of a build. */
  static async edited(edits: readonly Edit[]): Promise<Build> {
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-build-'));
    const build = new Build(dir);
    try {
      await cp(path.join(ROOT, 'package.json'), path.join(dir, 'package.json'));
      await symlink(path.join(ROOT, 'node_modules'), path.join(dir, 'node_modules'));
      await run('cp', ['-R', path.join(ROOT, 'dist'), path.join(dir, 'dist')]);
      for (const [file, source] of editedSources(edits)) await build.#compile(file, source);
      return build;
    } catch (error) {
      await build.dispose();
      throw error;
    }
  }

  async #compile(file: string, source: string): Promise<void> {
    const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
    const { code } = await transform(source, { loader: 'ts', target: 'node26', tsconfigRaw });
    const compiled = file.replace(/^src/u, 'dist').replace(/\.ts$/u, '.js');
    await writeFile(path.join(this.#dir, compiled), code.replaceAll(RELATIVE_IMPORT, '$1.js$2'));
  }

  /** Deletes the copy. */
  async dispose(): Promise<void> {
    await rm(this.#dir, { recursive: true, force: true });
  }
}
