/** A container whose first process is systemd, with the programs of this machine and Quorate installed as by npm. */
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { attempt, run } from '../../support/engine/command.mjs';
import { LABEL } from '../../support/engine/remains.mjs';
import { waitFor } from '../../support/harness/wait-for.mjs';
import { ROOT } from '../../tidy/repository.ts';

/** The default folder of `npm install --global`. */
const GLOBAL_MODULES = '/usr/local/lib/node_modules';
const PACKAGE_PARTS = ['package.json', 'dist', 'cluster', 'node_modules'];
/** Units of this machine that would change its kernel or disks. The container's targets do not start them. */
const WITHOUT_WANTS = ['sysinit', 'local-fs', 'sockets', 'timers'];

/**
 * systemd needs a tree of control groups for itself. Where Docker uses version 1, there is none, so the container makes
 * one of version 2.
 */
const INIT = `set -e
umount --recursive /sys/fs/cgroup
mount --types cgroup2 none /sys/fs/cgroup
mkdir -p /sys/fs/cgroup/quorate-systemd
echo 1 >/sys/fs/cgroup/quorate-systemd/cgroup.procs
exec unshare --cgroup sh -c '
  umount /sys/fs/cgroup
  mount --types cgroup2 none /sys/fs/cgroup
  exec /usr/lib/systemd/systemd --show-status=no'
`;

export class SystemdMachine implements AsyncDisposable {
  readonly #name: string;
  readonly #folder: string;

  private constructor(name: string, folder: string) {
    this.#name = name;
    this.#folder = folder;
  }

  static async start(): Promise<SystemdMachine> {
    const name = `quorate-systemd-${randomBytes(4).toString('hex')}`;
    const machine = new SystemdMachine(name, await mkdtemp(path.join(tmpdir(), `${name}-`)));
    try {
      await machine.#boot();
      return machine;
    } catch (error) {
      await machine[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs a script with sh in the machine, as root. Rejects if a command fails. */
  async run(script: string): Promise<string> {
    // npm itself is not in the machine.
    const runnable = script
      .replaceAll('$(npm root --global)', GLOBAL_MODULES)
      .replace(/^npm install .*$/mu, '');
    return await run('docker', ['exec', '--workdir', '/tmp', this.#name, 'sh', '-ec', runnable]);
  }

  /** Reads a property of the service. */
  async property(name: string): Promise<string> {
    return (await this.run(`systemctl show quorate --value --property ${name}`)).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await attempt('docker', ['rm', '--force', '--volumes', this.#name]);
    await attempt('docker', ['image', 'rm', '--force', this.#name]);
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #boot(): Promise<void> {
    await this.#importRoot();
    const modules = path.join(this.#folder, 'local/lib/node_modules/quorate');
    await mkdir(modules, { recursive: true });
    await mkdir(path.join(this.#folder, 'local/bin'));
    await symlink(
      '../lib/node_modules/quorate/dist/bin/quorate.js',
      path.join(this.#folder, 'local/bin/quorate'),
    );
    const mounts = [
      '/usr:/usr:ro',
      `${this.#folder}/local:/usr/local`,
      `${process.execPath}:/usr/local/bin/node:ro`,
      ...PACKAGE_PARTS.map((part) => `${path.join(ROOT, part)}:${GLOBAL_MODULES}/quorate/${part}:ro`),
    ];
    const empty = WITHOUT_WANTS.map((target) => `/usr/lib/systemd/system/${target}.target.wants`);
    const rights = ['seccomp=unconfined', 'apparmor=unconfined', 'systempaths=unconfined'];
    const options = [
      ['--detach', '--tty', '--name', this.#name, '--label', `${LABEL}=${this.#name}`],
      ['--network', 'none', '--env', 'container=docker', '--cap-add', 'SYS_ADMIN'],
      ...rights.map((each) => ['--security-opt', each]),
      ...['/run', '/tmp', ...empty].map((each) => ['--tmpfs', `${each}:exec`]),
      ...mounts.map((each) => ['--volume', each]),
    ];
    await run('docker', ['run', ...options.flat(), this.#name, 'sh', '-c', INIT]);
    await waitFor('systemd runs', async () => await this.run('systemctl is-system-running'));
  }

  /** The image has the folders of Debian, and the files that name its users. */
  async #importRoot(): Promise<void> {
    const root = path.join(this.#folder, 'root');
    const folders = [
      'usr',
      'etc/systemd/system/sysinit.target.wants',
      'var/lib',
      'var/log/journal',
      'run',
      'tmp',
    ];
    for (const each of folders) await mkdir(path.join(root, each), { recursive: true });
    for (const each of ['bin', 'sbin', 'lib', 'lib64']) await symlink(`usr/${each}`, path.join(root, each));
    const files = {
      passwd: 'root:x:0:0:root:/:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n',
      group: 'root:x:0:\nnogroup:x:65534:\n',
      'machine-id': '',
      'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files\n',
      'systemd/system/default.target': '[Unit]\nRequires=basic.target\nAfter=basic.target\n',
    };
    for (const [name, text] of Object.entries(files)) await writeFile(path.join(root, 'etc', name), text);
    await symlink(
      '/usr/lib/systemd/system/systemd-journald.service',
      path.join(root, 'etc/systemd/system/sysinit.target.wants/systemd-journald.service'),
    );
    const archive = path.join(this.#folder, 'root.tar');
    await run('tar', ['--create', '--file', archive, '--owner=0', '--group=0', '--directory', root, '.']);
    await run('docker', ['import', archive, this.#name]);
  }
}
