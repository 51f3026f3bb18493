/**
 * Tracks a command and all processes that it starts, so that they can be signaled together. For example, with
 * `sh -c 'a && b'`, a signal to the shell alone would leave its child running.
 *
 * Normally the command gets its own Unix session and process group. The session also covers programs such as
 * `timeout` and shells with job control, which make further process groups. A new session has no terminal. A
 * command that reads from the terminal therefore stays in the current session, and its processes are
 * identified by an environment variable that they inherit.
 */

import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';

import type { ProcessMarker } from './watchdog.ts';

export interface ProcessGroup {
  /** The value of the `detached` option with which to spawn the command. */
  readonly detached: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** Sends a signal to the command and all processes that it started. */
  signal(command: ChildProcess, signal: NodeJS.Signals): void;
  /** Whether any process of the command is still running. */
  isAlive(command: ChildProcess): boolean;
  /**
   * Returns the argument for `kill`: the process group if there is one, otherwise only the command's own
   * process.
   */
  killTargetPid(pid: number): number;
  readonly mark: ProcessMarker;
}

export function createProcessGroup(hasTerminal: boolean): ProcessGroup {
  const mark = randomUUID();
  if (hasTerminal || process.platform === 'win32') return createEnvMarkedGroup(mark);
  return {
    ...DETACHED_GROUP,
    env: { [MARKER_VARIABLE]: mark },
    mark: { variable: `${MARKER_VARIABLE}=${mark}`, session: null },
  };
}

const DETACHED_GROUP: Omit<ProcessGroup, 'env' | 'mark'> = {
  detached: true,
  signal: ({ pid }, signal) => {
    if (pid === undefined) return;
    trySignal(-pid, signal);
    const others = listRunningProcesses().filter(({ session, group }) => session === pid && group !== pid);
    for (const group of new Set(others.map((each) => each.group))) trySignal(-group, signal);
  },
  isAlive: ({ pid }) => {
    if (pid === undefined) return false;
    // Signal 0 also succeeds for zombie processes, which may never be reaped in a container. So it is used
    // only where /proc is missing.
    const isLinux = readProcessInfo(process.pid) !== null;
    return isLinux ? listRunningProcesses().some(({ session }) => session === pid) : trySignal(-pid, 0);
  },
  killTargetPid: (pid) => -pid,
};

const MARKER_VARIABLE = 'QUORATE_PROCESS_GROUP';

function createEnvMarkedGroup(mark: string): ProcessGroup {
  const session = readProcessInfo(process.pid)?.session;
  // Count only processes in this Unix session. A process that has left the session is a daemon and should
  // keep running.
  const members = (): readonly number[] =>
    listRunningProcesses()
      .filter((each) => each.session === session && hasEnvVariable(each.pid, MARKER_VARIABLE, mark))
      .map(({ pid }) => pid);
  return {
    detached: false,
    env: { [MARKER_VARIABLE]: mark },
    signal: (command, signal) => {
      command.kill(signal);
      for (const pid of members()) if (pid !== command.pid) trySignal(pid, signal);
    },
    isAlive: () => members().length > 0,
    killTargetPid: (pid) => pid,
    mark: { variable: `${MARKER_VARIABLE}=${mark}`, session: session ?? null },
  };
}

/** Sends a signal to a process or process group. Returns false if the target does not exist. */
function trySignal(to: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(to, signal);
  } catch (error) {
    // The process belongs to another user, as with sudo. It exists, but this process may not send it signals.
    return Error.isError(error) && 'code' in error && error.code === 'EPERM';
  }
}

// Reads facts about other processes from /proc on Linux. On other systems the list is empty.

interface ProcessInfo {
  readonly pid: number;
  readonly group: number;
  readonly session: number;
}

/** Returns all running processes, without zombies. */
function listRunningProcesses(): readonly ProcessInfo[] {
  const pids = tryRead(() => readdirSync('/proc')) ?? [];
  return pids.filter((name) => /^\d+$/.test(name)).flatMap((name) => readProcessInfo(Number(name)) ?? []);
}

function readProcessInfo(pid: number): ProcessInfo | null {
  const line = tryRead(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
  if (line === null) return null;
  // The line has the form `PID (NAME) STATE PARENT GROUP SESSION …`. NAME may contain spaces and parentheses,
  // so parse from the last `)`.
  const [state = '', , group, session] = line.slice(line.lastIndexOf(')') + 2).split(' ');
  return 'ZX'.includes(state) ? null : { pid, group: Number(group), session: Number(session) };
}

/** Whether the process `pid` was started with the environment variable `name` set to `value`. */
function hasEnvVariable(pid: number, name: string, value: string): boolean {
  const variables = tryRead(() => readFileSync(`/proc/${pid}/environ`, 'utf8'));
  return variables?.split('\0').includes(`${name}=${value}`) === true;
}

/**
 * Runs a read of /proc. Returns null if it fails, as when the process has exited or belongs to another user.
 */
function tryRead<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
