import type { Command } from 'commander';
import { addEndpointsFlag, addOutputFlag, readClientFlags } from '../command/client-flags.ts';
import { flagWithoutEnv, integerParser, parseDuration } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';

/** Long enough for the survivors to fetch a large state. */
const TIMEOUT_MS = 600_000;

interface RecoverFlags {
  readonly dryRun?: boolean;
  readonly acceptLoss?: boolean;
  readonly without?: string;
  readonly bumpRevision?: number;
  readonly timeout?: number;
}

export function addRecoverCommand(parent: Command, io: Io): Command {
  const command = addEndpointsFlag(parent.command('recover'))
    .addOption(
      flagWithoutEnv('--dry-run', 'only show the survivors, the newest log, and whether writes can be lost'),
    )
    .addOption(flagWithoutEnv('--accept-loss', 'go on even if acknowledged writes may be lost'))
    .addOption(
      flagWithoutEnv(
        '--without <IDS>',
        'confirm that these nodes are off, and go on without them, such as n1,n2',
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--bump-revision <N>',
        "begin at least N revisions above the survivors'; needed only if the clock gives no higher revision",
        integerParser(1),
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--timeout <TIME>',
        `how long it may take; default ${TIMEOUT_MS / 60_000}m`,
        parseDuration,
      ),
    );
  return addOutputFlag(command)
    .summary('make a working cluster of the nodes that are left after a lost majority')
    .description(
      'Make a working cluster of the nodes that are left after the loss of a majority. They must be running. The one ' +
        'with the newest log bootstraps a recovered cluster, and the others join it. Clients follow without a restart. ' +
        'The command and the survivors first ask all members. If they find a leader or a majority, no flag makes it go on. ' +
        'If it was interrupted, repeat it.',
    )
    .addHelpText('after', RECOVER_HELP)
    .action(async (flags: RecoverFlags) => {
      const { connection, out } = readClientFlags(command, io);
      const { runRecover } = await import('./recover.ts');
      const { connectionFlagsOf } = await import('../cluster/format-findings.ts');
      await runRecover(
        { connection, connectionFlags: connectionFlagsOf(command), out, io },
        {
          isDryRun: flags.dryRun === true,
          acceptsLoss: flags.acceptLoss === true,
          without: flags.without?.split(',') ?? [],
          bumpRevision: flags.bumpRevision ?? null,
          timeoutMs: flags.timeout ?? TIMEOUT_MS,
        },
      );
    });
}

const RECOVER_HELP = `
If the lost nodes can be started again, do that instead: the cluster then goes on by itself and loses nothing.

Switch the other nodes off first: if they run as a majority where neither this command nor a survivor reaches them, they
accept writes that the recovered cluster lacks. If half of the voters are missing, confirm with --without that they are off,
because they could be recovered too. If more are missing, writes may be lost, and --accept-loss confirms both.

All locks, leases, sessions and watches end, and fencing tokens from before are rejected. An old node stops when it meets
the recovered cluster, and moves its data to the directory lost in its data directory; quorate member add brings it back.

Exit codes: 0 recovered now or before, or possible (--dry-run), 4 rejected (RECOVERY_REJECTED), 5 no survivor answers,
6 not finished in time: repeat it.

Examples:
  quorate recover --dry-run
  quorate recover --endpoints 10.0.1.1:7400,10.0.1.2:7400 --accept-loss`;
