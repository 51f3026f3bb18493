/** Defines `inspect …`, which examines the data of a stopped node. */
import type { Command } from 'commander';
import { addOutputFlag, createOutput } from '../command/client-flags.ts';
import {
  applyEnvVariables,
  flagWithoutEnv,
  integerParser,
  parseFilePath,
  parseDirectoryPath,
} from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import type { Output } from '../terminal/output.ts';
import type { InspectFlags } from './actions.ts';

type InspectActionsModule = typeof import('./actions.ts');
type InspectAction = (
  actions: InspectActionsModule,
  out: Output,
  path: string,
  flags: InspectFlags,
) => Promise<void>;

export function addInspectCommands(parent: Command, io: Io): void {
  const inspect = parent
    .command('inspect')
    .summary('show the data of a stopped node: log, state, identity, snapshots')
    .description(
      'Show the data directory of a stopped node, corrupt or not, without changing it. ' +
        'Fails with DATA_LOCKED while a node uses it. Corruption is reported with its location and exit code 7.',
    )
    .addHelpText('after', EXAMPLES);
  const add = (
    name: string,
    summary: string,
    about: string,
    target: string,
    action: InspectAction,
  ): Command => {
    const command = inspect
      .command(name)
      .summary(summary)
      .description(about)
      .argument(target, '', target === '<DIR>' ? parseDirectoryPath : parseFilePath);
    return addOutputFlag(command).action(async (path: string) => {
      applyEnvVariables(command, io.env);
      const flags = command.opts<InspectFlags>();
      const [actions, { withInputFile }] = await Promise.all([
        import('./actions.ts'),
        import('../terminal/files.ts'),
      ]);
      await withInputFile(io, path, null, (input) =>
        action(actions, createOutput(io, flags.output), input, flags),
      );
    });
  };

  add(
    'log',
    'list the entries, and check whether a node can start with the log',
    'Print the index, term, kind, size and operations of each log entry, then whether a node can start with this log.',
    '<DIR>',
    (actions, out, path, flags) => actions.inspectLog(out, io.stderr, path, flags),
  )
    .addOption(flagWithoutEnv('--from <INDEX>', 'the first entry', integerParser(1)))
    .addOption(flagWithoutEnv('--to <INDEX>', 'the last entry', integerParser(1)))
    .addOption(flagWithoutEnv('--keys', 'also print the keys that each entry writes or deletes'));

  add(
    'state',
    'show the state: revision, digest, keys, leases, sessions',
    'Rebuild and show the state from the newest snapshot and the later log entries that the node knew to be ' +
      'committed. For a file from quorate snapshot save, show the state that it contains.',
    '<DIR|FILE>',
    (actions, out, path, flags) => actions.inspectState(out, io.stderr, path, flags),
  ).addOption(
    flagWithoutEnv(
      '--uncommitted',
      'include the uncommitted rest of the log, which the cluster may have discarded',
    ),
  );

  add(
    'identity',
    'show the node and the cluster',
    "Print the node's id, its incarnation (the id of its data directory), its cluster, and the initial members.",
    '<DIR>',
    (actions, out, path) => actions.inspectIdentity(out, path),
  );
  add(
    'snapshot',
    'list the snapshots, and check each chunk',
    'List the snapshots in a data directory, and check every chunk. For a backup, use quorate snapshot verify.',
    '<DIR>',
    (actions, out, path) => actions.inspectSnapshot(out, path),
  );
}

const EXAMPLES = `
Examples:
  quorate inspect log /var/lib/quorate --from 1000 --to 1100
  quorate inspect state /var/lib/quorate -o json
  quorate inspect identity /var/lib/quorate
  quorate inspect snapshot /var/lib/quorate`;
