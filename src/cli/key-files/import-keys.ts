/** The action of `import keys`: it selects the keys of a file, and passes them to the SDK's `importKeys`. */
import { formatSize } from '../../base/format.ts';
import { shellQuote } from '../../base/printable.ts';
import { FINAL_SEPARATOR } from '../../client/arguments/delete-ranges.ts';
import { keyBytes } from '../../client/arguments/keys.ts';
import { type ImportProgress, type ImportResult, importKeys } from '../../client/import/index.ts';
import type { LockToken } from '../../client/index.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import type { CommandContext } from '../command/context.ts';
import { KEY_CHANGE_COLUMNS, keyChangeRow } from '../keys/key-changes.ts';
import { withInputFile } from '../terminal/files.ts';
import type { Io } from '../terminal/io.ts';
import type { OutputRow } from '../terminal/output.ts';
import { type FormatFlags, openKeyFile } from './formats/open-key-file.ts';
import { ImportReporter, tooLargeNotice } from './import-reporter.ts';
import { Selection } from './selection.ts';

export interface ImportFlags extends FormatFlags {
  readonly prefix?: string;
  readonly ifAbsent?: boolean;
  readonly dryRun?: boolean;
  readonly fence?: LockToken;
}

/** A parser needs about a second for this much. */
const SLOW_PARSE_BYTES = 4 * 1024 * 1024;

export async function importFile(
  context: CommandContext,
  io: Io,
  name: string,
  flags: ImportFlags,
): Promise<void> {
  const { db, printNotice, interrupt } = context;
  const { prefix = '', prune = false, ifAbsent, dryRun, fence } = flags;
  if (prune && !FINAL_SEPARATOR.test(prefix)) {
    const example = `--prefix ${shellQuote(`${prefix === '' ? 'config' : prefix}/`)}`;
    throw invalidArgumentError(`--prune requires a prefix that ends with a separator, such as ${example}`);
  }
  // No progress can be drawn while a parser runs.
  const beforeParse = (bytes: number): void => {
    if (io.stderr.isTTY === true && bytes > SLOW_PARSE_BYTES) printNotice(`parsing ${formatSize(bytes)}`);
  };
  const result = await withInputFile(io, name, interrupt, async (file) => {
    const selection = new Selection(await openKeyFile(file, name, flags, beforeParse), { prefix, prune });
    using reporter = new ImportReporter(context, selection.size);
    const onProgress = (progress: ImportProgress): void => reporter.update(progress);
    // The selection knows better than the SDK whether a file may be empty.
    const options = { prune, allowEmpty: true, ifAbsent, dryRun, onProgress, ...(fence && { fence }) };
    try {
      const imported = await importKeys(db.namespace(prefix), () => selection.entries(), options);
      reporter.finish();
      for (const notice of selection.notices()) printNotice(notice);
      return imported;
    } catch (error) {
      reporter.reportPartialImport();
      throw selection.withPlace(error);
    }
  });
  if (result.kept > 0) {
    printNotice(
      `keys not pruned because they have a lease or TTL${dryRun === true ? '' : ', or changed during the import'}: ${result.kept}`,
    );
  }
  await (dryRun === true ? printPlan : printResult)(context, result, flags);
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
