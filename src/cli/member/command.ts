/** Defines `member …`, which lists, adds and removes members. */
import type { Command } from 'commander';
import { addClientFlags, readClientFlags } from '../command/client-session.ts';
import type { Io } from '../terminal/io.ts';

const ABOUT = `
A member is known by its name (--id), and keeps it. A node that comes back with its data lost, damaged or older than it was, or on
another machine, takes its place again by itself: start it as always. Only a name that is new, or was removed, has to be let in.
All others go on being started as they were.

Examples:
  quorate member add n4        # from anywhere, before n4 is started or after; it has a vote once it has all data
  quorate start --id n4 --data /var/lib/quorate --cluster prod --tls /etc/quorate \\
    --peers n1=10.0.0.1:7401,n2=10.0.0.2:7401,n4=10.0.0.4:7401 --client 10.0.0.4:7400   # some members, and itself
  quorate member remove n2     # dead or alive`;

export function addMember(parent: Command, io: Io): Command {
  const member = parent
    .command('member')
    .summary('add or remove members of the cluster')
    .description('List, add or remove members while the cluster is running.')
    .addHelpText('after', ABOUT);
  addClientFlags(member.command('list'))
    .summary('list all members with their addresses')
    .action(async (_flags: object, command: Command) => {
      const { reach, timeoutMs, out } = readClientFlags(command, io);
      await (await import('./actions.ts')).listMembers(out, reach, timeoutMs);
    });
  addClientFlags(member.command('add'))
    .summary('add a node')
    .description(
      'Add a node with this name. If it is running, the command waits until it is a voter; --timeout applies to each answer.',
    )
    .argument('<ID>', 'its id')
    .action(async (id: string, _flags: object, command: Command) => {
      const { reach, timeoutMs, out } = readClientFlags(command, io);
      const { changeMembers } = await import('./actions.ts');
      await changeMembers(out, reach, timeoutMs, { type: 'add', id }, sayTo(io));
    });
  addClientFlags(member.command('remove'))
    .summary('remove a node')
    .description(
      'Remove a node, running or not. It then answers no requests. Refused if the other nodes would have no majority.',
    )
    .argument('<ID>', 'its id')
    .action(async (id: string, _flags: object, command: Command) => {
      const { reach, timeoutMs, out } = readClientFlags(command, io);
      const { changeMembers } = await import('./actions.ts');
      await changeMembers(out, reach, timeoutMs, { type: 'remove', id }, sayTo(io));
    });
  return member;
}

/** Returns a function that prints progress messages, but only if standard error is a terminal. */
function sayTo({ stderr }: Io): (line: string) => void {
  return (line) => void (stderr.isTTY === true && stderr.write(`${line}\n`));
}
