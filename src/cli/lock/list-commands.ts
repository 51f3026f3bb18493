/** Defines `locks` and `unlock`. */
import type { Command } from 'commander';
import type { LockKind } from '../../client/index.ts';
import type { RunWithClient } from '../command/context.ts';
import { choiceParser, flagWithoutEnv, integerParser, utf8Parser } from '../command/flags.ts';

const KINDS = ['lock', 'election', 'semaphore'] as const;

export function addLockListCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const locks = parent
    .command('locks')
    .summary('list the locks, elections and semaphores that are held')
    .description(
      'List the locks, elections and semaphores whose names begin with PREFIX: the holder or leader, its fencing ' +
        'token, the time left on its lease, and the number of programs that wait. -o json names the first 20 of these.',
    )
    .argument('[PREFIX]', '', utf8Parser('name'), '')
    .addOption(flagWithoutEnv('--kind <KIND>', 'only lock, election or semaphore', choiceParser(...KINDS)))
    .addOption(
      flagWithoutEnv(
        '--name <NAME>',
        'show one lock in full: its holder, then all waiting programs in order, each with token and lease; nothing if it is free',
        utf8Parser('name'),
      ),
    )
    .addHelpText(
      'after',
      '\nExamples:\n  quorate locks\n  quorate locks jobs/ --kind lock\n  quorate locks --name nightly',
    )
    .action(async (prefix: string, { kind, name }: { kind?: LockKind; name?: string }, command: Command) => {
      if (name !== undefined) {
        if (prefix !== '') command.error('error: give either PREFIX or --name');
        if ((kind ?? 'lock') !== 'lock')
          command.error(`error: --name shows only locks; give the name of the ${kind} as PREFIX`);
        const { printLockStatus } = await import('./lock-status.ts');
        return await run(command, ({ db, out }) => printLockStatus(db, out, name));
      }
      const { printLocks } = await import('./list-locks.ts');
      await run(command, (session) => printLocks(session, prefix, kind === undefined ? KINDS : [kind]));
    });
  const release = parent
    .command('unlock')
    .summary('take a stuck lock away from its holder')
    .description(
      'Take a lock away from the holder that has TOKEN, so that the next program gets it. The old holder is told, and ' +
        'its fenced writes are rejected, but it may still be running. Exit code 4 if TOKEN does not hold the lock.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .argument('<TOKEN>', "the holder's token, as quorate locks shows it", integerParser(1))
    .addOption(
      flagWithoutEnv('--kind <KIND>', 'lock, election or semaphore', choiceParser(...KINDS)).default('lock'),
    )
    .addHelpText('after', '\nExamples:\n  quorate unlock nightly 42')
    .action(async (name: string, token: number, { kind }: { kind: LockKind }, command: Command) => {
      const { unlock } = await import('./list-locks.ts');
      await run(command, (session) => unlock(session, name, token, kind));
    });
  return [locks, release];
}
