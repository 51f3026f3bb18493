/** Provides a Docker Engine: the one that is running, or a separate one for this run. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

import { Leftovers } from '../harness/leftovers.ts';
import { waitFor } from '../harness/wait-for.ts';
import { attempt, CommandFailed, linesOf, run } from './command.ts';
import { EngineMissing } from './missing.ts';
import { ENGINE_PROGRAMS, findProgram, howToInstall, missingOf, provide } from './system-packages.ts';

export interface Engine {
  /** The value for DOCKER_HOST. */
  readonly host: string;
  /** Does nothing if the engine was already running. */
  readonly stop: () => Promise<void>;
}

/** Separate from the directories of an installed Docker. */
const RUN_DIR = '/run/quorate-docker';
/** Contains images, and cached layers for the next build. */
const DATA_DIR = '/var/lib/quorate-docker';
const PID_FILE = `${RUN_DIR}/docker.pid`;
const HOST = `unix://${RUN_DIR}/docker.sock`;
/** dockerd prints this when it accepts requests. */
const READY = 'API listen on';
const LINES_KEPT = 40;
/** A socket can accept connections although its engine hangs. */
const RESPONSE_TIMEOUT_MS = 20_000;

/**
 * Returns the engine that is running, or null if `startEngine` can start one. Otherwise throws
 * `EngineMissing`.
 */
export async function findEngine(print: (line: string) => void): Promise<Engine | null> {
  const first = await askEngine();
  if ('host' in first) return first;
  if (process.platform !== 'linux' || process.getuid?.() !== 0) throw new EngineMissing(first.advice);
  if (missingOf(ENGINE_PROGRAMS).length === 0) return null;
  const missing = await provide(ENGINE_PROGRAMS, print);
  if (missing.length > 0) {
    throw new EngineMissing(`Cannot connect to a Docker Engine. ${howToInstall(missing)}`);
  }
  // Debian starts the service after installation, if the system has services.
  const second = await askEngine();
  return 'host' in second ? second : null;
}

async function askEngine(): Promise<Engine | { readonly advice: string }> {
  if (findProgram('docker') === null) {
    return {
      advice: 'Docker is not installed. Install and start it, and add this user to the group docker.',
    };
  }
  try {
    await run('docker', ['version', '--format', '{{.Server.Version}}'], { timeoutMs: RESPONSE_TIMEOUT_MS });
    const host = await run('docker', ['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}']);
    return { host: process.env['DOCKER_HOST'] ?? host.trim(), stop: async () => {} };
  } catch (error) {
    if (!(error instanceof CommandFailed)) throw error;
    // The client has the same exit code for all failures.
    const advice = /permission denied/iu.test(linesOf(error.stderr).at(-1) ?? '')
      ? 'This user may not use the Docker Engine. Add the user to the group docker, and log in again.'
      : 'Cannot connect to a Docker Engine. Start one that this user may use (see `docker version`).';
    return { advice };
  }
}

/** This run holds the lock, so a running daemon in our directory was left by a run that crashed. */
async function endLeftover(print: (line: string) => void): Promise<void> {
  const pid = daemonPid();
  if (pid === null) return;
  print(`ending the dockerd that a crashed run left (pid ${pid})`);
  process.kill(pid, 'SIGTERM');
  await waitFor('the end of dockerd', () => (daemonPid() === null ? true : undefined));
}

function daemonPid(): number | null {
  try {
    const pid = Number(readFileSync(PID_FILE, 'utf8'));
    return readFileSync(`/proc/${pid}/comm`, 'utf8').trim() === 'dockerd' ? pid : null;
  } catch {
    return null;
  }
}

/** Needs root and the lock. */
export async function startEngine(print: (line: string) => void): Promise<Engine> {
  await endLeftover(print);
  mkdirSync(RUN_DIR, { recursive: true, mode: 0o700 });
  const leftovers = new Leftovers();
  const child = spawn(findProgram('dockerd') ?? 'dockerd', daemonArgs(), {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  leftovers.addProcess(child.pid);
  const ended = new Promise((resolve) => child.once('close', resolve));
  const stop = async () => {
    child.kill('SIGTERM');
    await ended;
    // A daemon that was killed leaves its data directory mounted on itself. Otherwise this does nothing.
    await attempt('umount', [DATA_DIR]);
    leftovers.removeProcess(child.pid);
    await leftovers.close();
  };
  try {
    await untilReady(child);
  } catch (error) {
    await leftovers.close();
    throw error;
  }
  print(`dockerd started for this run (pid ${child.pid})`);
  return { host: HOST, stop };
}

function daemonArgs(): string[] {
  const places = [
    '--host',
    HOST,
    '--data-root',
    DATA_DIR,
    '--exec-root',
    `${RUN_DIR}/exec`,
    '--pidfile',
    PID_FILE,
  ];
  // Each cluster creates its own network. The addresses do not overlap with Docker's defaults, and ports are
  // only open on this machine.
  const pool = 'base=10.213.0.0/16,size=24';
  return [...places, '--bridge', 'none', '--ip', '127.0.0.1', '--default-address-pool', pool];
}

/** Rejects with dockerd's errors if it ends. */
function untilReady(child: ChildProcessByStdio<null, null, Readable>): Promise<void> {
  const lines: string[] = [];
  return new Promise((resolve, reject) => {
    child.once('error', (error) => reject(new EngineMissing(`dockerd does not start: ${error.message}`)));
    child.once('close', (code) =>
      reject(
        new EngineMissing(
          `dockerd does not start here (exit code ${code}). In a container, add --privileged.\n${lines.join('\n')}`,
        ),
      ),
    );
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (!/ level=(?:info|warning) /u.test(line)) lines.push(line);
      if (lines.length > LINES_KEPT) lines.shift();
      if (line.includes(READY)) resolve();
    });
  });
}
