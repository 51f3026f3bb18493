/** Defines `history` and `revert`. */
import type { Command } from 'commander';

import type { RevertOptions } from '../../../client/index.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { ifRevisionFlag, integerParser, utf8Parser } from '../../arguments/flags.ts';
import { fenceFlag } from '../fence/command.ts';
import type { HistoryFlags } from './versions.ts';

export function addHistoryCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('history')
    .summary("Show a key's version history")
    .description(
      "List a key's uncompacted puts and deletes, newest first. Expirations appear as deletes. Times (ageMs in " +
        'JSON) are approximate: changes made before an outage appear more recent than they are. Exit code 3 if no ' +
        'versions are found.',
    )
    .argument('<KEY>', '', utf8Parser('key'))
    .option('--limit <N>', 'maximum number of versions', integerParser(1, 10_000), 100)
    .option('--max-revision <N>', 'only versions up to this revision', integerParser(1))
    .addHelpText('after', '\nExamples:\n  quorate history config/color')
    .action(async (key: string, flags: HistoryFlags, command: Command) => {
      await run(
        command,
        async (session) => await (await import('./versions.ts')).printHistory(session, key, flags),
      );
    });
}

export function addRevertCommand(parent: Command, run: RunWithClient): Command {
  return parent
    .command('revert')
    .summary('Revert a key to an earlier value')
    .description(
      'Write the value that a key had at REVISION as a new version, or delete the key if it did not exist then. ' +
        'On a busy cluster, history covers about 10 minutes unless the nodes set --history-retention-bytes. ' +
        'The current lease or TTL is preserved. Exit code 4 if the key is modified concurrently.',
    )
    .argument('<KEY>', '', utf8Parser('key'))
    .argument('[REVISION]', 'revision to restore', integerParser(1))
    .option('--previous', 'restore the previous version instead of REVISION')
    .addOption(ifRevisionFlag())
    .addOption(fenceFlag())
    .addHelpText('after', REVERT_EXAMPLES)
    .action(
      async (
        key: string,
        revision: number | undefined,
        { ifRevision, fence, previous = false }: RevertOptions & { readonly previous?: boolean },
        command: Command,
      ) => {
        if (previous !== (revision === undefined)) {
          command.error('error: specify either REVISION or --previous');
        }
        const options = {
          ...(ifRevision !== undefined && { ifRevision }),
          ...(fence !== undefined && { fence }),
        };
        await run(
          command,
          async (session) => await (await import('./versions.ts')).revertKey(session, key, revision, options),
        );
      },
    );
}

const REVERT_EXAMPLES = `
Examples:
  quorate revert config/color --previous            # undo the last put or delete
  quorate revert config/color 17 --if-revision 23   # only if last modified at revision 23`;
