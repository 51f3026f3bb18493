/** Defines the commands for single keys and ranges of keys. */
import { Argument, type Command, InvalidArgumentError, Option } from 'commander';

import type { DeleteRange, LockToken } from '../../../client/index.ts';
import { MAX_TTL_MS } from '../../../wire/defaults.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import {
  choiceParser,
  ifRevisionFlag,
  integerParser,
  parseDuration,
  quantityParser,
  utf8Parser,
} from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';
import { fenceFlag } from '../fence/command.ts';
import { parseLeaseId } from '../lease/command.ts';
import type { IncrementFlags, PutFlags, ReadFlags, ScanFlags } from './actions.ts';

const parseKeyTtl = quantityParser('duration', 1, MAX_TTL_MS);

export function addPutCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('put')
    .alias('set')
    .summary('Write a key')
    .description(
      'Write a key. If VALUE is -, the value is read from standard input, byte for byte. If VALUE may start with a ' +
        'dash, put -- before it, after all options.',
    )
    .argument('<KEY>', '', utf8Parser('key'))
    .argument('<VALUE>', 'the value, or - to read it from standard input', utf8Parser('value'))
    .option('--allow-empty', 'accept an empty VALUE, or standard input that is empty or only whitespace')
    .option('--if-absent', 'only if the key does not exist (otherwise exit code 4)')
    .option('--if-present', 'only if the key exists')
    .addOption(ifRevisionFlag())
    .option('--if-version <N>', 'only if the key is at version N; 0: only if it is absent', integerParser(0))
    .option('--ttl <TIME>', 'delete the key after this time, such as 30s, 5m or 1h', parseKeyTtl)
    .option('--keep-ttl', "preserve the key's existing TTL")
    .option('--lease <ID>', 'attach the key to this lease', parseLeaseId)
    .option('--keep-lease', "preserve the key's existing lease")
    .addOption(fenceFlag())
    .addHelpText('after', PUT_EXAMPLES)
    .action(async (key: string, value: string, flags: PutFlags, command: Command) => {
      await run(command, async ({ db, out, stdin }) => {
        const { putKey } = await import('./actions.ts');
        await putKey(db, out, key, value === '-' ? await stdin() : value, flags);
      });
    });
}

export function addTouchCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('touch')
    .summary("Set a key's TTL")
    .description(
      "Set a key's TTL without changing its value. Replaces any existing TTL or lease. Exit code 3 if the key " +
        'does not exist.',
    )
    .argument('<KEY>', '', utf8Parser('key'))
    .argument('<TIME>', 'TTL, such as 30s, 500ms, 5m or 1h', parseKeyTtl)
    .addOption(fenceFlag())
    .addHelpText('after', TOUCH_EXAMPLES)
    .action(async (key: string, ttlMs: number, { fence }: Pick<PutFlags, 'fence'>, command: Command) => {
      await run(command, async ({ db, out }) => {
        const { touchKey } = await import('./actions.ts');
        await touchKey(db, out, key, { ttlMs, ...(fence !== undefined && { fence }) });
      });
    });
}

export function addGetCommand(parent: Command, run: RunWithClient): Command {
  return addReadFlags(parent.command('get'))
    .summary('Read a key')
    .description(
      'Read a key. With -o raw, the value is printed exactly as it is stored. Exit code 3 if the key does not exist.',
    )
    .argument('<KEY>', '', utf8Parser('key'))
    .addHelpText('after', GET_EXAMPLES)
    .action(async (key: string, flags: ReadFlags, command: Command) => {
      await run(command, async ({ db, out }) => {
        const { getKey } = await import('./actions.ts');
        await getKey(db, out, key, flags);
      });
    });
}

interface DeleteFlags {
  readonly prefix?: string;
  readonly ifRevision?: number;
  readonly all?: boolean;
  readonly dryRun?: boolean;
  readonly fence?: LockToken;
}

export function addDeleteCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('delete')
    .alias('del')
    .summary('Delete a key or all keys with a prefix')
    .description(
      'Delete a key, or all keys that begin with a prefix. Prints the number of deleted keys; 0 is not an error.',
    )
    .argument('[KEY]', '', utf8Parser('key'))
    .option('--prefix <PREFIX>', 'delete all keys with this prefix', utf8Parser('prefix'))
    .option('--all', 'delete all keys, except those of locks and queues')
    .option('--dry-run', 'list the keys that would be deleted')
    .addOption(ifRevisionFlag())
    .addOption(fenceFlag())
    .addHelpText('after', DELETE_EXAMPLES)
    .action(async (key: string | undefined, flags: DeleteFlags, command: Command) => {
      const target = deleteTarget(key, flags);
      const { ifRevision, fence } = flags;
      await run(command, async (context) => {
        const { deleteKeys, listKeysToDelete } = await import('./actions.ts');
        if (flags.dryRun === true) return await listKeysToDelete(context, target, ifRevision);
        const conditions = {
          ...(ifRevision !== undefined && { ifRevision }),
          ...(fence !== undefined && { fence }),
        };
        await deleteKeys(context, target, conditions);
      });
    });
}

function deleteTarget(key: string | undefined, flags: DeleteFlags): string | DeleteRange {
  const { prefix, all, ifRevision } = flags;
  if ([key, prefix, all].filter((each) => each !== undefined).length !== 1) {
    throw invalidArgumentError('delete requires one of KEY, --prefix PREFIX and --all');
  }
  if (key !== undefined) return key;
  if (ifRevision !== undefined) throw invalidArgumentError('--if-revision requires KEY');
  return prefix === undefined ? { all: true } : { prefix };
}

export function addScanCommand(parent: Command, run: RunWithClient): Command {
  return addReadFlags(parent.command('scan').alias('ls'))
    .summary('List keys by prefix')
    .description(
      'List keys that begin with PREFIX, in byte order. Without PREFIX, list all keys. ' +
        'Keys are fetched in pages; --timeout applies to each page.',
    )
    .addArgument(allowEmpty(new Argument('[PREFIX]')).argParser(utf8Parser('prefix')).default(''))
    .option('--limit <N>', 'maximum number of keys', integerParser(1))
    .option('--reverse', 'list in reverse order')
    .option('--keys-only', 'omit values')
    .option('--count', 'print only the key count')
    .option('--min-mod-revision <N>', 'only keys last modified at this revision or later', integerParser(1))
    .option('--max-mod-revision <N>', 'only keys last modified at this revision or earlier', integerParser(1))
    .option('--min-create-revision <N>', 'only keys created at this revision or later', integerParser(1))
    .option('--max-create-revision <N>', 'only keys created at this revision or earlier', integerParser(1))
    .addHelpText('after', SCAN_EXAMPLES)
    .action(async (prefix: string, flags: ScanFlags, command: Command) => {
      if (flags.count === true && flags.limit !== undefined) {
        throw invalidArgumentError('--count cannot be used with --limit');
      }
      await run(command, async ({ db, out }) => {
        const { scanKeys } = await import('./actions.ts');
        await scanKeys(db, out, prefix, flags);
      });
    });
}

export function addIncrementCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('increment')
    .summary('Increment a counter')
    .description('Add N to a signed 64-bit counter and print the new value. A missing key is treated as 0.')
    .argument('<KEY>', '', utf8Parser('key'))
    .addArgument(
      new Argument('[N]', 'amount to add; negative to decrement').argParser(parseInt64).default(1n, '1'),
    )
    .option('--ttl <TIME>', 'TTL to set if the key is created', parseKeyTtl)
    .addOption(fenceFlag())
    .addHelpText('after', INCREMENT_EXAMPLES)
    .action(async (key: string, by: bigint, flags: IncrementFlags, command: Command) => {
      await run(command, async ({ db, out }) => {
        const { incrementKey } = await import('./actions.ts');
        await incrementKey(db, out, key, by, flags);
      });
    });
}

function addReadFlags(command: Command): Command {
  const level = new Option(
    '--level <LEVEL>',
    "linearizable: latest data (default); bounded: see --max-staleness; local: one node's data, available " +
      'without quorum',
  ).argParser(choiceParser('linearizable', 'bounded', 'local'));
  const bound = new Option(
    '--max-staleness <TIME>',
    'read from any node within this staleness bound, such as 500ms',
  ).argParser(parseDuration);
  return command
    .addOption(level)
    .addOption(bound)
    .option('--min-revision <N>', 'read at this revision or later', integerParser(1))
    .option('--revision <N>', 'read at this revision', integerParser(1));
}

function parseInt64(text: string): bigint {
  if (/^[+-]?\d{1,20}$/.test(text)) {
    const value = BigInt(text.replace(/^\+/, ''));
    if (BigInt.asIntN(64, value) === value) return value;
  }
  throw new InvalidArgumentError('it must be a signed 64-bit integer.');
}

const PUT_EXAMPLES = `
Examples:
  quorate put config/color blue
  quorate put config/motd - < motd.txt
  quorate put jobs/7/owner me --if-absent
  quorate put sessions/42 alice --ttl 30m
  quorate put flags/ready '' --allow-empty
  quorate put tls/key - < key.pem
  quorate put db/options -- "$OPTIONS"`;

const TOUCH_EXAMPLES = `
Examples:
  quorate touch sessions/42 30m`;

const GET_EXAMPLES = `
Examples:
  quorate get config/color
  quorate get config/motd -o raw > motd.txt
  quorate get config/color --max-staleness 500ms   # allow data up to 500 ms stale
  quorate get config/color --level local
  quorate get config/color --revision 17`;

const DELETE_EXAMPLES = `
Examples:
  quorate delete config/color
  quorate delete --prefix jobs/ --dry-run
  quorate delete --prefix jobs/`;

const SCAN_EXAMPLES = `
Examples:
  quorate scan config/
  quorate scan jobs/ --reverse --limit 10
  quorate scan --count
  quorate scan config/ --revision 17
  quorate scan config/ --min-mod-revision 18   # keys modified after revision 17
  quorate scan jobs/ -o json | while read -r job; do …; done`;

const INCREMENT_EXAMPLES = `
Examples:
  quorate increment hits
  quorate increment requests/alice --ttl 1m   # resets after a minute
  quorate increment stock/apples -3`;
