/** Installs packages of npm outside of the project. */
import { run } from '../engine/command.mjs';

/** @param {readonly string[]} packages each as NAME@VERSION @param {string} dir */
export async function installPackages(packages, dir) {
  const options = ['--prefix', dir, '--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  await run('npm', ['install', ...options, ...packages]);
}
