import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { chown, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import {
  findProgram,
  howToInstall,
  missingOf,
  POSTGRES_TOOLS,
} from '../../test/support/engine/system-packages.ts';
import { Leftovers } from '../../test/support/harness/leftovers.ts';

/** The user that runs the programs. Empty for the current user. */
interface User {
  readonly uid?: number;
  readonly gid?: number;
}

const MAX_PRINTED = 3_000;

/**
 * Runs Debian's programs in a temporary directory. They end with this process, and the directory is removed.
 */
export class Programs {
  readonly dir: string;
  readonly #user: User;
  readonly #leftovers = new Leftovers();
  /** The last error output of each program. */
  readonly #printed = new Map<string, string>();

  constructor(dir: string, user: User) {
    this.dir = dir;
    this.#user = user;
    this.#leftovers.addDirectory(dir);
  }

  static async prepare(): Promise<Programs> {
    const missing = missingOf(POSTGRES_TOOLS);
    if (missing.length > 0) throw new Error(howToInstall(missing));
    const user = unprivilegedUser();
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-postgres-'));
    if (user.uid !== undefined) await chown(dir, user.uid, user.gid);
    return new Programs(dir, user);
  }

  start(
    name: string,
    args: readonly string[],
    env: Readonly<Record<string, string>>,
  ): ChildProcessWithoutNullStreams {
    const child = spawn(findProgram(name) ?? name, args, {
      ...this.#user,
      cwd: this.dir,
      env: { PATH: process.env['PATH'], HOME: this.dir, ...env },
    });
    this.#leftovers.addProcess(child.pid);
    child.once('exit', () => this.#leftovers.removeProcess(child.pid));
    child.stderr.on('data', (text) => {
      this.#printed.set(name, `${this.#printed.get(name) ?? ''}${text}`.slice(-MAX_PRINTED));
    });
    // The program can end before it has read everything.
    child.stdin.on('error', () => {});
    return child;
  }

  /** The last lines that the programs have printed. */
  get printed(): string {
    return [...this.#printed].map(([name, text]) => `--- ${name}\n${text}`).join('\n');
  }

  /** Resolves when all programs have ended and the directory is removed. */
  async close(): Promise<void> {
    await this.#leftovers.close();
  }
}

/** PostgreSQL refuses to run as root. */
function unprivilegedUser() {
  if (process.getuid?.() !== 0) return {};
  const [, uid, gid] = /^postgres:[^:]*:(\d+):(\d+):/mu.exec(readFileSync('/etc/passwd', 'utf8')) ?? [];
  if (uid === undefined) throw new Error('PostgreSQL refuses to run as root, and there is no user postgres');
  return { uid: Number(uid), gid: Number(gid) };
}
