/**
 * One node of a demo: a real `quorate start` process. It exits with the demo process, even if the demo is
 * killed.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { type Readable, Writable } from 'node:stream';
import * as v from 'valibot';

import { errorWithHint, isErrorCode, type QuorateError } from '../../../wire/errors.ts';
import type { NodePorts } from './ports.ts';

/** The path of this executable. */
const [, MAIN_SCRIPT = ''] = process.argv;
/**
 * Limits each node of a demo to one V8 background thread instead of four. The nodes share one host, so after
 * startup their compiler threads would otherwise take too much CPU time from their event loops.
 */
const ONE_V8_THREAD = '--v8-pool-size=1';
const readySchema = v.pipe(v.string(), v.parseJson(), v.looseObject({ event: v.literal('ready') }));
const errorSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ code: v.string(), msg: v.string(), hint: v.optional(v.string()) }),
);

export interface ExitStatus {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

interface SpawnedProcess {
  readonly child: ChildProcess;
  /** Resolves when the node serves clients. Rejects if the process exits before that. */
  readonly ready: Promise<void>;
  readonly end: Promise<ExitStatus>;
  /** True if the demo stopped or killed the node on purpose. */
  isExitExpected: boolean;
}

interface NodeProcessOptions {
  readonly plan: NodePorts;
  readonly zone: string | null;
  readonly dir: string;
  readonly args: readonly string[];
  readonly onExit: (node: NodeProcess, exitStatus: ExitStatus) => void;
}

export class NodeProcess {
  readonly id: string;
  readonly zone: string | null;
  readonly client: string;
  readonly peer: string;
  readonly logFile: string;
  readonly #args: readonly string[];
  readonly #onExit: (node: NodeProcess, exitStatus: ExitStatus) => void;
  #spawned: SpawnedProcess | null = null;
  #isolatedFrom: readonly string[] = [];
  #stopRequests = 0;

  constructor({ plan, zone, dir, args, onExit }: NodeProcessOptions) {
    this.id = plan.id;
    this.zone = zone;
    this.client = `127.0.0.1:${plan.clientPort}`;
    this.peer = `127.0.0.1:${plan.peerPort}`;
    this.logFile = path.join(dir, `${plan.id}.log`);
    this.#onExit = onExit;
    this.#args = [
      '--id',
      plan.id,
      '--data',
      path.join(dir, plan.id),
      ...args,
      ...(zone === null ? [] : ['--zone', zone]),
    ];
  }

  get alive(): boolean {
    return this.#spawned !== null;
  }

  get isolatedFrom(): readonly string[] {
    return this.#isolatedFrom;
  }

  /** The number of calls to `stop` and `kill`. */
  get stopRequests(): number {
    return this.#stopRequests;
  }

  get pid(): number | null {
    return this.#spawned?.child.pid ?? null;
  }

  /** Starts the process and waits until it serves. */
  async start(env: NodeJS.ProcessEnv): Promise<void> {
    if (this.#spawned !== null) return await this.#spawned.ready;
    const spawned = this.#spawn(env);
    this.#spawned = spawned;
    void this.#watchExit(spawned);
    this.isolateFrom(this.#isolatedFrom);
    await spawned.ready;
  }

  /** Makes the node drop its connections to these peers, also after a restart, until the next call. */
  isolateFrom(peers: readonly string[]): void {
    this.#isolatedFrom = peers;
    const pipe = this.#spawned?.child.stdio[3];
    if (pipe instanceof Writable) pipe.write(`${peers.join(',')}\n`);
  }

  async #watchExit(spawned: SpawnedProcess): Promise<void> {
    const exitStatus = await spawned.end;
    this.#spawned = null;
    if (!spawned.isExitExpected) this.#onExit(this, exitStatus);
  }

  #spawn(env: NodeJS.ProcessEnv): SpawnedProcess {
    const log = openSync(this.logFile, 'a', 0o600);
    const listen = ['--client', this.client, '--peer', this.peer, '--exit-with-parent'];
    // The node gets its own process group, so that Ctrl-C reaches only the demo, which then stops its nodes
    // in order.
    const child = spawn(process.execPath, [ONE_V8_THREAD, MAIN_SCRIPT, 'start', ...this.#args, ...listen], {
      stdio: ['ignore', 'pipe', log, 'pipe'],
      detached: true,
      env,
    });
    // Writing to a process that has just exited fails. Its exit is reported below.
    child.stdio[3]?.on('error', () => {});
    const logBefore = fstatSync(log).size;
    closeSync(log);
    const end = new Promise<ExitStatus>((resolve) => {
      child.once('error', () => resolve({ code: null, signal: null }));
      child.once('exit', (code, signal) => resolve({ code, signal }));
    });
    const ready = Promise.race([
      waitForReadyLine(child.stdout),
      end.then((exitStatus) =>
        Promise.reject(readLastLoggedError(this.id, this.logFile, logBefore, exitStatus)),
      ),
    ]);
    // Avoid an unhandled rejection. No error is lost, because `start` also awaits `ready`.
    ready.catch(() => {});
    return { child, ready, end, isExitExpected: false };
  }

  /** Kills the process with SIGKILL, like a crash or a power failure. */
  async kill(): Promise<void> {
    await this.#signalAndWait('SIGKILL');
  }

  /** Stops the node gracefully. */
  async stop(): Promise<void> {
    await this.#signalAndWait('SIGTERM');
  }

  /** Sends SIGKILL without waiting for the node to exit. Used while the demo process itself is exiting. */
  killNow(): void {
    this.#spawned?.child.kill('SIGKILL');
  }

  async #signalAndWait(signal: NodeJS.Signals): Promise<void> {
    this.#stopRequests += 1;
    const spawned = this.#spawned;
    if (spawned === null) return;
    spawned.isExitExpected = true;
    spawned.child.kill(signal);
    await spawned.end;
  }
}

function waitForReadyLine(stdout: Readable | null): Promise<void> {
  return new Promise((resolve) => {
    if (stdout === null) return;
    createInterface({ input: stdout }).on('line', (line) => {
      if (v.safeParse(readySchema, line).success) resolve();
    });
  });
}

/**
 * Returns the last error in the node's log after byte offset `from`, or else an error that names the exit
 * code.
 */
function readLastLoggedError(
  id: string,
  logFile: string,
  from: number,
  { code, signal }: ExitStatus,
): QuorateError {
  const lines = readFileSync(logFile).subarray(from).toString('utf8').trimEnd().split('\n');
  const logged = lines.map((line) => v.safeParse(errorSchema, line)).findLast((each) => each.success)?.output;
  if (signal === null && logged !== undefined && isErrorCode(logged.code)) {
    return errorWithHint(logged.code, `${id}: ${logged.msg}`, logged.hint ?? `see the log in ${logFile}`);
  }
  // Invalid settings are reported as text, before the log is opened.
  const at = lines.findLastIndex((line) => line.startsWith('error['));
  const match = /^error\[([A-Z_]+)\]: (.*)$/.exec(lines[at] ?? '');
  const hint = /^hint: (.*)$/.exec(lines[at + 1] ?? '')?.[1] ?? `see the log in ${logFile}`;
  const [, name = '', sentence = ''] = match ?? [];
  if (isErrorCode(name)) return errorWithHint(name, `${id}: ${sentence}`, hint);
  const how = signal === null ? `exit code ${code}` : signal;
  return errorWithHint('UNAVAILABLE', `${id} exited before it was ready (${how}): ${lines.at(-1)}`, hint);
}
