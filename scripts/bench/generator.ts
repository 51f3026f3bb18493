/**
 * Starts a load generator and reads its output. Processor time is measured exactly for the generator's
 * window.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';

import { waitFor } from '../../test/support/harness/wait-for.ts';
import type { Contender } from './contenders/contract.ts';
import type { Order, Result } from './load-protocol.ts';
import { type CpuReading, type CpuShare, cpuBetween, readCpu } from './processes.ts';

/** An acknowledged put. Times are in milliseconds since the epoch. */
export interface Ack {
  readonly key: number;
  readonly begunAt: number;
  readonly answeredAt: number;
}

export interface Measured {
  readonly result: Result;
  readonly cpu: CpuShare | null;
}

/** The load generator for Node. */
export const LOAD = fileURLToPath(new URL('load.ts', import.meta.url));

/** The first seconds of a load, whose rate is reported beside that of the measured window. */
export const EARLY_MS = 2_000;

const DEFAULTS: Omit<Order, 'contender' | 'targets'> = {
  operation: 'put',
  putShare: 0,
  keys: 'uniform',
  firstKey: 0,
  valueBytes: 256,
  ttlMs: undefined,
  outstanding: 256,
  clients: 1,
  perSecond: 0,
  timeoutMs: 30_000,
  earlyMs: EARLY_MS,
  warmupMs: 0,
  measureMs: 3_600_000,
  count: 0,
  tellAcks: false,
  watchers: 0,
};

export class Generator {
  /** The newest is last. Only filled if the order asks for acknowledgements. */
  readonly acks: Ack[] = [];
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #order: Order;
  readonly #lines: AsyncIterator<string>;
  readonly #measured: Promise<Measured>;
  readonly #exited: Promise<unknown>;

  constructor(
    [command = process.execPath, ...args]: readonly string[],
    order: Order,
    serverPids: readonly number[],
  ) {
    const child = spawn(command, [...args, JSON.stringify(order)], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#child = child;
    this.#order = order;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    // A write fails if the process has ended, which `#read` reports.
    child.stdin.on('error', () => {});
    this.#exited = once(child, 'exit');
    this.#measured = this.#read(serverPids);
    // `end` also waits for this promise. Until then, a rejection must not count as unhandled.
    this.#measured.catch(() => {});
  }

  get pid(): number {
    return Number(this.#child.pid);
  }

  /** Resolves when the generator ends by itself. */
  get measured(): Promise<Measured> {
    return this.#measured;
  }

  /** Resolves when the process has ended and written all its files. */
  get exited(): Promise<unknown> {
    return this.#exited;
  }

  /** Sends another order to a generator whose first one had `awaitsMore`, and returns its result. */
  async again(
    targets: readonly string[],
    order: Partial<Order>,
    serverPids: readonly number[],
  ): Promise<Measured> {
    this.#child.stdin.write(`${JSON.stringify({ ...this.#order, ...DEFAULTS, ...order, targets })}\n`);
    return await this.#read(serverPids);
  }

  /** Ends the generator early. */
  async end(): Promise<Measured> {
    this.#child.stdin.end();
    return await this.#measured;
  }

  /** Returns the first acknowledgement of a put that began at `since` or later. */
  async firstAck(since: number, timeoutMs: number): Promise<Ack> {
    return await waitFor(
      'an acknowledged put',
      () => this.acks.find((ack) => ack.begunAt >= since),
      timeoutMs,
    );
  }

  async #read(serverPids: readonly number[]): Promise<Measured> {
    const client = this.pid;
    let before: CpuReading | null = null;
    let cpu: CpuShare | null = null;
    // Leaving a `for await` loop would close the lines, which the next order needs.
    for (let next = await this.#lines.next(); next.done !== true; next = await this.#lines.next()) {
      const line = next.value;
      if (line.startsWith('ack ')) this.acks.push(ackOf(line));
      else if (line === 'begin') before = readCpu(serverPids, client);
      else if (line === 'end' && before !== null) cpu = cpuBetween(before, readCpu(serverPids, client));
      else if (line.startsWith('{')) return { result: JSON.parse(line), cpu };
    }
    throw new Error('the load generator ended without a result');
  }
}

/**
 * Starts a load generator. `order` contains what differs from the defaults, and `serverPids` are the
 * processes whose CPU time is measured.
 */
export async function generate(
  contender: Contender,
  name: string,
  targets: readonly string[],
  order: Partial<Order>,
  serverPids: readonly number[] = [],
): Promise<Generator> {
  const command = contender.generator === undefined ? [process.execPath, LOAD] : await contender.generator();
  return new Generator(
    command,
    { ...DEFAULTS, ...order, contender: name, checkout: contender.checkout, targets },
    serverPids,
  );
}

/**
 * Runs one load after another in the same Node.js process. Real clients run for a long time, and a new
 * process would spend most of a short window on compiling the SDK. A generator in Go needs no such care, and
 * is started each time.
 */
export class WarmGenerator {
  readonly #name: string;
  #generator: Generator | null = null;

  /** `name` is the name of the contender. */
  constructor(name: string) {
    this.#name = name;
  }

  async measure(
    contender: Contender,
    targets: readonly string[],
    order: Partial<Order>,
    serverPids: readonly number[] = [],
  ): Promise<Measured> {
    if (contender.generator !== undefined) {
      return await (await generate(contender, this.#name, targets, order, serverPids)).measured;
    }
    try {
      if (this.#generator !== null) return await this.#generator.again(targets, order, serverPids);
      this.#generator = await generate(
        contender,
        this.#name,
        targets,
        { ...order, awaitsMore: true },
        serverPids,
      );
      return await this.#generator.measured;
    } catch (error) {
      // The process has ended. The next load gets a new one.
      this.#generator = null;
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.#generator?.end();
    await this.#generator?.exited;
  }
}

/** Returns the current time on the clock that `Ack` uses. */
export function epochMs(): number {
  return performance.timeOrigin + performance.now();
}

function ackOf(line: string): Ack {
  const [, key, begunAt, answeredAt] = line.split(' ').map(Number);
  return { key: key ?? Number.NaN, begunAt: begunAt ?? Number.NaN, answeredAt: answeredAt ?? Number.NaN };
}
