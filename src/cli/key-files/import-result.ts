/** Prints what an import has changed, or would change. */
import { keyBytes } from '../../client/arguments/keys.ts';
import type { ImportEntry, ImportResult } from '../../client/import/index.ts';
import type { CommandContext } from '../command/context.ts';
import { KEY_CHANGE_COLUMNS, keyChangeRow } from '../keys/key-changes.ts';
import type { OutputRow } from '../terminal/output.ts';
import type { ImportFlags } from './import-flags.ts';
import { tooLargeNotice } from './import-reporter.ts';

/** `entries` yields the imported keys again, without the prefix. */
export async function printImportResult(
  context: CommandContext,
  result: ImportResult,
  flags: ImportFlags,
  _entries: () => AsyncIterable<ImportEntry>,
): Promise<void> {
  const isDryRun = flags.dryRun === true;
  if (result.kept > 0) {
    context.printNotice(
      `keys not pruned because they have a lease or TTL${isDryRun ? '' : ', or changed during the import'}: ${result.kept}`,
    );
  }
  await (isDryRun ? printPlan : printResult)(context, result, flags);
}

async function printPlan(
  { out, printNotice }: CommandContext,
  result: ImportResult,
  flags: ImportFlags,
): Promise<void> {
  const { added, changed, deleted, unchanged, atomic } = result;
  function* rows(): Generator<OutputRow> {
    for (const [action, keys] of [
      ['add', added],
      ['change', changed],
      ['delete', deleted],
    ] as const) {
      for (const key of keys) yield keyChangeRow(action, keyBytes((flags.prefix ?? '') + key, undefined));
    }
  }
  const total = await out.printMany(KEY_CHANGE_COLUMNS, rows());
  if (!atomic) printNotice(tooLargeNotice(total));
  printNotice(
    `dry run: ${added.length} to add, ${changed.length} to change, ${deleted.length} to delete, ${unchanged} unchanged${describeSkipped(result, flags)}`,
  );
}

async function printResult({ out }: CommandContext, result: ImportResult, flags: ImportFlags): Promise<void> {
  const { unchanged, skipped, revision } = result;
  const counts = {
    added: result.added.length,
    changed: result.changed.length,
    deleted: result.deleted.length,
  };
  const imported = counts.added + counts.changed + unchanged;
  const sentence =
    `imported ${imported} ${imported === 1 ? 'key' : 'keys'}: ${counts.added} added, ${counts.changed} changed, ${unchanged} unchanged` +
    `${describeSkipped(result, flags)}${flags.prune === true ? `; ${counts.deleted} deleted` : ''} (revision ${revision})`;
  await out.printOne({
    json: { imported, skipped, ...counts, unchanged, revision },
    raw: String(imported),
    cells: [sentence],
  });
}

function describeSkipped({ skipped }: ImportResult, { ifAbsent }: ImportFlags): string {
  if (skipped === 0) return '';
  return `; ${skipped} ${ifAbsent === true ? 'already existed' : 'left to their lease'}`;
}
