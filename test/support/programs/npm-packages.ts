/** Installs packages of npm outside of the project. */
import { run } from '../engine/command.ts';

/** Installs packages, each given as NAME@VERSION, into `dir`. */
export async function installPackages(packages: readonly string[], dir: string): Promise<void> {
  const options = ['--prefix', dir, '--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  await run('npm', ['install', ...options, ...packages]);
}
