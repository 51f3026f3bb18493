/** Runs seeds in a separate process, because a mutant can throw, leak or hang. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';

import { ROOT } from '../../support/source-edits.ts';
import type { RunResult } from '../index.ts';

/** The options of a seed, as in `npm run sim`. */
export interface Options {
  readonly minutes: number;
  readonly size?: number;
  readonly load?: 'full' | 'light' | 'heavy';
  readonly snapshots?: 'often' | 'never';
  readonly watches?: 'often' | 'never';
  readonly locks?: 'often' | 'never';
  readonly extras?: 'often' | 'never';
  readonly reads?: 'every' | 'plain';
  /** The kinds of faults, spelled as on the command line. */
  readonly kinds?: readonly string[];
  readonly protocols?: 'all' | 'websocket';
  readonly expiry?: 'often' | 'never';
}

export interface Job extends Options {
  readonly seed: number;
}

export interface Held {
  readonly type: 'held';
  readonly seed: number;
  readonly result: RunResult;
  readonly cpuMs: number;
}

export interface Broken {
  readonly type: 'broken';
  readonly seed: number;
  readonly signature: string;
  readonly message: string;
  readonly cpuMs: number;
}

export interface Stuck {
  readonly type: 'stuck';
  readonly seed: number;
  readonly why: string;
}

export type Outcome = Held | Broken | Stuck;

const CHILD = 'test/simulator/mutation/seeds-child.ts';
const MAX_HEAP_MB = 1_024;
/**
 * The longest time without a result before an event counts as endless. Without a mutant, even a slow machine
 * needs far less.
 */
const MAX_SILENCE_MS = 300_000;

/**
 * A process that runs one seed after another. Later seeds run faster, because V8 has compiled the code by
 * then.
 */
export class SeedProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  readonly #ended: Promise<unknown>;
  #failureReason = '';

  /** Runs the sources below `root`, which is the repository or a copy with a mutant. */
  constructor(root = ROOT, v8Flags: readonly string[] = []) {
    const memory = [`--max-old-space-size=${MAX_HEAP_MB}`, '--max-semi-space-size=64'];
    this.#child = spawn(process.execPath, [...memory, ...v8Flags, path.join(root, CHILD)]);
    this.#ended = new Promise((resolve) => this.#child.once('close', resolve));
    // A write fails if the process has ended. `run` reports that.
    this.#child.stdin.on('error', () => {});
    this.#child.stderr.setEncoding('utf8').on('data', (text) => {
      this.#failureReason = (this.#failureReason + text).slice(-2_000);
    });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** The outcome is `stuck` if the process ends or hangs; it then runs no more seeds. */
  async run(job: Job): Promise<Outcome> {
    const silence = setTimeout(() => {
      this.#failureReason = `it printed nothing for ${MAX_SILENCE_MS / 1_000} s`;
      this.#child.kill('SIGKILL');
    }, MAX_SILENCE_MS);
    this.#child.stdin.write(`${JSON.stringify(job)}\n`);
    const line = await this.#lines.next();
    clearTimeout(silence);
    if (line.done !== true) return JSON.parse(line.value);
    await this.#ended;
    return { type: 'stuck', seed: job.seed, why: this.#failureReason };
  }

  async close(): Promise<void> {
    this.#child.kill();
    await this.#ended;
  }
}

export function seedRange(from: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => (from + i) >>> 0);
}
