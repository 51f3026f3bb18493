/**
 * Partitions lost revisions into groups that can be re-applied independently. Revisions that share a key belong to the
 * same group, and a group is reduced to the final state of each key:
 *
 *   revision 11   put a, put b      ┐
 *   revision 13   delete b, put c   ┘  put a, delete b, put c
 *   revision 12   put d, push job      put d, push job
 */
import type { KeyChange } from '../../kv/records/change-log.ts';
import type { LostState } from '../../server/restore/inspection/lost-state.ts';
import { MAX_TTL_MS } from '../../wire/defaults.ts';
import {
  parseJobState,
  parseQueueKey,
  type QueueDirectory,
  STATE_DIRECTORIES,
} from '../../wire/keys/queue-keys.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { ExpectedKey, WriteGroupLine, GroupWrite } from './key-lines.ts';

/** How long the cluster remembers that a group was imported: 30 days. */
export const MARKER_TTL_MS: number = 30 * 24 * 3_600_000;
export const MARKER_PREFIX = '~lost/';

/** The first lost change of a key. Keys are latin1 strings, as in the state machine. */
export interface LostKey {
  readonly text: string;
  /** The key's revision before that change; 0 if it did not exist. */
  readonly modRevision: number;
}

export interface LostWriteGroup {
  /** The first revision of the group, and the position of its first change in that revision. */
  readonly id: string;
  readonly keys: LostKey[];
}

/** Returns false for locks, workers and job attempts, which belong to clients of the original cluster. */
export function isReapplied(text: string): boolean {
  const dir = parseQueueKey(text)?.dir;
  return dir === 'item' || dir === 'dedup' || parseWaitQueue(text) === null;
}

/** Returns the groups in the order of their first revisions. `endMs` is the cluster time at the end of the log. */
export function groupRevisions(
  revisions: Iterable<readonly KeyChange[]>,
  endMs: number,
): Iterable<LostWriteGroup> {
  const nodes = new Map<string, KeyNode>();
  for (const changes of revisions) {
    const isAtomic = !isServerBatch(changes, endMs);
    let previous: KeyNode | null = null;
    for (const [at, change] of changes.entries()) {
      const { text, revision } = change;
      if (!isReapplied(text) || endsDedupWindow(change)) continue;
      const node = nodes.get(text) ?? {
        text,
        id: `${revision}-${at}`,
        modRevision: change.before()?.modRevision ?? 0,
      };
      nodes.set(text, node);
      if (isAtomic && previous !== null && rootOf(previous) !== rootOf(node))
        rootOf(node).parent = rootOf(previous);
      previous = node;
    }
  }
  const groups = new Map<KeyNode, LostWriteGroup>();
  for (const node of nodes.values()) {
    const group = groups.get(rootOf(node)) ?? { id: node.id, keys: [] };
    group.keys.push(node);
    groups.set(rootOf(node), group);
  }
  return groups.values();
}

/** A node of a union-find forest. */
interface KeyNode extends LostKey {
  readonly id: string;
  parent?: KeyNode;
}

function rootOf(start: KeyNode): KeyNode {
  let node = start;
  for (; node.parent !== undefined; node = node.parent) node.parent = node.parent.parent ?? node.parent;
  return node;
}

/** Returns true for a worker's take or a TTL expiry, whose changes share a revision only for efficiency. */
function isServerBatch(changes: readonly KeyChange[], endMs: number): boolean {
  return (
    changes.some(({ text, isDeletion }) => !isDeletion && parseQueueKey(text)?.dir === 'worker') ||
    changes.every(
      (each) =>
        !isReapplied(each.text) ||
        endsDedupWindow(each) ||
        (each.isDeletion && (each.before()?.deadlineMs ?? Infinity) <= endMs),
    )
  );
}

/** Returns true if the cluster cleared the TTL of a `dedupId` whose job still existed. The recovered cluster does that too. */
function endsDedupWindow(change: KeyChange): boolean {
  return (
    !change.isDeletion &&
    parseQueueKey(change.text)?.dir === 'dedup' &&
    change.before()?.deadlineMs !== undefined
  );
}

/** Returns the writes that give the keys their final lost state, and the revisions that the keys must still have. */
export function reconstructWrites(
  state: LostState,
  keys: readonly LostKey[],
): Pick<WriteGroupLine, 'conflict' | 'writes'> & { readonly expected: ExpectedKey[] } {
  const newJobs = new Set(keys.filter(isNewJob).map(({ text }) => text));
  const dedupKeys = new Map<string, string>();
  const writes: GroupWrite[] = [];
  const expected: ExpectedKey[] = [];
  for (const { text, modRevision } of keys.filter((each) => !isNewJob(each))) {
    const key = Buffer.from(text, 'latin1');
    const record = state.get(text);
    const parsed = parseQueueKey(text);
    const job =
      record !== null && parsed?.dir === 'dedup'
        ? `${parsed.queue}item/${Buffer.from(record.value).toString()}`
        : '';
    const isPushed = newJobs.has(job) && state.get(job) !== null;
    // A push recreates its own deduplication record. It would add no job if an older record still existed.
    expected.push({ key, modRevision: isPushed ? 0 : modRevision });
    if (isPushed) dedupKeys.set(job, text);
    else if (record === null) writes.push({ delete: key });
    else
      writes.push({
        key,
        value: record.value,
        remainingMs: record.remainingMs && Math.min(record.remainingMs, MAX_TTL_MS),
      });
  }
  for (const job of newJobs) writes.push(...pushOf(state, job, dedupKeys.get(job)));
  const hasDeadJob = [...newJobs].some((job) => state.get(jobKey(job, 'dead')) !== null);
  const conflict = hasDeadJob ? 'importing a dead-letter job would run it again' : undefined;
  return { conflict, writes, expected };
}

function isNewJob({ text, modRevision }: LostKey): boolean {
  return modRevision === 0 && parseQueueKey(text)?.dir === 'item';
}

/** Converts the key of a job's payload to its key in another directory. */
export function jobKey(item: string, dir: QueueDirectory): string {
  return item.replace('#item/', `#${dir}/`);
}

/** Returns no push for a job that was completed or canceled. */
function pushOf(state: LostState, item: string, dedupKey: string | undefined): readonly GroupWrite[] {
  const payload = state.get(item);
  const queue = parseWaitQueue(toUtf8(item));
  if (payload === null || queue === null) return [];
  const [stored] = STATE_DIRECTORIES.flatMap((dir) => state.get(jobKey(item, dir)) ?? []);
  const { type, maxAttempts, backoffMs, maxBackoffMs } = parseJobState(
    Buffer.from(stored?.value ?? []).toString(),
  );
  const delayMs = state.get(jobKey(item, 'delayed'))?.remainingMs;
  // The export of another node, whose log ends elsewhere, can have the same job in a different group.
  const dedup =
    dedupKey === undefined
      ? { dedupId: `${MARKER_PREFIX}${state.clusterId}/${parseQueueKey(item)?.id}`, dedupMs: MARKER_TTL_MS }
      : { dedupId: parseQueueKey(toUtf8(dedupKey))?.id, dedupMs: state.get(dedupKey)?.remainingMs ?? 0 };
  return [
    { push: queue.name, value: payload.value, type, maxAttempts, backoffMs, maxBackoffMs, delayMs, ...dedup },
  ];
}

function toUtf8(latin1: string): string {
  return Buffer.from(latin1, 'latin1').toString();
}
