/** Installs packages of npm outside of the project. */
import { run } from '../engine/command.mjs';

/** @param {readonly string[]} packages each as NAME@VERSION @param {string} folder */
export async function installPackages(packages, folder) {
  const options = ['--prefix', folder, '--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  await run('npm', ['install', ...options, ...packages]);
}
