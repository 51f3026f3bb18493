/** Defines `placement …`, which says how many voters each zone has, and where the leader should be. */
import type { Command } from 'commander';

import { DEFAULT_REPLACE_AFTER_MS, REPLACE_AFTER_RANGE_MS } from '../../../wire/names/zones.ts';
import { addDefaultCommand } from '../../arguments/command-words.ts';
import { quantityParser } from '../../arguments/flags.ts';
import type { PlacementContext, PlacementFlags } from './actions.ts';

const ABOUT = `
Set the zone of a node with quorate start --zone. Members beyond the voter count of a zone are replicas: they
serve reads and watches, forward writes, and replace unresponsive voters in their zone.

Examples:
  quorate placement
  quorate placement set --voters a=1,b=1,c=1                # three zones; extra nodes are spares
  quorate placement set --voters a=2,b=2,c=1 --leader a,b   # two sites and a witness
  quorate placement set --voters a=3                        # nodes outside zone a are standbys
  quorate placement set --voters b=3 --dry-run              # check a switchover to b`;

/**
 * Returns the subcommands, to which the caller adds the flags of a client. `run` provides the cluster and the
 * output.
 */
export function addPlacementCommands(
  parent: Command,
  run: (command: Command, use: (context: PlacementContext) => Promise<void>) => Promise<void>,
): readonly Command[] {
  const placement = parent
    .command('placement')
    .summary('Manage voter and leader placement across zones')
    .description(
      'Show or change the number of voters per zone. Without a placement policy, every member votes.',
    )
    .addHelpText('after', ABOUT);
  addDefaultCommand(placement, 'show')
    .summary('Show the placement policy and zone failure impact (default)')
    .description(
      'Show the placement policy, the voters and replicas per zone, and the impact of each zone failure.',
    )
    .action(async (_flags: object, command: Command) => {
      await run(command, (await import('./actions.ts')).showPlacement);
    });
  placement
    .command('set')
    .summary('Set the placement policy')
    .description(
      'Replace the placement policy and wait for it to take effect, for up to --timeout plus 10s. Clients keep ' +
        'their sessions, locks and watches. Rejected if a zone has too few connected members.',
    )
    .requiredOption('--voters <ZONE=N,…>', 'number of voters per zone')
    .option('--leader <ZONE,…>', 'leader zones, in order of preference; default: any')
    .option(
      '--replace-after <TIME>',
      `delay before an unresponsive voter is replaced by a replica; default ${DEFAULT_REPLACE_AFTER_MS / 1_000}s`,
      quantityParser('duration', REPLACE_AFTER_RANGE_MS.min, REPLACE_AFTER_RANGE_MS.max),
    )
    .option('--dry-run', 'validate and preview the policy without applying it')
    .action(async (flags: PlacementFlags, command: Command) => {
      const { setPlacement } = await import('./actions.ts');
      await run(command, (context) => setPlacement(context, flags));
    });
  placement
    .command('clear')
    .summary('Remove the placement policy')
    .description(
      'Remove the placement policy, and wait until every connected member is a voter, including those in remote zones.',
    )
    .action(async (_flags: object, command: Command) => {
      await run(command, (await import('./actions.ts')).clearPlacement);
    });
  return placement.commands;
}
