/** Names and reads the records of a queue. ops/queue-records.ts describes them. */
import { QuorateError } from '../../wire/errors.ts';
import {
  type JobStatus,
  parseJobState,
  parseStoredJobId,
  type QueueDirectory,
  STATE_DIRECTORIES,
  statusOfDirectory,
} from '../../wire/keys/queue-keys.ts';
import { waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import type { TimeoutAndSignal } from '../arguments/checked-options.ts';
import type { Codec } from '../arguments/codec.ts';
import type { Entry } from '../arguments/entry.ts';
import { keyText } from '../arguments/keys.ts';
import { type KeyspaceView, ROOT_KEYSPACE_VIEW } from '../arguments/keyspace-view.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type { TxnStep } from '../keyspace/txn-types.ts';
import { MAX_BATCH_ITEMS, readInBatches } from '../requests/batched-reads.ts';
import { checkNotAborted } from '../requests/responses.ts';
import type { CoordinationContext } from './lock-handle.ts';
import { JobInfo } from './queue-job.ts';

/** The number of jobs with each status: `waiting`, `delayed`, `running` and `dead`. */
export type QueueCounts = Readonly<Record<JobStatus, number>>;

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

/** The jobs that `purge` deletes concurrently. */
const PURGE_BATCH_JOBS = 256;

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
    const steps = STATE_DIRECTORIES.map((dir) => ({ count: { prefix: this.key(dir) } }));
    return toQueueCounts((await this.#keys.txn({ do: steps }, limits)).results);
  }

  /** Like `counts`, given all keys of the queue. */
  countsAmong(entries: readonly Entry[]): QueueCounts {
    const prefixes = STATE_DIRECTORIES.map((dir) => this.key(dir));
    return toQueueCounts(
      prefixes.map((prefix) => entries.filter(({ key }) => key.startsWith(prefix)).length),
    );
  }

  async get(id: string, limits: TimeoutAndSignal): Promise<JobInfo<Out> | undefined> {
    // The payload has a read of its own, because the largest value is readable only as the single record of a
    // response.
    const steps = STATE_DIRECTORIES.map((dir) => ({ get: this.key(dir, id) }));
    const [entry, { results: states }] = await Promise.all([
      this.#keys.get(this.key('item', id), limits),
      this.#keys.txn({ do: steps }, limits),
    ]);
    const at = states.findIndex((state) => state !== undefined);
    const status = STATE_DIRECTORIES.map(statusOfDirectory)[at];
    const state = states[at];
    return entry && status && state && new JobInfo(entry, parseJobState(state.text()), status, state);
  }

  async *list(status: JobStatus, after: string, limits: TimeoutAndSignal): AsyncGenerator<JobInfo<Out>> {
    const range = { after, before: '~', size: MAX_BATCH_ITEMS, keysOnly: false };
    const withPayloads = async (states: readonly JobKey[]) => {
      const payloads = await this.#keys.getMany(
        states.map(({ id }) => this.key('item', id)),
        limits,
      );
      // A job that has ended since its state was read has no payload.
      return states.flatMap(({ entry: state }, at) => {
        const payload = payloads[at];
        return payload === undefined
          ? []
          : [new JobInfo(payload, parseJobState(state.text()), status, state)];
      });
    };
    for await (const states of this.#pages(directoriesOf([status]), range, limits)) {
      for await (const job of readInBatches(states, withPayloads)) {
        checkNotAborted(limits.signal);
        yield job;
      }
    }
  }

  /**
   * Deletes the job if it has one of these statuses, and returns whether it had. `release` says when its
   * `dedupId` is released before `dedupMs` has passed.
   */
  async delete(
    id: string,
    statuses: readonly JobStatus[],
    release: 'always' | 'unlessDead',
    limits: TimeoutAndSignal,
  ): Promise<boolean> {
    const dirs = directoriesOf(statuses);
    const link = this.key('dedupId', id);
    const others = STATE_DIRECTORIES.filter((dir) => !dirs.includes(dir));
    const when = others.map((dir) => ({ key: this.key(dir, id), version: 0 }));
    const steps = ['item' as const, ...dirs].map((dir) => ({ delete: this.key(dir, id) }));
    const { store } = this.context;
    const withoutDedupId = [...when, { key: link, version: 0 }];
    const first = await store.txn({ when: withoutDedupId, do: steps, otherwise: [{ get: link }] }, limits);
    if (first.succeeded) return first.results.some(({ deleted }) => deleted > 0);
    const [dedupId] = first.results;
    if (dedupId === undefined) return false;
    const key = this.key('dedup', keyText(dedupId.value));
    const releaseIfNewerThan = (modRevision: number): readonly TxnStep[] => {
      const isReleasable = [
        { key, value: id },
        { key, operator: '>', modRevision },
      ] as const;
      return [{ txn: { when: isReleasable, do: [{ delete: key }] } }];
    };
    // The job can change its status between the two requests, so the transaction itself selects the rule.
    const releasing = {
      when: release === 'always' ? [] : [{ key: this.key('dead', id), version: 0 }],
      do: releaseIfNewerThan(0),
      // The cluster rewrites the key when `dedupMs` has passed. Until then, it has the revision of the push.
      otherwise: releaseIfNewerThan(dedupId.modRevision),
    };
    const all = [...steps, { delete: link }, { txn: releasing }];
    const withDedupId = [...when, { key: link, version: dedupId.version }];
    return (await store.txn({ when: withDedupId, do: all }, limits)).succeeded;
  }

  /**
   * Deletes the jobs of these statuses, and returns their number. Skips later pushes, so that it always
   * terminates.
   */
  async purge(statuses: readonly JobStatus[], limits: TimeoutAndSignal): Promise<number> {
    const prefix = this.key('item');
    const range = { after: '', before: '0', size: PURGE_BATCH_JOBS, keysOnly: true };
    const newest = this.#keys.scan({ prefix }, { ...limits, reverse: true, limit: 1, keysOnly: true });
    for await (const { key } of newest) range.before = `${key.slice(prefix.length)}~`;
    // Unlike its state, the payload of a job cannot move between two scans.
    const dirs = statuses.length > 1 ? ['item' as const] : directoriesOf(statuses);
    let count = 0;
    try {
      for await (const page of this.#pages(dirs, range, limits)) {
        const deletions = page.map(async ({ id }) => {
          if (await this.delete(id, statuses, 'always', limits)) count += 1;
        });
        await Promise.allSettled(deletions);
        await Promise.all(deletions);
      }
    } catch (cause) {
      if (count === 0 || !QuorateError.is(cause)) throw cause;
      const message = `the purge stopped after ${count} jobs, and can be repeated: ${cause.message}`;
      throw new QuorateError(cause.code, message, { outcome: 'unknown', details: cause.details, cause });
    }
    return count;
  }

  /** Yields one key for each job in these directories, in the order of the IDs. */
  async *#pages(
    dirs: readonly QueueDirectory[],
    { after, before, size, keysOnly }: JobPages,
    limits: TimeoutAndSignal,
  ): AsyncGenerator<readonly JobKey[]> {
    for (let last: string | undefined = after; last !== undefined;) {
      const found = new Map<string, JobKey>();
      const scans = dirs.map(async (dir) => {
        const prefix = this.key(dir);
        const range = { start: `${prefix}${last}\0`, end: prefix + before };
        for await (const entry of this.#keys.scan(range, { ...limits, limit: size, keysOnly })) {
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

/** `counts` are in the order of `STATE_DIRECTORIES`. */
function toQueueCounts(counts: readonly number[]): QueueCounts {
  const [waiting = 0, suspect = 0, delayed = 0, running = 0, dead = 0] = counts;
  return { waiting: waiting + suspect, delayed, running, dead };
}

function directoriesOf(statuses: readonly JobStatus[]): readonly QueueDirectory[] {
  return STATE_DIRECTORIES.filter((dir) => statuses.includes(statusOfDirectory(dir)));
}
