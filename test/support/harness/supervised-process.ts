import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

import type { NodeProof } from '../faults/faultable-cluster.ts';
import type { ProcessGroup } from './process-group.ts';
import { waitFor } from './wait-for.ts';

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly cwd?: string;
}

const MAX_LOG_LINES = 4_000;
/** Generous, because a start can be slow on a busy machine. */
const START_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 15_000;

/** One server process of any program, with its output. It can be started again after it has ended. */
export class SupervisedProcess {
  readonly id: string;
  /** Standard output and standard error of all starts. The newest line is last. */
  readonly log: string[] = [];
  readonly #group: ProcessGroup;
  #child: ChildProcess | null = null;
  #exit: Promise<Exit> = Promise.resolve({ code: null, signal: null });
  #exitCode: number | null = null;
  #paused = false;
  readonly #count = { starts: 0, kills: 0, pauses: 0, faulted: 0 };

  constructor(id: string, group: ProcessGroup) {
    this.id = id;
    this.#group = group;
  }

  get alive(): boolean {
    return this.#child !== null;
  }

  get paused(): boolean {
    return this.#paused;
  }

  get pid(): number {
    if (this.#child?.pid === undefined) throw new Error(`${this.id} is not running`);
    return this.#child.pid;
  }

  /** How the process ended. Waits while it is running. */
  get exit(): Promise<Exit> {
    return this.#exit;
  }

  get proof(): NodeProof {
    const running = this.#paused ? 'paused' : 'running';
    return { id: this.id, state: this.alive ? running : 'down', ...this.#count, exitCode: this.#exitCode };
  }

  /** Starts the process without waiting for it. Calls `printed` with each line of standard output. */
  spawn({ program, args, env, cwd }: Command, printed?: (line: string) => void): void {
    if (this.#child !== null) throw new Error(`${this.id} is already running`);
    const child = spawn(program, args, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...env },
      cwd,
    });
    this.#group.add(child);
    this.#child = child;
    this.#exitCode = null;
    this.#count.starts += 1;
    this.#note(`-- launched as pid ${child.pid}`);
    child.on('error', ({ message }) => this.#note(`-- ${message}`));
    createInterface({ input: child.stdout }).on('line', (line) => {
      this.#note(line);
      printed?.(line);
    });
    createInterface({ input: child.stderr }).on('line', (line) => this.#note(line));
    this.#exit = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        this.#note(`-- ended: code ${code}, signal ${signal}`);
        this.#child = null;
        this.#paused = false;
        this.#exitCode = code;
        resolve({ code, signal });
      });
    });
  }

  /**
   * Resolves when `isReady` returns true. Rejects with the log after a timeout, and at once if the process
   * ends.
   */
  async untilReady(isReady: () => boolean | Promise<boolean>): Promise<void> {
    await waitFor(
      `${this.id} ready`,
      async () => (this.#child === null || (await isReady()) ? true : undefined),
      START_TIMEOUT_MS,
    ).catch((error: Error) => {
      throw new Error(`${error.message}:\n${this.tail()}`, { cause: error });
    });
    if (this.#child === null) throw new Error(`${this.id} ended before it was ready:\n${this.tail()}`);
  }

  /** Kills the process without a graceful stop, so unsynced data is lost. */
  async kill9(): Promise<Exit> {
    this.signal('SIGKILL');
    this.#count.kills += 1;
    return await this.#exit;
  }

  /**
   * Pauses the process. Its sockets stay open, so the machine seems to be available, but the node does not
   * respond.
   */
  pause(): void {
    this.signal('SIGSTOP');
    this.#count.pauses += 1;
    this.#paused = true;
  }

  resume(): void {
    this.signal('SIGCONT');
    this.#paused = false;
  }

  /**
   * Stops the process gracefully with SIGTERM, and returns how it ended. After a timeout, kills it and
   * rejects.
   */
  async stop(): Promise<Exit> {
    if (this.#paused) this.resume();
    this.signal('SIGTERM');
    try {
      await waitFor(`${this.id} stopped`, () => (this.#child === null ? true : undefined), STOP_TIMEOUT_MS);
    } catch (error) {
      await this.kill9();
      throw error;
    }
    return await this.#exit;
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#child === null) throw new Error(`${this.id} is not running`);
    this.#note(`-- ${signal}`);
    this.#child.kill(signal);
  }

  /** Counts a fault of the process's clock, disk or data for `proof`. */
  wasFaulted(): void {
    this.#count.faulted += 1;
  }

  /** The newest lines of the log. */
  tail(lines?: number): string {
    return tailOf(this, lines);
  }

  #note(line: string): void {
    this.log.push(line);
    if (this.log.length > MAX_LOG_LINES) this.log.splice(0, MAX_LOG_LINES / 2);
  }
}

/** The newest lines of a log, each with the id. */
export function tailOf(
  { id, log }: { readonly id: string; readonly log: readonly string[] },
  lines = 60,
): string {
  return log
    .slice(-lines)
    .map((line) => `  ${id} │ ${line}`)
    .join('\n');
}
