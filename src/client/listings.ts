/**
 * Lists the locks, elections, semaphores and queues that exist, and frees a lock. One exists while it has a
 * key.
 */
import { hasCode, invalidArgumentError } from '../wire/errors.ts';
import { parseWaitQueue, waitQueueNamePrefix } from '../wire/keys/wait-queue-keys.ts';
import { withBigintJson } from './arguments/bigint-json.ts';
import { checkInteger } from './arguments/checked-options.ts';
import { IDENTITY_CODEC } from './arguments/codec.ts';
import type { Entry } from './arguments/entry.ts';
import type { KeyspaceView } from './arguments/keyspace-view.ts';
import type { CallOptions } from './arguments/options.ts';
import type { CoordinationContext } from './coordination/lock-handle.ts';
import { type LockContender, toContender } from './coordination/lock-status.ts';
import { namedCall } from './coordination/named-errors.ts';
import { sequentialKeyText, waitQueuePrefixText } from './coordination/wait-queue.ts';
import { Leases } from './leases/leases.ts';
import { type QueueCounts, QueueStore } from './queues/store.ts';
import type { Call } from './requests/call.ts';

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
  /** Whether the queue is paused. */
  readonly isPaused: boolean;
}

type Names = Pick<KeyspaceView<never, unknown>, 'fullName' | 'prefixText'>;

interface FoundName {
  readonly name: string;
  /** All keys of the name; null if they did not end within a page. Those of a queue have no values. */
  readonly entries: readonly Entry[] | null;
}

/** The first keys with a prefix, and the number of all. */
interface Contenders {
  readonly entries: readonly Entry[];
  readonly count: number;
}

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1_000;
const MAX_CONTENDERS = 20;
/** Number of keys that one request examines for names. */
const PAGE_KEYS = 256;
/** Number of items whose details are read concurrently. */
const PARALLEL_ITEMS = DEFAULT_LIMIT;

export async function listLocks(
  context: CoordinationContext,
  names: Names,
  { kind: given, ...options }: ListOptions & LockKindOption,
): Promise<ListPage<LockSummary>> {
  const kind = checkLockKind(given);
  return await listPage(context, names, kind, options, async ({ name, entries }, call) => {
    const prefix = waitQueuePrefixText(kind, names.fullName(kind, name));
    // A semaphore has its waiters in a second range. In the one range of a lock, they follow the holder.
    const prefixes = kind === 'semaphore' ? [`${prefix}held/`, `${prefix}next/`] : [prefix];
    const [first, next] =
      entries === null
        ? await readContenders(context, call, prefixes)
        : prefixes.map((each) => contendersAmong(entries, each));
    const count = (first?.count ?? 0) + (next?.count ?? 0);
    if (first === undefined || count === 0) return undefined;
    const holderCount = next === undefined ? 1 : first.count;
    const held = first.entries.slice(0, Math.min(holderCount, MAX_CONTENDERS));
    const holders = await Promise.all(held.map((entry) => toHolder(call, entry)));
    const waiting = (next?.entries ?? first.entries.slice(1)).slice(0, MAX_CONTENDERS).map(toContender);
    return { kind, name, holders, holderCount, waiting, waitingCount: count - holderCount };
  });
}

function contendersAmong(all: readonly Entry[], prefix: string): Contenders {
  const entries = all.filter(({ key }) => key.startsWith(prefix));
  return { entries, count: entries.length };
}

/** Reads all prefixes at one revision. */
async function readContenders(
  { store }: CoordinationContext,
  call: Call,
  prefixes: readonly string[],
): Promise<readonly Contenders[]> {
  const steps = prefixes.map((prefix) => {
    const read = [{ scan: { prefix }, limit: MAX_CONTENDERS + 1 }, { count: { prefix } }] as const;
    return { txn: { do: read, otherwise: [] as const } };
  });
  const { results } = await store(call).txn({ do: steps });
  return results.map(({ results: [page, count = 0] }) => ({ entries: page?.entries ?? [], count }));
}

export async function listQueues(
  context: CoordinationContext,
  names: Names,
  options: ListOptions,
): Promise<ListPage<QueueSummary>> {
  return await listPage(context, names, 'queue', options, async ({ name, entries }, call) => {
    const queue = new QueueStore(context, names.fullName('queue', name), IDENTITY_CODEC);
    const { counts, isPaused } = entries === null ? await queue.overview(call) : queue.overviewOf(entries);
    return { name, ...counts, isPaused };
  });
}

export async function forceRelease(
  { store, root }: CoordinationContext,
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
    const deletion = namedCall(root.with(options), 'forceRelease', prefix, (call) =>
      store(call).delete(key, { fence }),
    );
    return (await deletion).deleted > 0;
  } catch (error) {
    if (hasCode(error, 'FENCED')) return false;
    throw error;
  }
}

async function listPage<Item>(
  context: CoordinationContext,
  names: Names,
  kind: LockKind | 'queue',
  options: ListOptions,
  describe: (found: FoundName, call: Call) => Promise<Item | undefined>,
): Promise<ListPage<Item>> {
  const limit = Math.min(checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1), MAX_LIMIT);
  const call = context.root.begin(options);
  // One name more than the limit shows whether there is another page.
  const found = await findNames(context, names, kind, { ...options, limit: limit + 1 }, call);
  const page = found.slice(0, limit);
  const items: Item[] = [];
  for (let at = 0; at < page.length; at += PARALLEL_ITEMS) {
    const described = await Promise.all(
      page.slice(at, at + PARALLEL_ITEMS).map((each) => describe(each, call)),
    );
    for (const item of described) if (item !== undefined) items.push(item);
  }
  return { items, next: found.length > limit ? page.at(-1)?.name : undefined };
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
  call: Call,
): Promise<readonly FoundName[]> {
  const keyPrefixOf = (name: string): string => waitQueueNamePrefix(kind, names.fullName(kind, name));
  const first = prefix === '' ? waitQueueNamePrefix(kind, names.prefixText) : keyPrefixOf(prefix);
  // `$` follows `#`, which ends a name. The surrogate stands for the byte FF, which no name contains.
  const end = `${first}\uDCFF`;
  const resumed = after === undefined ? first : `${keyPrefixOf(after)}$`;
  if (!resumed.startsWith(first)) throw invalidArgumentError('`after` must begin with `prefix`');
  const found = new Map<string, Entry[] | null>();
  for (let start = resumed; found.size < limit;) {
    const scan = { scan: { start, end }, limit: PAGE_KEYS, keysOnly: kind === 'queue' };
    const [page] = (await store(call).txn({ do: [scan] })).results;
    for (const entry of page.entries) {
      const { key } = entry;
      const name = parseWaitQueue(key)?.name ?? '';
      const own = waitQueueNamePrefix(kind, name);
      // Any client can put a key here. One that the SDK would not have written names nothing.
      const isNamed =
        name.length > names.prefixText.length && !/\p{Surrogate}/u.test(name) && key.startsWith(`${own}#`);
      if (isNamed) {
        const isCutOff = page.more && entry === page.entries.at(-1);
        const entries = found.get(name) ?? [];
        entries.push(entry);
        found.set(name, isCutOff ? null : entries);
      }
      start = isNamed ? `${own}$` : `${key}\0`;
    }
    if (!page.more) break;
  }
  return Array.from(found, ([name, entries]) => ({ name: name.slice(names.prefixText.length), entries }));
}

async function toHolder(call: Call, entry: Entry): Promise<LockHolder> {
  const lease = await (entry.lease === 0n ? undefined : new Leases(call).get(entry.lease))?.catch(
    (error: unknown) => {
      if (hasCode(error, 'PERMISSION_DENIED')) return;
      throw error;
    },
  );
  return withBigintJson({ ...toContender(entry), remainingMs: lease?.remainingMs });
}

function checkLockKind(kind: LockKind = 'lock'): LockKind {
  if (LOCK_KINDS.includes(kind)) return kind;
  throw invalidArgumentError(`kind must be one of ${LOCK_KINDS.join(', ')}`);
}
