/** A built copy of the source, with or without a planted bug. It is deleted on disposal. */
import { execFile } from 'node:child_process';
import { access, cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { transform } from 'esbuild';

/** Matches a file that the patch changes. */
const TOUCHED = /^\+\+\+ b\/(src\/\S+\.ts)/gmu;
/** Does the same as tsc's `rewriteRelativeImportExtensions`. */
const RELATIVE_IMPORT = /(\b(?:from|import)\b\s*\(?\s*["']\.[^"']*)\.ts(["'])/gu;
const NEEDED = ['src', 'package.json', 'tsconfig.json', 'tsconfig.build.json'];

export class Build {
  /** The copy's `quorate/testing`. */
  entry;
  /** The copy's command line. */
  main;
  /** The copy's `quorate`. */
  client;
  #folder;

  /** @param {string} folder */
  constructor(folder) {
    this.#folder = folder;
    this.entry = path.join(folder, 'dist', 'sim', 'index.js');
    this.main = path.join(folder, 'dist', 'cli', 'main.js');
    this.client = path.join(folder, 'dist', 'client', 'index.js');
  }

  /** @param {string} root of the repository @param {string | null} bug its name in test/planted; null for sound code */
  static async make(root, bug) {
    const patch = bug === null ? null : patchOf(root, bug);
    return await Build.#in(bug ?? 'sound', async (build) => await build.#make(root, patch));
  }

  /**
   * Copies a build without bugs and compiles only the files that the patch changes, which takes a tenth of the time.
   * @param {string} root of the repository @param {string} patch its path
   * @param {string} [dist] the build to copy; by default that of `npm run build`
   */
  static async withPatch(root, patch, dist = path.join(root, 'dist')) {
    const name = path.basename(patch, '.patch');
    return await Build.#in(name, async (build) => await build.#copy(root, patch, dist));
  }

  /**
   * As `withPatch`, for a planted bug.
   * @param {string} root of the repository @param {string} bug its name in test/planted
   * @param {string} [soundEntry] `entry` of the build to copy
   */
  static async planted(root, bug, soundEntry) {
    const dist = soundEntry === undefined ? undefined : path.dirname(path.dirname(soundEntry));
    return await Build.withPatch(root, patchOf(root, bug), dist);
  }

  /** @param {string} name @param {(build: Build) => Promise<void>} fill */
  static async #in(name, fill) {
    const build = new Build(await mkdtemp(path.join(tmpdir(), `quorate-${name}-`)));
    try {
      await fill(build);
      return build;
    } catch (error) {
      await build.dispose();
      throw error;
    }
  }

  /** @param {string} root @param {string | null} patch */
  async #make(root, patch) {
    for (const each of NEEDED) {
      await cp(path.join(root, each), path.join(this.#folder, each), { recursive: true });
    }
    await symlink(path.join(root, 'node_modules'), path.join(this.#folder, 'node_modules'));
    if (patch !== null) await this.#patch(patch);
    // Ignores type errors, because a planted bug can leave an import unused.
    const tsc = path.join(root, 'node_modules', '.bin', 'tsc');
    await this.#run(tsc, ['-p', 'tsconfig.build.json', '--noCheck']);
    await access(this.entry);
  }

  /** @param {string} root @param {string} patch @param {string} dist */
  async #copy(root, patch, dist) {
    await this.#run('cp', ['-R', dist, path.join(this.#folder, 'dist')]);
    await cp(path.join(root, 'package.json'), path.join(this.#folder, 'package.json'));
    await symlink(path.join(root, 'node_modules'), path.join(this.#folder, 'node_modules'));
    const touched = [...(await readFile(patch, 'utf8')).matchAll(TOUCHED)].map(([, file = '']) => file);
    for (const file of touched) await cp(path.join(root, file), path.join(this.#folder, file));
    await this.#patch(patch);
    for (const file of touched) await this.#compile(file);
  }

  /** @param {string} file under src */
  async #compile(file) {
    const source = await readFile(path.join(this.#folder, file), 'utf8');
    const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
    const { code } = await transform(source, { loader: 'ts', target: 'es2023', tsconfigRaw });
    const compiled = file.replace(/^src/u, 'dist').replace(/\.ts$/u, '.js');
    await writeFile(path.join(this.#folder, compiled), code.replaceAll(RELATIVE_IMPORT, '$1.js$2'));
  }

  /** @param {string} file */
  async #patch(file) {
    await this.#run('patch', ['--strip=1', '--batch', '--forward', '--fuzz=0', `--input=${file}`]);
  }

  /** @param {string} command @param {readonly string[]} args @returns {Promise<void>} */
  #run(command, args) {
    return new Promise((resolve, reject) => {
      execFile(command, args, { cwd: this.#folder }, (error, stdout, stderr) => {
        if (error === null) resolve();
        else reject(new Error(`${command} ${args.join(' ')}:\n${stdout}${stderr}`, { cause: error }));
      });
    });
  }

  async dispose() {
    await rm(this.#folder, { recursive: true, force: true });
  }
}

/** @param {string} root @param {string} bug */
function patchOf(root, bug) {
  return path.join(root, 'test', 'planted', `${bug}.patch`);
}
