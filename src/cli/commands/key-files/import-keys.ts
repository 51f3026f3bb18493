/** The action of `import keys`: it selects the keys of a file, and passes them to the SDK's `importKeys`. */
import { shellQuote } from '../../../base/printable.ts';
import { FINAL_SEPARATOR } from '../../../client/arguments/delete-ranges.ts';
import { type ImportProgress, type ImportResult, importKeys } from '../../../client/import/index.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import type { CommandContext } from '../../arguments/context.ts';
import type { Io } from '../../terminal/io.ts';
import type { ImportFlags } from './import-flags.ts';
import { withKeyFile } from './import-input.ts';
import { ImportReporter } from './import-reporter.ts';
import { printImportResult } from './import-result.ts';
import { Selection } from './selection.ts';

export async function importFile(
  context: CommandContext,
  io: Io,
  name: string,
  flags: ImportFlags,
): Promise<void> {
  const { db, printNotice } = context;
  const { prefix = '', prune = false } = flags;
  if (prune && !FINAL_SEPARATOR.test(prefix)) {
    const example = `--prefix ${shellQuote(`${prefix === '' ? 'config' : prefix}/`)}`;
    throw invalidArgumentError(`--prune requires a prefix that ends with a separator, such as ${example}`);
  }
  await withKeyFile(context, io, name, flags, async (file) => {
    const selection = new Selection(file, flags, () => ({
      clusterId: db.status().clusterId,
      timeMs: Date.now(),
    }));
    const result = await importSelection(context, selection, flags);
    for (const notice of selection.notices()) printNotice(notice);
    await printImportResult(context, result, flags, () => selection.entries());
  });
}

async function importSelection(
  context: CommandContext,
  selection: Selection,
  flags: ImportFlags,
): Promise<ImportResult> {
  const { prefix = '', prune, ifAbsent, dryRun, fence } = flags;
  using reporter = new ImportReporter(context, selection.size);
  const onProgress = (progress: ImportProgress): void => reporter.update(progress);
  // The selection knows better than the SDK whether a file may be empty.
  const options = { prune, allowEmpty: true, ifAbsent, dryRun, onProgress, ...(fence && { fence }) };
  try {
    const result = await importKeys(context.db.namespace(prefix), () => selection.markedEntries(), options);
    reporter.finish();
    return result;
  } catch (error) {
    reporter.reportPartialImport();
    throw selection.withPlace(error);
  }
}
