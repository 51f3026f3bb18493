/**
 * A watchdog process that kills the command if this process cannot: when it dies without cleaning up, as on SIGKILL or
 * out of memory, or when it is paused until the lease may end.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { sent } from './processes.ts';

/** Identifies the processes of a Unix session whose environment contains `variable`, given as `NAME=value`. */
export interface Mark {
  readonly session: number;
  readonly variable: string;
}

/**
 * The watchdog's shell script. Its standard input is a pipe from this process. The script:
 * 1. reads the id of the process or process group to kill;
 * 2. reads lines with a number of seconds, each of which replaces the timer of the line before;
 * 3. when a timer ends, or when the pipe closes because this process has died, kills that process or group;
 * 4. if it has arguments, then kills all processes in Unix session `$1` whose environment contains `$2` (`NAME=value`).
 *
 * Step 4 runs up to ten times, because a process may start another during the search. The session id is the fourth
 * field after the process name in /proc/PID/stat. Each shell waits for its children, because a container may have no
 * process that reaps orphans.
 */
const SCRIPT = `
session=$1 variable=$2
kill_command() {
  kill -9 "$target"
  [ "$variable" ] || return
  for pass in 1 2 3 4 5 6 7 8 9 10; do
    found=
    for pid in $(grep -lsF "$variable" /proc/[0-9]*/environ | cut -d / -f 3); do
      set -- $(sed 's/.*) //' "/proc/$pid/stat")
      [ "$4" = "$session" ] && kill -9 "$pid" && found=yes
    done
    [ "$found" ] || return
  done
}
cancel() {
  [ "$!" ] && kill "$!" && wait
}
read -r target
while read -r seconds; do
  cancel
  (trap 'cancel; exit' TERM; sleep "$seconds" & wait "$!" && kill_command) &
done
cancel
kill_command`;

export class Watchdog implements Disposable {
  readonly #shell: ChildProcess;

  /** Starts the watchdog process. Create it before spawning the command, and call `watch` right after spawning. */
  constructor(mark: Mark | null) {
    const args = mark === null ? [] : [String(mark.session), mark.variable];
    this.#shell = spawn('sh', ['-c', SCRIPT, 'watchdog', ...args], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    // Ignore a failure to start: on a system without `sh`, the command runs without a watchdog.
    this.#shell.on('error', () => {});
    this.#shell.stdin?.on('error', () => {});
  }

  /** `target` is the process id to kill, or a negative process group id. */
  watch(target: number): void {
    this.#shell.stdin?.write(`${target}\n`);
  }

  /** Kills the command after this time, unless this method is called again before. */
  killIn(delayMs: number): void {
    this.#shell.stdin?.write(`${(delayMs / 1_000).toFixed(3)}\n`);
  }

  /** Stops the watchdog and its timer. Called after the command has ended. */
  [Symbol.dispose](): void {
    if (this.#shell.pid !== undefined) sent(-this.#shell.pid, 'SIGKILL');
  }
}
