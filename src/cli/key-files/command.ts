/** Defines `export keys` and `import keys`. The word `keys` may be left out. */
import type { Command } from 'commander';
import { addDefaultCommand } from '../command/command-words.ts';
import type { RunWithClient } from '../command/context.ts';
import {
  flagWithoutEnv,
  integerParser,
  parseFilePath,
  parseDirectoryPath,
  utf8Parser,
} from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import type { ExportFlags } from './export-keys.ts';
import type { ImportFlags } from './import-keys.ts';

export function addExportKeysCommand(parent: Command, run: RunWithClient): Command {
  parent.addHelpText('after', EXPORT_EXAMPLES);
  return addDefaultCommand(parent, 'keys')
    .summary('write keys to a file; the word keys may be left out')
    .description(
      'Write the keys of one revision as lines of JSON, with their values and the time that each has left. A key with ' +
        'a lease gets the time that its lease has left. The keys of locks and queues are left out; quorate snapshot ' +
        'save has everything. FILE is replaced only when the export is complete.',
    )
    .argument('[FILE]', 'the file to write, or - for standard output', parseFilePath, '-')
    .addOption(flagWithoutEnv('--prefix <PREFIX>', 'only keys that begin with it', utf8Parser('prefix')))
    .addOption(flagWithoutEnv('--revision <N>', 'the keys as they were at this revision', integerParser(1)))
    .addOption(
      flagWithoutEnv(
        '--lost <DIR>',
        'the writes that the cluster lacks, from the directory lost of a node',
        parseDirectoryPath,
      ).conflicts('revision'),
    )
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
    .summary('put the keys of a file; the word keys may be left out')
    .description(
      'Put the keys that quorate export has written. The whole input is checked first: if it is invalid or cut off, ' +
        'nothing is written. Then the keys are put in batches, with new revisions; other keys stay as they are. A ' +
        'time to live counts from the import. If the import is interrupted, run it again.',
    )
    .argument('[FILE]', 'the file to read, or - for standard input', parseFilePath, '-')
    .addOption(flagWithoutEnv('--if-absent', 'leave keys that exist as they are'))
    .addOption(flagWithoutEnv('--dry-run', 'only check the input'))
    .addHelpText('after', IMPORT_EXAMPLES)
    .action(async (file: string, flags: ImportFlags, command: Command) => {
      const { importKeys } = await import('./import-keys.ts');
      await run(command, (session) => importKeys(session, io, file, flags));
    });
}

const LOST_HELP = `
With --lost, revisions that share a key form a group, including deletes and jobs. FILE gets all groups. Those that
cannot be re-applied are also listed in FILE.conflicts, and the exit code is then 4. Neither file may exist yet.
The node may be running.`;

const EXPORT_EXAMPLES = `
Examples:
  quorate export config.jsonl --prefix config/
  quorate export lost.jsonl --lost /var/lib/quorate/lost
  quorate --context staging export --prefix config/ | quorate --context prod import -`;

const IMPORT_EXAMPLES = `
Each line is {"key": K, "value": V}, with "remainingMs": N if the key expires. K and V are strings or {"b64": "…"}.

A file from export --lost has groups of puts, deletes and jobs. Each group is applied atomically, and only if its keys
are unchanged. FILE.conflicts is replaced with the other groups; if there are any, the exit code is 4.

Examples:
  quorate import config.jsonl
  echo '{"key": "config/color", "value": "blue"}' | quorate import - --if-absent`;
