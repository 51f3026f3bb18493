/** Reads facts about other processes from /proc on Linux. On other systems the list is empty. */
import { readdirSync, readFileSync } from 'node:fs';

export interface ProcessFacts {
  readonly pid: number;
  readonly group: number;
  readonly session: number;
}

/** Returns all running processes, without zombies. */
export function runningProcesses(): readonly ProcessFacts[] {
  const pids = read(() => readdirSync('/proc')) ?? [];
  return pids.filter((name) => /^\d+$/.test(name)).flatMap((name) => factsOf(Number(name)) ?? []);
}

export function factsOf(pid: number): ProcessFacts | null {
  const line = read(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
  if (line === null) return null;
  // The line has the form `PID (NAME) STATE PARENT GROUP SESSION …`. NAME may contain spaces and parentheses, so parse
  // from the last `)`.
  const [state = '', , group, session] = line.slice(line.lastIndexOf(')') + 2).split(' ');
  return 'ZX'.includes(state) ? null : { pid, group: Number(group), session: Number(session) };
}

/** Whether the process `pid` was started with the environment variable `name` set to `value`. */
export function hasVariable(pid: number, name: string, value: string): boolean {
  const variables = read(() => readFileSync(`/proc/${pid}/environ`, 'utf8'));
  return variables?.split('\0').includes(`${name}=${value}`) === true;
}

/** Runs a read of /proc. Returns null if it fails, as when the process has exited or belongs to another user. */
function read<T>(look: () => T): T | null {
  try {
    return look();
  } catch {
    return null;
  }
}
