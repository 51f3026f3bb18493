/** Defines `snapshot …`: backup and restore of a whole cluster. */
import { type Command, InvalidArgumentError, Option } from 'commander';

import { UNITS } from '../../../base/units.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import type { ClientFlags } from '../../arguments/client-flags.ts';
import {
  addEndpointsFlag,
  addOutputFlag,
  createOutput,
  readClientFlags,
} from '../../arguments/client-flags.ts';
import {
  applyEnvVariables,
  bumpRevisionFlag,
  envFlag,
  integerParser,
  overwriteFlag,
  parseDirectoryPath,
  parseDuration,
  parseOutputPath,
  quantityParser,
} from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';
import type { RestoreFlags } from './verify-restore.ts';

/** Calls `run` with a signal that aborts on Ctrl-C or SIGTERM, so that the command can stop gracefully. */
export type RunInterruptible = (run: (interrupt: AbortSignal) => Promise<void>) => Promise<void>;

export function addSnapshotCommands(
  parent: Command,
  io: Io,
  interruptible: RunInterruptible,
  setExitCode: (code: number) => void,
): void {
  const snapshot = parent
    .command('snapshot')
    .summary('Save, verify and restore backups')
    .description('Back up and restore the cluster. A snapshot contains all keys in one file.')
    .addHelpText('after', EXAMPLES);
  addSaveCommand(snapshot, io, interruptible, setExitCode);
  addVerifyCommand(snapshot, io, interruptible);
  addRestoreCommand(snapshot, io, interruptible);
}

interface SaveFlags {
  readonly data?: string;
  readonly acceptLoss?: boolean;
  readonly every?: number;
  readonly keep?: number;
  readonly log?: boolean;
  readonly local?: boolean;
  readonly overwrite?: boolean;
}

/** Default number of snapshots that `--every` keeps: a week's worth at an interval of 6 h. */
const DEFAULT_KEEP = 28;
const parseInterval = quantityParser('duration', UNITS.duration.s, 7 * UNITS.duration.d);

/**
 * Parses a time with its zone. A time without one is rejected, because it could mean UTC or the local time.
 */
function parseTime(text: string): number {
  const day =
    /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)$/.exec(text)?.[1] ?? '';
  const timeMs = Date.parse(text.replace(' ', 'T'));
  // `Date` takes February 30 for a day in March.
  if (day !== '' && !Number.isNaN(timeMs) && new Date(day).toISOString().startsWith(day)) return timeMs;
  throw new InvalidArgumentError(
    'it must be a timestamp with a time zone, like 2026-12-22T10:36:00Z or 2026-12-22T11:36+01:00.',
  );
}

function addSaveCommand(
  parent: Command,
  io: Io,
  interruptible: RunInterruptible,
  setExitCode: (code: number) => void,
): void {
  const save = parent
    .command('save')
    .summary('Save a snapshot of a running cluster or a stopped node')
    .description(
      'Save a snapshot of all keys to a file. It contains every write that was acknowledged before the command began. ' +
        'The snapshot is downloaded from a follower if possible, verified, and only then renamed to FILE. If a step ' +
        'fails, FILE is unchanged. An existing FILE must be empty, or a backup of this cluster or of one that it was ' +
        'restored or recovered from. Symbolic links are followed; devices and named pipes are rejected.',
    )
    .argument('<FILE>', 'output file, or - for standard output', parseOutputPath)
    .addHelpText('after', SAVE_HELP);
  addEndpointsFlag(save)
    .addOption(
      envFlag(
        '--timeout <TIME>',
        'idle timeout before switching to another node (at least 3s while downloading); default 5s',
        parseDuration,
      ),
    )
    .addOption(
      new Option(
        '--data <DIR>',
        'read the data directory of a stopped node instead of the cluster, without changing it',
      )
        .argParser(parseDirectoryPath)
        .conflicts(['context', 'endpoints', 'timeout', 'every']),
    )
    .option('--accept-loss', ACCEPT_LOSS_HELP)
    .addOption(overwriteFlag().conflicts('every'))
    .addOption(
      new Option(
        '--local',
        'save the state of the most up-to-date running node; works without quorum, but may miss acknowledged writes',
      ).conflicts(['data', 'every']),
    )
    .option(
      '--every <TIME>',
      'save snapshots periodically at this interval, such as 30m, 6h or 1d; FILE must be an existing directory',
      parseInterval,
    )
    .option(
      '--keep <COUNT>',
      `with --every: number of snapshots to retain; default ${DEFAULT_KEEP}`,
      integerParser(1),
    )
    .option('--log', 'with --every: enable continuous archiving for point-in-time recovery');
  addOutputFlag(save).action(async (file: string) => {
    const { connection, timeoutMs, out } = readClientFlags(save, io);
    const flags = save.opts<SaveFlags>();
    checkSaveFlags(file, flags);
    const { data, every, keep = DEFAULT_KEEP, log = false } = flags;
    await interruptible(async (interrupt) => {
      const options = { connection, timeoutMs, interrupt, isLocal: flags.local === true };
      if (every !== undefined) {
        const { savePeriodically } = await import('./save-periodically.ts');
        const { runWithLog } = await import('../start/logger.ts');
        const schedule = { everyMs: every, keep, archivesLog: log };
        const code = await runWithLog({ logLevel: 'info' }, io, (logger) =>
          savePeriodically(out, logger, file, options, schedule),
        );
        return setExitCode(code);
      }
      const { SnapshotOutput } = await import('./standard-streams.ts');
      const output = file === '-' ? new SnapshotOutput(io, interrupt) : null;
      const target = { file, overwrite: flags.overwrite };
      if (data !== undefined) {
        const offline = await import('./save-offline.ts');
        const source = { data, interrupt, acceptLoss: flags.acceptLoss === true };
        if (output === null) await offline.saveFromDataDirectory(out, io.stderr, target, source);
        else await offline.saveDataDirectoryToStandardOutput(output, io.stderr, source);
        return;
      }
      const { saveSnapshot, saveToStandardOutput } = await import('./save.ts');
      if (output === null) await saveSnapshot(out, target, options, io.stderr);
      else await saveToStandardOutput(output, options);
    });
  });
}

function checkSaveFlags(file: string, { every, keep, log, data, acceptLoss }: SaveFlags): void {
  if (data === undefined && acceptLoss !== undefined) {
    throw invalidArgumentError('--accept-loss requires --data');
  }
  if (every === undefined && log !== undefined) throw invalidArgumentError('--log requires --every');
  if (every === undefined && keep !== undefined) throw invalidArgumentError('--keep requires --every');
  if (every !== undefined && file === '-') {
    throw invalidArgumentError('--every requires a directory, and cannot write to standard output');
  }
}

function addVerifyCommand(parent: Command, io: Io, interruptible: RunInterruptible): void {
  const verify = parent
    .command('verify')
    .summary('Verify a snapshot file, or list the restorable ranges of an archive')
    .description(
      'Verify the checksums and state digest of a snapshot file. If the file is corrupt, list ' +
        'the corrupt chunks and exit with code 7. Needs memory for all keys, but not for their values.\n\n' +
        'For a directory, verify the checksums of all its snapshots and log files, and print the ranges of revisions and ' +
        'times that can be restored. Ranges are separated by gaps. If a file is corrupt or missing, exit with code 7.',
    )
    .argument('<FILE>', SOURCE_HELP);
  addOutputFlag(verify).action(async (file: string) => {
    applyEnvVariables(verify, io.env);
    const { verifySnapshot } = await import('./verify-restore.ts');
    const out = createOutput(io, verify.opts<ClientFlags>().output);
    await interruptible((interrupt) => verifySnapshot(out, io, file, interrupt));
  });
}

function addRestoreCommand(parent: Command, io: Io, interruptible: RunInterruptible): void {
  const restore = parent
    .command('restore')
    .summary('Restore a snapshot as a new cluster')
    .description(
      'Create the data directories of a new cluster from a snapshot file, one per member, and print their paths. ' +
        'Unlike with etcd, run it once for the whole cluster, because each run creates a new cluster ID. Copy each directory ' +
        'to its host and run quorate start there. A corrupt snapshot is rejected, and existing files are never overwritten.',
    )
    .argument('[FILE]', SOURCE_HELP)
    .requiredOption('--peers <ID=HOST:PORT,…>', 'all members of the new cluster, as for quorate start')
    .option('--dir <DIR>', 'parent directory: DIR/n1, DIR/n2, …', parseDirectoryPath)
    .addOption(
      new Option(
        '--data <DIR>',
        'instead of --dir: restore a single node in place. Without FILE, salvage its data',
      )
        .argParser(parseDirectoryPath)
        .conflicts('dir'),
    )
    .addOption(new Option('--accept-loss', ACCEPT_LOSS_HELP).conflicts('dir'))
    .addOption(
      new Option('--revision <N>', 'with a log archive: restore to this revision')
        .argParser(integerParser(1))
        .conflicts('time'),
    )
    .option(
      '--time <TIMESTAMP>',
      'with a log archive: restore the writes archived by this time, such as 2026-12-22T10:36:00Z',
      parseTime,
    )
    .option('--history <CLUSTER_ID>', 'cluster ID to restore if the archive has several, as listed by verify')
    .option('--preserve-ttls', 'do not subtract the backup age from remaining TTLs and job delays')
    .option('--cluster <NAME>', 'name of the new cluster', 'restored')
    .addOption(bumpRevisionFlag());
  addOutputFlag(restore)
    .addHelpText('after', RESTORE_HELP)
    .action(async (file: string | undefined) => {
      applyEnvVariables(restore, io.env);
      const flags = restore.opts<RestoreFlags>();
      const { data, revision, time, history } = flags;
      if (file === undefined && (data === undefined || (revision ?? time ?? history) !== undefined)) {
        restore.error("error: missing required argument 'FILE'");
      }
      if (data !== undefined && restore.getOptionValueSource('cluster') === 'default') {
        restore.error('error: --data requires --cluster, set to the cluster name that the node uses');
      }
      const { restoreSnapshot } = await import('./verify-restore.ts');
      const out = createOutput(io, flags.output);
      await interruptible((interrupt) => restoreSnapshot(out, io, file, flags, interrupt));
    });
}

const ACCEPT_LOSS_HELP = 'with --data: continue even if acknowledged writes may be lost';
const SOURCE_HELP = 'snapshot file, directory from save --every, or - for standard input';

const EXAMPLES = `
Example:
  quorate snapshot save monday.snapshot &&
  quorate snapshot verify monday.snapshot &&
  quorate snapshot restore monday.snapshot --dir restored \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401`;

const SAVE_HELP = `
To encrypt, compress or upload a snapshot, write it to standard output. If the command fails, its exit code is nonzero,
and verify and restore reject the partial output. The shell truncates an existing file even then, so use a new name.
Enable pipefail to detect failures in a pipeline:
  set -o pipefail; umask 077
  file=backup-$(date +%FT%H%M%S).snapshot.gpg
  quorate snapshot save - | gpg --encrypt --recipient ops >$file.part &&
  gpg --decrypt $file.part | quorate snapshot verify - && mv $file.part $file

For scheduled backups, run the command as a service. It verifies each new snapshot before it deletes older scheduled
snapshots of the same cluster, and ignores other files. It retries while no node is reachable, and exits with code 0
on SIGTERM:
  quorate snapshot save /var/backups/quorate --every 6h --keep 28

After a recovery, the job switches permanently to the recovered cluster. If its newest files are deleted or changed, it
saves a new snapshot. quorate doctor warns while the job cannot write to its directory.

With --log it also archives every write to that directory, usually within half a second. Log files are deleted with the
preceding snapshot. If the nodes compacted unarchived log entries while the job was down, or the cluster was
replaced, it saves a snapshot immediately and reports the gap. Only one such job can use a directory.

After quorum loss, save with --local, and use quorate recover. If no node with data can be started,
create a new cluster from the data directory of a stopped node:
  quorate snapshot save rescued.snapshot --data /var/lib/quorate &&
  quorate snapshot restore rescued.snapshot …
This snapshot contains all writes stored on the node, including possibly uncommitted writes. Writes
that the other nodes committed without it are missing. The command prints the last term and index: if several data
directories remain, restore the one with the highest term, then the highest index. From a corrupt directory, the command
salvages the longest consistent prefix. If acknowledged writes may be lost, it exits with code 7 unless --accept-loss is given.`;

const RESTORE_HELP = `
From a directory, the newest state is restored unless --revision or --time is given. quorate snapshot verify lists the
restorable ranges; a target in a gap is rejected. With either flag, a snapshot file is restored using the log files in
its directory. If the directory has several clusters, as after a recovery, specify --history or an unambiguous revision.

A restore preserves every key with its value, revisions and version. The following are affected:
  revisions   begin at the number of microseconds since 2026, above any revision that the old cluster or an earlier
              restore has issued. The system clock must be correct
  tokens      from before the restore are rejected with FENCED
  history     begins at the restore; reads and watches of older revisions fail with COMPACTED
  TTLs        remaining TTLs and job delays are reduced by the age of the backup,
              unless --preserve-ttls is given. Expired keys are deleted
  leases      restart with their full TTL, and cannot be renewed. On expiry, their keys are deleted and
              their locks are released. To keep such a key, put it again with a new lease or none
  sessions    are closed; clients of the old cluster must reconnect
  placement   the policy is not restored, so every member votes. Reapply it with quorate placement set
The old and the new cluster reject each other's nodes and clients.

With --data, the directory must be corrupt or empty, and may be a mount point. Its old files move to DIR/lost, and its
access rules are preserved. If the command is interrupted, rerun it.

The restore.sh script generated by quorate certs --cluster runs this command and replaces the data on all nodes.

Example:
  quorate snapshot restore monday.snapshot --dir restored --cluster prod \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401 &&
  scp -r restored/n1 10.0.0.1:/var/lib/quorate-restored     # a new directory; likewise for n2 and n3
Then stop all nodes, keep their old directories, and run on each host:
  quorate start --id n1 --data /var/lib/quorate-restored --cluster prod --peers …`;
