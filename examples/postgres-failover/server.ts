import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, realpathSync } from 'node:fs';
import { get } from 'node:http';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import { findProgram } from '../../test/support/engine/system-packages.ts';
import type { Programs } from './programs.ts';

export type Role = 'leader' | 'sync_standby' | 'replica';

/** A server's state as Patroni reports it. */
export interface Member {
  readonly name: string;
  readonly role: Role;
  readonly state: string;
  /** Increases with each promotion. */
  readonly timeline: number;
}

export interface ServerOptions {
  readonly name: string;
  readonly address: string;
  readonly api: string;
  readonly stores: readonly string[];
  readonly password: string;
  readonly storeLogin?: { readonly user: string; readonly password: string };
}

const SETTINGS = fileURLToPath(new URL('patroni.yml', import.meta.url));

/** A PostgreSQL server and its Patroni, which together stand for one machine. */
export class Server {
  readonly name: string;
  /** The HOST:PORT of PostgreSQL. */
  readonly address: string;
  /** The HOST:PORT of Patroni. */
  readonly api: string;
  readonly #programs: Programs;
  readonly #env: Readonly<Record<string, string>>;
  readonly #data: string;
  #patroni: ChildProcess | null = null;

  constructor({ name, address, api, stores, password, storeLogin }: ServerOptions, programs: Programs) {
    this.name = name;
    this.address = address;
    this.api = api;
    this.#programs = programs;
    this.#data = path.join(programs.dir, name);
    this.#env = {
      PATRONI_NAME: name,
      PATRONI_ETCD3_HOSTS: stores.join(','),
      ...(storeLogin && {
        PATRONI_ETCD3_USERNAME: storeLogin.user,
        PATRONI_ETCD3_PASSWORD: storeLogin.password,
      }),
      PATRONI_RESTAPI_LISTEN: api,
      PATRONI_RESTAPI_CONNECT_ADDRESS: api,
      PATRONI_POSTGRESQL_LISTEN: address,
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: address,
      PATRONI_POSTGRESQL_DATA_DIR: this.#data,
      PATRONI_POSTGRESQL_BIN_DIR: path.dirname(realpathSync(findProgram('postgres') ?? '')),
      PATRONI_POSTGRESQL_PGPASS: `${this.#data}.pgpass`,
      PATRONI_SUPERUSER_USERNAME: 'postgres',
      PATRONI_SUPERUSER_PASSWORD: password,
      PATRONI_REPLICATION_USERNAME: 'replicator',
      PATRONI_REPLICATION_PASSWORD: password,
    };
  }

  start(): void {
    this.#patroni = this.#programs.start('patroni', [SETTINGS], this.#env);
    this.#patroni.stdout?.resume();
    this.#patroni.once('exit', (code) => {
      if (code !== null) {
        throw new Error(`Patroni of ${this.name} exited with ${code}:\n${this.#programs.printed}`);
      }
    });
  }

  /** Kills all processes at once, as if the machine had lost its power. */
  crash(): void {
    this.#patroni?.kill('SIGKILL');
    const postgres = this.#postmaster();
    if (postgres === null) return;
    const others = readFileSync(`/proc/${postgres}/task/${postgres}/children`, 'utf8').match(/\d+/gu) ?? [];
    for (const pid of [postgres, ...others.map(Number)]) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // The process has noticed that the first one is gone, and has ended by itself.
      }
    }
  }

  /** Ends PostgreSQL without saving anything, but lets it release its shared memory. */
  end(): void {
    this.#patroni?.kill('SIGKILL');
    const postgres = this.#postmaster();
    if (postgres !== null) process.kill(postgres, 'SIGQUIT');
  }

  /** All servers, as this Patroni sees them. */
  async members(): Promise<readonly Member[]> {
    // Unlike `fetch`, this never uses a proxy from the environment.
    const [response] = await once(get(`http://${this.api}/cluster`, { agent: false }), 'response');
    return JSON.parse(await readText(response)).members;
  }

  /** The process id of PostgreSQL's first process, or null if PostgreSQL does not run. */
  #postmaster(): number | null {
    try {
      const pid = Number(readFileSync(path.join(this.#data, 'postmaster.pid'), 'utf8').split('\n')[0]);
      // After a crash, the file still names the old process.
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(this.#data) ? pid : null;
    } catch {
      return null;
    }
  }
}
