import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { spawn } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, onTestFailed } from 'vitest';

import { Leftovers } from '../../support/harness/leftovers.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

export const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));

/** Kills the commands of tests that timed out. */
const leftovers = new Leftovers();
afterAll(() => leftovers.close());

export interface CommandResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly out: string;
  readonly err: string;
}

/** Runs the built command line once, by default without standard input. */
export async function quorate(
  args: readonly string[],
  options: { readonly input?: string | Uint8Array; readonly env?: Record<string, string> } = {},
): Promise<CommandResult> {
  await using command = new RunningCommand(args, options.env);
  command.end(options.input);
  return await command.ended;
}

/** A command that keeps running. It is killed at the end of the test at the latest. */
export class RunningCommand implements AsyncDisposable {
  readonly ended: Promise<CommandResult>;
  readonly #child: ChildProcessWithoutNullStreams;
  #out: Buffer[] = [];
  #err: Buffer[] = [];
  #alive = true;

  /**
   * `program` replaces the `quorate` CLI. `wrapper` is a command that replaces itself with Node.js, such as
   * `prlimit`.
   */
  constructor(
    args: readonly string[],
    env: Record<string, string> = {},
    program: string = MAIN,
    wrapper: readonly string[] = [],
  ) {
    const [command = '', ...words] = [...wrapper, process.execPath, program, ...args];
    const child = spawn(command, words, { env: { ...envWithoutQuorateVariables(), ...NO_CONTEXTS, ...env } });
    this.#child = child;
    leftovers.addProcess(child.pid);
    child.stdout.on('data', (chunk: Buffer) => this.#out.push(chunk));
    child.stderr.on('data', (chunk: Buffer) => this.#err.push(chunk));
    // The command can end before it has read its input.
    child.stdin.on('error', () => {});
    this.ended = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        leftovers.removeProcess(child.pid);
        this.#alive = false;
        resolve({ code, signal, out: this.out, err: this.err });
      });
    });
    onTestFailed(() => {
      process.stderr.write(`\n$ ${path.basename(program)} ${args.join(' ')}\n${this.out}\n${this.err}\n`);
    });
  }

  get out(): string {
    return Buffer.concat(this.#out).toString('utf8');
  }

  get err(): string {
    return Buffer.concat(this.#err).toString('utf8');
  }

  get pid(): number {
    if (this.#child.pid === undefined) throw new Error('it did not start');
    return this.#child.pid;
  }

  /**
   * Waits until the input has been accepted. If it is larger than a pipe's buffer, this proves that the
   * command reads it.
   */
  async writeInput(input: Uint8Array): Promise<void> {
    await new Promise((resolve) => {
      this.#child.stdin.write(input, resolve);
    });
  }

  end(input: string | Uint8Array = ''): void {
    this.#child.stdin.end(input);
  }

  /** Closes standard output, as `head` does when it has its lines. */
  stopReading(): void {
    this.#child.stdout.destroy();
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Waits until standard output matches. Fails at once if the command ends without a match. */
  async waitForStdout(pattern: RegExp): Promise<RegExpExecArray> {
    return await this.#waitForMatch(pattern, () => this.out);
  }

  /**
   * Waits until standard error matches. The two streams are not ordered relative to each other, so a test
   * must wait on the stream whose output it checks.
   */
  async waitForStderr(pattern: RegExp): Promise<RegExpExecArray> {
    return await this.#waitForMatch(pattern, () => this.err);
  }

  async #waitForMatch(pattern: RegExp, stream: () => string): Promise<RegExpExecArray> {
    const found = await waitFor(
      String(pattern),
      () => pattern.exec(stream()) ?? (this.#alive ? undefined : null),
    );
    if (found === null) throw new Error(`it ended without ${pattern}:\n${this.out}\n${this.err}`);
    return found;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#alive) this.#child.kill('SIGKILL');
    await this.ended;
  }
}

/** A developer's current context must not direct a test to a real cluster. */
const NO_CONTEXTS = { XDG_CONFIG_HOME: '/nonexistent' };

/** Returns the environment without `QUORATE_*`, so that the developer's settings do not affect the tests. */
function envWithoutQuorateVariables(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('QUORATE_')));
}
