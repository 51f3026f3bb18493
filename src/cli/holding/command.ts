/** Defines `lock` and `elect`, which run a command while they hold a lock or lead an election, and `lock-status`. */
import type { Command } from 'commander';
import { addEndpointsFlag } from '../command/client-session.ts';
import { duration, flag, utf8 } from '../command/flags.ts';
import type { Io } from '../terminal/io.ts';
import { lifetime } from '../lease/command.ts';
import type { RunWithSession } from '../command/session.ts';

/**
 * Defines `lock`, `elect` and `lock-status`. `ends` is called with the exit code of the command that ran under the
 * lock.
 */
export function addHolding(parent: Command, io: Io, ends: (code: number) => void): void {
  const lock = parent
    .command('lock')
    .summary('run a command while holding a lock')
    .description(`Wait for a lock, and run a command while holding it. ${variables('LOCK')} ${ENDS}`)
    .addOption(
      flag(
        '--who <TEXT>',
        'name that lock-status shows for this holder; default: the names of this machine and process',
        utf8('text'),
      ),
    )
    .addHelpText('after', LOCK_EXAMPLES);
  const elect = parent
    .command('elect')
    .summary('run a command while being elected')
    .description(`Stand for election, and run a command while leading. ${variables('ELECTION')} ${ENDS}`)
    .addOption(
      flag(
        '--value <TEXT>',
        'value that other programs see of the leader; default: the name of this machine',
        utf8('text'),
      ),
    )
    .addHelpText('after', ELECT_EXAMPLES);
  for (const [kind, command] of [['lock', lock] as const, ['election', elect] as const]) {
    addEndpointsFlag(command)
      .argument('<NAME>', '', utf8('name'))
      .argument('<COMMAND...>', 'the command with its arguments, after --')
      .addOption(
        flag(
          '--ttl <TIME>',
          'time after which the lock is free if this machine fails; default 10s',
          lifetime,
        ),
      )
      .addOption(flag('--timeout <TIME>', 'how long to wait for the lock; default: no limit', duration))
      .action(async (name: string, line: readonly string[], _flags: object, self: Command) => {
        const { runHolding } = await import('./holding.ts');
        ends(await runHolding(self, io, { kind, name, line }));
      });
  }
}

export function addLockStatus(parent: Command, run: RunWithSession): Command {
  return parent
    .command('lock-status')
    .summary('show who holds a lock and who waits for it')
    .description(
      'Show who holds a lock, and below in their order those that wait for it: name (- if it has none), ' +
        'token, lease, and the time until the lease ends if it is not renewed. Prints nothing if the lock is free.',
    )
    .argument('<NAME>', '', utf8('name'))
    .addHelpText('after', LOCK_STATUS_EXAMPLES)
    .action(async (name: string, _flags: object, command: Command) => {
      await run(command, async ({ db, out }) => {
        const { showLock } = await import('./lock-actions.ts');
        await showLock(db, out, name);
      });
    });
}

function variables(kind: 'LOCK' | 'ELECTION'): string {
  return `The command finds the name in QUORATE_${kind}, the token in QUORATE_TOKEN, both for put --fence in QUORATE_FENCE.`;
}

const ENDS =
  'Signals go to the command and all that it started, and its exit code is that of quorate (128 and the number of a ' +
  'signal that ended it). It is let go of only when all of them have ended. When it is lost, because no renewal came ' +
  'through in time, they get SIGTERM, 5 s later SIGKILL: exit code 8.';

const TERMINALS = `
The command has a session of its own, unless standard input is a terminal: then it keeps the terminal, and what it starts
is found by the variable QUORATE_FAMILY, on Linux alone; elsewhere only the command itself is signalled and waited for.
With < /dev/null that holds everywhere. Daemons that leave the session are not waited for.
`;

const LOCK_EXAMPLES = `${TERMINALS}
Examples:
  quorate lock nightly -- ./backup.sh --all
  quorate lock nightly -- sh -c './backup.sh && quorate put nightly/done yes --fence "$QUORATE_FENCE"'
  quorate lock nightly --timeout 1s -- ./backup.sh      # or not at all, if another machine has it
  quorate lock-status nightly                           # who has it, and who waits`;

const LOCK_STATUS_EXAMPLES = `
Examples:
  quorate lock-status nightly
  quorate lock-status nightly -o json
  quorate scan '~lock/'                         all locks: the first ticket of each has it
  quorate scan '~semaphore/exports#'            held/ has a permit, next/ waits for one`;

const ELECT_EXAMPLES = `${TERMINALS}
Examples:
  quorate elect scheduler -- node scheduler.js
  quorate elect primary --value 10.0.0.1:5432 -- ./serve.sh
  quorate scan '~election/primary#' --limit 1           # who leads`;
