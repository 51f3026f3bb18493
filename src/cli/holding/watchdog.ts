/**
 * A watchdog process that kills the command if this process dies without cleaning up, as on SIGKILL or out of memory.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';

/** Identifies the processes of a Unix session whose environment contains `variable`, given as `NAME=value`. */
export interface Mark {
  readonly session: number;
  readonly variable: string;
}

/**
 * The watchdog's shell script. Its standard input is a pipe from this process. The script:
 * 1. reads the id of the process or process group to kill;
 * 2. waits until the pipe closes, which means that this process has died;
 * 3. kills that process or group;
 * 4. if it has arguments, kills all processes in Unix session `$1` whose environment contains `$2` (`NAME=value`).
 *
 * Step 4 runs up to ten times, because a process may start another during the search. The session id is the fourth
 * field after the process name in /proc/PID/stat.
 */
const SCRIPT = `
read -r target
read -r nothing
kill -9 "$target"
[ $# -gt 0 ] || exit
session=$1 variable=$2
for pass in 1 2 3 4 5 6 7 8 9 10; do
  found=
  for pid in $(grep -lsF "$variable" /proc/[0-9]*/environ | cut -d / -f 3); do
    set -- $(sed 's/.*) //' "/proc/$pid/stat")
    [ "$4" = "$session" ] && kill -9 "$pid" && found=yes
  done
  [ "$found" ] || exit
done`;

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

  /** Stops the watchdog. Called after the command has ended. */
  [Symbol.dispose](): void {
    // If the shell could not be started, `kill` would signal process 0, which means this whole process group.
    if (this.#shell.pid !== undefined) this.#shell.kill('SIGKILL');
  }
}
