/** Defines `snapshot …`: backup and restore of a whole cluster. */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { QuorateError } from '../../wire/errors.ts';
import { addEndpointsFlag, addOutputFlag, createOutput, readClientFlags } from '../command/client-flags.ts';
import type { ClientFlags } from '../command/client-flags.ts';
import {
  applyEnvVariables,
  flagWithoutEnv,
  parseDuration,
  parseFilePath,
  envFlag,
  parseDirectoryPath,
  integerParser,
} from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import type { RestoreFlags } from './verify-restore.ts';

/** Calls `run` with a signal that aborts on Ctrl-C or SIGTERM, so that the command can stop gracefully. */
export type RunInterruptible = (run: (interrupt: AbortSignal) => Promise<void>) => Promise<void>;

export function addSnapshotCommands(parent: Command, io: Io, interruptible: RunInterruptible): void {
  const snapshot = parent
    .command('snapshot')
    .summary('save a backup, check it, or restore it as a new cluster')
    .description('Backup and restore: a snapshot of all keys in one file.')
    .addHelpText('after', EXAMPLES);
  addSaveCommand(snapshot, io, interruptible);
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
}

/** Default number of snapshots that `--every` keeps: a week's worth at an interval of 6 h. */
const DEFAULT_KEEP = 28;
const INTERVAL_MS = { min: 1_000, max: 7 * 86_400_000 };
const UNIT_MS = new Map([
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
]);

function parseInterval(text: string): number {
  const [, count, unit = ''] = /^(\d+)([smhd])$/.exec(text) ?? [];
  const ms = Number(count) * (UNIT_MS.get(unit) ?? Number.NaN);
  if (ms >= INTERVAL_MS.min && ms <= INTERVAL_MS.max) return ms;
  throw new InvalidArgumentError('it must be a time like 30m, 6h or 1d, from 1s to 7d.');
}

/** Parses a time with its zone. A time without one is rejected, because it could mean UTC or the local time. */
function parseTime(text: string): number {
  const day =
    /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)$/.exec(text)?.[1] ?? '';
  const timeMs = Date.parse(text.replace(' ', 'T'));
  // `Date` takes February 30 for a day in March.
  if (day !== '' && !Number.isNaN(timeMs) && new Date(day).toISOString().startsWith(day)) return timeMs;
  throw new InvalidArgumentError(
    'it must be a time with its zone, like 2026-12-22T10:36:00Z or 2026-12-22T11:36+01:00.',
  );
}

function addSaveCommand(parent: Command, io: Io, interruptible: RunInterruptible): void {
  const save = parent
    .command('save')
    .summary(
      'save a snapshot of all keys to a file, from the running cluster or from the data of a stopped node',
    )
    .description(
      'Save a snapshot of all keys to a file. It contains every write that was acknowledged before the command began. ' +
        'The snapshot is downloaded from a follower if possible, verified, and only then renamed to FILE, replacing ' +
        'any existing file. If a step fails, FILE is unchanged. Symbolic links are followed; devices and named pipes ' +
        'are rejected.',
    )
    .argument('<FILE>', 'the file to write, or - for standard output', parseFilePath)
    .addHelpText('after', SAVE_HELP);
  addEndpointsFlag(save)
    .addOption(
      envFlag(
        '--timeout <TIME>',
        'switch to another node if a node sends nothing for this long. For the download itself, values below 3s are ' +
          'raised to 3s; default 5s',
        parseDuration,
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--data <DIR>',
        'read the data directory of a stopped node instead of the cluster, without changing it',
        parseDirectoryPath,
      ).conflicts(['context', 'endpoints', 'timeout', 'every']),
    )
    .addOption(flagWithoutEnv('--accept-loss', ACCEPT_LOSS_HELP))
    .addOption(
      flagWithoutEnv(
        '--local',
        'save what the most advanced running node has applied. It needs no majority, and may lack acknowledged writes',
      ).conflicts(['data', 'every']),
    )
    .addOption(
      flagWithoutEnv(
        '--every <TIME>',
        'keep running, and save a snapshot at this interval, such as 30m, 6h or 1d; FILE is then an existing directory',
        parseInterval,
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--keep <COUNT>',
        `with --every: how many snapshots to keep; default ${DEFAULT_KEEP}`,
        integerParser(1),
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--log',
        'with --every: also archive every write, so that any revision or time can be restored',
      ),
    );
  addOutputFlag(save).action(async (file: string) => {
    const { connection, timeoutMs, out } = readClientFlags(save, io);
    const flags = save.opts<SaveFlags>();
    checkSaveFlags(file, flags);
    const { data, every, keep = DEFAULT_KEEP, log = false } = flags;
    await interruptible(async (interrupt) => {
      const options = { connection, timeoutMs, interrupt, isLocal: flags.local === true };
      if (every !== undefined) {
        const { savePeriodically } = await import('./save-periodically.ts');
        return await savePeriodically(out, io.stderr, file, options, {
          everyMs: every,
          keep,
          archivesLog: log,
        });
      }
      const { SnapshotOutput } = await import('./standard-streams.ts');
      const output = file === '-' ? new SnapshotOutput(io, interrupt) : null;
      if (data !== undefined) {
        const offline = await import('./save-offline.ts');
        const source = { data, interrupt, acceptLoss: flags.acceptLoss === true };
        if (output === null) await offline.saveFromDataDirectory(out, io.stderr, { file, ...source });
        else await offline.saveDataDirectoryToStandardOutput(output, io.stderr, source);
        return;
      }
      const { saveSnapshot, saveToStandardOutput } = await import('./save.ts');
      if (output === null) await saveSnapshot(out, file, options, io.stderr);
      else await saveToStandardOutput(output, options);
    });
  });
}

function checkSaveFlags(file: string, { every, keep, log, data, acceptLoss }: SaveFlags): void {
  if (data === undefined && acceptLoss !== undefined)
    throw new QuorateError('INVALID_ARGUMENT', '--accept-loss requires --data');
  if (every === undefined && log !== undefined)
    throw new QuorateError('INVALID_ARGUMENT', '--log requires --every');
  if (every === undefined && keep !== undefined)
    throw new QuorateError('INVALID_ARGUMENT', '--keep requires --every');
  if (every !== undefined && file === '-')
    throw new QuorateError(
      'INVALID_ARGUMENT',
      '--every needs a directory, and cannot write to standard output',
    );
}

function addVerifyCommand(parent: Command, io: Io, interruptible: RunInterruptible): void {
  const verify = parent
    .command('verify')
    .summary('check a snapshot file, or list what can be restored from a directory')
    .description(
      'Check every byte of a snapshot file, and that its state matches its digest. If the file is corrupt, list ' +
        'the corrupt chunks and exit with code 7. Needs memory for all keys, but not for their values.\n\n' +
        'For a directory, check the checksums of all its snapshots and log files, and print the ranges of revisions and ' +
        'times that can be restored. Between two ranges is a gap. If a file is corrupt or missing, exit with code 7.',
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
    .summary('make the data directories of a new cluster from a snapshot file')
    .description(
      'Create the data directories of a new cluster from a snapshot file, one per member, and print their paths. ' +
        'Copy each to its machine and run quorate start there. A corrupt snapshot is rejected, and existing files ' +
        'are never overwritten.',
    )
    .argument('[FILE]', SOURCE_HELP)
    .requiredOption('--peers <ID=HOST:PORT,…>', 'all members of the new cluster, as for quorate start')
    .option('--dir <DIR>', 'parent directory: DIR/n1, DIR/n2, …', parseDirectoryPath)
    .addOption(
      flagWithoutEnv(
        '--data <DIR>',
        'instead of --dir: restore a single node in place. Without FILE, salvage its data',
        parseDirectoryPath,
      ).conflicts('dir'),
    )
    .addOption(flagWithoutEnv('--accept-loss', ACCEPT_LOSS_HELP).conflicts('dir'))
    .addOption(
      flagWithoutEnv(
        '--revision <N>',
        'from a log archive: restore the keys as they were at this revision',
        integerParser(1),
      ).conflicts('time'),
    )
    .addOption(
      flagWithoutEnv(
        '--time <TIME>',
        'from a log archive: restore what it had received by this time, such as 2026-12-22T10:36:00Z',
        parseTime,
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--history <CLUSTER_ID>',
        'from a directory with several clusters: the one to restore, as verify lists it',
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--keep-times',
        'give expiring keys and delayed jobs the time that they had left, however old the backup is',
      ),
    )
    .addOption(
      flagWithoutEnv('--cluster <NAME>', 'name of the new cluster, as for quorate start').default('restored'),
    )
    .addOption(
      flagWithoutEnv(
        '--bump-revision <N>',
        "begin at least N revisions above the snapshot; needed only if the clock gives no revision above the snapshot's",
        integerParser(1),
      ),
    );
  addOutputFlag(restore)
    .addHelpText('after', RESTORE_HELP)
    .action(async (file: string | undefined) => {
      applyEnvVariables(restore, io.env);
      const flags = restore.opts<RestoreFlags>();
      const { data, revision, time, history } = flags;
      if (file === undefined && (data === undefined || (revision ?? time ?? history) !== undefined))
        restore.error("error: missing required argument 'FILE'");
      if (data !== undefined && restore.getOptionValueSource('cluster') === 'default')
        restore.error('error: --data requires --cluster, with the name that the node is started with');
      const { restoreSnapshot } = await import('./verify-restore.ts');
      const out = createOutput(io, flags.output);
      await interruptible((interrupt) => restoreSnapshot(out, io, file, flags, interrupt));
    });
}

const ACCEPT_LOSS_HELP = 'with --data: continue even if acknowledged writes may be lost';
const SOURCE_HELP = 'a snapshot file, the directory of save --every, or - for standard input';

const EXAMPLES = `
Backup and restore in three commands:
  quorate snapshot save monday.snapshot &&
  quorate snapshot verify monday.snapshot &&
  quorate snapshot restore monday.snapshot --dir restored \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401`;

const SAVE_HELP = `
To encrypt, compress or upload a snapshot, write it to standard output. If the command fails, its exit code is not 0,
and verify and restore reject what it has written. A shell shows that code only with pipefail:
  set -o pipefail
  quorate snapshot save - | gpg --encrypt --recipient ops >monday.snapshot.gpg &&
  gpg --decrypt monday.snapshot.gpg | quorate snapshot verify -

For scheduled backups, run the command as a service. It verifies each new snapshot before it deletes older scheduled
snapshots of the same cluster, and leaves other files alone. It retries while no node answers, and exits with code 0
on SIGTERM:
  quorate snapshot save /var/backups/quorate --every 6h --keep 28

The job follows a recovery, and never returns to the replaced cluster. If its newest files are deleted or changed, it
saves a new snapshot. quorate doctor warns while the job cannot write its directory.

With --log it also copies every write to that directory, usually within half a second. Log files are deleted with the
snapshot before them. If the job was away until the nodes had deleted that part of their log, or the cluster was
replaced, it saves a snapshot at once and reports the gap. Only one such job can use a directory.

After the loss of a majority, save with --local, and use quorate recover. If no node with data can be started any more,
create a new cluster from the data directory of a stopped node:
  quorate snapshot save rescued.snapshot --data /var/lib/quorate &&
  quorate snapshot restore rescued.snapshot …
This snapshot contains every write that the node had, including writes that it did not yet know to be committed. Writes
that the other nodes committed without it are missing. The command prints the last term and index: if several data
directories remain, restore the one with the highest term, then the highest index. From a corrupt directory, the command
salvages the longest consistent prefix. If acknowledged writes may be lost, it exits with code 7 unless --accept-loss is given.`;

const RESTORE_HELP = `
From a directory, the newest state is restored unless --revision or --time is given. quorate snapshot verify lists what
the directory has; a target in a gap is rejected. With one of these flags, a snapshot file is restored with the log files
beside it. A directory with several clusters, as after a recovery, needs --history, or a revision that only one has.

A restore preserves every key with its value, revisions and version. These change:
  revisions   begin at the number of microseconds since 2026, so above all that the old cluster or an earlier
              restore has issued. The clock of this machine must be right
  tokens      from before the restore are rejected with FENCED
  history     begins at the restore; reads and watches of older revisions fail with COMPACTED
  times       the age of the backup is subtracted from the time that expiring keys and delayed jobs had left,
              unless --keep-times is given. Keys whose time has ended are deleted
  leases      live for their full time to live once more, and cannot be renewed. Then their keys are deleted and
              their locks are free. To keep such a key, put it again with a new lease or none
  sessions    are closed; clients of the old cluster must connect again
  placement   is not restored, so every member votes. Set it again with quorate placement set
The old and the new cluster reject each other's nodes and clients.

With --data, the directory must be corrupt or empty, and may be a mount point. Its old files move to DIR/lost, and its
access rules are preserved. If the command is interrupted, repeat it.

For nodes from quorate certs --cluster, restore.sh in its directory runs this command and replaces the data of all nodes.

Example:
  quorate snapshot restore monday.snapshot --dir restored --cluster prod \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401 &&
  scp -r restored/n1/* 10.0.0.1:/var/lib/quorate     # an empty directory; likewise for n2 and n3
Then, on each machine:
  quorate start --id n1 --data /var/lib/quorate --cluster prod --peers …`;
