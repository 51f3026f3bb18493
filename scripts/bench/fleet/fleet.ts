/**
 * A fleet of quiet clients. Each has its own connections, keeps one key registered, and watches one shared
 * key. A separate observer process changes the shared key and watches the registrations. sdk-process.ts and
 * etcd-process.go implement both roles. A process takes its order as an argument, and prints its status as a
 * JSON line whenever it has changed. The observer reads the number of each change from its standard input.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { nodeArgs } from '../../../test/support/node-args.ts';
import { buildGoProgram } from '../../../test/support/programs/go-programs.ts';
import { epochMs } from '../generator.ts';

export interface Order {
  role: 'clients' | 'observer';
  targets: readonly string[];
  /** When each client starts, relative to the start of the process */
  startsMs: readonly number[];
  ttlMs: number;
  /** Of Quorate, whose SDK is used */
  checkout?: string | undefined;
  /** Directory with a client certificate. Not in Go */
  tls?: string | undefined;
  /** The process opens its inspector. Not in Go */
  isInspected?: boolean | undefined;
}

export interface Status {
  /** Clients whose watch has started */
  watching: number;
  /** Possible losses of a registration that the clients have reported */
  losses: number;
  /** Keys that exist, according to the observer */
  registered: number;
  /** Deletions of registrations that the observer has seen */
  deleted: number;
  /**
   * Number of the newest change that a client has received, or that the observer has
   * written
   */
  change: number;
  /** Clients that have received that change */
  reached: number;
  /**
   * When the last of them received it, or the write was acknowledged; see
   * `epochMs`
   */
  changedAt: number;
  inspectorUrl?: string;
}

export type Options = Pick<Order, 'targets' | 'checkout' | 'tls' | 'isInspected'> & {
  clients: number;
  client: 'sdk' | 'go';
  sdkProcesses?: number;
};

export const TTL_MS = 10_000;
/** Time after a fault within which a lease that is no longer renewed expires: its TTL plus an election. */
export const EXPIRY_MS = TTL_MS + 3_000;

const SDK_PROCESS = fileURLToPath(new URL('sdk-process.ts', import.meta.url));
const GO_SOURCE = fileURLToPath(new URL('etcd-process.go', import.meta.url));
/** Clients start evenly over a whole number of TTLs, so that their renewals are evenly spread too. */
const MAX_STARTS_PER_TTL = 700;
const MAX_TLS_STARTS_PER_TTL = 200;
const SETTLE_TIMEOUT_MS = 30_000;
const POLL_MS = 50;

let goProgram: Promise<string> | undefined;

export class Fleet {
  readonly size;
  /** The processes of the clients. */ readonly processes: readonly FleetProcess[];
  readonly observer;
  #change = 0;

  constructor(size: number, observer: FleetProcess, processes: readonly FleetProcess[]) {
    this.size = size;
    this.observer = observer;
    this.processes = processes;
  }

  /** Starts a fleet, calls `use` once it has settled, and then kills its processes. */
  static async run<T>(
    { clients, client, sdkProcesses = 2, ...options }: Options,
    use: (fleet: Fleet) => Promise<T>,
  ) {
    const command =
      client === 'go'
        ? [await (goProgram ??= buildGoProgram(GO_SOURCE))]
        : [process.execPath, ...nodeArgs(SDK_PROCESS)];
    const order = { ...options, ttlMs: TTL_MS };
    const rampMs =
      Math.ceil(clients / (options.tls === undefined ? MAX_STARTS_PER_TTL : MAX_TLS_STARTS_PER_TTL)) * TTL_MS;
    const starts = Array.from({ length: clients }, (_, index) => Math.round((index * rampMs) / clients));
    const count = client === 'go' ? 1 : sdkProcesses;
    const observer = new FleetProcess(command, {
      ...order,
      role: 'observer',
      startsMs: [],
      isInspected: false,
    });
    const processes = Array.from({ length: count }, (_, own) => {
      const startsMs = starts.filter((_startMs, index) => index % count === own);
      return new FleetProcess(command, { ...order, role: 'clients', startsMs });
    });
    try {
      const fleet = new Fleet(clients, observer, processes);
      await fleet.settle(rampMs + SETTLE_TIMEOUT_MS);
      return await use(fleet);
    } finally {
      await Promise.all([observer, ...processes].map((each) => each.kill()));
    }
  }

  /** Possible losses that the clients have reported so far. */
  get losses() {
    return this.#sum(({ losses }) => losses);
  }

  /** Registrations that the cluster has deleted so far. */
  get deleted() {
    return this.observer.status.deleted;
  }

  /**
   * Waits until all clients watch and are registered. A timeout only warns, so that an overloaded fleet is
   * measured too.
   */
  async settle(timeoutMs = SETTLE_TIMEOUT_MS) {
    const watching = () => this.#sum((status) => status.watching);
    const registered = () => this.observer.status.registered;
    if (await until(() => watching() === this.size && registered() === this.size, timeoutMs)) return;
    process.stderr.write(
      `  of ${this.size} clients, ${watching()} watch and ${registered()} are registered\n`,
    );
  }

  /**
   * Changes the shared key. Returns the times from `since` until the write was acknowledged and until every
   * client had received it. Each is `timeoutMs` if that did not happen in time; `missed` then counts the
   * remaining clients.
   * @param since see `epochMs`
   */
  async change(since: number, timeoutMs: number) {
    this.#change += 1;
    const number = this.#change;
    this.observer.send(String(number));
    const isWritten = () => this.observer.status.change === number;
    const missed = () => this.size - this.#sum(({ change, reached }) => (change === number ? reached : 0));
    await until(() => isWritten() && missed() === 0, since + timeoutMs - epochMs());
    const lastAt = Math.max(...this.processes.map(({ status }) => status.changedAt));
    return {
      writtenMs: isWritten() ? this.observer.status.changedAt - since : timeoutMs,
      reachedMs: missed() === 0 ? lastAt - since : timeoutMs,
      missed: missed(),
    };
  }

  #sum(valueOf: (status: Status) => number) {
    return this.processes.reduce((sum, { status }) => sum + valueOf(status), 0);
  }
}

class FleetProcess {
  #child;
  #closed;
  #status: Status = {
    watching: 0,
    losses: 0,
    registered: 0,
    deleted: 0,
    change: 0,
    reached: 0,
    changedAt: 0,
  };

  constructor([program = '', ...args]: readonly string[], order: Order) {
    this.#child = spawn(program, [...args, JSON.stringify(order)], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#closed = once(this.#child, 'close');
    // A write fails if the process has exited, which `status` reports.
    this.#child.stdin.on('error', () => {});
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      this.#status = JSON.parse(line);
    });
  }

  get pid() {
    return Number(this.#child.pid);
  }

  /**
   * The newest status. Throws if the process has exited, because its counts would look like those of a
   * healthy fleet.
   */
  get status() {
    const exit = this.#child.exitCode ?? this.#child.signalCode;
    if (exit !== null) throw new Error(`a process of the fleet exited with ${exit}`);
    return this.#status;
  }

  send(line: string) {
    this.#child.stdin.write(`${line}\n`);
  }

  async kill() {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}

/** Returns whether the condition held in time. Unlike `waitFor`, it passes errors on. */
async function until(isMet: () => boolean, timeoutMs: number) {
  const deadline = performance.now() + timeoutMs;
  while (!isMet() && performance.now() < deadline) await sleep(POLL_MS);
  return isMet();
}
