import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { chown, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import {
  findProgram,
  howToInstall,
  missingOf,
  POSTGRES_TOOLS,
} from '../../test/support/engine/system-packages.mjs';
import { Leftovers } from '../../test/support/harness/leftovers.mjs';

const MAX_PRINTED = 3_000;

/** Runs Debian's programs in a temporary folder. They end with this process, and the folder is removed. */
export class Programs {
  /** @readonly */ folder;
  #user;
  #leftovers = new Leftovers();
  /** The last error output of each program. @type {Map<string, string>} */
  #printed = new Map();

  /** @param {string} folder @param {{ uid?: number, gid?: number }} user */
  constructor(folder, user) {
    this.folder = folder;
    this.#user = user;
    this.#leftovers.folder(folder);
  }

  static async prepare() {
    const missing = missingOf(POSTGRES_TOOLS);
    if (missing.length > 0) throw new Error(howToInstall(missing));
    const user = unprivilegedUser();
    const folder = await mkdtemp(path.join(tmpdir(), 'quorate-postgres-'));
    if (user.uid !== undefined) await chown(folder, user.uid, user.gid);
    return new Programs(folder, user);
  }

  /** @param {string} name @param {readonly string[]} args @param {Readonly<Record<string, string>>} env */
  start(name, args, env) {
    const child = spawn(findProgram(name) ?? name, args, {
      ...this.#user,
      cwd: this.folder,
      env: { PATH: process.env['PATH'], HOME: this.folder, ...env },
    });
    this.#leftovers.born(child.pid);
    child.once('exit', () => this.#leftovers.gone(child.pid));
    child.stderr.on('data', (text) => {
      this.#printed.set(name, `${this.#printed.get(name) ?? ''}${text}`.slice(-MAX_PRINTED));
    });
    // The program can end before it has read everything.
    child.stdin.on('error', () => {});
    return child;
  }

  /** The last lines that the programs have printed. */
  get printed() {
    return [...this.#printed].map(([name, text]) => `--- ${name}\n${text}`).join('\n');
  }

  /** Resolves when all programs have ended and the folder is removed. */
  async close() {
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
