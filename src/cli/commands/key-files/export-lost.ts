/**
 * The action of `export keys --lost`. It writes one JSON object on each line:
 *
 *   {"format":"quorate-lost-1","clusterId":"6c32…","sharedRevision":54,"revision":57,"corruption":[]}
 *   {"revision":null,"changes":[{"key":"a","value":"1","modRevision":55,"current":null}]}
 *   {"revision":57,"changes":[{"key":"b","value":null,"before":"2","current":{"value":"2","modRevision":9}}]}
 *   {"end":true}
 *
 * No command applies this file, because the log does not record what a write was computed from.
 * Conditional writes would not help: they cannot restore transactions that share a counter, for example.
 * docs/operate/disaster-recovery.md defines the fields.
 */
import { readdir } from 'node:fs/promises';
import path from 'node:path';

import { shellQuote } from '../../../base/printable.ts';
import { jobIdFromKey } from '../../../client/arguments/job-ids.ts';
import type { Db } from '../../../client/index.ts';
import type { KeyChange } from '../../../kv/records/change-log.ts';
import { type LostRecord, type LostState, readLostState } from '../../../restore/inspection/lost-state.ts';
import { NOT_A_DATA_DIRECTORY_HINT } from '../../../restore/inspection/offline-directory.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import {
  parseJobState,
  parseQueueKey,
  STATE_DIRECTORIES,
  statusOfDirectory,
} from '../../../wire/keys/queue-keys.ts';
import { parseWaitQueue } from '../../../wire/keys/wait-queue-keys.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { toPrintableJson } from '../../terminal/bytes-to-text.ts';
import { type OutputFile, replaceFile, requireReplaceable } from '../../terminal/replace-file.ts';
import type { ExportFlags } from './export-keys.ts';
import { FOOTER_LINE } from './formats/key-lines.ts';
import { findLostKeys } from './lost-keys.ts';

/** `before` is missing if the change is not in the history. */
type LostChange = Pick<KeyChange, 'text' | 'after'> & Partial<Pick<KeyChange, 'before'>>;

interface LostRevision {
  /** null if it is unknown which changes were made together. */
  readonly revision: number | null;
  readonly changes: readonly LostChange[];
}

/** Writes the export. Then rejects with CORRUPT if the directory is corrupt. */
export async function exportLostKeys(
  { db, out, printNotice, interrupt, progress }: CommandContext,
  file: string,
  { lost: dir, prefix = '', overwrite = false }: ExportFlags & { readonly lost: string },
): Promise<void> {
  const reason = 'it may contain writes exported from another directory';
  const output: OutputFile = {
    name: file,
    ifExists: overwrite ? 'overwrite' : () => Promise.resolve(reason),
  };
  if (file !== '-') await requireReplaceable(output);
  await rejectParentDirectory(dir);
  // The client learns the id of the cluster with its first request.
  await db.txn({ do: [] });
  using reading = progress.start({ label: 'reading the lost writes' });
  using state = await readLostState(dir, db.status().clusterId).catch((error: unknown) =>
    rethrowWithDirectoryHint(dir, error),
  );
  reading.finish();
  const { clusterId, sharedRevision, revision, corruption } = state;
  const latin1Prefix = Buffer.from(prefix).toString('latin1');
  const isSelected = ({ text }: LostChange): boolean =>
    text.startsWith(latin1Prefix) || queueOf(text)?.startsWith(prefix) === true;
  const counts = { exported: 0, ungrouped: 0 };
  async function* pieces(): AsyncGenerator<string> {
    yield `${toPrintableJson({ format: 'quorate-lost-1', clusterId, sharedRevision, revision, corruption })}\n`;
    using task = progress.start({ label: 'exporting', unit: 'changes' });
    for await (const group of readLostRevisions(db, state)) {
      const changes = group.changes.filter(({ text }) => isExported(text));
      // A prefix selects whole revisions, so that the file never shows half of a transaction.
      if (!changes.some(isSelected)) continue;
      counts.exported += changes.length;
      if (group.revision === null) counts.ungrouped += changes.length;
      // Yield each change separately, because the JSON for a large range deletion can exceed the maximum
      // string length.
      let separator = `{"revision":${group.revision},"changes":[`;
      for (const change of changes) {
        interrupt?.throwIfAborted();
        yield separator + toPrintableJson(await describeChange(db, state, change));
        separator = ',';
        task.advance();
      }
      yield ']}\n';
    }
    task.finish();
    yield FOOTER_LINE;
  }
  if (file === '-') await out.writeAll(pieces());
  else await replaceFile(output, pieces());
  printNotice(
    `locks, job attempts and retries, and access rules are not exported; quorate snapshot save FILE --data ${shellQuote(dir)} saves everything`,
  );
  const { exported, ungrouped } = counts;
  if (!state.hasAllChanges) {
    printNotice(
      `warning: the history of the lost writes is incomplete, so deletes may be missing; keys listed with only their last value: ${ungrouped}`,
    );
  }
  const sentence = `exported ${exported} lost ${exported === 1 ? 'change' : 'changes'} through revision ${revision}`;
  if (file === '-') printNotice(sentence);
  else await out.printOne({ json: { ...counts, revision }, raw: String(exported), cells: [sentence] });
  if (corruption.length > 0) throw corruptionError(dir, corruption);
}

/** Yields the keys whose last change is older than the history, and then the revisions in the history. */
async function* readLostRevisions(db: Db, state: LostState): AsyncGenerator<LostRevision> {
  const known = state.changes();
  if (!state.hasAllChanges) {
    const changedLater = new Set(known.map(({ text }) => text));
    for (const text of await findLostKeys(state, db.scan({ prefix: '', includeInternal: true }))) {
      if (!changedLater.has(text)) {
        yield { revision: null, changes: [{ text, after: () => state.get(text) }] };
      }
    }
  }
  let start = 0;
  for (const [at, { revision }] of known.entries()) {
    if (known[at + 1]?.revision === revision) continue;
    yield { revision, changes: known.slice(start, at + 1) };
    start = at + 1;
  }
}

/** Returns false for locks, workers and job attempts, which belong to clients of the original cluster. */
function isExported(text: string): boolean {
  return parseQueueKey(text)?.dir === 'item' || parseWaitQueue(text) === null;
}

/** Returns the name of the queue to which an exported key belongs; undefined for an ordinary key. */
function queueOf(text: string): string | undefined {
  return parseWaitQueue(Buffer.from(text, 'latin1').toString())?.name;
}

async function describeChange(db: Db, state: LostState, change: LostChange): Promise<object> {
  const key = Buffer.from(change.text, 'latin1');
  const queue = queueOf(change.text);
  const record = change.after();
  const before = change.before?.();
  const current = await db.get(key);
  return {
    ...(queue === undefined
      ? { key: bytesToJson(key) }
      : { queue, job: jobIdFromKey(change.text), ...describeJob(state, change.text) }),
    value: record && bytesToJson(record.value),
    before: before && bytesToJson(before.value),
    modRevision: record?.modRevision,
    remainingMs: record === null ? undefined : state.remainingMsOf(record),
    lease: record === null || record.lease === 0n ? undefined : String(record.lease),
    current:
      current === undefined ? null : { value: bytesToJson(current.value), modRevision: current.modRevision },
  };
}

/**
 * Returns the status and options that a job had at the end of the lost history. `item` is the key of its
 * payload.
 */
function describeJob(state: LostState, item: string): object {
  const find = (dir: string): LostRecord | null => state.get(item.replace('#item/', `#${dir}/`));
  const textIn = (dir: string): string => Buffer.from(find(dir)?.value ?? []).toString();
  const dir = STATE_DIRECTORIES.find((each) => find(each) !== null);
  if (dir === undefined) return { status: null };
  const { type, maxAttempts, backoffMs, maxBackoffMs } = parseJobState(textIn(dir));
  const delayMs = find('delayed')?.remainingMs;
  const dedupId = textIn('dedupId') || undefined;
  return {
    status: statusOfDirectory(dir),
    options: { type, maxAttempts, backoffMs, maxBackoffMs, delayMs, dedupId },
  };
}

/** An earlier export may be the last copy of the writes of a directory that was removed. */
/**
 * A directory that has only `lost/` would otherwise be exported as a corrupt data directory without any
 * writes.
 */
async function rejectParentDirectory(dir: string): Promise<void> {
  const names = await readdir(dir).catch(() => []);
  if (names.length !== 1 || names[0] !== 'lost') return;
  const lost = path.join(dir, 'lost');
  throw invalidArgumentError(`${dir} is not a data directory`, `use --lost ${shellQuote(lost)}`);
}

/** Replaces the hints that are meant for the data directory of a stopped node. */
async function rethrowWithDirectoryHint(dir: string, error: unknown): Promise<never> {
  if (
    !QuorateError.is(error) ||
    (error.code !== 'DATA_LOCKED' && error.details.hint !== NOT_A_DATA_DIRECTORY_HINT)
  ) {
    throw error;
  }
  const isEmptied =
    /^lost(?:\.\d+)?$/u.test(path.basename(dir)) && (await readdir(dir).catch(() => null))?.length === 0;
  const hint = isEmptied
    ? `the directory is empty; remove it to clear the quorate doctor finding: rmdir ${shellQuote(dir)}`
    : 'leave the node running and specify DIR/lost, where DIR is its data directory; quorate doctor lists ' +
      'affected nodes';
  throw errorWithHint(error.code, error.message, hint, { cause: error });
}

function corruptionError(dir: string, corruption: readonly string[]): QuorateError {
  const hint =
    'the export contains only readable data and may be incomplete or incorrect; prefer another original ' +
    "node's directory";
  return errorWithHint('CORRUPT', `${dir} is corrupt: ${corruption.join('; ')}`, hint);
}
