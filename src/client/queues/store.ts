/** Names and reads the records of a queue. ops/queue-records.ts describes them. */
import {
  type JobStatus,
  parseJobState,
  parseStoredJobId,
  parseWorkerLabel,
  type QueueDirectory,
  STATE_DIRECTORIES,
  statusOfDirectory,
  workerIdOf,
} from '../../wire/keys/queue-keys.ts';
import { waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import type { Codec } from '../arguments/codec.ts';
import type { Entry } from '../arguments/entry.ts';
import { keyText } from '../arguments/keys.ts';
import { type KeyspaceView, ROOT_KEYSPACE_VIEW } from '../arguments/keyspace-view.ts';
import type { CoordinationContext } from '../coordination/lock-handle.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import { MAX_BATCH_ITEMS, readInBatches } from '../requests/batched-reads.ts';
import type { Call } from '../requests/call.ts';
import { checkNotAborted } from '../requests/responses.ts';
import { type FoundJob, JobInfo } from './job.ts';

/** The number of jobs with each status: `waiting`, `delayed`, `running` and `dead`. */
export type QueueCounts = Readonly<Record<JobStatus, number>>;

interface QueueOverview {
  readonly counts: QueueCounts;
  readonly isPaused: boolean;
}

/** A key of a job, in one of the queue's directories. */
interface JobKey {
  readonly id: string;
  readonly entry: Entry<unknown>;
}

interface JobPages {
  readonly after: string;
  readonly before: string;
  readonly size: number;
  readonly keysOnly: boolean;
}

const COUNTED_DIRECTORIES = [...STATE_DIRECTORIES, 'paused'] as const;

export class QueueStore<Out> {
  readonly context: CoordinationContext;
  /** The common prefix of the queue's keys. */
  readonly prefix: string;
  readonly prefixBytes: Uint8Array;
  /** The whole store, with the queue's codec. */
  readonly payloads: KeyspaceView<never, Out>;
  readonly #keys: (call: Call) => Keyspace<never, Out>;

  constructor(context: CoordinationContext, name: string, codec: Codec<never, Out>) {
    this.context = context;
    this.prefixBytes = waitQueuePrefix('queue', name);
    this.prefix = keyText(this.prefixBytes);
    this.payloads = ROOT_KEYSPACE_VIEW.withCodec(codec);
    const view = context.view.withCodec(codec);
    this.#keys = (call) => new Keyspace(call.internal(), view);
  }

  key(dir: QueueDirectory, id = ''): string {
    return `${this.prefix}${dir}/${id}`;
  }

  /** Returns the counts and the pause at one revision. */
  async overview(call: Call): Promise<QueueOverview> {
    const steps = COUNTED_DIRECTORIES.map((dir) => ({ count: { prefix: this.key(dir) } }));
    return toOverview((await this.#keys(call).txn({ do: steps })).results);
  }

  /** Like `overview`, given all keys of the queue. */
  overviewOf(entries: readonly Entry[]): QueueOverview {
    const prefixes = COUNTED_DIRECTORIES.map((dir) => this.key(dir));
    return toOverview(prefixes.map((prefix) => entries.filter(({ key }) => key.startsWith(prefix)).length));
  }

  async get(id: string, call: Call): Promise<JobInfo<Out> | undefined> {
    // The payload has a read of its own, because the largest value is readable only as the single record of a
    // response.
    const steps = STATE_DIRECTORIES.map((dir) => ({ get: this.key(dir, id) }));
    const [entry, { results: states }] = await Promise.all([
      this.#keys(call).get(this.key('item', id)),
      this.#keys(call).txn({ do: steps }),
    ]);
    const at = states.findIndex((state) => state !== undefined);
    const status = STATE_DIRECTORIES.map(statusOfDirectory)[at];
    const stateEntry = states[at];
    return entry && status && stateEntry && (await this.#describe([{ entry, status, stateEntry }], call))[0];
  }

  async *list(status: JobStatus, after: string, call: Call): AsyncGenerator<JobInfo<Out>> {
    const range = { after, before: '~', size: MAX_BATCH_ITEMS, keysOnly: false };
    const withPayloads = async (states: readonly JobKey[]) => {
      const payloads = await this.#keys(call).getMany(states.map(({ id }) => this.key('item', id)));
      // A job that has ended since its state was read has no payload.
      const jobs = states.flatMap(({ entry: stateEntry }, at) => {
        const entry = payloads[at];
        return entry === undefined ? [] : [{ entry, status, stateEntry }];
      });
      return await this.#describe(jobs, call);
    };
    for await (const states of this.pages(directoriesOf([status]), range, call)) {
      for await (const job of readInBatches(states, withPayloads)) {
        checkNotAborted(call.signal);
        yield job;
      }
    }
  }

  /** Returns the jobs whose states have been read, with the holders of those that are running. */
  async #describe(jobs: readonly FoundJob<Out>[], call: Call): Promise<JobInfo<Out>[]> {
    const parsed = jobs.map((job) => ({ ...job, state: parseJobState(job.stateEntry.text()) }));
    const running = parsed.filter(({ status }) => status === 'running');
    const leases = [...new Set(running.map(({ stateEntry }) => stateEntry.lease))];
    const workerKeys = leases.map((lease) => this.key('worker', workerIdOf(lease)));
    const hasStartTimes = running.some(({ state }) => state.startedAtMs !== undefined);
    const [workers, clusterTimeMs] = await Promise.all([
      this.#keys(call).getMany(workerKeys),
      hasStartTimes ? this.#readClusterTimeMs(call) : undefined,
    ]);
    const labels = new Map(leases.map((lease, at) => [lease, parseWorkerLabel(workers[at]?.text() ?? '')]));
    return parsed.map(
      (job) => new JobInfo({ ...job, label: labels.get(job.stateEntry.lease), clusterTimeMs }),
    );
  }

  async #readClusterTimeMs(call: Call): Promise<number> {
    return (await call.query({ type: 'clusterTime' })).clusterTimeMs;
  }

  /** Yields one key for each job in these directories, in the order of the IDs. */
  async *pages(
    dirs: readonly QueueDirectory[],
    { after, before, size, keysOnly }: JobPages,
    call: Call,
  ): AsyncGenerator<readonly JobKey[]> {
    for (let last: string | undefined = after; last !== undefined;) {
      const found = new Map<string, JobKey>();
      const scans = dirs.map(async (dir) => {
        const prefix = this.key(dir);
        const range = { start: `${prefix}${last}\0`, end: prefix + before };
        for await (const entry of this.#keys(call).scan(range, { limit: size, keysOnly })) {
          const id = entry.key.slice(prefix.length);
          found.set(id, { id, entry });
        }
      });
      await Promise.all(scans);
      const page = [...found.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1)).slice(0, size);
      yield page.filter(({ id }) => parseStoredJobId(id) !== null);
      last = page[size - 1]?.id;
    }
  }
}

/** `counts` are in the order of `COUNTED_DIRECTORIES`. */
function toOverview(counts: readonly number[]): QueueOverview {
  const [waiting = 0, suspect = 0, delayed = 0, running = 0, dead = 0, paused = 0] = counts;
  return { counts: { waiting: waiting + suspect, delayed, running, dead }, isPaused: paused > 0 };
}

export function directoriesOf(statuses: readonly JobStatus[]): readonly QueueDirectory[] {
  return STATE_DIRECTORIES.filter((dir) => statuses.includes(statusOfDirectory(dir)));
}
