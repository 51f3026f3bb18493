/**
 * Re-applies groups of lost writes, each in one conditional transaction. The transaction also puts a marker key, so a
 * repeated import can tell its own writes from those of other clients, even after an unknown outcome.
 */
import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { isNotApplied, withOutcome } from '../../admin/failures.ts';
import type { Db, TxnCompare, TxnStep } from '../../client/index.ts';
import { computeBackupAge } from '../../server/restore/backups/restored-directories.ts';
import { errorWithHint, type ErrorCode, QuorateError } from '../../wire/errors.ts';
import { type QueueDirectory, parseQueueKey } from '../../wire/keys/queue-keys.ts';
import type { CommandContext } from '../command/context.ts';
import { bytesToPrintableText } from '../terminal/bytes-to-text.ts';
import { replaceFile } from '../terminal/files.ts';
import { type ExpectedKey, formatWriteGroupLine, type WriteGroupLine, type GroupWrite } from './key-lines.ts';
import { jobKey, MARKER_PREFIX, MARKER_TTL_MS } from './lost-groups.ts';

type Outcome = 'applied' | 'skipped' | { readonly conflict: string };
export type WriteGroupCounts = Record<'applied' | 'skipped' | 'conflicts', number>;

/** Errors that reject a single group. Any other error stops the command. */
const GROUP_REJECTIONS: ReadonlySet<ErrorCode> = new Set([
  'TOO_MANY_OPERATIONS',
  'REQUEST_TOO_LARGE',
  'KEY_TOO_LARGE',
  'VALUE_TOO_LARGE',
  'INVALID_ARGUMENT',
  'DUPLICATE_KEY',
  'FENCED',
]);

/**
 * Applies the groups in order, or only checks them. Writes conflicting groups to the file `report`, or to standard error
 * if that is null.
 */
export async function applyWriteGroups(
  { db, printNotice, interrupt }: CommandContext,
  groups: AsyncIterable<WriteGroupLine>,
  { report, isDryRun }: { readonly report: string | null; readonly isDryRun: boolean },
): Promise<WriteGroupCounts> {
  printNotice(
    'read dependencies are unknown: a group may have been computed from keys that have changed, or from a conflicting group',
  );
  const counts = { applied: 0, skipped: 0, conflicts: 0 };
  let lastConflict: string | undefined;
  async function* conflictLines(): AsyncGenerator<string> {
    for await (const group of groups) {
      interrupt?.throwIfAborted();
      const outcome = await (isDryRun ? checkGroup(db, group) : applyGroup(db, group)).catch(toConflict);
      if (typeof outcome === 'string') {
        counts[outcome] += 1;
        continue;
      }
      const [id] = group.group.split('#');
      if (id !== lastConflict) counts.conflicts += 1;
      lastConflict = id;
      yield formatWriteGroupLine({ ...group, ...outcome });
    }
  }
  try {
    if (report === null) for await (const line of conflictLines()) printNotice(line.trimEnd());
    else await replaceFile(report, conflictLines());
  } catch (error) {
    throw !isDryRun && counts.applied > 0 && isNotApplied(error) ? withOutcome(error, 'unknown') : error;
  }
  if (report !== null && counts.conflicts === 0) await rm(report);
  return counts;
}

/** Throws CONFLICT if any group conflicts. */
export function requireNoConflicts({ conflicts }: WriteGroupCounts, report: string | null): void {
  if (conflicts === 0) return;
  const hint =
    'quorate import skips conflicting groups. To force a group and overwrite the current values, copy its lines to a new file, remove "conflict" and "ifUnchanged", and import that file';
  const message = `write groups that cannot be re-applied: ${conflicts}; see ${report ?? 'the lines above'}`;
  throw errorWithHint('CONFLICT', message, hint);
}

function toConflict(error: unknown): Outcome {
  if (!QuorateError.is(error) || !GROUP_REJECTIONS.has(error.code)) throw error;
  return { conflict: `${error.code}: ${error.message}` };
}

async function applyGroup(db: Db, group: WriteGroupLine): Promise<Outcome> {
  const checked = await checkGroup(db, group);
  if (checked !== 'applied') return checked;
  const ageMs = computeBackupAge(group.stateAtMs, Date.now()) ?? 0;
  const steps = group.writes.flatMap((write) => stepsOf(db, subtractAge(write, ageMs)));
  steps.push({ put: markerOf(group), value: digestOf(group), ttlMs: MARKER_TTL_MS });
  if ((await db.txn({ when: comparesOf(group), do: steps })).succeeded) return 'applied';
  const rechecked = await checkGroup(db, group);
  return rechecked === 'applied' ? { conflict: 'a key changed during the import' } : rechecked;
}

/** Returns the outcome that applying the group would have now. */
async function checkGroup(db: Db, group: WriteGroupLine): Promise<Outcome> {
  const conflict = group.conflict ?? (await findConflict(db, group));
  // The marker is read last, because a concurrent import of the same group also looks like a conflict.
  if ((await db.get(markerOf(group)))?.text() === digestOf(group)) return 'skipped';
  const deleted = group.writes.flatMap((write) =>
    'delete' in write ? { key: write.delete, version: 0 } : [],
  );
  if (
    group.conflict === undefined &&
    deleted.length === group.writes.length &&
    (await db.txn({ when: deleted, do: [] })).succeeded
  )
    return 'skipped';
  return conflict === null ? 'applied' : { conflict };
}

async function findConflict(db: Db, group: WriteGroupLine): Promise<string | null> {
  if (group.ifUnchanged === undefined) return null;
  const { sinceRevision = Infinity, keys } = group.ifUnchanged;
  const { succeeded } = await db.txn({ when: comparesOf(group), do: [] });
  for (const expected of keys) {
    const change =
      succeeded && expected.modRevision > 0 ? null : await findChange(db, expected, sinceRevision);
    if (change !== null) return `${bytesToPrintableText(expected.key)} ${change}`;
  }
  // A group of only jobs has no other evidence of an earlier import.
  const mayHaveExpired = (computeBackupAge(group.stateAtMs, Date.now()) ?? Infinity) >= MARKER_TTL_MS;
  const marker = { key: markerOf(group), modRevision: 0 };
  const change = await findChange(db, marker, mayHaveExpired ? sinceRevision : Infinity);
  if (change !== null) return `the group may have been imported before: its marker key ${change}`;
  return succeeded ? null : 'cannot complete a job that is currently running';
}

/** Reads the key's history, because a comparison cannot detect that a key was created and deleted again. */
async function findChange(
  db: Db,
  { key, modRevision }: ExpectedKey,
  sinceRevision: number,
): Promise<string | null> {
  const { versions, compactRevision } = await db.history(key, { limit: 1 });
  const [last] = versions;
  if ((last?.entry?.modRevision ?? 0) !== modRevision || (last?.revision ?? 0) > sinceRevision)
    return 'has changed in the cluster';
  const isUnknown = modRevision === 0 && compactRevision > sinceRevision + 1;
  return isUnknown
    ? 'is absent, but may have been created and deleted in compacted history; remove sinceRevision to skip this check'
    : null;
}

function comparesOf(group: WriteGroupLine): readonly TxnCompare[] {
  if (group.ifUnchanged === undefined) return [];
  const { keys } = group.ifUnchanged;
  const absent = [markerOf(group), ...keys.flatMap(({ key }) => jobKeysOf(key, ['running']))];
  return [...keys, ...absent.map((key) => ({ key, version: 0 }))];
}

/** Reduces a TTL or delay, as a restore does. The put of a key that has expired becomes a delete. */
function subtractAge(write: GroupWrite, ageMs: number): GroupWrite {
  if ('push' in write) return { ...write, delayMs: Math.max(0, (write.delayMs ?? 0) - ageMs) };
  if ('delete' in write || write.remainingMs === undefined) return write;
  const remainingMs = write.remainingMs - ageMs;
  return remainingMs > 0 ? { ...write, remainingMs } : { delete: write.key };
}

function stepsOf(db: Db, write: GroupWrite): readonly TxnStep[] {
  if ('push' in write) return [{ ...write, push: db.queue(write.push) }];
  if ('key' in write) return [{ put: write.key, value: write.value, ttlMs: write.remainingMs }];
  const jobKeys = jobKeysOf(write.delete, ['waiting', 'suspect', 'delayed', 'dead', 'dedupId']);
  return [write, ...jobKeys.map((key) => ({ delete: key }))];
}

/** Returns the job's keys in these directories if `key` is the payload of a job. */
function jobKeysOf(key: Uint8Array, dirs: readonly QueueDirectory[]): readonly Uint8Array[] {
  const text = Buffer.from(key).toString('latin1');
  return parseQueueKey(text)?.dir === 'item'
    ? dirs.map((dir) => Buffer.from(jobKey(text, dir), 'latin1'))
    : [];
}

function markerOf({ group }: WriteGroupLine): Uint8Array {
  return Buffer.from(MARKER_PREFIX + group);
}

/** Returns a JSON string, for applications that decode every value. Ignores remaining times, which differ between nodes. */
function digestOf({ writes }: WriteGroupLine): string {
  const hash = createHash('sha256');
  for (const write of writes) {
    const parts =
      'delete' in write
        ? [write.delete]
        : ['key' in write ? write.key : `${write.push}#${write.dedupId}`, write.value];
    for (const part of parts) hash.update(`${parts.length} ${part.length} `).update(part);
  }
  return JSON.stringify(hash.digest('base64'));
}
