import type { Command } from 'commander';
import { addClientFlags, readClientFlags } from '../command/client-flags.ts';
import { envFlag, flagWithoutEnv, parseDuration, parseFilePath } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import type { MigrationContext } from './context.ts';

type RunInterruptible = (task: (interrupt: AbortSignal) => Promise<void>) => Promise<void>;
type Actions = typeof import('./actions.ts');

const IMPORT_HELP = `
From a running etcd, the command copies everything and then follows the changes. Stop the programs that write to
etcd, and press Enter. The command compares both sides and finishes. Then start the programs with the addresses of
this cluster. The command only reads from etcd, and cannot see a write that comes after its end.

Examples:
  quorate import etcd --from http://10.0.0.1:2379,http://10.0.0.2:2379
  quorate import etcd --from https://10.0.0.1:2379 --from-ca ca.crt --from-cert client.crt --from-key client.key
  QUORATE_FROM_USER=root:PASSWORD quorate import etcd --from http://10.0.0.1:2379 --when-quiet 10s
  quorate import etcd --from-snapshot etcd.db`;

const EXPORT_HELP = `
Start a new etcd and save its snapshot. Stop it, and start each member from a directory that etcdutl has restored, with
the member's --name, --initial-cluster and --initial-advertise-peer-urls. Then export. The new etcd needs no login
until you add the users and run etcdctl auth enable.

Examples:
  etcdctl snapshot save empty.db
  etcdutl snapshot restore empty.db --bump-revision 1000000000 --mark-compacted --data-dir DIR
  quorate export etcd --to http://10.0.0.1:2379`;

export function addMigrationCommands(
  { imports, exports }: { readonly imports: Command; readonly exports: Command },
  io: Io,
  runInterruptible: RunInterruptible,
): void {
  const run = (
    command: Command,
    act: (actions: Actions, context: MigrationContext) => Promise<void>,
  ): Promise<void> =>
    runInterruptible(async (signal) => {
      const context = { ...readClientFlags(command, io), io, signal };
      await act(await import('./actions.ts'), context);
    });
  const from = imports
    .command('etcd')
    .summary('copy a running etcd or a snapshot of it into a cluster without writes')
    .description(
      'Copy the keys of etcd with their revisions and versions, its leases with their ids, and its users and roles. ' +
        'The cluster must have had no write, and rejects clients until the import has finished. Earlier history ' +
        'counts as compacted. If the command is interrupted, run it again, or run quorate import abort.',
    );
  addEtcdFlags(from, 'from')
    .addOption(
      flagWithoutEnv(
        '--from-snapshot <FILE>',
        'a file of etcdctl snapshot save, or the member/snap/db of a stopped etcd; - for standard input',
        parseFilePath,
      ),
    )
    .addOption(
      flagWithoutEnv(
        '--when-quiet <TIME>',
        'do not wait for Enter, but finish when etcd has had no write for this long',
        parseDuration,
      ),
    )
    .addOption(flagWithoutEnv('--skip-users', 'leave the users and roles of this cluster as they are'));
  addClientFlags(from)
    .addHelpText('after', IMPORT_HELP)
    .action((_, command: Command) =>
      run(command, ({ importEtcd }, context) => importEtcd(context, command.opts())),
    );
  addClientFlags(imports.command('abort'))
    .summary('give up an import')
    .description(
      'Discard what an unfinished import has copied. The cluster is then empty, and serves clients again.',
    )
    .addHelpText('after', '\nExamples:\n  quorate import abort')
    .action((_, command: Command) => run(command, ({ abortImport }, context) => abortImport(context)));
  const to = exports
    .command('etcd')
    .summary('copy all keys and leases into an empty etcd')
    .description(
      'Copy all keys, and the leases with their ids, into an empty etcd, and compare both sides. Stop the writers ' +
        'first. etcd gives the keys new revisions. So that none falls, the revision of etcd must have been raised to ' +
        'at least that of this cluster; if it is lower, the command prints the steps. A key with a time to live ' +
        'gets a lease of its remaining time. Users and roles are not copied.',
    );
  addClientFlags(addEtcdFlags(to, 'to'))
    .addHelpText('after', EXPORT_HELP)
    .action((_, command: Command) =>
      run(command, ({ exportEtcd }, context) => exportEtcd(context, command.opts())),
    );
}

function addEtcdFlags(command: Command, side: 'from' | 'to'): Command {
  return command
    .addOption(flagWithoutEnv(`--${side} <URL,…>`, 'the client URLs of etcd'))
    .addOption(flagWithoutEnv(`--${side}-ca <FILE>`, "etcdctl's --cacert", parseFilePath))
    .addOption(flagWithoutEnv(`--${side}-cert <FILE>`, "etcdctl's --cert", parseFilePath))
    .addOption(flagWithoutEnv(`--${side}-key <FILE>`, "etcdctl's --key", parseFilePath))
    .addOption(
      envFlag(`--${side}-user <NAME:PASSWORD>`, 'a user of etcd with the role root. Prefer the variable'),
    );
}
