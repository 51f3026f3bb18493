/** Defines `lock` and `elect`, which run a command while they hold a lock or lead an election. */
import { Argument, type Command } from 'commander';

import { addEndpointsFlag } from '../../arguments/client-flags.ts';
import { parseDuration, utf8Parser } from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';
import type { Io } from '../../terminal/io.ts';
import { parseTtl } from '../lease/command.ts';

/** `setExitCode` is called with the exit code of the command that ran under the lock. */
export function addLockAndElectCommands(parent: Command, io: Io, setExitCode: (code: number) => void): void {
  const lock = parent
    .command('lock')
    .summary('Run a command while holding a lock')
    .description(
      `Wait for a lock, and run a command while holding it. ${describeEnvVariables('LOCK')} ${describeTermination('releases the lock')}`,
    )
    .option(
      '--label <TEXT>',
      'holder label shown by quorate locks; default: host name and PID',
      utf8Parser('text'),
    )
    .addHelpText('after', LOCK_EXAMPLES);
  const elect = parent
    .command('elect')
    .summary('Run a command as the elected leader')
    .description(
      `Campaign in an election, and run a command as leader. ${describeEnvVariables('ELECTION')} ${describeTermination('resigns leadership')}`,
    )
    .option(
      '--value <TEXT>',
      'value to publish as the leader, such as an address; default: the host name',
      utf8Parser('text'),
    )
    .addHelpText('after', ELECT_EXAMPLES);
  for (const [kind, command] of [['lock', lock] as const, ['election', elect] as const]) {
    addEndpointsFlag(command)
      .argument('<NAME>', '', utf8Parser('name'))
      .addArgument(allowEmpty(new Argument('<COMMAND...>', 'command and arguments, after --')))
      .option(
        '--ttl <TIME>',
        `lease TTL, after which ${kind === 'lock' ? 'the lock' : 'leadership'} is released if this host fails; default 20s`,
        parseTtl,
      )
      .option(
        '--timeout <TIME>',
        `how long to wait ${kind === 'lock' ? 'for the lock' : 'to be elected'}; default: no limit. QUORATE_TIMEOUT does not apply`,
        parseDuration,
      )
      .action(async (name: string, line: readonly string[], _flags: object, self: Command) => {
        const { runUnderLock } = await import('./run-under-lock.ts');
        setExitCode(await runUnderLock(self, io, { kind, name, line }));
      });
  }
}

function describeEnvVariables(kind: 'LOCK' | 'ELECTION'): string {
  return (
    `The command's environment contains QUORATE_${kind} (the name), QUORATE_FENCING_TOKEN and ` +
    'QUORATE_FENCE (the value for put --fence). It also contains the endpoints and credentials that quorate used, ' +
    'including a password or token from a flag, a prompt or a context: QUORATE_ENDPOINTS, QUORATE_TLS, and ' +
    'QUORATE_USER or QUORATE_ACCESS_TOKEN.'
  );
}

function describeTermination(release: string): string {
  return (
    'Termination signals are forwarded to the command and its child processes. Once they have all exited, quorate ' +
    `${release} and exits with the command's exit code (128 + N if terminated by signal N). If the lease ` +
    'is not renewed, they receive SIGTERM after two thirds of the TTL and SIGKILL after 90%, so they exit before ' +
    'another host can take over. On revocation, they receive SIGTERM immediately and SIGKILL within 5 s. In both ' +
    'cases quorate exits with code 8.'
  );
}

const PLATFORM_HELP = `
quorate signals and waits for the following processes:
  Linux        the command and its child processes
  other Unix   as on Linux, but child processes are excluded if standard input is a terminal (use < /dev/null)
  Windows      only the command
If standard input is a terminal, the command can use the terminal, and on Linux quorate recognizes child processes by
the variable QUORATE_PROCESS_GROUP. With any other input, the command runs in a new Unix session. quorate does not
wait for processes that create their own session, such as daemons. Without a terminal, as with nohup, it ignores SIGHUP.
`;

const LOCK_EXAMPLES = `${PLATFORM_HELP}
Examples:
  quorate lock nightly -- ./backup.sh --all
  quorate lock nightly -- sh -c './backup.sh && quorate put nightly/done yes --fence "$QUORATE_FENCE"'
  quorate lock nightly --timeout 1s -- ./backup.sh      # fail if the lock is not acquired within 1 s
  quorate locks --name nightly                          # show the holder and the waiting clients`;

const ELECT_EXAMPLES = `${PLATFORM_HELP}
Examples:
  quorate elect scheduler -- node scheduler.js
  quorate elect primary --value 10.0.0.1:5432 -- ./serve.sh
  quorate locks primary --kind election                 # show the leader`;
