/** Defines `inspect …`, which examines the data of a stopped node. */
import type { Command } from 'commander';

import { addOutputFlag, createOutput } from '../../arguments/client-flags.ts';
import {
  applyEnvVariables,
  integerParser,
  parseDirectoryPath,
  parseFilePath,
} from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';
import type { Output } from '../../terminal/output.ts';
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
    .summary("Inspect a stopped node's log, state, identity and snapshots")
    .description(
      "Inspect a stopped node's data directory read-only, even if it is corrupt. Fails with DATA_LOCKED if the " +
        'directory is in use. Corruption is reported with its location and exit code 7.',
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
      const [actions, { withRereadableFile }] = await Promise.all([
        import('./actions.ts'),
        import('../../terminal/files.ts'),
      ]);
      await withRereadableFile(io, path, null, (input) =>
        action(actions, createOutput(io, flags.output), input, flags),
      );
    });
  };

  add(
    'log',
    'List log entries and check whether the node can start',
    'Print the index, term, kind, size and operations of each log entry, then whether a node can start with this log.',
    '<DIR>',
    (actions, out, path, flags) => actions.inspectLog(out, io.stderr, path, flags),
  )
    .option('--from <INDEX>', 'first log index to show', integerParser(1))
    .option('--to <INDEX>', 'last log index to show', integerParser(1))
    .option('--keys', 'also print the keys that each entry writes or deletes');

  add(
    'state',
    'Show the revision, digest, and key, lease and session counts',
    'Rebuild the state from the latest snapshot and subsequent log entries known to be committed. Also ' +
      'accepts a backup file created by quorate snapshot save.',
    '<DIR|FILE>',
    (actions, out, path, flags) => actions.inspectState(out, io.stderr, path, flags),
  ).option('--uncommitted', 'include uncommitted log entries, which the cluster may have discarded');

  add(
    'identity',
    'Show the node and cluster identity',
    'Print the node ID, incarnation (data directory ID), cluster and initial members.',
    '<DIR>',
    (actions, out, path) => actions.inspectIdentity(out, path),
  );
  add(
    'snapshot',
    'List snapshots and verify each chunk',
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
