/**
 * A queue whose workers send a request only when the caller says so. The SDK's workers respond at once, and
 * so cannot produce given loads or a wake timeout.
 */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import type { Db } from 'quorate-kv';

import type {
  Operation,
  OperationOf,
  OperationResponse,
  OpName,
  ResponseOf,
} from '../../../src/ops/index.ts';
import { parseQueueKey, workerIdOf } from '../../../src/ops/queue-records.ts';
import type { JobCompletion } from '../../../src/ops/spec.ts';
import { waitFor } from '../harness/wait-for.ts';
import type { WireClient } from '../wire-client.ts';

/** Longer than any test, so that nothing which has this TTL or delay changes while it is compared. */
export const DAY_MS = 24 * 3_600_000;

const SLOTS = 8;
const SLOW_RETRY = { backoffMs: DAY_MS, maxBackoffMs: DAY_MS };

export interface Worker {
  readonly lease: bigint;
  /** The IDs of the jobs that it holds. */
  readonly jobs: string[];
  requestCount: number;
}

export class ScriptedQueue {
  readonly #db: Db;
  readonly #wire: WireClient;
  readonly #prefix: string;
  readonly #workers: Worker[] = [];

  constructor(db: Db, wire: WireClient, name: string) {
    this.#prefix = `~queue/${name}#`;
    this.#db = db;
    this.#wire = wire;
  }

  /** Each worker gets a higher lease ID than the previous one. */
  async addWorker(): Promise<Worker> {
    const highest = (await Array.fromAsync(this.#db.leases.list(), ({ id }) => id)).reduce(
      (a, b) => (a > b ? a : b),
      0n,
    );
    const worker = { lease: highest + 1n, jobs: [], requestCount: 0 };
    await send(this.#wire, { type: 'leaseGrant', id: worker.lease, ttlMs: DAY_MS });
    this.#workers.push(worker);
    return worker;
  }

  /** Pushes jobs in one revision. */
  async push(count: number, settings: object = {}, delayMs = 0): Promise<void> {
    const push: OperationOf<'queuePush'> = {
      type: 'queuePush',
      key: Buffer.from(this.#prefix),
      value: Buffer.from('job'),
      settings: Buffer.from(JSON.stringify(settings)),
      delayMs,
      dedupId: Buffer.alloc(0),
      dedupMs: 0,
    };
    const steps = Array.from({ length: count }, () => push);
    await send<'queuePush' | 'txn'>(
      this.#wire,
      count === 1 ? push : { type: 'txn', when: [], do: steps, otherwise: [] },
    );
  }

  /** Ends the worker's oldest jobs with these outcomes, and claims up to `maxJobs`. */
  async take(worker: Worker, maxJobs = SLOTS, outcomes: JobCompletion['outcome'][] = []): Promise<void> {
    worker.requestCount += 1;
    const { items } = await send(this.#wire, {
      type: 'queueTake',
      key: Buffer.from(this.#prefix),
      lease: worker.lease,
      number: worker.requestCount,
      worker: Buffer.from(JSON.stringify({ who: `worker ${worker.lease}`, ...SLOW_RETRY })),
      ends: outcomes.map((outcome) => ({
        job: Buffer.from(worker.jobs.shift() ?? assert.fail('the worker holds too few jobs')),
        outcome,
        delayMs: 0,
        failure: Buffer.from(outcome === 'failed' || outcome === 'dead' ? '{"error":"broken"}' : ''),
      })),
      maxJobs,
      mayRunAlone: false,
      prefersRegular: false,
    });
    worker.jobs.push(...items.map(({ key }) => idIn(Buffer.from(key).toString())));
  }

  /** Lets the woken workers take jobs, until none is woken. */
  async respondToWakeups(): Promise<void> {
    for (let woken = await this.#woken(); woken.length > 0; woken = await this.#woken()) {
      for (const worker of woken) await this.take(worker);
    }
  }

  /** Lets no worker respond, until all wake-ups have timed out. */
  async ignoreWakeups(): Promise<void> {
    await waitFor('all wake-ups to time out', async () => (await this.#woken()).length === 0 || undefined);
  }

  /** Deletes the wake-ups, so that jobs wait while workers are idle. */
  async dropWakeups(): Promise<void> {
    await this.#db.delete(this.#wokenRange);
  }

  get #wokenRange() {
    return { prefix: `${this.#prefix}woken/`, includeInternal: true };
  }

  async #woken(): Promise<Worker[]> {
    const entries = await Array.fromAsync(this.#db.scan(this.#wokenRange));
    const ids = new Set(entries.map(({ key }) => idIn(key)));
    return this.#workers.filter(({ lease }) => ids.has(workerIdOf(lease)));
  }
}

/** Sends an operation without a session. Throws if it fails. */
export async function send<N extends OpName>(
  wire: WireClient,
  operation: Operation & { readonly type: N },
): Promise<ResponseOf<N>> {
  const { response } = await wire.write(operation, 30_000);
  assert(isResponseOf(operation.type, response), `${operation.type} failed: ${inspect(response)}`);
  return response;
}

function isResponseOf<N extends OpName>(
  type: N,
  response: OperationResponse,
): response is OperationResponse & ResponseOf<N> {
  return response.type === type;
}

function idIn(key: string): string {
  return parseQueueKey(key)?.id ?? assert.fail(`${key} is not a key of a queue`);
}
