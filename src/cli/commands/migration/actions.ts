/** `quorate import` and `quorate export`. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { resolve as absolutePath } from 'node:path';

import { open } from '../../../base/open-file.ts';
import { messageOf } from '../../../base/thrown.ts';
import { rejectForeignDataDirectory, rejectWrongFileKind } from '../../../input/file-kinds.ts';
import {
  ClusterImport,
  type CutoverOptions,
  EtcdClient,
  EtcdExport,
  type ImportJob,
  ImportWriter,
  importSnapshot,
  type MigrationReporter,
  type MigrationResult,
  toMigrationError,
} from '../../../migration/index.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { inputName, readFileHeader, withRereadableFile } from '../../terminal/files.ts';
import type { Io } from '../../terminal/io.ts';
import { LoggedSteps } from '../../terminal/progress-steps.ts';
import type { MigrationContext } from './context.ts';
import { type EtcdFlags, quorateEtcdAddress, resolveEtcdAddress } from './etcd-address.ts';
import { listExpiringKeys } from './expiring-keys.ts';
import { ImportChannel } from './import-channel.ts';

interface ImportFlags extends EtcdFlags<'from'> {
  readonly fromSnapshot?: string;
  readonly idleTimeout?: number;
  readonly skipUsers?: boolean;
}

/** After Enter, writes that were under way get this long to arrive. */
const QUIET_AFTER_ENTER_MS = 1_000;
const RETENTION_NOTICE =
  'By default, history older than 10 minutes is compacted once the total exceeds 32 MiB. To retain more, start the nodes with --history-retention-bytes 1GiB.';

export async function importEtcd(context: MigrationContext, flags: ImportFlags): Promise<void> {
  const { from, fromSnapshot, idleTimeout, skipUsers = false } = flags;
  if ((from === undefined) === (fromSnapshot === undefined)) {
    throw invalidArgumentError('specify either --from or --from-snapshot');
  }
  if (from === undefined && idleTimeout !== undefined) {
    throw invalidArgumentError('--idle-timeout requires --from');
  }
  const channel = new ImportChannel(context);
  using reporter = new LoggedSteps(context.io.stderr);
  const writer = new ImportWriter(randomBytes(8).readBigInt64BE(), async (step) => {
    await channel.send(step);
  });
  const { signal } = context;
  const job = { writer, reporter, signal, skipsUsers: skipUsers, readAccess: () => channel.readAccess() };
  try {
    const result = await (fromSnapshot === undefined
      ? fromCluster(job, flags, context.io)
      : withRereadableFile(context.io, fromSnapshot, signal, (file) =>
          fromFile(job, file, inputName(fromSnapshot)),
        ));
    reporter.notice(RETENTION_NOTICE);
    reporter.finish();
    await printResult(context, result, 'imported', 'the cluster is serving clients');
  } catch (error) {
    if (channel.isOpen) {
      reporter.notice(
        'The import is incomplete, and the cluster rejects clients. Rerun the command, or run quorate import abort.',
      );
    }
    throw toMigrationError(error, 'etcd', loginHint('from'));
  }
}

async function fromFile(job: ImportJob, path: string, name: string): Promise<MigrationResult> {
  rejectForeignDataDirectory(path, existsSync);
  await using file = await openFile(path);
  if (!(await file.stat()).isFile()) {
    throw invalidArgumentError(
      `${name} is not a file; in an etcd data directory, the database is member/snap/db`,
    );
  }
  rejectUnclosedMember(path);
  try {
    return await importSnapshot(job, file.fd, name);
  } catch (error) {
    if (QuorateError.is(error) && error.code === 'FORMAT_UNSUPPORTED') {
      rejectWrongFileKind(await readFileHeader(path), name, { kind: 'etcdSnapshot' });
    }
    throw error;
  }
}

/**
 * etcd acknowledges a write up to 100 ms before it is in `snap/db`. While it runs, it keeps a spare file for
 * its log, which only a clean stop removes.
 */
function rejectUnclosedMember(database: string): void {
  const member = /^(.*[/\\])snap[/\\]db$/u.exec(absolutePath(database))?.[1];
  if (member === undefined) return;
  const spare = [`${member}wal/0.tmp`, `${member}wal/1.tmp`].find((file) => existsSync(file));
  if (spare === undefined) return;
  const message = `${database} may be missing recent writes: ${spare} indicates that etcd is running or was killed`;
  const hint =
    'start etcd (with --force-new-cluster after quorum loss), and use --from URL. To accept the loss, copy the file to another directory and import it';
  throw errorWithHint('IMPORT_REJECTED', message, hint);
}

async function openFile(name: string): Promise<FileHandle> {
  try {
    return await open(name);
  } catch (error) {
    throw invalidArgumentError(`failed to read ${name}: ${messageOf(error)}`);
  }
}

async function fromCluster(job: ImportJob, flags: ImportFlags, io: Io): Promise<MigrationResult> {
  using client = new EtcdClient(resolveEtcdAddress('from', flags), job.signal);
  const { idleTimeout: idleMs } = flags;
  using enter = idleMs === undefined ? new EnterCutover(io.stdin, job.reporter) : null;
  const onCaughtUp = (): void =>
    job.reporter.notice(
      `Initial copy complete. Stop the writers; the import finishes after ${(idleMs ?? 0) / 1_000} s without a write.`,
    );
  return await new ClusterImport(job, client).run(
    enter ?? { idleMs: idleMs ?? 0, onCaughtUp, isAllowed: () => true },
  );
}

/** Allows the end of the import when a line arrives on standard input. */
class EnterCutover implements CutoverOptions, Disposable {
  readonly idleMs = QUIET_AFTER_ENTER_MS;
  readonly #stdin: Io['stdin'];
  readonly #reporter: MigrationReporter;
  #state: 'copying' | 'asked' | 'allowed' | 'closed' = 'copying';

  constructor(stdin: Io['stdin'], reporter: MigrationReporter) {
    this.#stdin = stdin;
    this.#reporter = reporter;
    const onClosed = (): void => void (this.#state = this.#state === 'allowed' ? 'allowed' : 'closed');
    stdin.on('end', onClosed).on('error', onClosed);
    stdin.on('data', () => {
      // On a terminal, a key that was pressed before the question is no answer.
      if (this.#state !== 'copying' || stdin.isTTY !== true) this.#state = 'allowed';
    });
  }

  onCaughtUp(): void {
    if (this.#state === 'copying') this.#state = 'asked';
    this.#reporter.notice('Initial copy complete. Stop the writers, then press Enter.');
  }

  isAllowed(): boolean {
    if (this.#state !== 'closed') return this.#state === 'allowed';
    const hint =
      'without a terminal, use --idle-timeout, or write a line to standard input when the writers have stopped';
    throw invalidArgumentError('standard input was closed before the cutover was confirmed', hint);
  }

  [Symbol.dispose](): void {
    this.#stdin.destroy();
  }
}

export async function abortImport(context: MigrationContext): Promise<void> {
  const { wasRunning = false } = await new ImportChannel(context).send({ type: 'importAbort' });
  const line = wasRunning
    ? 'import aborted; the cluster is empty and serving clients'
    : 'no import is running';
  await context.out.printOne({ json: { wasRunning }, raw: line, cells: [line] });
}

export async function exportEtcd(context: MigrationContext, flags: EtcdFlags<'to'>): Promise<void> {
  using target = new EtcdClient(resolveEtcdAddress('to', flags), context.signal);
  using source = new EtcdClient(quorateEtcdAddress(context.connection), context.signal);
  using reporter = new LoggedSteps(context.io.stderr);
  // This request has the errors of all other commands, if the cluster cannot be reached or needs a login.
  const { rules } = await new ImportChannel(context).readAccess();
  try {
    const result = await new EtcdExport(source, target, reporter).run((revision) =>
      listExpiringKeys(context, revision),
    );
    if (rules.users.size > 0) {
      reporter.notice('Users and roles were not copied; list them with quorate access export.');
    }
    reporter.finish();
    await printResult(context, result, 'exported', 'etcd is ready for clients');
  } catch (error) {
    throw toMigrationError(error, 'etcd', loginHint('to'));
  }
}

function loginHint(side: 'from' | 'to'): string {
  return `authenticate as an etcd user with the root role: --${side}-user, or --${side}-cert. --user applies only to Quorate`;
}

async function printResult(
  { out }: MigrationContext,
  result: MigrationResult,
  verb: string,
  next: string,
): Promise<void> {
  const { revision, keyCount, leaseCount } = result;
  const line = `${verb} ${keyCount} keys and ${leaseCount} leases at revision ${revision}; source and destination match, and ${next}`;
  await out.printOne({ json: result, raw: line, cells: [line] });
}
