/**
 * A fleet of quiet clients. Each has its own connections, keeps one key registered, and watches one shared
 * key. A separate observer process changes the shared key and watches the registrations. sdk-process.mjs and
 * etcd-process.go implement both roles. A process takes its order as an argument, and prints its status as a
 * JSON line whenever it has changed. The observer reads the number of each change from its standard input.
 *
 * @typedef {object} Order
 * @property {'clients' | 'observer'} role
 * @property {readonly string[]} targets
 * @property {readonly number[]} startsMs when each client starts, relative to the start of the process
 * @property {number} ttlMs
 * @property {string | undefined} [checkout] of Quorate, whose SDK is used
 * @property {string | undefined} [tls] directory with a client certificate. Not in Go
 * @property {boolean | undefined} [isInspected] the process opens its inspector. Not in Go
 *
 * @typedef {object} Status
 * @property {number} watching clients whose watch has started
 * @property {number} losses possible losses of a registration that the clients have reported
 * @property {number} registered keys that exist, according to the observer
 * @property {number} deleted deletions of registrations that the observer has seen
 * @property {number} change number of the newest change that a client has received, or that the observer has
 *   written
 * @property {number} reached clients that have received that change
 * @property {number} changedAt when the last of them received it, or the write was acknowledged; see
 *   `epochMs`
 * @property {string} [inspectorUrl]
 *
 * @typedef {Pick<Order, 'targets' | 'checkout' | 'tls' | 'isInspected'> &
 *   { clients: number, client: 'sdk' | 'go', sdkProcesses?: number }} Options
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { buildGoProgram } from '../../../test/support/programs/go-programs.mjs';
import { epochMs } from '../generator.mjs';

export const TTL_MS = 10_000;
/** Time after a fault within which a lease that is no longer renewed expires: its TTL plus an election. */
export const EXPIRY_MS = TTL_MS + 3_000;

const SDK_PROCESS = fileURLToPath(new URL('sdk-process.mjs', import.meta.url));
const GO_SOURCE = fileURLToPath(new URL('etcd-process.go', import.meta.url));
/** Clients start evenly over a whole number of TTLs, so that their renewals are evenly spread too. */
const MAX_STARTS_PER_TTL = 700;
const MAX_TLS_STARTS_PER_TTL = 200;
const SETTLE_TIMEOUT_MS = 30_000;
const POLL_MS = 50;

/** @type {Promise<string> | undefined} */
let goProgram;

export class Fleet {
  /** @readonly */ size;
  /** The processes of the clients. @readonly @type {readonly FleetProcess[]} */ processes;
  /** @readonly */ observer;
  #change = 0;

  /** @param {number} size @param {FleetProcess} observer @param {readonly FleetProcess[]} processes */
  constructor(size, observer, processes) {
    this.size = size;
    this.observer = observer;
    this.processes = processes;
  }

  /**
   * Starts a fleet, calls `use` once it has settled, and then kills its processes.
   * @template T @param {Options} options @param {(fleet: Fleet) => Promise<T>} use
   */
  static async run({ clients, client, sdkProcesses = 2, ...options }, use) {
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
   * @param {number} since see `epochMs` @param {number} timeoutMs
   */
  async change(since, timeoutMs) {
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

  /** @param {(status: Status) => number} valueOf */
  #sum(valueOf) {
    return this.processes.reduce((sum, { status }) => sum + valueOf(status), 0);
  }
}

class FleetProcess {
  #child;
  #closed;
  /** @type {Status} */
  #status = { watching: 0, losses: 0, registered: 0, deleted: 0, change: 0, reached: 0, changedAt: 0 };

  /** @param {readonly string[]} command @param {Order} order */
  constructor([program = '', ...args], order) {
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

  /** @param {string} line */
  send(line) {
    this.#child.stdin.write(`${line}\n`);
  }

  async kill() {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}

/**
 * Returns whether the condition held in time. Unlike `waitFor`, it passes errors on.
 * @param {() => boolean} isMet
 * @param {number} timeoutMs
 */
async function until(isMet, timeoutMs) {
  const deadline = performance.now() + timeoutMs;
  while (!isMet() && performance.now() < deadline) await sleep(POLL_MS);
  return isMet();
}
