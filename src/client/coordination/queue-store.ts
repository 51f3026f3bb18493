/** Names and reads the records of a queue. ops/queue-records.ts describes them. */
import {
  type JobStatus,
  JOB_STATUSES,
  parseJobState,
  parseStoredJobId,
  type QueueDirectory,
} from '../../wire/keys/queue-keys.ts';
import { waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import type { TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { Codec } from '../arguments/codec.ts';
import { keyText } from '../arguments/keys.ts';
import { type KeyspaceView, ROOT_KEYSPACE_VIEW } from '../arguments/keyspace-view.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { CoordinationContext } from './lock-handle.ts';
import { JobInfo } from './queue-job.ts';

/** The number of jobs that wait for a worker, wait for their start or next attempt, run, and have no attempts left. */
export type QueueCounts = Readonly<Record<JobStatus, number>>;

/** The jobs that `list` reads concurrently. */
const PAGE_JOBS = 32;

export class QueueStore<Out> {
  readonly context: CoordinationContext;
  /** The common prefix of the queue's keys. */
  readonly prefix: string;
  readonly prefixBytes: Uint8Array;
  /** The whole store, with the queue's codec. */
  readonly payloads: KeyspaceView<never, Out>;
  readonly #keys: Keyspace<never, Out>;

  constructor(context: CoordinationContext, name: string, codec: Codec<never, Out>) {
    this.context = context;
    this.prefixBytes = waitQueuePrefix('queue', name);
    this.prefix = keyText(this.prefixBytes);
    this.payloads = ROOT_KEYSPACE_VIEW.withCodec(codec);
    this.#keys = context.store.withCodec(codec);
  }

  key(dir: QueueDirectory, id = ''): string {
    return `${this.prefix}${dir}/${id}`;
  }

  async counts(limits: TimeoutAndSignal): Promise<QueueCounts> {
    const steps = JOB_STATUSES.map((status) => ({ count: { prefix: this.key(status) } }));
    const { results } = await this.#keys.txn({ do: steps }, limits);
    const [waiting = 0, delayed = 0, running = 0, dead = 0] = results;
    return { waiting, delayed, running, dead };
  }

  async get(id: string, limits: TimeoutAndSignal): Promise<JobInfo<Out> | undefined> {
    // The payload has a read of its own, because the largest value is readable only as the single record of a response.
    const keys = JOB_STATUSES.map((status) => this.key(status, id));
    const [entry, states] = await Promise.all([
      this.#keys.get(this.key('item', id), limits),
      this.#keys.getMany(keys, limits),
    ]);
    const at = states.findIndex((state) => state !== undefined);
    const [status, state] = [JOB_STATUSES[at], states[at]];
    return entry && status && state && new JobInfo(entry, parseJobState(state.text()), status, state);
  }

  async *list(status: JobStatus, after: string, limits: TimeoutAndSignal): AsyncGenerator<JobInfo<Out>> {
    const dir = this.key(status);
    for (let last: string | undefined = after; last !== undefined; ) {
      const range = { start: `${dir}${last}\0`, end: `${dir}~` };
      const ids: string[] = [];
      for await (const { key } of this.#keys.scan(range, { ...limits, limit: PAGE_JOBS, keysOnly: true }))
        ids.push(key.slice(dir.length));
      const reads = ids.filter((id) => parseStoredJobId(id) !== null).map((id) => this.get(id, limits));
      for (const job of await Promise.all(reads)) if (job?.status === status) yield job;
      last = ids[PAGE_JOBS - 1];
    }
  }

  /** Deletes the job if it has one of these statuses, and returns whether it had. */
  async delete(id: string, statuses: readonly JobStatus[], limits: TimeoutAndSignal): Promise<boolean> {
    const others = JOB_STATUSES.filter((status) => !statuses.includes(status));
    const when = others.map((status) => ({ key: this.key(status, id), version: 0 }));
    const steps = ['item' as const, ...statuses].map((dir) => ({ delete: this.key(dir, id) }));
    const { results } = await this.#keys.txn({ when, do: steps }, limits);
    return results.some(({ deleted }) => deleted > 0);
  }
}
