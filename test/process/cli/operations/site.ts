import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';

import { freeAddresses } from '../../../support/harness/free-ports.ts';
import { Leftovers } from '../../../support/harness/leftovers.ts';
import { ROOT } from '../../../tidy/repository.ts';
import { writeArchive } from './archive.ts';
import { NEW_VERSION, OLD_VERSION } from './page.ts';
import { IMITATED, NOT_RUN } from './programs.ts';

const MACHINE_DIRECTORIES = [
  'home',
  'etc/systemd/system',
  'usr/local/bin',
  'var/lib/quorate',
  'var/log/quorate',
  'var/tmp',
];
/** The loops of the page wait without a limit. Here they ask more often, and fail after two minutes. */
const SLEEP = 'sleep() { [ $SECONDS -lt 120 ] || exit 1; command sleep 0.3; }';
/** Replaces the file in one step, because commands that run at the same time may be reading it. */
const KEEP_VARIABLES = 'export -p >../exported.$$ && mv ../exported.$$ ../exported';
/** No procedure may depend on these. Nothing listens at the address of the proxy. */
const PLATFORM_VARIABLES = {
  CDPATH: '.',
  NODE_USE_ENV_PROXY: '1',
  http_proxy: 'http://127.0.0.1:9',
  https_proxy: 'http://127.0.0.1:9',
};

/**
 * The terminal of an operator, and machines that are directories with loopback addresses of their own. Needs
 * Linux. Everything is removed when the test ends.
 */
export class Site {
  /** The working directory of the operator. */
  readonly home: string;
  readonly #dir: string;
  /** The first three numbers of each address, with their dots. */
  readonly #network: string;
  readonly #leftovers = new Leftovers();
  #transcript = '';

  private constructor(dir: string, network: string) {
    this.#dir = dir;
    this.#network = network;
    this.home = path.join(dir, 'home');
    // This also ends the nodes, because their command lines contain the directory.
    this.#leftovers.addDirectory(dir);
  }

  static async create(): Promise<Site> {
    const [address = ''] = await freeAddresses(1);
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-site-'));
    const site = new Site(dir, address.replace(/\d+:\d+$/u, ''));
    onTestFinished(async () => {
      site.#transcript += site.#logs();
      await site.#leftovers.close();
    });
    onTestFailed(() => {
      process.stderr.write(site.#transcript);
    });
    await site.#installPrograms();
    for (const version of [OLD_VERSION, NEW_VERSION]) await writeArchive(site.home, version);
    return site;
  }

  /** Replaces the addresses and the command's path in the documentation with those of this site. */
  localize(text: string): string {
    return text
      .replaceAll('127.0.0.1:', `${this.#network}100:`)
      .replaceAll('10.0.0.', this.#network)
      .replaceAll('/usr/local/bin/', `${this.#dir}/bin/`);
  }

  /** Returns the directory that is `/` for the machine with this address of the documentation. */
  rootOf(address: string): string {
    return path.join(this.#dir, 'machines', this.localize(address));
  }

  /** Creates an empty machine. Deletes an earlier one with this address, whose node must have ended. */
  async newMachine(address: string): Promise<void> {
    const root = this.rootOf(address);
    await rm(root, { recursive: true, force: true });
    for (const each of MACHINE_DIRECTORIES) await mkdir(path.join(root, each), { recursive: true });
    await writeFile(path.join(root, 'journal'), '');
  }

  /**
   * Runs commands in the terminal and returns their standard output. Exported variables stay. Rejects if a
   * command fails.
   */
  async type(commands: string): Promise<string> {
    // `bash -e` ignores a failure in the middle of an `&&` list.
    const script = `${SLEEP}\n. ../exported\n${this.localize(commands)}\n[ $? = 0 ]\n${KEEP_VARIABLES}`;
    const env = {
      PATH: `${path.join(this.#dir, 'bin')}:${process.env['PATH']}`,
      XDG_CONFIG_HOME: path.join(this.home, '.config'),
      SITE: path.join(this.#dir, 'machines'),
      // A busy machine can need longer than the default.
      QUORATE_TIMEOUT: '30s',
      ...PLATFORM_VARIABLES,
    };
    const shell = spawn('bash', ['-ec', script], { cwd: this.home, env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#leftovers.addProcess(shell.pid);
    this.#transcript += `\n$ ${commands.trim()}\n`;
    let out = '';
    shell.stdout.on('data', (text) => (out += String(text)));
    for (const stream of [shell.stdout, shell.stderr]) {
      stream.on('data', (text) => (this.#transcript += String(text)));
    }
    const [code] = await once(shell, 'close');
    this.#leftovers.removeProcess(shell.pid);
    if (code !== 0) throw new Error(`exit code ${code} of:\n${commands}`);
    return out;
  }

  async #installPrograms(): Promise<void> {
    const modules = path.join(this.#dir, 'modules');
    for (const each of ['home', 'bin', 'modules', 'machines']) await mkdir(path.join(this.#dir, each));
    await symlink(ROOT, path.join(modules, 'quorate-kv'));
    // Scripts in the operator's directory import the SDK from here.
    await symlink(modules, path.join(this.#dir, 'node_modules'));
    await writeFile(path.join(this.#dir, 'exported'), '');
    const scripts = {
      ...Object.fromEntries(Object.keys(NOT_RUN).map((name) => [name, ''])),
      ...IMITATED,
      quorate: `exec "${process.execPath}" "${modules}/quorate-kv/dist/bin/quorate.js" "$@"`,
    };
    for (const [name, script] of Object.entries(scripts)) {
      await writeFile(path.join(this.#dir, 'bin', name), `#!/bin/sh -e\n${script}\n`, { mode: 0o755 });
    }
  }

  /** Returns the newest lines of the log of each machine. */
  #logs(): string {
    const machines = path.join(this.#dir, 'machines');
    const logs = readdirSync(machines).map((address) => {
      const lines = readFileSync(path.join(machines, address, 'journal'), 'utf8').split('\n');
      return `\n${address}:\n${lines.slice(-40).join('\n')}`;
    });
    return logs.join('');
  }
}
