/** A lock, leadership, semaphore permit or queue item that a program holds until it releases it or exits. */
import { QuorateError } from '../../wire/errors.ts';
import { FAREWELL, type Calls } from '../requests/calls.ts';
import { checkNames } from '../arguments/checked-options.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { Lease } from '../leases/lease.ts';
import type { Leases } from '../leases/leases.ts';
import type { Value } from '../arguments/values.ts';
import type { Guards } from './guards.ts';
import { WaitDeadline, type WaitOptions } from './wait-deadline.ts';

/** The client components that locks, elections, semaphores, barriers and queues share. */
export interface Tools {
  readonly store: Keyspace<Value, Uint8Array>;
  readonly calls: Calls;
  readonly leases: Leases;
  readonly guards: Guards;
  /** The default text in tickets that names the holder. */
  readonly who: string;
}

export interface HoldOptions extends WaitOptions {
  /**
   * The time to live of the hold's lease: how long the hold outlasts a crash or disconnection of its program. In whole
   * milliseconds, at least 100. The SDK renews the lease three times in this period.
   *
   * @default 10_000
   */
  readonly ttlMs?: number | undefined;

  /**
   * The text that others see for a holder or a waiting program (`db.lockStatus`), such as the address of a job.
   *
   * @default in Node.js the names of machine and process, such as 'db1 pid 4711'; empty in browsers
   */
  readonly who?: string | undefined;
}

const TTL_MS = 10_000;

export interface Held {
  readonly line: string;
  readonly token: number;
  readonly ticket: string;
  readonly lease: Lease;
}

/**
 * A handle for a lock or a similar resource, valid until it is released or lost. A write such as `db.put(key, value, {
 * fence: held })` takes effect only while the cluster still counts this handle as the holder.
 */
export class Hold implements AsyncDisposable {
  /** The key prefix of the lock's tickets. With `line` and `token`, another process can write for the holder. */
  readonly line: string;
  /** The fencing token: a revision that is higher than those of all earlier holders. */
  readonly token: number;
  readonly #lease: Lease;
  readonly #unguard: () => void;
  #released: Promise<void> | null = null;

  /** Programs use `db.lock` and similar methods. `ticket` is the key that exists as long as the hold lasts. */
  constructor({ guards }: Tools, { line, token, ticket, lease }: Held) {
    this.line = line;
    this.token = token;
    this.#lease = lease;
    this.#unguard = guards.guard({ key: ticket, revision: token }, lease);
  }

  /**
   * Aborts when another program may hold the lock: at once if the holder's ticket is deleted, for example when the
   * whole store is cleared, and otherwise at most the time to live after the last successful renewal was sent, by this
   * program's clock. The reason is a QuorateError. The signal does not abort after `release`.
   */
  get lost(): AbortSignal {
    return this.#lease.lost;
  }

  /**
   * Releases the hold to the next waiting program. If the cluster is unreachable, it expires after its time to live.
   */
  async release(): Promise<void> {
    this.#unguard();
    // Revoke the lease even if it counts as lost, because the cluster may still have it. In that case the caller does
    // not wait for the result.
    this.#released ??= this.#lease.end();
    if (!this.lost.aborted) await this.#released;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/** One attempt to become a holder: its lease, its deadline and abort signal, and the text that names the program. */
export interface Attempt {
  readonly lease: Lease;
  readonly patience: WaitDeadline;
  readonly who: string;
}

/**
 * Runs an attempt with its own lease. Everything that the attempt stores belongs to the lease. So an abandoned attempt
 * leaves nothing behind, and a late write fails because the lease does not exist. If the lease ends because the program
 * was paused or disconnected, the attempt begins again with a new one.
 */
export async function attempted<T>(
  { calls, leases, who }: Tools,
  line: string,
  options: HoldOptions,
  attempt: (attempt: Attempt) => Promise<T>,
): Promise<T> {
  checkNames('hold', options);
  if (typeof (options.who ?? '') !== 'string') throw new QuorateError('INVALID_ARGUMENT', 'who is a string');
  const patience = new WaitDeadline(calls, line, options);
  for (;;) {
    const lease = await leases.keep({ ttlMs: options.ttlMs ?? TTL_MS, ...patience.limits() });
    try {
      return await attempt({ lease, patience, who: options.who ?? who });
    } catch (error) {
      await calls.awaited(lease.end(), FAREWELL);
      if (!lease.lost.aborted && !isTooLate(error)) throw error;
    }
  }
}

/** Errors of a write that arrived after its lease or session had ended, or after the client's identity had changed. */
const TOO_LATE: ReadonlySet<string> = new Set(['LEASE_NOT_FOUND', 'SESSION_EXPIRED', 'SESSION_NOT_OWNED']);

function isTooLate(error: unknown): boolean {
  return QuorateError.is(error) && TOO_LATE.has(error.code);
}
