import type { Command } from 'commander';

import { addEndpointsFlag, addOutputFlag, readClientFlags } from '../../arguments/client-flags.ts';
import { bumpRevisionFlag, parseDuration, parseNodeIds } from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';

/** Long enough for the survivors to fetch a large state. */
const TIMEOUT_MS = 600_000;

interface RecoverFlags {
  readonly dryRun?: boolean;
  readonly acceptLoss?: boolean;
  readonly without?: readonly string[];
  readonly bumpRevision?: number;
  readonly timeout?: number;
}

export function addRecoverCommand(parent: Command, io: Io): Command {
  const command = addEndpointsFlag(parent.command('recover'))
    .option('--dry-run', 'show the surviving nodes, newest log and risk of data loss without recovering')
    .option('--accept-loss', 'proceed even if acknowledged writes may be lost')
    .option(
      '--without <IDS>',
      'confirm that these nodes (such as n1,n2) are shut down, and exclude them',
      parseNodeIds,
    )
    .addOption(bumpRevisionFlag())
    .option('--timeout <TIME>', `recovery timeout; default ${TIMEOUT_MS / 60_000}m`, parseDuration);
  return addOutputFlag(command)
    .summary('Recover the cluster from the surviving nodes after quorum loss')
    .description(
      'Recover the cluster from the surviving nodes after quorum loss. The survivors must be running. The node ' +
        'with the newest log bootstraps a recovered cluster, and the others join it. Clients reconnect automatically. ' +
        'The command and the survivors first poll all members. If they find a leader or a quorum, recovery is always rejected. ' +
        'If interrupted, rerun the command.',
    )
    .addHelpText('after', RECOVER_HELP)
    .action(async (flags: RecoverFlags) => {
      const { connection, out } = readClientFlags(command, io);
      const { runRecover } = await import('./recover.ts');
      const { formatConnectionFlags } = await import('../../cluster/format-findings.ts');
      await runRecover(
        { connection, connectionFlags: formatConnectionFlags(command), out, io },
        {
          isDryRun: flags.dryRun === true,
          acceptsLoss: flags.acceptLoss === true,
          without: flags.without ?? [],
          bumpRevision: flags.bumpRevision ?? null,
          timeoutMs: flags.timeout ?? TIMEOUT_MS,
        },
      );
    });
}

const RECOVER_HELP = `
Use this command only if the failed nodes cannot be restarted. Restarting them restores quorum without data loss.

Shut down the other nodes first: if they form a quorum that is partitioned from this command and the survivors, they
accept writes that will be lost. If half of the voters are missing, confirm their shutdown with --without, to prevent
a split brain. If more are missing, writes may be lost: --accept-loss is required, and also confirms their shutdown.

All locks, leases, sessions and watches are terminated, and old fencing tokens are rejected. An old node stops on contacting
the recovered cluster, and moves its data to lost/ in its data directory; re-add it with quorate member add.

Exit codes: 0 recovered (now or earlier) or recoverable (--dry-run), 4 RECOVERY_REJECTED, 5 no survivor is reachable,
6 timed out: rerun the command.

Examples:
  quorate recover --dry-run
  quorate recover --endpoints 10.0.1.1:7400,10.0.1.2:7400 --accept-loss`;
