/** Defines `member …`, which lists and changes the members. */
import type { Command } from 'commander';
import { addClientFlags, readClientFlags } from '../command/client-flags.ts';
import type { Io } from '../terminal/io.ts';
import type { NoticePrinter } from './actions.ts';

const ABOUT = `
A member is identified by its name (--id). A node whose data is lost, corrupt or an older copy, or that has moved to
another machine, rejoins automatically: start it as usual. Only a new or previously removed name needs member add.
When you add or remove a member, you need not change --peers on the other nodes.

Examples:
  quorate member add n4        # on any machine, before or after starting n4; n4 votes once it has caught up
  quorate start --id n4 --data /var/lib/quorate --cluster prod --tls /etc/quorate \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n4=10.0.0.4:7401 --client 10.0.0.4:7400   # some members, plus n4
  quorate member remove n2     # whether or not n2 is running
  quorate member add n5 --replica          # n5 gets the data but no vote, until: quorate member promote n5
  quorate member add --peer 10.0.0.6:7401  # as etcdctl does: the node with this peer address joins, whatever its name`;

const MEMBER_ID = 'name of the node (its --id), or the ID that member list shows for a member without a name';

interface AddFlags {
  readonly peer?: string;
  readonly replica?: boolean;
}

export function addMemberCommands(parent: Command, io: Io): Command {
  const member = parent
    .command('member')
    .summary('add or remove members of the cluster')
    .description('List, add, promote or remove members while the cluster is running.')
    .addHelpText('after', ABOUT);
  addClientFlags(member.command('list').alias('ls'))
    .summary('list all members with their addresses')
    .description(
      'List the committed members, and those that were added and have not joined yet. Without a leader, print ' +
        'the newest list that a voter knows, with a warning.',
    )
    .action(async (_flags: object, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io);
      await (await import('./actions.ts')).listMembers(
        out,
        connection,
        timeoutMs,
        (line) => void io.stderr.write(`${line}\n`),
      );
    });
  addClientFlags(member.command('add'))
    .summary('add a node')
    .description(
      'Add a node by its name, or with --peer by its address. If the named node is running, wait until it is a voter, or a replica that has the data. ' +
        '--timeout limits each wait for the cluster, not the time that the node needs to catch up.',
    )
    .argument('[ID]', 'name of the node (its --id)')
    .option(
      '--peer <HOST:PORT>',
      'instead of ID: add the first node that has this peer address, and do not wait for it',
    )
    .option('--replica', 'give the node no vote until member promote')
    .action(
      async (id: string | undefined, { peer, replica: isReplica = false }: AddFlags, command: Command) => {
        const { connection, timeoutMs, out } = readClientFlags(command, io);
        const { changeMembers, commitChange } = await import('./actions.ts');
        if (id !== undefined && peer === undefined)
          await changeMembers(
            out,
            connection,
            timeoutMs,
            { type: 'add', id, isReplica },
            createNoticePrinter(io),
          );
        else if (id === undefined && peer !== undefined)
          await commitChange(out, connection, timeoutMs, { type: 'register', peer, isReplica });
        else command.error('error: member add needs either the ID of the node or --peer');
      },
    );
  addClientFlags(member.command('promote'))
    .summary('give a replica a vote')
    .description(
      'Give a vote to a node that was added with --replica. Waits up to --timeout for the node to catch up. Rejected ' +
        'if the cluster has a placement, which decides who votes.',
    )
    .argument('<ID>', 'name of the node (its --id)')
    .action(async (id: string, _flags: object, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io);
      await (await import('./actions.ts')).commitChange(out, connection, timeoutMs, { type: 'promote', id });
    });
  addClientFlags(member.command('update'))
    .summary('change the peer address of a member')
    .description(
      'Change the peer address of a member, for example a wrong one of member add --peer. A node that has joined ' +
        'does not need it: it reports its new address when it starts.',
    )
    .argument('<ID>', MEMBER_ID)
    .requiredOption('--peer <HOST:PORT>', 'the new address')
    .action(async (id: string, { peer }: { readonly peer: string }, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io);
      await (await import('./actions.ts')).commitChange(out, connection, timeoutMs, {
        type: 'update',
        id,
        peer,
      });
    });
  addClientFlags(member.command('remove'))
    .summary('remove a node')
    .description(
      'Remove a node, running or not. It then answers no requests. Rejected if the other nodes would have no majority, ' +
        'or if its zone would have too few members for the placement.',
    )
    .argument('<ID>', MEMBER_ID)
    .action(async (id: string, _flags: object, command: Command) => {
      const { connection, timeoutMs, out } = readClientFlags(command, io);
      const { changeMembers } = await import('./actions.ts');
      await changeMembers(out, connection, timeoutMs, { type: 'remove', id }, createNoticePrinter(io));
    });
  return member;
}

/** Returns a function that prints to standard error. A script gets the warnings, and a terminal the progress too. */
function createNoticePrinter({ stderr }: Io): NoticePrinter {
  return (line, kind) =>
    void (
      (kind === 'warning' || stderr.isTTY === true) &&
      stderr.write(`${line}
`)
    );
}
