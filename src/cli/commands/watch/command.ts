/** Defines `watch`, for the command line and the shell of `demo`. */
import { Argument, type Command } from 'commander';

import { invalidArgumentError, type QuorateError } from '../../../wire/errors.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { choiceParser, integerParser, utf8Parser } from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';
import type { WatchFlags } from './actions.ts';

export function addWatchCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('watch')
    .summary('Watch keys for changes')
    .description(
      'Print changes to a key, or to all keys with a prefix, until Ctrl-C (exit code 130). Prints one line per ' +
        'change on a terminal, otherwise one line of JSON per revision. No change is missed when nodes fail. ' +
        '--timeout applies only to starting the watch.',
    )
    .addArgument(
      allowEmpty(new Argument('[PREFIX]', 'watch the keys with this prefix; default: all keys')).argParser(
        utf8Parser('prefix'),
      ),
    )
    .option('--key <KEY>', 'watch only this key', utf8Parser('key'))
    .option('--from <N>', 'start revision; default: only new changes', integerParser(1))
    .option('--snapshot', 'first print the existing keys, then their changes')
    .option('--filter <TYPE>', 'filter by event type: puts or deletes', choiceParser('puts', 'deletes'))
    .option('--previous', 'also print the previous value')
    .option('--limit <N>', 'stop after this many revisions', integerParser(1))
    .addHelpText('after', WATCH_EXAMPLES)
    .action(async (prefix: string | undefined, flags: WatchFlags, command: Command) => {
      const { key, from, snapshot } = flags;
      if (prefix !== undefined && key !== undefined) throw conflictingFlagsError('PREFIX or --key KEY');
      if (from !== undefined && snapshot === true) throw conflictingFlagsError('--from or --snapshot');
      await run(command, async (session) => {
        const { watch } = await import('./actions.ts');
        await watch(session, key ?? { prefix: prefix ?? '' }, flags);
      });
    });
}

function conflictingFlagsError(what: string): QuorateError {
  return invalidArgumentError(`watch accepts either ${what}, not both`);
}

const WATCH_EXAMPLES = `
Examples:
  quorate watch config/
  quorate watch --key config/color --snapshot
  quorate watch jobs/ --from 17 --previous
  quorate watch --key config/motd --limit 1        # wait until it changes
  quorate watch jobs/ | while read -r change; do …; done`;
