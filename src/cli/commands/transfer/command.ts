import type { Command } from 'commander';

import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { addClientFlags, readClientFlags } from '../../arguments/client-flags.ts';
import { suggestFlagForArgument } from '../../arguments/commander-setup.ts';
import type { Io } from '../../terminal/io.ts';

export function addTransferCommand(parent: Command, io: Io): Command {
  return addClientFlags(suggestFlagForArgument(parent.command('transfer'), '--to'))
    .summary('Transfer leadership to another node')
    .description(
      'Transfer leadership to another node, for example before host maintenance. Requests are delayed by a few ' +
        'milliseconds. The transfer is rejected, and nothing changes, if the target is lagging, slow, ' +
        'recovering its data or unreachable, or if there is no other node. If the placement policy specifies leader zones, ' +
        'leadership returns to the first of them that has a stable voter. A transfer to a later zone is rejected while an earlier one has a stable follower.',
    )
    .option('--to <NODE>', 'target node; default: the best eligible voter')
    .addHelpText(
      'after',
      '\nExamples:\n  quorate transfer\n  quorate transfer --to n2\n  quorate transfer -o json | jq .leaderlessMs',
    )
    .action(async ({ to }: { readonly to?: string }, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io);
      const [{ fetchClusterReport }, { transferLeadership }] = await Promise.all([
        import('../../cluster/fetch-status.ts'),
        import('./transfer.ts'),
      ]);
      const report = await fetchClusterReport(connection, Math.min(timeoutMs, STATUS_TIMEOUT_MS));
      await transferLeadership(out, connection, report, to, timeoutMs);
    });
}
