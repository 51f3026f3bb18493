/**
 * A fleet of quiet clients. Each has its own connections, keeps one key registered, and watches one shared
 * key. A separate observer process changes the shared key and watches the registrations. sdk-process.ts and
 * etcd-process.go implement both roles. A process takes its order as an argument, and prints its status as a
 * JSON line whenever it has changed. The observer reads the number of each change from its standard input.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { buildGoProgram } from '../../../test/support/programs/go-programs.ts';
import { epochMs } from '../generator.ts';

export interface Order {
  readonly role: 'clients' | 'observer';
  readonly targets: readonly string[];
  /** The time at which each client starts, relative to the start of the process. */
  readonly startsMs: readonly number[];
  readonly ttlMs: number;
  /** The checkout of Quorate whose SDK is used. */
  readonly checkout?: string | undefined;
  /** A directory with a client certificate. Not supported in Go. */
  readonly tls?: string | undefined;
  /** Whether the process opens its inspector. Not supported in Go. */
  readonly isInspected?: boolean | undefined;
}

export interface Status {
  /** The number of clients whose watch has started. */
  watching: number;
  /** The number of possible losses of a registration that the clients have reported. */
  losses: number;
  /** The number of keys that exist, according to the observer. */
  registered: number;
  /** The number of deleted registrations that the observer has seen. */
  deleted: number;
  /** The number of the newest change that a client has received, or that the observer has written. */
  change: number;
  /** The number of clients that have received that change. */
  reached: number;
  /** The time at which the last of them received it, or the write was acknowledged. See `epochMs`. */
  changedAt: number;
  inspectorUrl?: string;
}

export interface Options extends Pick<Order, 'targets' | 'checkout' | 'tls' | 'isInspected'> {
  readonly clients: number;
  readonly client: 'sdk' | 'go';
  readonly sdkProcesses?: number;
}

export interface ChangeResult {
  readonly writtenMs: number;
  readonly reachedMs: number;
  readonly missed: number;
}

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
  readonly size: number;
  /** The processes of the clients. */
  readonly processes: readonly FleetProcess[];
  readonly observer: FleetProcess;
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
  ): Promise<T> {
    const command =
      client === 'go' ? [await (goProgram ??= buildGoProgram(GO_SOURCE))] : [process.execPath, SDK_PROCESS];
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
  get losses(): number {
    return this.#sum(({ losses }) => losses);
  }

  /** Registrations that the cluster has deleted so far. */
  get deleted(): number {
    return this.observer.status.deleted;
  }

  /**
   * Waits until all clients watch and are registered. A timeout only warns, so that an overloaded fleet is
   * measured too.
   */
  async settle(timeoutMs = SETTLE_TIMEOUT_MS): Promise<void> {
    const watching = () => this.#sum((status) => status.watching);
    const registered = () => this.observer.status.registered;
    if (await until(() => watching() === this.size && registered() === this.size, timeoutMs)) return;
    process.stderr.write(
      `  of ${this.size} clients, ${watching()} watch and ${registered()} are registered\n`,
    );
  }

  /**
   * Changes the shared key. Returns the times from `since`, a value of `epochMs`, until the write was
   * acknowledged and until every client had received it. Each is `timeoutMs` if that did not happen in time;
   * `missed` then counts the remaining clients.
   */
  async change(since: number, timeoutMs: number): Promise<ChangeResult> {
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
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #closed: Promise<unknown>;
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

  get pid(): number {
    return Number(this.#child.pid);
  }

  /**
   * The newest status. Throws if the process has exited, because its counts would look like those of a
   * healthy fleet.
   */
  get status(): Readonly<Status> {
    const exit = this.#child.exitCode ?? this.#child.signalCode;
    if (exit !== null) throw new Error(`a process of the fleet exited with ${exit}`);
    return this.#status;
  }

  send(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  async kill(): Promise<void> {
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
