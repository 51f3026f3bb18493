/**
 * Lists the locks, elections, semaphores and queues that exist, and frees a lock. One exists while it has a
 * key.
 */
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { parseWaitQueue, waitQueueNamePrefix } from '../../wire/keys/wait-queue-keys.ts';
import { withBigintJson } from '../arguments/bigint-json.ts';
import { checkInteger, type TimeoutAndSignal } from '../arguments/checked-options.ts';
import { IDENTITY_CODEC } from '../arguments/codec.ts';
import type { Entry } from '../arguments/entry.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import type { CallOptions } from '../arguments/options.ts';
import { readInBatches } from '../requests/batched-reads.ts';
import { untraced } from '../requests/untraced.ts';
import type { CoordinationContext } from './lock-handle.ts';
import { type LockContender, toContender } from './lock-status.ts';
import { namedCall } from './named-errors.ts';
import { type QueueCounts, QueueStore, toQueueCounts } from './queue-store.ts';
import { sequentialKeyText, waitQueuePrefixText } from './wait-queue.ts';

const LOCK_KINDS = ['lock', 'election', 'semaphore'] as const;
/**
 * The kinds of resources that `listLocks` and `forceRelease` apply to.
 *
 * @useDeclaredType
 */
export type LockKind = (typeof LOCK_KINDS)[number];

/** Options of `listLocks` and `listQueues`. */
export interface ListOptions extends CallOptions {
  /**
   * Lists only the names that begin with this text. A principal with the permission `use app/*` must pass
   * `app/`.
   *
   * @defaultValue `''`
   */
  readonly prefix?: string | undefined;

  /**
   * Continues a list: pass the `next` of the previous page.
   *
   * @defaultValue the list starts with the first name
   */
  readonly after?: string | undefined;

  /**
   * Maximum number of items; at least 1. A page has at most 1000.
   *
   * @defaultValue `100`
   */
  readonly limit?: number | undefined;
}

/** The `kind` option of `listLocks` and `forceRelease`. */
export interface LockKindOption {
  /**
   * Selects locks, elections or semaphores.
   *
   * @defaultValue `'lock'`
   */
  readonly kind?: LockKind | undefined;
}

/** One page of the result of `listLocks` or `listQueues`. */
export interface ListPage<Item> {
  /**
   * The items, which may have been read at different revisions. A page can be short or empty even if `next`
   * is set.
   */
  readonly items: readonly Item[];
  /** The value to pass as `after` for the next page; `undefined` on the last page. */
  readonly next: string | undefined;
}

/** The holder of a lock or permit, or a leader. In an election, `label` is the candidate's value as text. */
export interface LockHolder extends LockContender {
  /** The time until the holder's lease expires, in milliseconds; `undefined` if the lease cannot be read. */
  readonly remainingMs: number | undefined;
}

/** An item in the result of `listLocks`. */
export interface LockSummary {
  /** Whether this is a lock, an election or a semaphore. */
  readonly kind: LockKind;
  /** The name, relative to the namespace. */
  readonly name: string;
  /** One holder for a lock or election. For a semaphore, the first 20. */
  readonly holders: readonly LockHolder[];
  /** The total number of holders. */
  readonly holderCount: number;
  /** The first 20 waiting clients, in order. */
  readonly waiting: readonly LockContender[];
  /** The total number of waiting clients. */
  readonly waitingCount: number;
}

/** An item in the result of `listQueues`: a queue and the number of its jobs with each status. */
export interface QueueSummary extends QueueCounts {
  /** The name of the queue, relative to the namespace. */
  readonly name: string;
}

type Names = Pick<KeyspaceView<never, unknown>, 'fullName' | 'prefixText'>;
type Limits = () => TimeoutAndSignal;

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1_000;
const MAX_CONTENDERS = 20;
/** Number of keys that one request examines for names. */
const PAGE_KEYS = 256;

export async function listLocks(
  context: CoordinationContext,
  names: Names,
  { kind: given, ...options }: ListOptions & LockKindOption,
): Promise<ListPage<LockSummary>> {
  const kind = checkLockKind(given);
  return await listPage(context, names, kind, options, async (batch, limits) => {
    const steps = batch.map((name) => {
      const prefix = waitQueuePrefixText(kind, names.fullName(kind, name));
      const own =
        kind === 'semaphore'
          ? ([...contenderSteps(`${prefix}held/`), ...contenderSteps(`${prefix}next/`)] as const)
          : contenderSteps(prefix);
      return { txn: { do: own, otherwise: [] as const } };
    });
    const { results } = await context.store.txn({ do: steps }, limits());
    const summaries = batch.map(async (name, at) => {
      const [first, firstCount = 0, next, nextCount = 0] = results[at]?.results ?? [];
      if (first === undefined || firstCount + nextCount === 0) return [];
      // A semaphore has its waiters in a second range. In the one range of a lock, they follow the holder.
      const holderCount = next === undefined ? 1 : firstCount;
      const held = first.entries.slice(0, Math.min(holderCount, MAX_CONTENDERS));
      const holders = await Promise.all(held.map((entry) => toHolder(context, entry, limits())));
      const waiting = (next?.entries ?? first.entries.slice(1)).slice(0, MAX_CONTENDERS).map(toContender);
      return [
        { kind, name, holders, holderCount, waiting, waitingCount: firstCount + nextCount - holderCount },
      ];
    });
    return (await Promise.all(summaries)).flat();
  });
}

/** Reads the first keys with this prefix, and counts all. */
function contenderSteps(prefix: string) {
  return [{ scan: { prefix }, limit: MAX_CONTENDERS + 1 }, { count: { prefix } }] as const;
}

export async function listQueues(
  context: CoordinationContext,
  names: Names,
  options: ListOptions,
): Promise<ListPage<QueueSummary>> {
  return await listPage(context, names, 'queue', options, async (batch, limits) => {
    const steps = batch.map((name) => {
      const queue = new QueueStore(context, names.fullName('queue', name), IDENTITY_CODEC);
      return { txn: { do: queue.countSteps, otherwise: [] as const } };
    });
    const { results } = await context.store.txn({ do: steps }, limits());
    return batch.map((name, at) => ({ name, ...toQueueCounts(results[at]?.results ?? []) }));
  });
}

export async function forceRelease(
  { store, calls }: CoordinationContext,
  names: Names,
  { name, token }: { readonly name: string; readonly token: number },
  { kind: given, ...options }: CallOptions & LockKindOption,
): Promise<boolean> {
  const kind = checkLockKind(given);
  const prefix = waitQueuePrefixText(kind, names.fullName(kind, name));
  const key = sequentialKeyText(
    kind === 'semaphore' ? `${prefix}held/` : prefix,
    checkInteger('token', token, 1),
  );
  const fence = { waitQueue: kind === 'semaphore' ? key : prefix, token };
  try {
    const deletion = store.delete(key, { ...calls.limits(untraced(options)), fence });
    return (await namedCall(calls, 'forceRelease', prefix, deletion)).deleted > 0;
  } catch (error) {
    if (QuorateError.is(error) && error.code === 'FENCED') return false;
    throw error;
  }
}

async function listPage<Item>(
  context: CoordinationContext,
  names: Names,
  kind: LockKind | 'queue',
  options: ListOptions,
  describe: (batch: readonly string[], limits: Limits) => Promise<readonly Item[]>,
): Promise<ListPage<Item>> {
  const limit = Math.min(checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1), MAX_LIMIT);
  const limits = context.calls.deadline(options);
  // One name more than the limit shows whether there is another page.
  const found = await findNames(context, names, kind, { ...options, limit: limit + 1 }, limits);
  const page = found.slice(0, limit);
  const items = await Array.fromAsync(readInBatches(page, (batch) => describe(batch, limits)));
  return { items, next: found.length > limit ? page.at(-1) : undefined };
}

/**
 * Returns names in the order of their keys. It skips over the keys of each name, so a long backlog costs
 * nothing.
 */
async function findNames(
  { store }: CoordinationContext,
  names: Names,
  kind: LockKind | 'queue',
  { prefix = '', after, limit }: ListOptions & { readonly limit: number },
  limits: Limits,
): Promise<readonly string[]> {
  const keyPrefixOf = (name: string): string => waitQueueNamePrefix(kind, names.fullName(kind, name));
  const first = prefix === '' ? waitQueueNamePrefix(kind, names.prefixText) : keyPrefixOf(prefix);
  // `$` follows `#`, which ends a name. The surrogate stands for the byte FF, which no name contains.
  const end = `${first}\uDCFF`;
  const resumed = after === undefined ? first : `${keyPrefixOf(after)}$`;
  if (!resumed.startsWith(first)) throw invalidArgumentError('`after` must begin with `prefix`');
  const found = new Set<string>();
  for (let start = resumed; found.size < limit;) {
    const scan = { scan: { start, end }, limit: PAGE_KEYS, keysOnly: true };
    const [page] = (await store.txn({ do: [scan] }, limits())).results;
    for (const { key } of page.entries) {
      const name = parseWaitQueue(key)?.name ?? '';
      const own = waitQueueNamePrefix(kind, name);
      // Any client can put a key here. One that the SDK would not have written names nothing.
      const isNamed =
        name.length > names.prefixText.length && !/\p{Surrogate}/u.test(name) && key.startsWith(`${own}#`);
      if (isNamed) found.add(name.slice(names.prefixText.length));
      start = isNamed ? `${own}$` : `${key}\0`;
    }
    if (!page.more) break;
  }
  return [...found];
}

async function toHolder(
  { leases }: CoordinationContext,
  entry: Entry,
  limits: TimeoutAndSignal,
): Promise<LockHolder> {
  const lease = await (entry.lease === 0n ? undefined : leases.get(entry.lease, limits))?.catch(
    (error: unknown) => {
      if (QuorateError.is(error) && error.code === 'PERMISSION_DENIED') return;
      throw error;
    },
  );
  return withBigintJson({ ...toContender(entry), remainingMs: lease?.remainingMs });
}

function checkLockKind(kind: LockKind = 'lock'): LockKind {
  if (LOCK_KINDS.includes(kind)) return kind;
  throw invalidArgumentError(`kind must be one of ${LOCK_KINDS.join(', ')}`);
}
