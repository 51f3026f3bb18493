/** Prints what an import has changed, or would change. */
import { keyBytes, rangeBoundBytes } from '../../../client/arguments/keys.ts';
import { valueBytes } from '../../../client/arguments/values.ts';
import type { ImportEntry, ImportResult } from '../../../client/import/index.ts';
import { readInBatches } from '../../../client/requests/batched-reads.ts';
import type { CommandContext } from '../../arguments/context.ts';
import { EXIT } from '../../terminal/exit-codes.ts';
import type { OutputRow } from '../../terminal/output.ts';
import {
  type DiffValue,
  KEY_CHANGE_COLUMNS,
  KEY_DIFF_COLUMNS,
  type KeyAction,
  keyChangeRow,
  keyDiffRow,
} from '../keys/key-changes.ts';
import type { ImportFlags } from './import-flags.ts';
import { tooLargeNotice } from './import-reporter.ts';

/** `entries` yields the imported keys again, without the prefix. */
export async function printImportResult(
  context: CommandContext,
  result: ImportResult,
  flags: ImportFlags,
  entries: () => AsyncIterable<ImportEntry>,
): Promise<void> {
  const isDryRun = flags.dryRun === true;
  if (result.kept > 0) {
    context.printNotice(
      `keys not pruned because they have a lease or TTL${isDryRun ? '' : ', or changed during the import'}: ${result.kept}`,
    );
  }
  await (isDryRun ? printPlan(context, result, flags, entries) : printResult(context, result, flags));
}

async function printPlan(
  { db, out, printNotice, setExitCode }: CommandContext,
  result: ImportResult,
  flags: ImportFlags,
  entries: () => AsyncIterable<ImportEntry>,
): Promise<void> {
  const { added, changed, deleted, unchanged, atomic } = result;
  const { prefix = '', diff = false } = flags;
  const total = added.length + changed.length + deleted.length;
  if (flags.exitCode === true && total > 0) setExitCode(EXIT.conflict);
  const stored = db.namespace(prefix);
  async function* rows(action: KeyAction, keys: readonly string[]): AsyncGenerator<OutputRow> {
    // Values are read as they are printed, because they may not fit into memory.
    await using oldEntries = readInBatches(keys, (some) => stored.getMany(some));
    await using newValues = valuesOf(keys, entries);
    for (const key of keys) {
      const fullKey = keyBytes(prefix + key, undefined);
      if (!diff) {
        yield keyChangeRow(action, fullKey);
        continue;
      }
      const old = action === 'add' ? undefined : (await oldEntries.next()).value;
      const before = old
        ? { bytes: old.valueBytes, expires: old.lease !== 0n || old.remainingMs !== undefined }
        : undefined;
      const after = action === 'delete' ? undefined : (await newValues.next()).value;
      yield keyDiffRow(action, fullKey, before, after);
    }
  }
  async function* allRows(): AsyncGenerator<OutputRow> {
    yield* rows('add', added);
    yield* rows('change', changed);
    yield* rows('delete', deleted);
  }
  // A value that is cut to the width of the terminal could lose its difference.
  await out.printMany(diff ? KEY_DIFF_COLUMNS : KEY_CHANGE_COLUMNS, allRows(), diff ? Infinity : out.width);
  if (!atomic) printNotice(tooLargeNotice(total));
  printNotice(
    `dry run: ${added.length} to add, ${changed.length} to change, ${deleted.length} to delete, ${unchanged} unchanged${describeSkipped(result, flags)}`,
  );
}

/** Yields the value of each of `keys`, which are in the order of the entries. */
async function* valuesOf(
  keys: readonly string[],
  entries: () => AsyncIterable<ImportEntry>,
): AsyncGenerator<DiffValue, undefined> {
  let at = 0;
  for await (const { key, value, ttlMs } of entries()) {
    const wanted = keys[at];
    if (wanted === undefined) return;
    if (Buffer.compare(rangeBoundBytes(key), rangeBoundBytes(wanted)) !== 0) continue;
    at += 1;
    yield { bytes: valueBytes(value, undefined), expires: ttlMs !== undefined };
  }
}

async function printResult({ out }: CommandContext, result: ImportResult, flags: ImportFlags): Promise<void> {
  const { unchanged, skipped, revision } = result;
  const counts = {
    added: result.added.length,
    changed: result.changed.length,
    deleted: result.deleted.length,
  };
  const imported = counts.added + counts.changed + unchanged;
  // An undo subtracts 1 from the revision, and would then revert the write of another import.
  const written =
    counts.added + counts.changed + counts.deleted === 0 ? 'nothing written; still revision' : 'revision';
  const sentence =
    `imported ${imported} ${imported === 1 ? 'key' : 'keys'}: ${counts.added} added, ${counts.changed} changed, ${unchanged} unchanged` +
    `${describeSkipped(result, flags)}${flags.prune === true ? `; ${counts.deleted} deleted` : ''} (${written} ${revision})`;
  await out.printSummary({
    json: { imported, skipped, ...counts, unchanged, revision },
    raw: String(imported),
    cells: [sentence],
  });
}

function describeSkipped({ skipped }: ImportResult, { ifAbsent }: ImportFlags): string {
  if (skipped === 0) return '';
  return `; ${skipped} ${ifAbsent === true ? 'already existed' : 'left to their lease'}`;
}
