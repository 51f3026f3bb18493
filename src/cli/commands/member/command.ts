/** Defines `member …`, which lists and changes the members. */
import type { Command } from 'commander';

import { addClientFlags, readClientFlags } from '../../arguments/client-flags.ts';
import type { Io } from '../../terminal/io.ts';
import type { NoticePrinter } from './actions.ts';

const ABOUT = `
A member is identified by its name (--id). A node with missing or corrupt data, or on a new host, rejoins
automatically when started with its existing configuration. Only a new or previously removed name needs member add.
Membership changes do not require updating --peers on the other nodes.

Examples:
  quorate member add n4        # on any host, before or after starting n4; n4 votes once it has caught up
  quorate start --id n4 --data /var/lib/quorate --cluster prod --tls /etc/quorate \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n4=10.0.0.4:7401 --client 10.0.0.4:7400   # some members, plus n4
  quorate member remove n2     # whether or not n2 is running
  quorate member add n5 --replica          # n5 is a non-voting member until: quorate member promote n5
  quorate member add --peer 10.0.0.6:7401  # as in etcdctl: add the node with this peer address, under any name`;

const MEMBER_ID = 'node name (--id), or the ID of an unnamed member from member list';

interface AddFlags {
  readonly peer?: string;
  readonly replica?: boolean;
}

export function addMemberCommands(parent: Command, io: Io): Command {
  const member = parent
    .command('member')
    .summary('Manage cluster membership')
    .description('List, add, promote or remove members while the cluster is running.')
    .addHelpText('after', ABOUT);
  addClientFlags(member.command('list').alias('ls'))
    .summary('List members and their addresses')
    .description(
      'List current and pending members. Without a leader, print ' +
        'the most recent list available from a voter, with a warning.',
    )
    .action(async (_flags: object, command: Command) => {
      const context = readClientFlags(command, io);
      await (await import('./actions.ts')).listMembers(context, (line) => void io.stderr.write(`${line}\n`));
    });
  addClientFlags(member.command('add'))
    .summary('Add a member')
    .description(
      'Add a node by name, or by address with --peer. If the named node is running, wait until it is a voter, or an up-to-date replica. ' +
        '--timeout applies to each step, but not to catch-up.',
    )
    .argument('[ID]', 'node name (--id)')
    .option('--peer <HOST:PORT>', 'add by peer address instead of ID; does not wait for the node to join')
    .option('--replica', 'add a non-voting member; see member promote')
    .action(
      async (id: string | undefined, { peer, replica: isReplica = false }: AddFlags, command: Command) => {
        const context = readClientFlags(command, io);
        const { changeMembers, commitChange } = await import('./actions.ts');
        if (id !== undefined && peer === undefined) {
          await changeMembers(context, { type: 'add', id, isReplica }, createNoticePrinter(io));
        } else if (id === undefined && peer !== undefined) {
          await commitChange(context, { type: 'register', peer, isReplica });
        } else {
          command.error('error: member add requires either a node ID or --peer');
        }
      },
    );
  addClientFlags(member.command('promote'))
    .summary('Promote a replica to voter')
    .description(
      'Promote a node added with --replica to voter. Waits up to --timeout for the node to catch up. Rejected ' +
        'if the cluster has a placement policy, which selects the voters.',
    )
    .argument('<ID>', 'node name (--id)')
    .action(async (id: string, _flags: object, command: Command) => {
      const context = readClientFlags(command, io);
      await (await import('./actions.ts')).commitChange(context, { type: 'promote', id });
    });
  addClientFlags(member.command('update'))
    .summary('Update the peer address of a member')
    .description(
      'Change the peer address of a member, for example to correct member add --peer. A node that has already joined ' +
        'reports its new address automatically at startup.',
    )
    .argument('<ID>', MEMBER_ID)
    .requiredOption('--peer <HOST:PORT>', 'new peer address')
    .action(async (id: string, { peer }: { readonly peer: string }, command: Command) => {
      const context = readClientFlags(command, io);
      await (await import('./actions.ts')).commitChange(context, { type: 'update', id, peer });
    });
  addClientFlags(member.command('remove'))
    .summary('Remove a member')
    .description(
      'Remove a running or stopped node. The node stops serving requests. Rejected if the cluster would lose quorum, ' +
        'or if its zone would have too few members for the placement policy.',
    )
    .argument('<ID>', MEMBER_ID)
    .action(async (id: string, _flags: object, command: Command) => {
      const context = readClientFlags(command, io);
      const { changeMembers } = await import('./actions.ts');
      await changeMembers(context, { type: 'remove', id }, createNoticePrinter(io));
    });
  return member;
}

/**
 * Returns a function that prints to standard error. A script gets the warnings, and a terminal the progress
 * too.
 */
function createNoticePrinter({ stderr }: Io): NoticePrinter {
  return (line, kind) => {
    if (kind === 'warning' || stderr.isTTY === true) stderr.write(`${line}\n`);
  };
}
