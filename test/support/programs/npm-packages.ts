/** Installs packages of npm outside of the project. */
import { run } from '../engine/command.ts';

/** @param packages each as NAME@VERSION */
export async function installPackages(packages: readonly string[], dir: string) {
  const options = ['--prefix', dir, '--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  await run('npm', ['install', ...options, ...packages]);
}
