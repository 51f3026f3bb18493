import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir } from 'node:fs/promises';

import { waitFor } from '../harness/wait-for.ts';
import type { Checkout } from './earlier-builds.ts';

/** A process of `quorate snapshot save --every --log`, of any version. Disposal stops it gracefully. */
export class ArchiveJob implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown[]>;
  #stderr = '';

  private constructor({ main }: Checkout, dir: string, endpoints: string) {
    const args = ['snapshot', 'save', dir, '--every', '1h', '--log', '--endpoints', endpoints];
    this.#child = spawn(process.execPath, [main, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#child.stderr?.on('data', (text) => {
      this.#stderr += text;
    });
    this.#ended = once(this.#child, 'close');
  }

  /** Resolves when the job has begun a log file in `dir`, which may contain an archive already. */
  static async start(build: Checkout, dir: string, endpoints: string): Promise<ArchiveJob> {
    await mkdir(dir, { recursive: true });
    const before = new Set(await readdir(dir));
    const job = new ArchiveJob(build, dir, endpoints);
    try {
      await waitFor('a new log file', async () =>
        (await readdir(dir)).find((name) => name.endsWith('.open') && !before.has(name)),
      );
    } catch (cause) {
      job.#child.kill('SIGKILL');
      throw new Error(`the archive job did not start:\n${job.#stderr}`, { cause });
    }
    return job;
  }

  /** The job fetches a last page before it exits. Rejects if the job has failed. */
  async stop(): Promise<void> {
    await this[Symbol.asyncDispose]();
    assert.equal(this.#child.exitCode, 0, `the archive job failed:\n${this.#stderr}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGTERM');
    await this.#ended;
  }
}
