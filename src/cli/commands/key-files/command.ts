/** Defines `export keys` and `import keys`. The word `keys` may be left out. */
import { type Command, Option } from 'commander';

import { invalidArgumentError } from '../../../wire/errors.ts';
import { addDefaultCommand } from '../../arguments/command-words.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import {
  choiceParser,
  integerParser,
  overwriteFlag,
  parseDirectoryPath,
  parseFilePath,
  parseOutputPath,
  utf8Parser,
} from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';
import { fenceFlag } from '../fence/command.ts';
import type { ExportFlags } from './export-keys.ts';
import { KEY_FILE_FORMATS } from './formats/key-file.ts';
import type { ImportFlags } from './import-flags.ts';

export function addExportKeysCommand(parent: Command, run: RunWithClient): Command {
  parent.addHelpText('after', LOST_HELP).addHelpText('after', EXPORT_EXAMPLES);
  return addDefaultCommand(parent, 'keys')
    .summary('Export keys to a file (default subcommand)')
    .description(
      "Export keys, values and remaining TTLs at a single revision as JSON Lines. Leased keys use the lease's " +
        'remaining TTL. Lock and queue keys are excluded; use quorate snapshot save for a full backup. FILE is ' +
        'replaced only when the export is complete. An existing FILE must be empty or an earlier export of the same ' +
        'prefix and cluster, and an export without keys does not replace one that has keys.',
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
  parent.addHelpText('after', FORMATS_HELP).addHelpText('after', IMPORT_EXAMPLES);
  return addDefaultCommand(parent, 'keys')
    .summary('Import keys from a file or directory (default subcommand)')
    .description(
      'Import keys from JSON, YAML, .env or CSV, or from an export of Quorate, Consul or etcd. The entire input is ' +
        'validated first; nothing is written if it is invalid, ambiguous or truncated. Keys that already have their ' +
        'value are not written again. Up to 4,032 changes that fit into one request are one revision. A larger ' +
        'import says so, writes in batches, and is safe to rerun. The age of an export is subtracted from its TTLs, ' +
        'and its expired, lock and queue keys are skipped.',
    )
    .argument('<FILE>', 'input file or directory, or - for standard input', parseFilePath)
    .option(
      '--prefix <PREFIX>',
      'put this before each key; of an export, import only the keys with this prefix',
      utf8Parser('prefix'),
    )
    .option(
      '--format <FORMAT>',
      `${KEY_FILE_FORMATS.join(', ')}; default: from the extension, or else jsonl`,
      choiceParser(...KEY_FILE_FORMATS),
    )
    .option(
      '--depth <N>',
      'make keys of N levels of JSON or YAML, and store deeper objects as JSON',
      integerParser(1),
    )
    .option('--documents <N,...>', 'merge these documents of a YAML file, in this order', (text) =>
      text.split(',').map((each) => integerParser(1)(each.trim())),
    )
    .option('--literal', 'store $ and backslashes in a .env file as dotenv reads them')
    .option('--prune', 'delete the other keys with the prefix, except those with a lease or TTL')
    .option('--allow-empty', 'let --prune empty the prefix, and accept an export of etcd without values')
    .option('--preserve-ttls', 'do not subtract the age of an export from its TTLs')
    .option('--if-absent', 'skip existing keys')
    .option('--dry-run', 'list the keys that would be added, changed and deleted')
    .option('--diff', 'with --dry-run, show the old and new values')
    .option('--exit-code', 'with --dry-run, exit with 4 if anything differs')
    .addOption(fenceFlag())
    .addHelpText('after', FORMATS_HELP)
    .addHelpText('after', IMPORT_EXAMPLES)
    .action(async (file: string, flags: ImportFlags, command: Command) => {
      if (flags.dryRun !== true && (flags.diff === true || flags.exitCode === true)) {
        const flag = flags.diff === true ? '--diff' : '--exit-code';
        throw invalidArgumentError(
          `${flag} requires --dry-run`,
          `add --dry-run to compare, or omit ${flag} to write`,
        );
      }
      const { importFile } = await import('./import-keys.ts');
      await run(command, (session) => importFile(session, io, file, flags));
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

const FORMATS_HELP = `
Formats:
  json, yaml  {"db": {"port": 5432}} is the key db/port. Numbers stay as written, a list is JSON, null is no key
  env         NAME=VALUE on each line; variables and ambiguous escapes are rejected outside of single quotes
  csv         a header row with the columns key and value
  jsonl       quorate export: {"key": K, "value": V} on each line, with "remainingMs": N if the key expires.
              K and V are strings or {"b64": "…"}; any other V is stored as JSON
  consul      consul kv export
  etcd        etcdctl get --prefix -w json

The JSON, YAML, NAME.env and CSV files of a directory are imported together, each under its relative path
without the extension: A=1 in env/prod.env is the key env/prod/A. Hidden entries and Markdown are skipped,
and any other file is an error.`;

const IMPORT_EXAMPLES = `
Examples:
  quorate import config.yaml --prefix config/ --prune --dry-run
  quorate import config/ --prefix config/ --prune --dry-run --diff --exit-code
  quorate import config.jsonl
  consul kv export config/ | quorate import - --format consul
  echo '{"key": "config/color", "value": "blue"}' | quorate import - --if-absent`;
