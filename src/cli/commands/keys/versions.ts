/** The actions of `history` and `revert`. */
import type { Db, KeyVersion, RevertOptions } from '../../../client/index.ts';
import { bytesToJson } from '../../../wire/bytes/json-bytes.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { bytesToPrintableText } from '../../terminal/bytes-to-text.ts';
import type { OutputRow } from '../../terminal/output.ts';
import { keyNotFoundError, toEntryJson } from './actions.ts';
import { fetchRevisionAgesMs } from './revision-ages.ts';

export interface HistoryFlags {
  readonly limit: number;
  readonly maxRevision?: number;
}

export async function printHistory(
  context: CommandContext,
  key: string,
  { limit, maxRevision }: HistoryFlags,
): Promise<void> {
  const { db, out, printNotice } = context;
  const { versions, more, compactRevision } = await db.history(key, { limit, maxRevision });
  const oldest = versions.at(-1);
  if (oldest === undefined) {
    throw (maxRevision ?? Infinity) < compactRevision
      ? compactedError(compactRevision)
      : keyNotFoundError(key);
  }
  const revisions = versions.map(({ revision }) => revision);
  const agesMs = await fetchRevisionAgesMs(context, out.format === 'raw' ? [] : revisions);
  await out.printMany(
    ['REVISION', 'APPROX TIME', 'CHANGE', 'VALUE'],
    versions.map((version) => toVersionRow(key, version, agesMs.get(version.revision) ?? null)),
  );
  if (more) printNotice(`older versions exist: add --max-revision ${oldest.revision - 1}, or raise --limit`);
  else if (compactRevision > 0) printNotice(`changes before revision ${compactRevision} were compacted`);
}

/** Without `revision`, undoes the last change of the key. */
export async function revertKey(
  { db, out }: CommandContext,
  key: string,
  revision: number | undefined,
  options: RevertOptions,
): Promise<void> {
  const target = revision === undefined ? await beforeLastChange(db, key) : { revision, conditions: {} };
  const result = await db.revert(key, target.revision, { ...target.conditions, ...options });
  const done = result.type === 'put' ? 'reverted to the value' : 'deleted the key, which did not exist';
  await out.printSummary({
    json: { ...result, revertedTo: target.revision },
    raw: String(result.revision),
    cells: [`${done} at revision ${target.revision} (revision ${result.revision})`],
  });
}

async function beforeLastChange(
  db: Db,
  key: string,
): Promise<{ readonly revision: number; readonly conditions: RevertOptions }> {
  const { versions, compactRevision } = await db.history(key, { limit: 2 });
  const [last, previous] = versions;
  if (last === undefined) throw keyNotFoundError(key);
  if (previous === undefined) {
    // Only the put that created the key may have had no predecessor.
    if (last.entry?.version !== 1 && compactRevision > 0) throw compactedError(compactRevision);
    const hint = 'use quorate history to list versions, or quorate delete to remove the key';
    throw errorWithHint('NOT_FOUND', 'no earlier version of this key found', hint);
  }
  return { revision: previous.revision, conditions: { ifRevision: last.entry?.modRevision ?? 0 } };
}

function compactedError(compactRevision: number): QuorateError {
  return new QuorateError('COMPACTED', `changes before revision ${compactRevision} were compacted`, {
    details: { compactRevision },
  });
}

function toVersionRow(key: string, { type, revision, entry }: KeyVersion, ageMs: number | null): OutputRow {
  const value = entry?.value ?? new Uint8Array(0);
  return {
    json: {
      revision,
      type,
      ageMs,
      ...(entry === undefined ? { key: bytesToJson(Buffer.from(key)) } : toEntryJson(entry)),
    },
    raw: Buffer.concat([Buffer.from(`${revision}\t${type}\t`), value]),
    cells: [String(revision), formatTime(ageMs), type, bytesToPrintableText(value)],
  };
}

function formatTime(ageMs: number | null): string {
  return ageMs === null ? 'unknown' : `${new Date(Date.now() - ageMs).toISOString().slice(0, 19)}Z`;
}
