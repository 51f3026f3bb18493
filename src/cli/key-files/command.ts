/** Defines `export keys` and `import keys`. The word `keys` may be left out. */
import { type Command, Option } from 'commander';

import { addDefaultCommand } from '../command/command-words.ts';
import type { RunWithClient } from '../command/context.ts';
import {
  integerParser,
  overwriteFlag,
  parseDirectoryPath,
  parseFilePath,
  parseOutputPath,
  utf8Parser,
} from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import type { ExportFlags } from './export-keys.ts';
import type { ImportFlags } from './import-keys.ts';

export function addExportKeysCommand(parent: Command, run: RunWithClient): Command {
  parent.addHelpText('after', EXPORT_EXAMPLES);
  return addDefaultCommand(parent, 'keys')
    .summary('Export keys to a file (default subcommand)')
    .description(
      "Export keys, values and remaining TTLs at a single revision as JSON Lines. Leased keys use the lease's " +
        'remaining TTL. Lock and queue keys are excluded; use quorate snapshot save for a full backup. FILE is ' +
        'replaced only when the export is complete. An existing FILE must be empty or an earlier export, and an ' +
        'export without keys does not replace one that has keys.',
    )
    .argument('[FILE]', 'output file, or - for standard output', parseOutputPath, '-')
    .option('--prefix <PREFIX>', 'export only keys with this prefix', utf8Parser('prefix'))
    .option('--revision <N>', 'export keys as of this revision', integerParser(1))
    .addOption(
      new Option('--lost <DIR>', "export the writes saved in a node's lost/ directory")
        .argParser(parseDirectoryPath)
        .conflicts('revision'),
    )
    .addOption(overwriteFlag())
    .addHelpText('after', LOST_HELP)
    .addHelpText('after', EXPORT_EXAMPLES)
    .action(async (file: string, flags: ExportFlags, command: Command) => {
      const { lost } = flags;
      if (lost !== undefined) {
        const { exportLostKeys } = await import('./export-lost.ts');
        return await run(command, (session) => exportLostKeys(session, file, { ...flags, lost }));
      }
      const { exportKeys } = await import('./export-keys.ts');
      await run(command, (session) => exportKeys(session, file, flags));
    });
}

export function addImportKeysCommand(parent: Command, io: Io, run: RunWithClient): Command {
  parent.addHelpText('after', IMPORT_EXAMPLES);
  return addDefaultCommand(parent, 'keys')
    .summary('Import keys from a file (default subcommand)')
    .description(
      'Import keys written by quorate export. The entire input is validated first; nothing is written if it is ' +
        'invalid or truncated. Keys are written in batches with new revisions, and other keys are unaffected. ' +
        'TTLs start at import time. An interrupted import is safe to rerun.',
    )
    .argument('<FILE>', 'input file, or - for standard input', parseFilePath)
    .option('--if-absent', 'skip existing keys')
    .option('--dry-run', 'validate the input without importing it')
    .addHelpText('after', IMPORT_EXAMPLES)
    .action(async (file: string, flags: ImportFlags, command: Command) => {
      const { importKeys } = await import('./import-keys.ts');
      await run(command, (session) => importKeys(session, io, file, flags));
    });
}

const LOST_HELP = `
With --lost, FILE lists the lost puts, deletes and jobs in order, one revision per line, next to each key's current
value. --prefix selects whole revisions by key or queue name. An earlier export is not replaced, and the
node does not need to be stopped.
quorate import rejects this file, because only the application knows which writes are still valid:
see docs/operate/disaster-recovery.md#review-lost-writes.`;

const EXPORT_EXAMPLES = `
Examples:
  quorate export config.jsonl --prefix config/
  quorate export lost.jsonl --lost /var/lib/quorate/lost
  quorate --context staging export --prefix config/ | quorate --context prod import -`;

const IMPORT_EXAMPLES = `
Each line is {"key": K, "value": V}, with "remainingMs": N if the key expires. K and V are strings or {"b64": "…"}.

Examples:
  quorate import config.jsonl
  echo '{"key": "config/color", "value": "blue"}' | quorate import - --if-absent`;
