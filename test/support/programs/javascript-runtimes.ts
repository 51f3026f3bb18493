/**
 * Provides the runtimes, frameworks and test runners of `test/package/runtimes`, from the npm packages of
 * their makers. They take about a gigabyte, so they go into a cache directory and are no development
 * dependencies.
 */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

import { run } from '../engine/command.ts';
import { CACHE } from './cache-directory.ts';

/** docs/guide/runtimes.md names these versions. */
export const VERSIONS = {
  bun: '1.5.0',
  deno: '2.9.10',
  'happy-dom': '21.1.2',
  jest: '30.5.2',
  'jest-environment-jsdom': '30.5.2',
  // For vitest. The environment of Jest installs the older version that it requires.
  jsdom: '31.3.0',
  next: '16.5.3',
  react: '19.3.1',
  'react-dom': '19.3.1',
  vite: '8.4.6',
  vitest: '5.1.2',
  webpack: '5.114.6',
  workerd: '1.20270101.1',
};

/** A project below this directory finds the packages. */
export const RUNTIMES = path.join(CACHE, 'runtimes');
const INSTALL_TIMEOUT_MS = 600_000;

/**
 * Installs them unless they are there. Two processes must not do so at once, so the test command does it
 * before the tests.
 */
export async function provideRuntimes(): Promise<void> {
  const wanted = JSON.stringify({ private: true, dependencies: VERSIONS });
  const installed = path.join(RUNTIMES, 'installed.json');
  if ((await readFile(installed, 'utf8').catch(() => '')) === wanted) return;
  await mkdir(RUNTIMES, { recursive: true });
  await rm(installed, { force: true });
  await writeFile(path.join(RUNTIMES, 'package.json'), wanted);
  const options = { cwd: RUNTIMES, timeoutMs: INSTALL_TIMEOUT_MS };
  await run('npm', ['install', '--ignore-scripts', '--no-audit', '--no-fund'], options);
  // These scripts choose the build for this machine among those that npm has installed.
  // Without its script, workerd is started by a wrapper, and would outlive a test that kills the wrapper.
  for (const name of ['bun', 'deno', 'workerd']) {
    await run('npm', ['run', 'postinstall'], { ...options, cwd: path.join(RUNTIMES, 'node_modules', name) });
  }
  await writeFile(installed, wanted);
}
