/**
 * Ends shortly after the process that started it. When its standard input ends for any reason, including a
 * crash or SIGKILL of that process, it kills the registered processes, and unmounts and removes the
 * registered directories. Reads one command per line:
 *
 *   started 123 · exited 123 · directory /tmp/x
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

const LAST_WORK_MS = 10_000;

const alive = new Set<number>();
const dirs = new Set<string>();

// A signal to all Node.js processes, as from `pkill node`, must not prevent the cleanup.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => {});

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...rest] = line.split(' ');
  const argument = rest.join(' ');
  if (command === 'started') alive.add(Number(argument));
  if (command === 'exited') alive.delete(Number(argument));
  if (command === 'directory') dirs.add(argument);
}

for (const pid of alive) kill(pid);
for (const dir of dirs) {
  // Commands that the ended process had started can still run. For example, a mount could finish after the
  // last umount.
  const deadline = performance.now() + LAST_WORK_MS;
  while (performance.now() < deadline) {
    const others = atWorkIn(dir);
    if (others.length === 0) break;
    // The owner was killed after it had started a process and before it had registered it.
    for (const pid of others) if (runsNodejs(pid)) kill(pid);
    await pause(10);
  }
  // Lazy, because a killed process can still use the mount for a moment. The kernel frees it after that.
  for (const place of mountedIn(dir)) spawnSync('umount', ['--lazy', place]);
  rmSync(dir, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already ended.
  }
}

/** Processes whose command line contains the directory. */
function atWorkIn(dir: string): number[] {
  if (!existsSync('/proc/mounts')) return [];
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0 && commandOf(pid).includes(dir));
}

/** Returns the command line of a process, or an empty string if it has exited. */
function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** The command line does not tell, because a service file starts `node` without its path. */
function runsNodejs(pid: number): boolean {
  try {
    return readlinkSync(`/proc/${pid}/exe`) === process.execPath;
  } catch {
    return false;
  }
}

/** The newest mount is first, because mounts can be nested. */
function mountedIn(dir: string): string[] {
  if (!existsSync('/proc/mounts')) return [];
  const places = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '');
  return places.filter((place) => place.startsWith(`${dir}/`)).toReversed();
}
