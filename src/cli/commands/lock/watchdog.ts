/**
 * A watchdog process that kills the command if this process cannot: when it dies without cleaning up, as on
 * SIGKILL or out of memory, or when it is paused until the lease may expire.
 */
import { type ChildProcess, spawn } from 'node:child_process';

/** Identifies the processes of a command in /proc. */
export interface ProcessMarker {
  /** In their environment, as `NAME=value`. */
  readonly variable: string;
  /** Their Unix session; null if the command begins one of its own. */
  readonly session: number | null;
}

/**
 * The watchdog's program. Each line of its standard input is JSON with more facts: the `ProcessMarker`, the
 * `target` to kill, or a deadline on both clocks of the machine. It kills when either clock reaches the
 * deadline, or when the input ends because this process has died.
 *
 * This process can be paused after it has spawned the command and before it has sent the target. The watchdog
 * then kills every process with the variable. It searches up to ten times, because a process may start
 * another meanwhile.
 */
const PROGRAM = `
const { readdirSync, readFileSync } = require('node:fs');
const facts = {};
let timer;
function attempt(action) {
  try { return action(); } catch { return undefined; }
}
function isMarked(pid) {
  const session = Number(readFileSync('/proc/' + pid + '/stat', 'latin1').split(') ').at(-1).split(' ')[3]);
  if (facts.target < 0) return session === -facts.target;
  if (facts.target !== undefined && session !== facts.session) return false;
  return readFileSync('/proc/' + pid + '/environ', 'latin1').split('\\0').includes(facts.variable);
}
function killCommand() {
  clearTimeout(timer);
  if (facts.target !== undefined) attempt(() => process.kill(facts.target, 'SIGKILL'));
  for (let pass = 0, found = true; pass < 10 && found; pass += 1) {
    const pids = (attempt(() => readdirSync('/proc')) ?? []).filter((pid) => attempt(() => isMarked(pid)));
    for (const pid of pids) attempt(() => process.kill(Number(pid), 'SIGKILL'));
    found = pids.length > 0;
  }
}
function check() {
  clearTimeout(timer);
  const leftMs = Math.min(facts.monotonicMs - Number(process.hrtime.bigint()) / 1e6, facts.wallMs - Date.now());
  if (leftMs <= 0) killCommand();
  else timer = setTimeout(check, Math.min(leftMs, 250));
}
require('node:readline').createInterface({ input: process.stdin }).on('close', killCommand).on('line', (line) => {
  Object.assign(facts, JSON.parse(line));
  clearTimeout(timer);
  // A later line may already be waiting with a later deadline.
  if (facts.wallMs !== undefined) timer = setTimeout(check, 0);
});`;

export class Watchdog implements Disposable {
  readonly #child: ChildProcess;

  /**
   * Starts the watchdog process. Call `setKillDeadline` before spawning the command, and `setKillTarget`
   * right after spawning.
   */
  constructor(mark: ProcessMarker) {
    this.#child = spawn(process.execPath, ['--eval', PROGRAM], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      env: { ...process.env, NODE_OPTIONS: '', NODE_EXTRA_CA_CERTS: '' },
    });
    // If the watchdog cannot be started, the command runs without it.
    this.#child.on('error', () => {});
    this.#child.stdin?.on('error', () => {});
    this.#send(mark);
  }

  /** `target` is the process id to kill, or the negated id of the command's own session and process group. */
  setKillTarget(target: number): void {
    this.#send({ target });
  }

  /** Kills the command after this time, unless this method is called again before. */
  setKillDeadline(delayMs: number): void {
    this.#send({
      monotonicMs: Number(process.hrtime.bigint()) / 1e6 + delayMs,
      wallMs: Date.now() + delayMs,
    });
  }

  #send(facts: object): void {
    this.#child.stdin?.write(`${JSON.stringify(facts)}\n`);
  }

  /** Stops the watchdog. Called after the command has exited. */
  [Symbol.dispose](): void {
    // If it could not be started, `kill` would signal process 0, which means this whole process group.
    if (this.#child.pid !== undefined) this.#child.kill('SIGKILL');
  }
}
