/** Defines `watch`, for the command line and the shell of `demo`. */
import type { Command } from 'commander';
import { QuorateError } from '../../server/cli-exports.ts';
import { callFlag, oneOf, utf8, wholeNumber } from '../command/flags.ts';
import type { WatchFlags } from './actions.ts';
import type { RunWithSession } from '../command/session.ts';

export function addWatch(parent: Command, run: RunWithSession): Command {
  return parent
    .command('watch')
    .summary('print changes as they happen')
    .description(
      'Print changes to a key, or to all keys with a prefix, until Ctrl-C (exit code 130). Prints one line per ' +
        'change on a terminal, otherwise one line of JSON per revision. No change is missed when nodes fail. ' +
        '--timeout applies only to starting the watch.',
    )
    .argument('[PREFIX]', 'watch the keys with this prefix; default: all keys', utf8('prefix'))
    .addOption(callFlag('--key <KEY>', 'watch only this key', utf8('key')))
    .addOption(callFlag('--from <N>', 'from this revision on; default: from now on', wholeNumber(1)))
    .addOption(callFlag('--snapshot', 'first print the existing keys, then their changes'))
    .addOption(callFlag('--filter <WHICH>', 'only puts or only deletes', oneOf('puts', 'deletes')))
    .addOption(callFlag('--previous', 'also print the previous value'))
    .addOption(callFlag('--limit <N>', 'stop after this many revisions', wholeNumber(1)))
    .addHelpText('after', WATCH_EXAMPLES)
    .action(async (prefix: string | undefined, flags: WatchFlags, command: Command) => {
      const { key, from, snapshot } = flags;
      if (prefix !== undefined && key !== undefined) throw either('PREFIX or --key KEY');
      if (from !== undefined && snapshot === true) throw either('--from or --snapshot');
      await run(command, async (session) => {
        const { watch } = await import('./actions.ts');
        await watch(session, key ?? { prefix: prefix ?? '' }, flags);
      });
    });
}

function either(what: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', `watch takes either ${what}, not both`);
}

const WATCH_EXAMPLES = `
Examples:
  quorate watch config/
  quorate watch --key config/colour --snapshot
  quorate watch jobs/ --from 17 --previous
  quorate watch --key config/motd --limit 1        # wait until it changes
  quorate watch jobs/ | while read -r change; do …; done`;
