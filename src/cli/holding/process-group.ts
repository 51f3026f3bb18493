/**
 * Tracks a command and all processes that it starts, so that they can be signalled together. For example, with
 * `sh -c 'a && b'`, a signal to the shell alone would leave its child running.
 *
 * Normally the command gets its own Unix session and process group. The session also covers programs such as `timeout`
 * and shells with job control, which make further process groups. A new session has no terminal. A command that reads
 * from the terminal therefore stays in the current session, and its processes are identified by an environment variable
 * that they inherit.
 */
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { factsOf, hasVariable, runningProcesses } from './processes.ts';
import type { Mark } from './watchdog.ts';

export interface ProcessGroup {
  /** The value of the `detached` option with which to spawn the command. */
  readonly detached: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** Sends a signal to the command and all processes that it started. */
  signal(command: ChildProcess, signal: NodeJS.Signals): void;
  /** Whether any process of the command is still running. */
  isAlive(command: ChildProcess): boolean;
  /** Returns the argument for `kill`: the process group if there is one, otherwise only the command's own process. */
  target(pid: number): number;
  readonly mark: Mark;
}

export function processGroupFor(hasTerminal: boolean): ProcessGroup {
  const mark = randomUUID();
  if (hasTerminal || process.platform === 'win32') return markedGroup(mark);
  return { ...GROUP, env: { [MARK]: mark }, mark: { variable: `${MARK}=${mark}`, session: null } };
}

const GROUP: Omit<ProcessGroup, 'env' | 'mark'> = {
  detached: true,
  signal: ({ pid }, signal) => {
    if (pid === undefined) return;
    sent(-pid, signal);
    const others = runningProcesses().filter(({ session, group }) => session === pid && group !== pid);
    for (const group of new Set(others.map((each) => each.group))) sent(-group, signal);
  },
  isAlive: ({ pid }) => {
    if (pid === undefined) return false;
    // Signal 0 also succeeds for zombie processes, which may never be reaped in a container. So it is used only where
    // /proc is missing.
    const isLinux = factsOf(process.pid) !== null;
    return isLinux ? runningProcesses().some(({ session }) => session === pid) : sent(-pid, 0);
  },
  target: (pid) => -pid,
};

const MARK = 'QUORATE_PROCESS_GROUP';

function markedGroup(mark: string): ProcessGroup {
  const session = factsOf(process.pid)?.session;
  // Count only processes in this Unix session. A process that has left the session is a daemon and should keep running.
  const members = (): readonly number[] =>
    runningProcesses()
      .filter((each) => each.session === session && hasVariable(each.pid, MARK, mark))
      .map(({ pid }) => pid);
  return {
    detached: false,
    env: { [MARK]: mark },
    signal: (command, signal) => {
      command.kill(signal);
      for (const pid of members()) if (pid !== command.pid) sent(pid, signal);
    },
    isAlive: () => members().length > 0,
    target: (pid) => pid,
    mark: { variable: `${MARK}=${mark}`, session: session ?? null },
  };
}

/** Sends a signal to a process or process group. Returns false if the target does not exist. */
function sent(to: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(to, signal);
  } catch (error) {
    // The process belongs to another user, as with sudo. It exists, but this process may not send it signals.
    return error instanceof Error && 'code' in error && error.code === 'EPERM';
  }
}
