/**
 * The terminal of an operator and empty machines: containers with systemd, ssh and Node.js from this
 * machine, and without npm. They share one loopback interface, which has the addresses of the documentation,
 * and have no other network.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { programFiles } from '../../../src/testing/containers/image-files.ts';
import { LABEL } from '../../support/engine/cleanup.ts';
import { attempt, run } from '../../support/engine/command.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { packServer } from '../../support/versions/server-archive.ts';

const TERMINAL = 'terminal';
/** Units of this machine that would change its kernel or disks. The container's targets do not start them. */
const WITHOUT_WANTS = ['sysinit', 'local-fs', 'sockets', 'timers'];
const SYSTEM_NPM = '/usr/bin/npm';

/**
 * systemd needs a tree of control groups for itself. Where Docker uses version 1, there is none, so the
 * container makes one of version 2.
 */
const INIT = `set -e
umount --recursive /sys/fs/cgroup
mount --types cgroup2 none /sys/fs/cgroup
mkdir -p /sys/fs/cgroup/quorate-systemd-$0
echo 1 >/sys/fs/cgroup/quorate-systemd-$0/cgroup.procs
exec unshare --cgroup sh -c '
  umount /sys/fs/cgroup
  mount --types cgroup2 none /sys/fs/cgroup
  exec /usr/lib/systemd/systemd --show-status=no'
`;

export class SystemdSite implements AsyncDisposable {
  readonly #name: string;
  readonly #dir: string;
  readonly #containers: string[] = [];

  private constructor(name: string, dir: string) {
    this.#name = name;
    this.#dir = dir;
  }

  /** Only the terminal has the server archive. */
  static async start(): Promise<SystemdSite> {
    const name = `quorate-systemd-${randomBytes(4).toString('hex')}`;
    const site = new SystemdSite(name, await mkdtemp(path.join(tmpdir(), `${name}-`)));
    try {
      const archive = await packServer(site.#dir);
      await site.#importRoot();
      await site.#boot(TERMINAL, ['--network', 'none', '--cap-add', 'NET_ADMIN']);
      await site.on(TERMINAL, `cat >${path.basename(archive)}`, await readFile(archive));
      return site;
    } catch (error) {
      await site[Symbol.asyncDispose]();
      throw error;
    }
  }

  async addMachine(address: string): Promise<void> {
    await this.type(`ip address add ${address}/32 dev lo`);
    await this.#boot(address, ['--network', `container:${this.#name}-${TERMINAL}`]);
    await this.on(address, `systemd-run dropbear -F -R -p ${address}:22`);
    await waitFor(`ssh to ${address}`, () => this.type(`ssh root@${address} true`));
  }

  /** Destroys a machine with its disk. Its address can then be added again. */
  async removeMachine(address: string): Promise<void> {
    await run('docker', ['rm', '--force', '--volumes', `${this.#name}-${address}`]);
    await this.type(`ip address delete ${address}/32 dev lo; ssh-keygen -R ${address}`);
  }

  /** Runs commands in the terminal, with `input` as the operator's answers. Rejects if a command fails. */
  async type(commands: string, input = ''): Promise<string> {
    return await this.on(TERMINAL, commands, input);
  }

  /** Like `type`, as root on a machine. */
  async on(address: string, commands: string, input: string | Uint8Array = ''): Promise<string> {
    const exec = ['exec', '--interactive', '--workdir=/root', `${this.#name}-${address}`];
    return await run('docker', [...exec, 'bash', '--norc', '-ec', commands], { input });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await attempt('docker', ['rm', '--force', '--volumes', ...this.#containers]);
    await attempt('docker', ['image', 'rm', '--force', this.#name]);
    await rm(this.#dir, { recursive: true, force: true });
  }

  async #boot(machine: string, network: readonly string[]): Promise<void> {
    const container = `${this.#name}-${machine}`;
    // A build of Node.js from conda-forge has libraries of its own.
    const nodejs = (await programFiles('node', process.execPath))
      .filter(([target]) => target.startsWith('/usr/local/'))
      .map(([target, source]) => `${source}:${target}:ro`);
    const mounts = ['/usr:/usr:ro', ...nodejs];
    const empty = WITHOUT_WANTS.map((target) => `/usr/lib/systemd/system/${target}.target.wants`);
    // The hosts need no npm. One in /usr/local is hidden with that whole directory.
    if (existsSync(SYSTEM_NPM)) empty.push(path.resolve(await realpath(SYSTEM_NPM), '../..'));
    const permissions = ['seccomp=unconfined', 'apparmor=unconfined', 'systempaths=unconfined'];
    const options = [
      ['--detach', '--tty', '--name', container, '--label', `${LABEL}=${this.#name}`],
      [...network, '--env', 'container=docker', '--cap-add', 'SYS_ADMIN'],
      ...permissions.map((each) => ['--security-opt', each]),
      ...['/run', '/tmp', '/usr/local', ...empty].map((each) => ['--tmpfs', `${each}:exec`]),
      ...mounts.map((each) => ['--volume', each]),
    ];
    this.#containers.push(container);
    await run('docker', ['run', ...options.flat(), this.#name, 'sh', '-c', INIT, machine]);
    await waitFor('systemd runs', () => this.on(machine, 'systemctl is-system-running'));
    await this.on(machine, '! npm --version');
  }

  /** The image has the directories of Debian, and the files that name its users. */
  async #importRoot(): Promise<void> {
    const root = path.join(this.#dir, 'root');
    const dirs = [
      'usr',
      'etc/systemd/system/sysinit.target.wants',
      'etc/dropbear',
      'etc/pam.d',
      'root/.ssh',
      'var/lib',
      'var/log/journal',
      'var/tmp',
      'run',
      'tmp',
    ];
    for (const each of dirs) await mkdir(path.join(root, each), { recursive: true });
    await chmod(path.join(root, 'var/tmp'), 0o1777);
    for (const each of ['bin', 'sbin', 'lib', 'lib64']) await symlink(`usr/${each}`, path.join(root, each));
    const files = {
      passwd: 'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n',
      group: 'root:x:0:\nnogroup:x:65534:\n',
      'machine-id': '',
      'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files\n',
      'pam.d/runuser': 'auth sufficient pam_rootok.so\nsession required pam_permit.so\n',
      // Node.js from conda-forge would look for this file in a home directory, which the units hide.
      'systemd/system.conf': '[Manager]\nDefaultEnvironment=OPENSSL_CONF=/dev/null\n',
      'systemd/system/default.target': '[Unit]\nRequires=basic.target\nAfter=basic.target\n',
    };
    for (const [name, text] of Object.entries(files)) await writeFile(path.join(root, 'etc', name), text);
    await symlink(
      '/usr/lib/systemd/system/systemd-journald.service',
      path.join(root, 'etc/systemd/system/sysinit.target.wants/systemd-journald.service'),
    );
    await writeHome(path.join(root, 'root'));
    const archive = path.join(this.#dir, 'root.tar');
    await run('tar', ['--create', '--file', archive, '--owner=0', '--group=0', '--directory', root, '.']);
    await run('docker', ['import', archive, this.#name]);
  }
}

/** Lets root log in to every machine. */
async function writeHome(home: string): Promise<void> {
  await run('ssh-keygen', ['-t', 'ed25519', '-N', '', '-f', `${home}/.ssh/id_ed25519`]);
  await symlink('id_ed25519.pub', `${home}/.ssh/authorized_keys`);
  await writeFile(`${home}/.ssh/config`, 'StrictHostKeyChecking accept-new\nBatchMode yes\n');
  await run('chmod', ['-R', 'go-w', home]);
}
