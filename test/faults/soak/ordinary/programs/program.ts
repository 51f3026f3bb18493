/**
 * What the programs of the long run share: their settings, their loops, and their messages to the harness.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Db, QuorateError } from 'quorate-kv';

export interface ProgramSettings {
  readonly name: string;
  readonly nodes: readonly { readonly id: string; readonly client: string }[];
  readonly login: {
    readonly tls: string;
    readonly user?: string;
    readonly password?: string;
    readonly accessToken?: string;
  };
  readonly durationMs: number;
}

/** One line of JSON on standard output. */
export type ProgramMessage =
  | { readonly type: 'done'; readonly activity: string; readonly count: number }
  /** A failure that a fault explains. */
  | { readonly type: 'error'; readonly code: string }
  | { readonly type: 'violation'; readonly text: string }
  | { readonly type: 'heap'; readonly bytes: number };

const OUTAGE_CODES = [
  'NO_QUORUM',
  'TIMEOUT',
  'UNAVAILABLE',
  'OVERLOADED',
  'SHUTTING_DOWN',
  'SESSION_EXPIRED',
  'LEASE_NOT_FOUND',
  'LOCK_LOST',
  'FENCED',
];
const HEAP_EVERY_MS = 20_000;
const CONNECT_TIMEOUT_MS = 60_000;

export class Program {
  readonly settings: ProgramSettings = JSON.parse(process.argv[2] ?? '');
  readonly #stop = new AbortController();
  /** Aborts at the end of the run. */
  readonly signal = this.#stop.signal;

  constructor() {
    process.once('SIGTERM', () => this.#stop.abort());
    setInterval(() => {
      globalThis.gc?.();
      send({ type: 'heap', bytes: process.memoryUsage().heapUsed });
    }, HEAP_EVERY_MS).unref();
  }

  /**
   * Returns a client with the default timeouts. Only its first call may take longer, because all programs
   * start at once.
   */
  async connect(): Promise<Db> {
    const { nodes, login, name } = this.settings;
    const url = `quorates://${nodes.map(({ client }) => client).join()}`;
    const db = await connect(url, { ...login, clientName: name, lazy: true });
    await db.get('ready', { timeoutMs: CONNECT_TIMEOUT_MS });
    return db;
  }

  /** Repeats a step until the end of the run. */
  async repeat(pauseMs: number, step: () => Promise<void>): Promise<void> {
    while (!this.signal.aborted) {
      await step().catch(failed);
      await sleep(pauseMs);
    }
  }
}

export function done(activity: string, count = 1): void {
  send({ type: 'done', activity, count });
}

export function check(holds: boolean, text: string): void {
  if (!holds) send({ type: 'violation', text });
}

/** Counts the error of an outage. Any other error is a violation. */
export function failed(error: unknown): void {
  if (QuorateError.is(error) && OUTAGE_CODES.includes(error.code)) send({ type: 'error', code: error.code });
  else check(false, `unexpected error: ${QuorateError.is(error) ? error.code : ''} ${String(error)}`);
}

export function send(message: ProgramMessage): void {
  process.stdout.write(`${JSON.stringify(message)}\n`);
}
