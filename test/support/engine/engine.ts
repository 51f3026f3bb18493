/** Provides the Docker Engine, the image and the tools for tests in containers while a function runs. */

import { removeLeftovers } from './cleanup.mjs';
import { findEngine, startEngine } from './daemon.mjs';
import { holdLock } from './lock.mjs';
import { provideImage } from './node-image.mjs';
import { FAULT_TOOLS, provide } from './system-packages.mjs';

/** @typedef {Readonly<Record<string, string>>} Env */

/**
 * If an outer command has already provided an engine, this uses it and leaves the cleanup to that command.
 * @template T
 * @param {(env: Env) => Promise<T>} use with the variables that tell where the engine and the image are
 * @param {(line: string) => void} [print]
 * @returns {Promise<T>}
 */
export async function withEngine(use, print = (line) => process.stdout.write(`engine: ${line}\n`)) {
  if (process.env['QUORATE_TEST_IMAGE'] !== undefined) return await use({});
  // Before the lock, so that a user without an engine does not wait for another run.
  const running = await findEngine(print);
  const unlock = await holdLock(print);
  try {
    await provide(FAULT_TOOLS, print);
    const engine = running ?? (await startEngine(print));
    try {
      return await withImage(engine.host, use, print);
    } finally {
      await engine.stop();
    }
  } finally {
    unlock();
  }
}

/**
 * @template T
 * @param {string} host @param {(env: Env) => Promise<T>} use @param {(line: string) => void} print
 */
async function withImage(host, use, print) {
  const env = {
    DOCKER_HOST: host,
    // Ports are open on this machine. Otherwise testcontainers looks for the default bridge, which our engine
    // does not have.
    TESTCONTAINERS_HOST_OVERRIDE: '127.0.0.1',
  };
  const found = await removeLeftovers(env);
  if (found > 0) print(`removed ${found} leftovers of a run that crashed`);
  const image = await provideImage(env, print);
  try {
    return await use({ ...env, QUORATE_TEST_IMAGE: image });
  } finally {
    await removeLeftovers(env);
  }
}
