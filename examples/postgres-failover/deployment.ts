import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { fileURLToPath } from 'node:url';

import { Cluster } from '../../test/support/harness/cluster.ts';
import { freeAddresses } from '../../test/support/harness/free-ports.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';
import { Programs } from './programs.ts';
import { type Role, Server } from './server.ts';

export interface ServersByRole {
  readonly primary: Server;
  /** The synchronous standby. */
  readonly standby: Server;
  readonly other: Server;
}

const PROXY_SETTINGS = fileURLToPath(new URL('haproxy.cfg', import.meta.url));
/** Copies of all data can be made in this time, also on a busy machine. */
const COMPLETE_TIMEOUT_MS = 120_000;

/** Three nodes of Quorate, three PostgreSQL servers with Patroni, and HAProxy. */
export class Deployment {
  readonly store: Cluster;
  readonly servers: readonly Server[];
  /** The HOST:PORT that leads to the primary. */
  readonly address: string;
  readonly #programs: Programs;
  readonly #password: string;

  constructor(programs: Programs, store: Cluster, [address = '', ...others]: readonly string[]) {
    this.#programs = programs;
    this.#password = randomBytes(16).toString('hex');
    this.store = store;
    this.address = address;
    const stores = store.nodes.map((node) => node.client);
    this.servers = ['pg1', 'pg2', 'pg3'].map((name, at) => {
      const [own = '', api = ''] = others.slice(at * 2);
      return new Server({ name, address: own, api, stores, password: this.#password }, programs);
    });
  }

  static async start(): Promise<Deployment> {
    const programs = await Programs.prepare();
    const deployment = new Deployment(programs, await Cluster.start(), await freeAddresses(7));
    // This also runs after Ctrl-C and after an error.
    process.once('exit', () => deployment.#end());
    for (const server of deployment.servers) server.start();
    const ports = deployment.servers.flatMap(({ name, address, api }) => [
      [name.toUpperCase(), address],
      [`${name.toUpperCase()}_API`, api.replace(/.*:/u, '')],
    ]);
    programs.start('haproxy', ['-f', PROXY_SETTINGS], {
      PROXY: deployment.address,
      ...Object.fromEntries(ports),
    });
    return deployment;
  }

  /**
   * Waits until there are a primary other than the given server, a synchronous standby and another standby.
   */
  async complete(former?: Server): Promise<ServersByRole> {
    return await waitFor(
      'a primary with two standbys',
      async () => {
        const members = await Promise.any(this.servers.map((server) => server.members()));
        const running = members.filter(({ state }) => state === 'running' || state === 'streaming');
        const named = (role: Role) => {
          const name = running.find((member) => member.role === role)?.name;
          return this.servers.find((server) => server.name === name);
        };
        const primary = named('leader');
        const standby = named('sync_standby');
        const other = named('replica');
        const isNew = primary !== former && new Set(running.map(({ timeline }) => timeline)).size === 1;
        return primary && standby && other && isNew ? { primary, standby, other } : undefined;
      },
      COMPLETE_TIMEOUT_MS,
    );
  }

  /** Starts `psql` at HAProxy. It exits at the first error. */
  psql(): ChildProcessWithoutNullStreams {
    const url = `postgresql://postgres@${this.address}/postgres?connect_timeout=2`;
    const args = ['--no-psqlrc', '--quiet', '--tuples-only', '--no-align', '--set=ON_ERROR_STOP=1', url];
    return this.#programs.start('psql', args, { PGPASSWORD: this.#password });
  }

  /** The last lines that the programs have printed. */
  get printed(): string {
    return this.#programs.printed;
  }

  /** Resolves when every process has ended and no file is left. */
  async close(): Promise<void> {
    this.#end();
    await Promise.all([this.#programs.close(), this.store.dispose()]);
  }

  #end(): void {
    for (const server of this.servers) server.end();
  }
}
