/** Provides the Docker Engine, the image and the tools for tests in containers while a function runs. */

import { removeLeftovers } from './cleanup.ts';
import type { Env } from './command.ts';
import { findEngine, startEngine } from './daemon.ts';
import { holdLock } from './lock.ts';
import { provideImage } from './node-image.ts';
import { FAULT_TOOLS, provide } from './system-packages.ts';

/**
 * Calls `use` with the environment variables that tell where the engine and the image are. If an outer
 * command has already provided an engine, this uses it and leaves the cleanup to that command.
 */
export async function withEngine<T>(
  use: (env: Env) => Promise<T>,
  print: (line: string) => void = (line) => process.stdout.write(`engine: ${line}\n`),
): Promise<T> {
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

async function withImage<T>(
  host: string,
  use: (env: Env) => Promise<T>,
  print: (line: string) => void,
): Promise<T> {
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
