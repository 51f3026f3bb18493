import type { Command } from 'commander';

import { addClientFlags, readClientFlags } from '../../arguments/client-flags.ts';
import { envFlag, parseDuration, parseFilePath } from '../../arguments/flags.ts';
import type { Io } from '../../terminal/io.ts';
import type { MigrationContext } from './context.ts';

type RunInterruptible = (task: (interrupt: AbortSignal) => Promise<void>) => Promise<void>;
type Actions = typeof import('./actions.ts');

const IMPORT_HELP = `
From a running etcd, the command copies everything and then streams changes. Stop the applications that write to
etcd, and press Enter. The command verifies the copy and exits. Then start the applications with the endpoints of
this cluster. The command only reads from etcd, and cannot detect writes made after it exits.

Examples:
  quorate import etcd --from http://10.0.0.1:2379,http://10.0.0.2:2379
  quorate import etcd --from https://10.0.0.1:2379 --from-ca ca.crt --from-cert client.crt --from-key client.key
  QUORATE_FROM_USER=root:PASSWORD quorate import etcd --from http://10.0.0.1:2379 --idle-timeout 10s
  quorate import etcd --from-snapshot etcd.db`;

const EXPORT_HELP = `
Start a new etcd and save its snapshot. Stop it, and start each member from a directory restored by etcdutl, with
the member's --name, --initial-cluster and --initial-advertise-peer-urls. Then export. The new etcd is unauthenticated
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
    .summary('Import a running etcd or an etcd snapshot into a new cluster')
    .description(
      'Import etcd keys with their revisions and versions, leases with their IDs, users and roles. ' +
        'The cluster must be unused, and rejects clients until the import has finished. Earlier history ' +
        'is treated as compacted. If the command is interrupted, rerun it, or run quorate import abort.',
    );
  addEtcdFlags(from, 'from')
    .option(
      '--from-snapshot <FILE>',
      'file from etcdctl snapshot save, or member/snap/db of a stopped etcd; - for standard input',
      parseFilePath,
    )
    .option(
      '--idle-timeout <TIME>',
      'finish automatically once etcd has had no writes for TIME',
      parseDuration,
    )
    .option('--skip-users', 'do not import users and roles');
  addClientFlags(from)
    .addHelpText('after', IMPORT_HELP)
    .action((_, command: Command) =>
      run(command, ({ importEtcd }, context) => importEtcd(context, command.opts())),
    );
  addClientFlags(imports.command('abort'))
    .summary('Abort an import')
    .description(
      'Discard the data of an incomplete import. The cluster is then empty, and serves clients again.',
    )
    .addHelpText('after', '\nExamples:\n  quorate import abort')
    .action((_, command: Command) => run(command, ({ abortImport }, context) => abortImport(context)));
  const to = exports
    .command('etcd')
    .summary('Export all keys and leases to an empty etcd')
    .description(
      'Copy all keys and leases (with their IDs) to an empty etcd, and verify the copy. Stop the writers ' +
        'first. etcd assigns new revisions. To keep them monotonic, the etcd revision must be bumped to ' +
        'at least that of this cluster; if it is lower, the command prints the steps. A key with a TTL ' +
        'is attached to a lease with the remaining TTL. Users and roles are not copied.',
    );
  addClientFlags(addEtcdFlags(to, 'to'))
    .addHelpText('after', EXPORT_HELP)
    .action((_, command: Command) =>
      run(command, ({ exportEtcd }, context) => exportEtcd(context, command.opts())),
    );
}

function addEtcdFlags(command: Command, side: 'from' | 'to'): Command {
  return command
    .option(`--${side} <URL,…>`, 'etcd client URLs')
    .option(`--${side}-ca <FILE>`, 'etcd CA certificate (etcdctl --cacert)', parseFilePath)
    .option(`--${side}-cert <FILE>`, 'etcd client certificate (etcdctl --cert)', parseFilePath)
    .option(`--${side}-key <FILE>`, 'etcd client key (etcdctl --key)', parseFilePath)
    .addOption(
      envFlag(
        `--${side}-user <NAME:PASSWORD>`,
        'etcd user with the root role; prefer the environment variable',
      ),
    );
}
