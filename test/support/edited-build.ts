/** A built copy of the source, as it is or with edits such as a mutant. It is deleted on disposal. */
import { execFile } from 'node:child_process';
import { access, cp, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { transform } from 'esbuild';

import type { Edit } from './source-edits.ts';
import { editedSources, ROOT } from './source-edits.ts';

/** Does the same as tsc's `rewriteRelativeImportExtensions`. */
const RELATIVE_IMPORT = /(\b(?:from|import)\b\s*\(?\s*["']\.[^"']*)\.ts(["'])/gu;

export class Build {
  /** The copy's `sim/index.js`. */
  entry;
  /** The copy's command line. */
  main;
  /** The copy's `quorate`. */
  client;
  #dir;

  constructor(dir: string) {
    this.#dir = dir;
    this.entry = path.join(dir, 'dist', 'sim', 'index.js');
    this.main = path.join(dir, 'dist', 'cli', 'main.js');
    this.client = path.join(dir, 'dist', 'client', 'index.js');
  }

  /** Builds the source as it is. */
  static async baseline() {
    return await Build.#in(async (build) => await build.#make());
  }

  /**
   * Copies a baseline build and compiles only the edited files, which takes a tenth of the time.
   * @param baselineEntry `entry` of the build to copy; by default that of `npm run build`
   */
  static async edited(
    edits: readonly Edit[],
    baselineEntry: string = path.join(ROOT, 'dist', 'sim', 'index.js'),
  ) {
    return await Build.#in(
      async (build) => await build.#copy(edits, path.dirname(path.dirname(baselineEntry))),
    );
  }

  static async #in(fill: (build: Build) => Promise<void>) {
    const build = new Build(await mkdtemp(path.join(tmpdir(), 'quorate-build-')));
    try {
      await cp(path.join(ROOT, 'package.json'), path.join(build.#dir, 'package.json'));
      await symlink(path.join(ROOT, 'node_modules'), path.join(build.#dir, 'node_modules'));
      await fill(build);
      return build;
    } catch (error) {
      await build.dispose();
      throw error;
    }
  }

  async #make() {
    const tsc = path.join(ROOT, 'node_modules', '.bin', 'tsc');
    const project = path.join(ROOT, 'tsconfig.build.json');
    await this.#run(tsc, ['-p', project, '--outDir', 'dist', '--noCheck', '--declaration', 'false']);
    await access(this.entry);
  }

  async #copy(edits: readonly Edit[], dist: string) {
    await this.#run('cp', ['-R', dist, path.join(this.#dir, 'dist')]);
    for (const [file, source] of editedSources(edits)) await this.#compile(file, source);
  }

  /** @param file under src */
  async #compile(file: string, source: string) {
    const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
    const { code } = await transform(source, { loader: 'ts', target: 'es2023', tsconfigRaw });
    const compiled = file.replace(/^src/u, 'dist').replace(/\.ts$/u, '.js');
    await writeFile(path.join(this.#dir, compiled), code.replaceAll(RELATIVE_IMPORT, '$1.js$2'));
  }

  #run(command: string, args: readonly string[]): Promise<void> {
    return new Promise((resolve, reject) => {
      execFile(command, args, { cwd: this.#dir }, (error, stdout, stderr) => {
        if (error === null) resolve();
        else reject(new Error(`${command} ${args.join(' ')}:\n${stdout}${stderr}`, { cause: error }));
      });
    });
  }

  async dispose() {
    await rm(this.#dir, { recursive: true, force: true });
  }
}
